"""Replicas in control groups of Linux, which kills a replica that exceeds its limit of memory.

The groups are made below the group of this check with the first version of control groups, and below the root with the
second. Both take the rights of root.
"""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import time
from collections.abc import Iterator
from typing import Any

from harness.cluster import Bad, CannotTry, Cluster, output, say, wait_for

HONEST_MIB, ATTACKED_MIB, LOG_MIB = 256, 1024, 2048
ATTACKERS = 100
# The options of `synod bench` for each honest load.
LOADS = {
    "small puts": "--clients 16 --outstanding 64",
    "many clients": "--clients 63 --outstanding 4",
    "large puts": "--clients 16 --outstanding 2 --value-size 1000000 --keys 32",
    "large gets": "--clients 16 --outstanding 2 --value-size 1000000 --keys 32 --read-percent 90",
}
HOARDS = ("large-requests", "small-requests", "large-results", "kept-results")
# The lies that cost other replicas memory. The liar is the first primary.
LIES = ("flood-later-views", "hoard-suspicions", "equivocate", "split-offers", "odd-batches", "replay")
# An honest put has to succeed within so many seconds, on a machine that the attackers keep busy.
SERVED_WITHIN = 60
DRAINED_WITHIN = 300


@contextlib.contextmanager
def groups(count: int, mebibytes: int) -> Iterator[list[pathlib.Path]]:
    """Control groups with this limit and without swap. They have to be empty in the end."""
    own = re.search(r"^\d+:memory:/(.*)$", pathlib.Path("/proc/self/cgroup").read_text(encoding="utf-8"), re.MULTILINE)
    parent = pathlib.Path("/sys/fs/cgroup", *(["memory", own[1]] if own else []))
    limit, swap = ("memory.limit_in_bytes", "memory.swappiness") if own else ("memory.max", "memory.swap.max")
    made = [parent / f"synod-check-{os.getpid()}-{number}" for number in range(count)]
    with contextlib.ExitStack() as stack:
        try:
            for group in made:
                group.mkdir()
                stack.callback(group.rmdir)
                (group / limit).write_text(str(mebibytes << 20), encoding="ascii")
                if (group / swap).exists():
                    (group / swap).write_text("0", encoding="ascii")
        except OSError as error:
            raise CannotTry(f"no control group with a limit of memory can be made: {error}") from error
        yield made


@contextlib.contextmanager
def confined(run: Any, mebibytes: int, clients: int, lie: str | None = None) -> Iterator[Cluster]:
    """A running cluster whose correct replicas each have this limit."""
    with groups(4, mebibytes) as made, Cluster(run, clients=clients) as cluster:
        cluster.lies = {0: lie} if lie else {}

        def prefix(replica: int) -> list[object]:
            enter = ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', made[replica]]
            return [] if replica in cluster.lies else enter

        cluster.start_and_connect(prefix=prefix)
        if f"is allowed {mebibytes} MiB" not in cluster.said("replica-1"):
            raise Bad("a replica has not noticed the limit of its control group")
        yield cluster
        run.failures += cluster.panics()


def peak_mib(cluster: Cluster) -> int:
    """The most memory that a correct replica has had since the last call."""
    cluster.check([f"replica-{replica}" for replica in range(cluster.size)])
    peaks = []
    for replica in set(range(cluster.size)) - set(cluster.lies):
        process = pathlib.Path("/proc", str(cluster.process(replica).pid))
        peaks += re.findall(r"VmHWM:\s*(\d+)", (process / "status").read_text(encoding="utf-8"))
        (process / "clear_refs").write_text("5", encoding="ascii")
    return max(map(int, peaks)) >> 10


def log_mib(cluster: Cluster) -> int:
    """The largest log of a correct replica, with its spare files."""

    def size(file: pathlib.Path) -> int:
        with contextlib.suppress(FileNotFoundError):
            return file.stat().st_size
        return 0

    correct = set(range(cluster.size)) - set(cluster.lies)
    folders = [pathlib.Path(cluster.path, f"cluster/replica-{replica}/data") for replica in correct]
    return max(sum(map(size, folder.glob("log*"))) for folder in folders) >> 20


def honest(run: Any, seconds: int) -> None:
    """One load after the other on one cluster, so that each meets the full caches of the loads before it."""
    with confined(run, HONEST_MIB, 1) as cluster:
        for name, load in LOADS.items():
            timing = ["--warmup", 0, "--duration", seconds, "--timeout", f"{SERVED_WITHIN}s"]
            rate = json.loads(output(cluster.command("bench", "--json", *timing, *load.split())))["ops_per_second"]
            row = {"load": name, "operations/s": rate, "peak MiB": peak_mib(cluster)}
            say(str(row))
            run.report.setdefault(f"honest loads in {HONEST_MIB} MiB", []).append(row)


def withstand(cluster: Cluster, name: str, attacks: list[list[str]], seconds: int) -> None:
    """Has one client carry out each of these attacks, all at once, while an honest client writes."""
    run = cluster.run
    attacker = run.program("synod-hostile", packages=("synod", "synod-hostile"))
    for key, size in (("hoard/large", 1_000_000), ("hoard/kept", 60_000)):
        put = cluster.command("kv", "--timeout", f"{SERVED_WITHIN}s", "import")
        subprocess.run(put, input=f"{key}\t{'x' * size}\n", text=True, check=True, capture_output=True)
    names = [f"attacker-{number}" for number in range(len(attacks))]
    for process, attack, folder in zip(names, attacks, cluster.clients[1:]):
        bounds = ["--seconds", seconds, "--processor", max(1, 100 // len(attacks))]
        cluster.spawn(process, [attacker, *attack, "--dir", folder, *bounds])
    until, waits, log = time.monotonic() + seconds, [], 0
    while (begun := time.monotonic()) < until:
        try:
            output(cluster.command("kv", "--timeout", f"{SERVED_WITHIN}s", "put", "honest", "served"))
        finally:
            cluster.check([f"replica-{replica}" for replica in range(cluster.size)])
        waits.append(time.monotonic() - begun)
        log = max(log, log_mib(cluster))
    for process in names:
        cluster.wait_for_end(process, SERVED_WITHIN)
    reports = [json.loads(cluster.said(process).splitlines()[-1]) for process in names]
    if not any(report["actions"] > report["failed"] for report in reports):
        raise Bad(f"{name}: no attack reached a replica, so the peak of memory shows nothing")
    # The peak may come while the replicas execute what still waits.
    wait_for(
        lambda: not cluster.metric(1, "synod_pending") + cluster.metric(1, "synod_task_queue"),
        DRAINED_WITHIN,
        "requests still wait",
        0.5,
    )
    row = {"attack": name, "peak MiB": peak_mib(cluster), "log MiB": log, "puts": len(waits), "slowest s": max(waits)}
    say(str(row))
    run.report.setdefault(f"attacks in {ATTACKED_MIB} MiB", []).append(row)
    run.failures += [f"{name}: a log took {log} MiB"] * (log > LOG_MIB)


def memory_limit(run: Any, seconds: int = 20, only: str | None = None) -> None:
    """Run replicas in control groups under honest loads and under attack, and report their peaks of memory.

    The part `honest` runs loads of several shapes in 256 MiB. In the other parts each replica has 1 GiB, and an honest
    client has to be served. In `floods`, all attacks of `checks/hostile` run at once. In a part with the name of a
    hoard, a hundred clients make the replicas hold requests or results. In a part with the name of a lie, the first
    primary lies, and the hundred clients share all hoards among them. No replica may be killed, and no log may exceed
    2 GiB."""
    parts = ["honest", "floods", *HOARDS, *LIES]
    if only not in (None, *parts):
        raise CannotTry(f"there is no such part; there are {', '.join(parts)}")
    for part in [only] if only else parts:
        if part == "honest":
            honest(run, seconds)
            continue
        if part == "floods":
            listed = output([run.program("synod-hostile", packages=("synod", "synod-hostile")), "attacks"])
            attacks = [["attack", line.split("\t")[0]] for line in listed.splitlines()]
        else:
            hoards = [part] if part in HOARDS else HOARDS
            attacks = [["hoard", hoards[number % len(hoards)]] for number in range(ATTACKERS)]
        with confined(run, ATTACKED_MIB, 1 + len(attacks), part if part in LIES else None) as cluster:
            withstand(cluster, part, attacks, seconds)
