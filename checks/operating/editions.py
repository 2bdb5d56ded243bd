"""What an update costs under each edition."""

import itertools
import json
import os
import random
import statistics
import subprocess
import threading
import time
from functools import partial

from harness.cluster import Cluster, miss_target, output, processor_seconds
from harness.json_client import call, encoded
from harness.manual import Run
from harness.operated import Report, require
from harness.traffic import need_etcdctl
from operating.changes import run_parts
from operating.upgrades import EARLIER_EDITION, EDITION

PREFIX = "/objects/"
KEY_BYTES, VALUE_BYTES, CHANGED_BYTES = 40, 2048, 20
UPDATE_BYTES_MAX = 450
RATE = 130  # Updates a second.
RETENTION = 160  # Seconds.
ERROR_MAX = 0.2  # Of the review's figure.
WATCHED_UPDATES = 64_000
LONG_MAX = 1200  # Seconds to read all history.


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
        cluster.write_all(cluster.command("kv"), (self.update() for _ in range(updates)))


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


def read_events(gateway: str, count: int) -> None:
    """Has etcdctl watch the first events of the objects."""
    command = ["etcdctl", f"--endpoints={gateway}", "watch", "--prefix", PREFIX, "--rev=1"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stdin=subprocess.DEVNULL) as watch:
        timer = threading.Timer(LONG_MAX, watch.kill)
        timer.start()
        # An event has a line for its kind, its key and its value.
        lines = sum(1 for _ in itertools.islice(watch.stdout or (), 3 * count))
        timer.cancel()
        watch.kill()
    require(lines == 3 * count, f"the watch has ended after {lines // 3} of {count} events")


def watch_seconds(run: Run, edition: int, keys: int, rounds: int) -> float:
    """The processor time of all servers for a watch that catches up on the updates of so many keys."""
    with Cluster(run, genesis=("--edition", edition)) as cluster:
        cluster.start_and_connect()
        Objects(keys).fill(cluster, WATCHED_UPDATES)
        seconds = []
        for _ in range(rounds):
            # A new gateway has no events of its own.
            gateway = cluster.start_gateway()
            before = processor_seconds(cluster)
            read_events(gateway, WATCHED_UPDATES)
            seconds.append(processor_seconds(cluster) - before)
            cluster.kill(["gateway"])
        return float(statistics.median(seconds))


def watches(run: Run, rounds: int) -> None:
    """Compares what it costs under the two editions to catch up on old revisions."""
    for keys in (10, 100, 1000):
        whole, deltas = (watch_seconds(run, edition, keys, rounds) for edition in (EARLIER_EDITION, EDITION))
        row = {"keys": keys, f"{EARLIER_EDITION} s": whole, f"{EDITION} s": deltas, "ratio": deltas / whole}
        run.report.setdefault("a watch catches up", []).append(row)


def editions(run: Run, only: str | None = None, rounds: int = 3) -> None:
    """Measure what updates and old revisions cost under the newest edition.

    The part `sizing` runs 130 updates a second, and compares their history with the review's figure. The part
    `watches` compares the two editions, and needs an idle machine. It needs etcdctl."""
    need_etcdctl()
    run_parts(run, {"sizing": sizing, "watches": partial(watches, rounds=rounds)}, only)
