"""What history costs: the same calls and procedures at two ages of one cluster, and writes beside its chores."""

import base64
import json
import pathlib
import shutil
import statistics
import subprocess
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from harness.ageing import FIRST_LIVE, LIVE_KEYS, VALUE_BYTES, age, key
from harness.cluster import MIB, Bad, Cluster, miss_target, output, peak_mib, say, wait_for
from harness.json_client import call, encoded, revision
from harness.manual import Run

Row = dict[str, float]

BUDGET = 256  # MiB of memory for the state of each replica.
PAGE = 500
LONG_MAX = 1800  # Seconds for a procedure.
POLL = 0.5
# These figures may double at most.
FLAT = ("put ms", "get ms", "list ms", "count ms", "transaction ms", "current backup MiB", "current backup s")
UNDONE_ROUNDS = 10  # An undo takes so many writes of each live key back.


def timed(action: Callable[[], object]) -> float:
    """The seconds that something takes."""
    began = time.monotonic()
    action()
    return time.monotonic() - began


def median_ms(action: Callable[[], object], rounds: int) -> float:
    """The median time of an action."""
    return 1000 * statistics.median(timed(action) for _ in range(rounds))


def put(gateway: str, name: str = "probe", value: str = "value") -> int:
    """Writes a key, and returns its revision."""
    return int(call(gateway, "kv/put", key=encoded(name), value=encoded(value))["header"]["revision"])


def list_keys(gateway: str) -> None:
    """Lists the live keys in pages at one revision, as Kubernetes does. All deleted keys are in that range."""
    first, at, count = encoded("bench-"), 0, 0
    while True:
        page = call(
            gateway, "kv/range", key=first, range_end=encoded("bench."), limit=PAGE, revision=at, keys_only=True
        )
        at = at or int(page["header"]["revision"])
        count += len(page["kvs"])
        if not page.get("more"):
            break
        first = base64.b64encode(base64.b64decode(page["kvs"][-1]["key"]) + b"\0").decode()
    if count != LIVE_KEYS:
        raise Bad(f"the list has {count} keys")


def peak_of(command: list[object]) -> float:
    """The most memory that a command takes, in MiB."""
    peak = 0
    with subprocess.Popen(list(map(str, command)), stdout=subprocess.DEVNULL) as process:
        # The peak that `wait4` reports would include our own memory, from before the program replaced it.
        while process.poll() is None:
            peak = max(peak, peak_mib(process))
            time.sleep(0.01)
    if process.returncode != 0:
        raise Bad(f"`{' '.join(map(str, command))}` has failed")
    return peak


def backups(cluster: Cluster) -> Row:
    """Saves and restores a backup of each kind."""
    row: Row = {}
    file, first = pathlib.Path(cluster.path, "saved"), pathlib.Path(cluster.path, "first")
    for kind, options in (("current", ["--current"]), ("full", [])):
        row[f"{kind} backup s"] = timed(partial(output, cluster.command("snapshot save", file, *options)))
        row[f"{kind} backup MiB"] = file.stat().st_size / MIB
        began = time.monotonic()
        restore = [cluster.synod, "snapshot", "restore", file, "--descriptor", cluster.clients[0], "--out", first]
        row[f"{kind} restore peak MiB"] = peak_of(restore)
        row[f"{kind} restore s"] = time.monotonic() - began
        file.unlink()
        first.unlink()
    return row


def replace_disk(cluster: Cluster) -> None:
    """The last replica loses its data, and fetches the state."""
    last = cluster.size - 1
    folder, goal = f"{cluster.path}/cluster/replica-{last}", cluster.ready(0)["executed"]
    cluster.kill_replicas([last])
    shutil.rmtree(f"{folder}/data")
    output([cluster.synod, "recover", "--dir", folder])
    cluster.start()

    def is_back() -> bool:
        return bool(cluster.metric(last, "synod_ready") and cluster.ready(last).get("executed", 0) >= goal)

    wait_for(is_back, LONG_MAX, "the replica did not come back", POLL)


def erase(cluster: Cluster, gateway: str) -> None:
    """Erases one value, and waits until no file has it."""
    leaked = put(gateway, "leak", "secret")
    put(gateway, "leak", "changed")
    cluster.decide("erase", "leak", "--revision", leaked)

    def pending() -> float:
        return sum(cluster.metric(replica, "synod_erasure_pending") for replica in range(cluster.size))

    wait_for(pending, LONG_MAX, "the erasure did not begin")
    wait_for(lambda: not pending(), LONG_MAX, "the erasure did not end", POLL)


def audit_status(cluster: Cluster) -> dict[str, dict[str, object]]:
    """What an operator sees of the history."""
    status: dict[str, dict[str, object]] = json.loads(
        output([cluster.synod, "audit", "status", "--json", "--dir", cluster.operators[0]])
    )
    return status


def undo(cluster: Cluster, to: int) -> None:
    """Takes the writes of the live keys back to a revision."""
    cluster.decide("undo", "--to", to, "--prefix", "bench-", "--timeout", f"{LONG_MAX}s")
    wait_for(lambda: audit_status(cluster)["undo"]["finished"], LONG_MAX, "the undo did not end", POLL)


def wait_for_state(cluster: Cluster, most_bytes: float) -> None:
    """Waits until an expiry has made the state so small."""
    wait_for(lambda: cluster.metric(0, "synod_state_bytes") < most_bytes, LONG_MAX, "the history did not expire", POLL)


def beside(gateway: str, chore: Callable[[], object]) -> Row:
    """How long a chore takes, and the times of one put after the other meanwhile."""
    with ThreadPoolExecutor(1) as pool:
        seconds = pool.submit(timed, chore)
        times = [timed(partial(put, gateway)) for _ in range(2)]
        while not seconds.done():
            times.append(timed(partial(put, gateway)))
    slow = statistics.quantiles(times, n=100, method="inclusive")[-1]
    return {
        "s": seconds.result(),
        "puts": len(times),
        "median ms": 1000 * statistics.median(times),
        "99th percentile ms": 1000 * slow,
        "longest ms": 1000 * max(times),
    }


def chores(run: Run, cluster: Cluster, gateway: str) -> None:
    """Writes beside an erasure, an undo and an expiry."""
    rows = {"none": beside(gateway, partial(time.sleep, 30))}
    rows["erasure"] = beside(gateway, partial(erase, cluster, gateway))
    before = revision(gateway)
    cluster.fill((FIRST_LIVE + number % LIVE_KEYS for number in range(UNDONE_ROUNDS * LIVE_KEYS)), VALUE_BYTES)
    rows["undo"] = beside(gateway, partial(undo, cluster, before))
    size = cluster.metric(0, "synod_state_bytes")
    cluster.change("--retention", "90s")  # Nearly all history expires at once.
    # The change and the time until the first seal expires are no part of the expiry, of which a fifth is measured.
    wait_for_state(cluster, 0.95 * size)
    rows["expiry"] = beside(gateway, partial(wait_for_state, cluster, 0.75 * size))
    run.report["one put after the other"] = [{"chore": chore, **row} for chore, row in rows.items()]
    for chore, row in rows.items():
        if row["99th percentile ms"] > 2 * rows["none"]["99th percentile ms"]:
            miss_target(run.report, f"the 99th percentile of a put more than doubles during an {chore}")


def procedures(cluster: Cluster, gateway: str) -> Row:
    """Takes each figure of one age once."""
    row = {"state MiB": cluster.metric(0, "synod_state_bytes") / MIB}
    # A backup waits for a checkpoint, so the calls do not meet the last merges of the ageing.
    row |= backups(cluster)
    row["put ms"] = median_ms(partial(put, gateway), 500)
    row["get ms"] = median_ms(partial(call, gateway, "kv/range", key=encoded(key(FIRST_LIVE))), 500)
    row["list ms"] = median_ms(partial(list_keys, gateway), 9)
    counting = {"key": encoded("bench-"), "range_end": encoded("bench."), "count_only": True}
    counting["revision"] = put(gateway) - 1
    row["count ms"] = median_ms(partial(call, gateway, "kv/range", **counting), 25)
    row["transaction ms"] = median_ms(partial(call, gateway, "kv/txn", success=[{"request_range": counting}]), 25)
    row["lost disk s"] = timed(partial(replace_disk, cluster))
    row["erasure s"] = timed(partial(erase, cluster, gateway))
    say(str(row))
    return row


def old_cluster(run: Run, mebibytes: int = 2048, rounds: int = 3) -> None:
    """Measure calls, backups and repairs at two ages that are ten times apart, and puts beside the chores of history.

    The store has 4,000 current keys of 4 KiB, and for each GiB of history half a million deleted keys. No call and no
    backup of the current state may cost twice as much at the greater age."""
    with Cluster(run) as cluster:
        cluster.limit_memory(BUDGET)
        cluster.start_and_connect()
        gateway = cluster.start_gateway()
        ages = []
        for sizes in (range(mebibytes // 10), range(mebibytes // 10, mebibytes)):
            age(cluster, gateway, sizes)
            ages.append([procedures(cluster, gateway) for _ in range(rounds)])
        run.report["rounds"] = dict(zip(("young", "old"), ages, strict=True))
        young, old = ({name: statistics.median(row[name] for row in rows) for name in rows[0]} for rows in ages)
        run.report["ages"] = [{"figure": name, "young": young[name], "old": old[name]} for name in young]
        for name in FLAT:
            if old[name] > 2 * young[name]:
                miss_target(run.report, f"`{name}` has grown from {young[name]:.1f} to {old[name]:.1f}")
        chores(run, cluster, gateway)
        run.failures += cluster.panics()
