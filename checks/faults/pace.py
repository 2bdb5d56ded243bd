"""The pace of a primary on real processes: a lying one cannot slow the cluster, and a correct one keeps its view."""

import contextlib
import json
import signal
import statistics
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

from harness.ageing import age
from harness.cluster import MEMORY_MIN, CannotTry, Cluster, output, say, wait_for
from harness.manual import Run
from harness.releases import last_release, rolling_program

LOAD = ("--clients", 63, "--outstanding", 1)
COLD_KEYS, UNDONE_KEYS = 100_000, 5_000
CATCH_UP_MAX = 30  # Seconds that a replica may take to catch up with the others once a load has ended.
PAUSE_MAX = 5  # Seconds that a write may take while packets are lost.
FULL_LOAD = ("--clients", 16, "--outstanding", 64)
HANDOVER_MAX_MS = 200  # What a planned handover may add to the longest wait.
REPLACEMENT_MAX_MS = 2000  # The longest wait when the primary falls silent.
# Classic BPF for tc: load a random number, and drop the packet if that is below a tenth of the range.
LOSE_A_TENTH = f"4,32 0 0 4294963256,53 1 0 {2**32 // 10},6 0 0 2,6 0 0 0"


@contextlib.contextmanager
def running(run: Run, lie: str | None) -> Iterator[Cluster]:
    """A new cluster whose first primary tells this lie."""
    with Cluster(run) as cluster:
        cluster.lies = {0: lie} if lie else {}
        cluster.start_and_connect()
        yield cluster
        run.failures += cluster.panics()


def bench(cluster: Cluster, *options: object, prefix: Sequence[str] = ()) -> dict[str, float]:
    """The report of a load, whose command comes after this prefix."""
    command = [*prefix, *cluster.command("bench", "--json", "--timeout", "60s", *options)]
    report: dict[str, float] = json.loads(output(command))
    return report


def lies(run: Run, only: str | None = None) -> list[str]:
    """The attacks of replicas on the protocol of this run, or those of them that are named."""
    attacks = json.loads(output([run.program("synod"), "attacks", "--json"]))
    names = [it["name"] for it in attacks if it["liars"] == "replicas" and run.protocol in it["protocols"]]
    if only and (unknown := set(only.split(",")) - set(names)):
        raise CannotTry(f"there is no attack {', '.join(sorted(unknown))} on {run.protocol}")
    return only.split(",") if only else names


def lost_packets(run: Run, seconds: int = 30, only: str | None = None) -> None:
    """Look for pauses of writes while the first primary lies and a tenth of all packets are lost.

    This check needs tc and a network namespace of its own: start it with `unshare -rn`."""
    if output(["ip", "-oneline", "link", "show", "up"]):
        raise CannotTry("this network namespace is in use; start with `unshare -rn`")
    output(["ip", "link", "set", "lo", "up"])
    for lie in lies(run, only or "silent,slow-primary,starve-backup,just-in-time,equivocate,ask-for-views"):
        with running(run, lie) as cluster:
            output(["tc", "qdisc", "add", "dev", "lo", "clsact"])
            try:
                output(["tc", "filter", "add", "dev", "lo", "ingress", "bpf", "da", "bytecode", LOSE_A_TENTH])
                report = bench(cluster, "--clients", 8, "--outstanding", 1, "--warmup", 0, "--duration", seconds)
            finally:
                output(["tc", "qdisc", "del", "dev", "lo", "clsact"])
            row = {"attack": lie, "puts/s": report["ops_per_second"], "slowest s": report["max_us"] / 1e6}
            say(str(row | {"view": cluster.view()}))
            run.report.setdefault("with a tenth of all packets lost", []).append(row)
            run.failures += [f"{lie}: a write took {row['slowest s']} s"] * (report["max_us"] > PAUSE_MAX * 1e6)


def longest_wait_ms(cluster: Cluster, load: tuple[object, ...], delay: float, ending: signal.Signals | None) -> float:
    """The longest wait of a put during a load, in which the primary gets this signal after so many seconds."""
    primary = cluster.view() % cluster.size
    with ThreadPoolExecutor() as threads:
        report = threads.submit(bench, cluster, *load, "--warmup", 1, "--duration", 4)
        if ending is not None:
            time.sleep(delay)
            cluster.process(primary).send_signal(ending)
        longest = report.result()["max_us"] / 1000
    if ending is not None:
        cluster.kill_replicas([primary])
        cluster.start_and_connect()
        wait_for_all_replicas(cluster)
    return longest


def handover(run: Run, rounds: int = 9) -> None:
    """Measure the longest wait of a put while the primary of a loaded cluster hands over, or falls silent.

    Each round measures a load without a fault, one in which the primary is told to end, and one in which it is
    stopped. The medians of the rounds are compared."""
    endings = {"no fault": None, "handover": signal.SIGTERM, "silence": signal.SIGSTOP}
    for name, load in (("63 x 1", LOAD), ("16 x 64", FULL_LOAD)):
        waits: dict[str, list[int]] = {ending: [] for ending in endings}
        for _ in range(rounds):
            # A new cluster keeps its state in memory, and has the whole budget of its client.
            with running(run, None) as cluster:
                for ending, number in endings.items():
                    waits[ending].append(round(longest_wait_ms(cluster, load, run.random.uniform(2, 3), number)))
        say(f"{name}: {waits}")
        medians = {ending: statistics.median(measured) for ending, measured in waits.items()}
        run.report[f"longest wait in ms, {name}"] = waits
        if medians["handover"] - medians["no fault"] > HANDOVER_MAX_MS:
            run.failures.append(f"a handover adds more than {HANDOVER_MAX_MS} ms at {name}")
        if medians["silence"] > REPLACEMENT_MAX_MS:
            run.failures.append(f"a silent primary costs more than {REPLACEMENT_MAX_MS} ms at {name}")


def wait_for_all_replicas(cluster: Cluster) -> None:
    """Fails unless every replica catches up. Clients would not notice a single replica that stands still."""

    def executed() -> list[int]:
        return [cluster.ready(replica).get("executed", 0) for replica in range(cluster.size)]

    first = executed()
    wait_for(lambda: min(executed()) >= max(first), CATCH_UP_MAX, f"a replica stayed behind (executed: {first})")


def peace(run: Run, minutes: int = 60, mebibytes: int = 2048) -> None:
    """Look for view changes in a cluster without faults, whose load and costs keep changing.

    The load rises and falls tenfold. A gateway compacts every ten seconds, the operators undo 5,000 writes in each
    round, and the keys that clients write are mostly not in memory. The cluster is old: it begins with so many MiB of
    history, and half a million deleted keys for each GiB."""
    with Cluster(run) as cluster:
        cluster.limit_memory(MEMORY_MIN)
        cluster.start_and_connect()
        gateway = cluster.start_gateway("--auto-compaction-retention", "10s")
        age(cluster, gateway, range(mebibytes))
        cluster.fill(range(COLD_KEYS), 256)
        until, rounds = time.monotonic() + 60 * minutes, 0
        while time.monotonic() < until:
            for clients, outstanding in ((6, 1), (60, 1), (6, 1), (16, 64), (1, 1)):
                load = ("--clients", clients, "--outstanding", outstanding, "--keys", COLD_KEYS)
                report = bench(cluster, *load, "--warmup", 0, "--duration", 2 if outstanding > 1 else 8)
                run.failures += [f"{report['errors']} puts have failed"] * bool(report["errors"])
            status = output(["etcdctl", "--endpoints", gateway, "get", "none", "-w", "json"])
            cluster.fill(range(10 * COLD_KEYS, 10 * COLD_KEYS + UNDONE_KEYS), 256)
            cluster.decide("undo", "--to", json.loads(status)["header"]["revision"], "--prefix", "bench-01")
            wait_for_all_replicas(cluster)
            rounds += 1
            say(f"round {rounds}: view {cluster.view()}, {cluster.suspicions()} suspicions")
        run.report |= {"rounds": rounds, "suspicions": cluster.suspicions(), "view": cluster.view()}
        run.failures += ["a view has ended"] * (cluster.view() > 0) + cluster.panics()


def mixed_releases(run: Run, earlier: str = "", seconds: int = 45) -> None:
    """Look for view changes in busy clusters in which some replicas are upgraded and others are not.

    No view may end without a fault. In the end each cluster has to replace its primary under load."""
    old, new = rolling_program(run, earlier or last_release(run), "release"), run.program("synod")
    rows = run.report["clusters"] = []
    for upgraded in ((0,), (0, 1), (0, 1, 2), (1, 2, 3)):
        with Cluster(run, service="etcd", program=old) as cluster:
            cluster.programs = dict.fromkeys(upgraded, new)
            cluster.start_and_connect()
            cluster.synod = new
            report = bench(cluster, *LOAD, "--warmup", 0, "--duration", seconds)
            rows.append({"upgraded": upgraded, "puts/s": report["ops_per_second"], "view": cluster.view()})
            rows[-1]["handover ms"] = round(longest_wait_ms(cluster, LOAD, 2, signal.SIGTERM))
            say(str(rows[-1]))
            run.failures += [f"the handover was slow: {rows[-1]}"] * (rows[-1]["handover ms"] > REPLACEMENT_MAX_MS)
            run.failures += [f"a view has ended: {rows[-1]}"] * (rows[-1]["view"] > 0)
            run.failures += [f"{report['errors']} puts have failed"] * bool(report["errors"]) + cluster.panics()
