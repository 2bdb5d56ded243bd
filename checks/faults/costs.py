"""What each attack costs the clients, beside the same cluster with that replica down."""

import json
import os
import pathlib
import re
import statistics
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from faults.pace import bench, lies
from harness.cluster import START_MAX, CannotTry, Cluster, output, say, wait_for
from harness.manual import Run

CLIENTS = 16
WAIT_MAX = 15  # Seconds that a put or a read may take under any attack.
SHARE_MIN = 0.8  # An attack that leaves less is measured again, and is in the manual's table.
ROUNDS = 3  # So often is such an attack measured on real processes.
DOWN_EVERY = 5  # After so many attacks the cluster with a replica down is measured again, because machines drift.
PAUSE_MS = 110  # After a pause of more than 100 ms a client checks its session.

# Links of 10 ms and 100 Mbit/s, a fast disk, and the default parameters.
SIMULATED = (
    "outstanding = 1, measuring clients = 1, widen = 300000, view timeout in ms = 1000, status interval in ms = 250, "
    "checkpoint interval = 128, window = 256, pipeline = 8, delay at least = 10000, delay at most = 10200, "
    "bytes in a ms = 12500, sync at least = 200, sync at most = 400, task at most = 100, history bytes = 67108864, "
    "wire = 0, audit every = 0"
)
SIMULATED_ONSET_MS, SIMULATED_LOAD_MS = 12_000, 6_000
LOAD_LINE = re.compile(r"the longest wait is (\d+) ms; the mean wait is (\d+) µs")

Shares = dict[str, float]


class Place(NamedTuple):
    """Where the liar is."""

    name: str
    replica: int
    onset: int  # Seconds in which an attack sets in. Replacing a slow primary takes six.


PRIMARY, BACKUP = Place("primary", 0, 7), Place("backup", 3, 1)


def simulate(run: Run, place: Place, lie: str | None) -> Shares:
    """How fast a simulated cluster answers, and its longest wait. Without a lie the replica is down."""
    # A load restarts a replica that has crashed, so a silent one stands for it.
    liar = f"liars = r{place.replica}, attack = {lie or 'silent'}"
    speeds: Shares = {}
    for load, clients, pause in (("10 ms", CLIENTS, 0), ("10 ms, pauses", 4, 1_000_000)):
        script = (
            f"cluster {run.protocol}, {liar}, clients = {clients}, pause at most = {pause}, {SIMULATED}\n"
            f"tell nothing\nload {SIMULATED_ONSET_MS} ms\nload {SIMULATED_LOAD_MS * (5 if pause else 1)} ms\n"
        )
        with tempfile.TemporaryDirectory() as folder:
            path = pathlib.Path(folder, "script.txt")
            path.write_text(script, encoding="utf-8")
            said = output([run.program("synod"), "sim", "script", path])
        longest, mean = LOAD_LINE.findall(" ".join(said.split()))[-1]
        speeds[load] = 1 / int(mean)
        speeds["longest wait in s"] = max(speeds.get("longest wait in s", 0), int(longest) / 1000)
    return speeds


def serve(run: Run, place: Place, lie: str | None, seconds: int) -> Shares:
    """How fast real processes answer on loopback, and their longest wait. Without a lie the replica is down."""
    *shared, own = sorted(os.sched_getaffinity(0))

    def pinned(replica: int | None) -> list[str]:
        return ["taskset", "--cpu-list", str(own) if replica == place.replica else ",".join(map(str, shared))]

    with Cluster(run) as cluster:
        cluster.lies = {place.replica: lie} if lie else {}
        cluster.start(prefix=pinned)
        wait_for(lambda: cluster.ready(1).get("missing") == [], START_MAX, "the replicas were not connected")
        if lie is None:
            cluster.kill_replicas([place.replica])

        def load(*options: object) -> dict[str, float]:
            return bench(cluster, "--outstanding", 1, *options, prefix=pinned(None))

        begun = time.monotonic()
        onset = load("--clients", CLIENTS, "--read-percent", 50, "--warmup", 0, "--duration", place.onset)
        # A load waits for the operations that are outstanding at its end, and leaves them out of its report.
        overrun = time.monotonic() - begun - place.onset
        steady = load("--clients", CLIENTS, "--warmup", 1, "--duration", seconds)
        speeds = {"loopback": steady["ops_per_second"]}
        speeds["longest wait in s"] = max(onset["max_us"] / 1e6, steady["max_us"] / 1e6, overrun)
        if place is BACKUP:
            paused = load("--clients", 1, "--pause", f"{PAUSE_MS}ms", "--warmup", 2, "--duration", seconds)
            speeds["loopback, pauses"] = 1 / paused["p50_us"] if paused["p50_us"] else 0
        run.failures += cluster.panics()
        return speeds


def shares(attacked: Shares, down: list[Shares]) -> Shares:
    """The speeds as shares of the mean speeds with the replica down. The longest wait stays as it is."""
    return {
        name: value if name.startswith("longest") else round(value / statistics.mean(it[name] for it in down), 2)
        for name, value in attacked.items()
    }


def is_costly(row: Shares) -> bool:
    """Whether an attack has left too little under any load."""
    return any(value < SHARE_MIN for name, value in row.items() if not name.startswith("longest"))


def in_turns(measure: Callable[[str | None], Shares], names: list[str]) -> dict[str, Shares]:
    """The shares under each attack. A few attacks at a time stand between two clusters with the replica down."""
    rows = {}
    before = measure(None) if names else {}
    for first in range(0, len(names), DOWN_EVERY):
        attacked = {lie: measure(lie) for lie in names[first : first + DOWN_EVERY]}
        after = measure(None)
        for lie, speeds in attacked.items():
            rows[lie] = shares(speeds, [before, after])
            say(f"{lie}: {json.dumps(rows[lie])}")
        before = after
    return rows


def costs_at(run: Run, place: Place, names: list[str], seconds: int) -> list[dict[str, object]]:
    """A row for each attack of the replica in this place."""
    say(f"the liar is the {place.name}")
    with ThreadPoolExecutor(os.cpu_count()) as threads:
        down, *simulated = threads.map(lambda lie: simulate(run, place, lie), [None, *names])
    rounds: dict[str, list[Shares]] = {lie: [] for lie in names}
    doubtful = names
    for _ in range(ROUNDS):
        for lie, row in in_turns(lambda lie: serve(run, place, lie, seconds), doubtful).items():
            rounds[lie].append(row)
        doubtful = [lie for lie in doubtful if any(map(is_costly, rounds[lie]))]
    rows: list[dict[str, object]] = []
    for lie, speeds in zip(names, simulated, strict=True):
        real = {name: statistics.median(row[name] for row in rounds[lie]) for name in rounds[lie][0]}
        longest = max(row["longest wait in s"] for row in [speeds, *rounds[lie]])
        row = real | shares(speeds, [down]) | {"longest wait in s": round(longest, 1)}
        rows.append({"attack": lie, "place": place.name, "is costly": is_costly(row), **row})
        if longest > WAIT_MAX:
            run.failures.append(f"{lie}, as the {place.name}: a client has waited for {longest:.1f} s")
    return rows


def attacks(run: Run, seconds: int = 2, only: str | None = None) -> None:
    """Measure what each attack leaves of the speed with that replica down, as the first primary and as a backup.

    On loopback the processes are real, and the liar has a core of its own. Links of 10 ms and 100 Mbit/s are simulated.
    16 clients call without a pause, and then clients call with pauses. An attack that leaves less than 0.8 on real
    processes is measured three times. All attacks take about half an hour on an idle machine."""
    if len(os.sched_getaffinity(0)) < 2:
        raise CannotTry("the liar needs a core of its own, so this takes two cores")
    names = lies(run, only)
    run.report["costs"] = [row for place in (BACKUP, PRIMARY) for row in costs_at(run, place, names, seconds)]
