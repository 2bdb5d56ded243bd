"""What it takes a replica to fetch a large state: all of it, and the little that it has missed."""

import json
import os
import shutil
import time

from faults.repair import lose_disk
from harness.cluster import MIB, START_MAX, CannotTry, Cluster, miss_target, output, say, wait_for
from harness.load import Load, converge

AWAY = 3  # The replica that fetches. It is not the first primary.
BACK_MAX = 900  # Seconds until it must be back.
HISTORY = 64 * MIB  # Bytes of batches that replicas keep for one that lags.
FILLER = 4 * MIB  # Bytes of the writes that bring the next checkpoints about, at most.
ENTRY_FACTOR = 1.1  # How much more than its value a change takes.


def room_for(size: int) -> tuple[str, str]:
    """The option for a quota under which one client can store so many bytes and go on writing."""
    return "--quota", f"{8 * size // MIB + 1024}MiB"


def disk_speed(folder, size):
    """Bytes a second with which a new file of this size is written and synced."""
    piece, began = os.urandom(MIB), time.monotonic()
    with open(f"{folder}/probe", "wb") as probe:
        probe.writelines(piece for _ in range(size // MIB))
        probe.flush()
        os.fdatasync(probe)
    speed = size / (time.monotonic() - began)
    os.remove(f"{folder}/probe")
    return speed


def come_back(cluster, what, load=None):
    """Starts the replica, waits until it takes part and has what the others had, and returns a row of the report."""
    goal = wait_for(lambda: cluster.ready(0), START_MAX, "replica 0 did not answer")["executed"]
    began, fetched = time.monotonic(), []
    cluster.start()

    def is_back():
        if cluster.metric(AWAY, "synod_transfer_entries_fetched") < cluster.metric(AWAY, "synod_transfer_entries "):
            fetched.append((time.monotonic(), load.acknowledged if load else 0))
        said = cluster.ready(AWAY)
        return said.get("state") == "normal" and said["executed"] >= goal

    wait_for(is_back, BACK_MAX, f"replica {AWAY} was not back ({what})", every=0.2)
    row = {"replica": what, "back after s": time.monotonic() - began}
    seconds, writes = (last - first for first, last in zip(fetched[0], fetched[-1])) if fetched else (0, 0)
    row["fetching s"], row["writes/s then"] = seconds, round(writes / seconds) if seconds else 0
    received = wait_for(lambda: cluster.metric(AWAY, "synod_bytes_received_total"), START_MAX, "nothing was received")
    state = wait_for(lambda: cluster.metric(0, "synod_state_bytes"), START_MAX, "replica 0 had no state")
    row["received MiB"], row["received / state"] = received / MIB, received / state  # The state includes its history.
    say(json.dumps(row))
    return row


def transfer(run, keys=1 << 18, value_size=4096):
    """Measure how a replica comes back to a large state: with a hundredth of the keys missed, and without its disk.

    It may receive what it has missed and two hundredths of the state, also if those keys were written so often that
    nobody has the batches any more. Each version that it has missed is a part of the history. The second time that it
    loses its disk, a client writes as fast as it can. Speeds are reported, and not judged.

    The default state has 1 GiB, and the cluster needs 12 GiB of memory for it."""
    size = keys * value_size
    with Cluster(run, genesis=room_for(size)) as cluster:
        data = f"{cluster.path}/cluster/replica-{AWAY}/data"
        if shutil.disk_usage(cluster.path).free < 20 * size:
            raise CannotTry(f"{cluster.path} has less than {20 * size // MIB} MiB free")
        run.report.update(state_mib=size // MIB, disk_mib_per_s=round(disk_speed(cluster.path, size) / MIB))
        cluster.start_and_connect()

        def pass_checkpoints():
            output(cluster.command("bench", "--keys", 1, "--outstanding", 1, "--duration", 5))

        cluster.fill(range(keys), value_size)
        pass_checkpoints()
        converge(cluster, nudge=False)
        rows = []
        for what, times in [("missed 1%", 1), ("missed 1%, often", 2 + HISTORY // (size // 100))]:
            cluster.kill_replicas([AWAY])
            missed = run.random.sample(range(keys), keys // 100)
            for _ in range(times):
                cluster.fill(missed, value_size)
            pass_checkpoints()
            rows.append(come_back(cluster, what))
            least = times / 100
            most = least * ENTRY_FACTOR + 0.02 + FILLER / size
            received = rows[-1]["received MiB"] * MIB / size
            if received < least:
                run.failures.append(f"it received less than the {least:.0%} of the state that it had missed ({what})")
            if received > most:
                miss_target(run.report, f"it received more than {most:.1%} of the state ({what})")

        cluster.kill_replicas([AWAY])
        lose_disk(cluster, data, run.random)
        rows.append(come_back(cluster, "wiped, idle"))

        load = Load(cluster, 100_000, 10_000)
        load.wait_for(10_000, BACK_MAX)
        rate = load.measure()
        cluster.run_for(15)
        before = rate()
        cluster.kill_replicas([AWAY])
        lose_disk(cluster, data, run.random)
        rate = load.measure()
        rows.append(come_back(cluster, "wiped, load", load))
        run.report.update(returns=rows, writes_per_s_before=round(before), writes_per_s_meanwhile=round(rate()))
        load.finish()
        converge(cluster, nudge=False)
