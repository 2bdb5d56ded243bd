"""What an update costs under each edition, and a cluster with much history that adopts the newest one."""

import glob
import hashlib
import itertools
import json
import os
import random
import statistics
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from harness.cluster import START_MAX, Cluster, approve, limit_memory, miss_target, output, say, usage, wait_for
from harness.json_client import call, encoded, prefixed, revision
from harness.manual import Run
from harness.operated import Report, require
from harness.releases import rolling_program
from harness.traffic import need_etcdctl
from operating.changes import run_parts
from operating.upgrades import EARLIER_EDITION, EDITION

MIB = 1 << 20
PREFIX = "/objects/"
KEY_BYTES, VALUE_BYTES, CHANGED_BYTES = 40, 2048, 20
UPDATE_BYTES_MAX = 450
RATE = 130  # Updates a second.
RETENTION = 160  # Seconds.
ERROR_MAX = 0.2  # Of the review's figure.
WATCHED_UPDATES = 64_000
MEMORY = 256  # MiB for the state of each replica.
LONG_MAX = 1200  # Seconds to write or read all history.


class Objects:
    """Values of 2 KiB that are updated in turn, in 20 bytes each."""

    def __init__(self, count: int) -> None:
        self.keys = [f"{PREFIX}{number}".ljust(KEY_BYTES, "-") for number in range(count)]
        self.values = {key: os.urandom(VALUE_BYTES // 2).hex() for key in self.keys}
        self.turns = itertools.cycle(self.keys)

    def update(self) -> tuple[str, str]:
        """The next key, and its new value."""
        key = next(self.turns)
        at = random.randrange(VALUE_BYTES - CHANGED_BYTES)
        old = self.values[key]
        self.values[key] = old[:at] + os.urandom(CHANGED_BYTES // 2).hex() + old[at + CHANGED_BYTES :]
        return key, self.values[key]

    def put(self, gateway: str) -> None:
        """Makes one update, in a request of its own."""
        key, value = self.update()
        call(gateway, "kv/put", key=encoded(key), value=encoded(value))

    def fill(self, cluster: Cluster, updates: int) -> None:
        """Makes so many updates as quickly as the cluster takes them."""
        with tempfile.TemporaryFile("w+", dir=cluster.path) as lines:
            lines.writelines("\t".join(self.update()) + "\n" for _ in range(updates))
            lines.seek(0)
            command = cluster.command("kv", "--timeout", "5m", "import")
            cluster.spawn("fill", command, stdin=lines, stdout=subprocess.DEVNULL)
            cluster.wait_for_end("fill", LONG_MAX)


def ask_operator(cluster: Cluster, *words: object) -> Report:
    """What a command tells an operator."""
    report: Report = json.loads(output([cluster.synod, *words, "--json", "--dir", cluster.operators[0]]))
    return report


def history_bytes(cluster: Cluster) -> int:
    """The history that is charged to the client."""
    return sum(
        it["history_bytes"] for it in ask_operator(cluster, "audit", "status")["clients"] if it["name"] == "client"
    )


def sizing(run: Run) -> None:
    """Runs a load for longer than the retention, and compares its history with what the review has said."""
    with Cluster(run, genesis=("--retention", f"{RETENTION}s")) as cluster:
        cluster.start_and_connect()
        gateway, objects = cluster.start_gateway(), Objects(50)
        load = ("--rate", RATE, "--value-size", f"{VALUE_BYTES}B", "--changed-size", f"{CHANGED_BYTES}B")
        review = ask_operator(cluster, "change", "propose", "--dry-run", *load)["sizing"]
        began, empty_bytes, samples = time.monotonic(), cluster.metric(0, "synod_state_bytes"), []
        for done in range(1, int(1.5 * RETENTION * RATE)):
            objects.put(gateway)
            # The pause keeps the rate.
            time.sleep(max(0, began + done / RATE - time.monotonic()))
            if done % (4 * RATE) == 0:
                samples.append((done, history_bytes(cluster), cluster.metric(0, "synod_state_bytes") - empty_bytes))
        run.report["updates a second"] = round(done / (time.monotonic() - began), 1)
        run.failures += cluster.panics()
    # Nothing has expired yet at this sample.
    updates, charged, stored = samples[len(samples) // 2]
    run.report["bytes charged for an update"] = round(charged / (updates - len(objects.keys)))
    run.report["bytes of the state for an update"] = round(stored / updates)
    if charged > UPDATE_BYTES_MAX * updates:
        miss_target(run.report, f"an update costs more than {UPDATE_BYTES_MAX} bytes")
    share = max(charged for _, charged, _ in samples) / review["needs"]["history_bytes"]
    run.report["most history, as a share of the review's figure"] = round(share, 2)
    require(abs(share - 1) <= ERROR_MAX, f"the load has needed {share:.2f} times what the review has said")


def read_events(gateway: str, count: int) -> str:
    """Has etcdctl watch the first events of the objects, and returns their digest."""
    command = ["etcdctl", f"--endpoints={gateway}", "watch", "--prefix", PREFIX, "--rev=1"]
    digest, lines = hashlib.sha256(), 0
    with subprocess.Popen(command, stdout=subprocess.PIPE, stdin=subprocess.DEVNULL) as watch:
        timer = threading.Timer(LONG_MAX, watch.kill)
        timer.start()
        # An event has a line for its kind, its key and its value.
        for line in itertools.islice(watch.stdout or (), 3 * count):
            digest.update(line)
            lines += 1
        timer.cancel()
        watch.kill()
    require(lines == 3 * count, f"the watch has ended after {lines // 3} of {count} events")
    return digest.hexdigest()


def watch_seconds(run: Run, edition: int, keys: int, rounds: int) -> float:
    """The processor time of all servers for a watch that catches up on the updates of so many keys."""
    with Cluster(run, genesis=("--edition", edition)) as cluster:
        cluster.start_and_connect()
        Objects(keys).fill(cluster, WATCHED_UPDATES)
        seconds = []
        for _ in range(rounds):
            # A new gateway has no events of its own.
            gateway = cluster.start_gateway()
            before = sum(usage(process)[0] for process in cluster.processes.values())
            read_events(gateway, WATCHED_UPDATES)
            seconds.append(sum(usage(process)[0] for process in cluster.processes.values()) - before)
            cluster.kill(["gateway"])
        return float(statistics.median(seconds))


def watches(run: Run, rounds: int) -> None:
    """Compares what it costs under the two editions to catch up on old revisions."""
    for keys in (10, 100, 1000):
        whole, deltas = (watch_seconds(run, edition, keys, rounds) for edition in (EARLIER_EDITION, EDITION))
        row = {"keys": keys, f"{EARLIER_EDITION} s": whole, f"{EDITION} s": deltas, "ratio": deltas / whole}
        run.report.setdefault("a watch catches up", []).append(row)


def old_revisions(gateway: str, updates: int, last: int) -> Iterator[object]:
    """All events up to a revision, the store's hash of them, and the contents at some revisions."""
    yield read_events(gateway, updates)
    hashing = ["etcdctl", f"--endpoints={gateway}", f"--command-timeout={LONG_MAX}s", "endpoint", "hashkv"]
    yield json.loads(output([*hashing, f"--rev={last}", "-w", "json"]))[0]["HashKV"]["hash"]
    for at in (*range(2, last, last // 10), last):
        contents = call(gateway, "kv/range", **prefixed(PREFIX), revision=at)["kvs"]
        yield hashlib.sha256(json.dumps(contents).encode()).hexdigest()


def upgrade_and_adopt(cluster: Cluster) -> None:
    """Restarts one replica after the other with the cluster's program, and then changes the edition."""
    for replica in range(cluster.size):
        may_stop = list(map(str, cluster.command("status", "--may-stop", replica)))
        allows = partial(subprocess.call, may_stop, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_for(lambda allows=allows: allows() == 0, LONG_MAX, f"replica {replica} might not be stopped", every=1)
        cluster.process(replica).stdin.close()
        cluster.wait_for_end(f"replica-{replica}", START_MAX)
        cluster.start()
        wait_for(partial(cluster.metric, replica, "synod_ready"), LONG_MAX, f"replica {replica} was not ready", every=1)
    change, first = f"{cluster.path}/change.toml", cluster.operators[0]
    output([cluster.synod, "change", "propose", "--edition", EDITION, "--out", change, "--dir", first])
    approve(cluster.synod, change, cluster.operators)
    output([cluster.synod, "change", "apply", change, *glob.glob(f"{cluster.path}/*.approval"), "--dir", first])


def adoption(run: Run, earlier: str, mebibytes: int) -> None:
    """A cluster of an earlier release adopts the edition under load, and its old revisions read the same."""
    program = rolling_program(run, earlier, "release")
    with Cluster(run, genesis=("--edition", EARLIER_EDITION), program=program) as cluster:
        for replica in range(cluster.size):
            limit_memory(f"{cluster.path}/cluster/replica-{replica}", MEMORY)
        cluster.start_and_connect()
        objects, updates = Objects(1000), mebibytes * MIB // VALUE_BYTES
        say(f"writing {mebibytes} MiB of history")
        objects.fill(cluster, updates)
        gateway = cluster.start_gateway()
        last = revision(gateway)
        before = list(old_revisions(gateway, updates, last))

        say("upgrading, and adopting the edition")
        cluster.synod = run.program("synod")
        cluster.kill(["gateway"])
        gateway, waits = cluster.start_gateway(), []
        with ThreadPoolExecutor(1) as pool:
            adopted = pool.submit(upgrade_and_adopt, cluster)
            while not adopted.done():
                began = time.monotonic()
                objects.put(gateway)
                waits.append(time.monotonic() - began)
            adopted.result()
        run.report["puts during the upgrade and the adoption"] = len(waits)
        run.report["longest wait of these, s"] = round(max(waits), 2)
        require(ask_operator(cluster, "status")["edition"] == EDITION, "the status does not name the edition")

        charged, later_updates = history_bytes(cluster), 64 * len(objects.keys)
        objects.fill(cluster, later_updates)
        run.report["bytes of a later update, in bundles"] = (history_bytes(cluster) - charged) // later_updates
        require(list(old_revisions(gateway, updates, last)) == before, "the old revisions read differently")
        run.report["old revisions that read the same"] = last
        run.failures += cluster.panics()


def editions(run: Run, only: str | None = None, earlier: str = "1.1.0", mebibytes: int = 2048, rounds: int = 3) -> None:
    """Measure what updates and old revisions cost under the newest edition, and have an old cluster adopt it.

    The part `sizing` runs 130 updates a second, and compares their history with the review's figure. The part
    `watches` compares the two editions, and needs an idle machine. In the part `adoption`, a cluster of the earlier
    release is upgraded and changed under load. It needs etcdctl."""
    need_etcdctl()
    parts: dict[str, Callable[[Run], None]] = {
        "sizing": sizing,
        "watches": partial(watches, rounds=rounds),
        "adoption": partial(adoption, earlier=earlier, mebibytes=mebibytes),
    }
    run_parts(run, parts, only)
