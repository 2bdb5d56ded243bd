"""A state that is many times the replicas' budget of memory: its speed, and its life under load."""

import glob
import json
import os
import pathlib
import shutil
import time

from faults.repair import lose_disk
from harness.cluster import MIB, Cluster, miss_target, output, peak_mib, say, wait_for
from harness.load import Load, read_all
from harness.manual import Run
from harness.operated import require
from harness.releases import allowing_all

FILLED_AT_ONCE = 500_000  # Keys.
BACK_MAX = 1800  # Seconds until a replica must take part again.
READY_MAX = 5  # Seconds from a start until the replica takes part.
FILES_FACTOR_MAX = 3  # Of the keys and values.
FILES_SLACK = 64 * MIB
DAMAGE_BYTES = 64 << 10  # What parity mends.
LOAD_KEYS = 100_000
QUOTA = "64GiB"


def data(cluster: Cluster, replica: int) -> str:
    """The data folder of a replica."""
    return f"{cluster.path}/cluster/replica-{replica}/data"


def records(cluster: Cluster, replica: int) -> list[str]:
    """Its files with records, the oldest first."""
    return sorted(glob.glob(f"{data(cluster, replica)}/records-0*"))


def file_bytes(cluster: Cluster, replica: int) -> int:
    """The bytes of those files. Some may be removed while they are counted."""
    while True:
        try:
            return sum(map(os.path.getsize, records(cluster, replica)))
        except FileNotFoundError:
            continue


def fill(cluster: Cluster, keys: range, value_size: int) -> None:
    """Writes these keys of `synod bench`."""
    for first in range(keys.start, keys.stop, FILLED_AT_ONCE):
        say(f"filling from key {first}")
        cluster.fill(range(first, min(first + FILLED_AT_ONCE, keys.stop)), value_size)


def until_back(cluster: Cluster, replica: int) -> float:
    """Starts a replica unless it runs, and returns the seconds until it takes part and has caught up."""
    began = time.monotonic()
    cluster.start()

    def is_back() -> bool:
        goal = cluster.ready((replica + 1) % cluster.size).get("executed", 0) - 2 * cluster.checkpoint_interval
        said = cluster.ready(replica)
        return bool(said.get("state") == "normal" and said["executed"] >= goal)

    wait_for(is_back, BACK_MAX, f"replica {replica} was not back", every=0.05)
    return time.monotonic() - began


def speed(cluster: Cluster, keys: int, value_size: int, seconds: int) -> None:
    """Measures random puts, memory, files and a start."""
    report, rows, suspicions = cluster.run.report, [], cluster.suspicions()
    for clients, outstanding in ((16, 8), (16, 64)):
        load = ["--clients", clients, "--outstanding", outstanding, "--duration", seconds, "--keys", keys]
        measured = json.loads(output(cluster.command("bench", "--json", "--value-size", value_size, *load)))
        row = {"clients": clients, "outstanding": outstanding, "puts/s": round(measured["ops_per_second"])}
        row |= {"p99 ms": measured["p99_us"] // 1000, "peak MiB": max(map(peak_mib, cluster.processes.values()))}
        rows.append(row | {"files / data": file_bytes(cluster, 1) / cluster.metric(1, "synod_state_bytes")})
        say(str(rows[-1]))
    report["random puts"], report["suspicions"] = rows, cluster.suspicions() - suspicions
    for line in (line for it in range(cluster.size) for line in cluster.said(f"replica-{it}").splitlines()):
        if "view change: suspecting" in line:
            say(line)
    cluster.kill_replicas([1])
    report["ready after s"] = until_back(cluster, 1)
    if report["ready after s"] > READY_MAX:
        miss_target(report, f"a replica was ready only after {report['ready after s']:.1f} s")
    if file_bytes(cluster, 1) > FILES_FACTOR_MAX * cluster.metric(1, "synod_state_bytes") + FILES_SLACK:
        miss_target(report, "the files take more than three times the keys and values")


def damage(cluster: Cluster, replica: int, keeps_parity: bool) -> None:
    """Overwrites a stretch in each file of a replica's records while the replica is down."""
    cluster.kill_replicas([replica])
    for path in records(cluster, replica)[:-1]:
        with open(path, "r+b") as file:
            file.seek(cluster.run.random.randrange(max(os.path.getsize(path) - DAMAGE_BYTES, 1)))
            file.write(cluster.run.random.randbytes(min(DAMAGE_BYTES, os.path.getsize(path))))
        if not keeps_parity:
            pathlib.Path(path.replace("/records-", "/records-parity-")).unlink(missing_ok=True)
    cluster.start()


def read_keys(cluster: Cluster, keys: int) -> None:
    """Has every replica read random keys for two seconds."""
    output(cluster.command("bench", "--json", "--keys", keys, "--read-percent", 100, "--duration", 2, "--warmup", 0))


def misfortunes(cluster: Cluster, keys: int) -> None:
    """One replica after the other loses its disk or has it damaged."""
    report = cluster.run.report
    say("replica 3 loses its disk")
    cluster.kill_replicas([3])
    lose_disk(cluster, data(cluster, 3), cluster.run.random)
    report["back from a lost disk after s"] = until_back(cluster, 3)
    report["its peak MiB"] = peak_mib(cluster.process(3))
    for replica, keeps_parity, words in ((2, True, "repaired from its parity"), (1, False, "what it lacks is fetched")):
        say(f"replica {replica} has damaged records, {'with' if keeps_parity else 'without'} parity")
        began = time.monotonic()
        damage(cluster, replica, keeps_parity)
        while words not in cluster.said(f"replica-{replica}"):
            require(time.monotonic() - began < BACK_MAX, f"replica {replica} has not said: {words}")
            read_keys(cluster, keys)
        until_back(cluster, replica)
    report["back from damage without parity after s"] = time.monotonic() - began
    received = cluster.metric(1, "synod_bytes_received_total")
    report["received / state"] = received / cluster.metric(1, "synod_state_bytes")


def save(cluster: Cluster) -> int:
    """Saves a snapshot, which proves every key, and returns how many keys it has."""
    path = pathlib.Path(cluster.path, "saved")
    path.unlink(missing_ok=True)
    output(cluster.command("snapshot save", "--timeout", "5m", path))
    verify = [cluster.synod, "snapshot", "verify", "--json", "--descriptor", cluster.clients[0], path]
    return int(json.loads(output([*verify, *allowing_all(cluster.synod)]))["keys"])


def life(cluster: Cluster, keys: int, budget: int, writes_per_second: int) -> None:
    """Misfortunes, a backup and a restore under load. Every key has to be there afterwards."""
    load = Load(cluster, writes_per_second, LOAD_KEYS)
    misfortunes(cluster, keys)
    require(save(cluster) > keys, "a snapshot under load lacks keys")
    book = load.finish()
    written, saved = read_all(cluster), save(cluster)
    right, lost, wrong = book.compare(written)
    require(not lost and not wrong and saved == keys + right, f"{saved} keys are saved; lost: {lost}, wrong: {wrong}")
    cluster.end()
    cluster.run.failures += cluster.panics()
    first = f"{cluster.path}/first.state"
    restore = [cluster.synod, "snapshot", "restore", f"{cluster.path}/saved", "--descriptor", cluster.clients[0]]
    output([*restore, "--out", first])
    for replica in range(cluster.size):
        shutil.rmtree(data(cluster, replica))
    with Cluster(cluster.run, genesis=("--from", first)) as restored:
        restored.limit_memory(budget)
        restored.start()
        cluster.run.report["restored after s"] = sum(until_back(restored, it) for it in range(restored.size))
        require(read_all(restored) == written and save(restored) == saved, "the restored cluster has other keys")
    cluster.run.report["keys"] = saved


def large_state(
    run: Run,
    keys: int = 1_500_000,
    budget: int = 32,
    value_size: int = 256,
    seconds: int = 30,
    writes_per_second: int = 2000,
    only: str = "",
) -> None:
    """Fill replicas far beyond their memory, measure them, and take them through lost disks, damage and a restore.

    The parts are `speed` and `life`. The folder for temporary files needs twelve times the state, with its history."""
    with Cluster(run, genesis=("--quota", QUOTA)) as cluster:
        cluster.limit_memory(budget)
        cluster.start_and_connect()
        fill(cluster, range(keys), value_size)
        if only != "life":
            speed(cluster, keys, value_size, seconds)
        if only != "speed":
            life(cluster, keys, budget, writes_per_second)
