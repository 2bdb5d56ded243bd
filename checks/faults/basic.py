"""The checks that need nothing but a cluster and a load: storm and memory."""

import statistics
import time

from harness.cluster import MEMORY_MIN, CannotTry, Cluster, say, usage
from harness.load import Load, settle

SERVE_MAX = 120  # Seconds until replicas that were started must serve again.
WARM_WRITES = 400_000  # About 300,000 writes fill the 64 MiB of batches that a replica keeps for peers that lag.
THRIFTY = {"MIMALLOC_PURGE_DELAY": "20", "MIMALLOC_ALLOW_THP": "0"}  # What `synod start` sets under a tight limit.


def storm(run, rounds=50, replicas=4, seconds_per_round=3, writes_per_second=2000):
    """Kill all replicas at once, again and again, while a client writes, and look for losses.

    SIGKILL loses what a process holds and nothing that it wrote, so what is shown is that start-up, recovery,
    reconnection and the client hold together; `durability` shows what was synced when. Every second replica has its
    state on disk."""
    with Cluster(run, replicas) as cluster:
        cluster.trace()
        cluster.start_on_disk()
        load = Load(cluster, writes_per_second)
        load.wait_for(1, SERVE_MAX)
        kills, slowest = 0, 0
        for number in range(1, rounds + 1):
            cluster.run_for(run.random.uniform(0, seconds_per_round))
            cluster.kill_replicas(range(replicas))
            kills, killed, note = kills + 1, time.monotonic(), ""
            if run.random.randrange(4) == 0:
                cluster.start()
                time.sleep(run.random.uniform(0, 0.5))
                cluster.kill_replicas(range(replicas))
                kills, note = kills + 1, ", killed again while they started"
            before = load.acknowledged
            cluster.start_and_connect()
            load.wait_for(before + 1, SERVE_MAX)
            down = time.monotonic() - killed
            slowest = max(slowest, down)
            say(f"round {number}/{rounds}: {before} writes acknowledged{note}; served again after {down:.3f} s")
        run.report.update(replicas=replicas, kills=kills, slowest_recovery_s=slowest)
        settle(cluster, load)
        cluster.validate()


def memory(run, minutes=10, replicas=4, writes_per_second=2000, keys=4096):
    """Write the same keys again and again, and look whether replicas need ever more memory.

    The retention is short, and a gateway compacts. State, history, sessions and window are of constant size then, so
    memory has to be, too. The minutes begin once the batches that replicas keep for their peers have reached their
    bound. The median of the last minute may be 1.1 times that of the first. The allocator is told to give free memory
    back at once, because what it keeps otherwise varies by more than that."""
    with Cluster(run, replicas, genesis=["--retention", "10s"]) as cluster:
        cluster.limit_memory(MEMORY_MIN)
        cluster.start_and_connect(**THRIFTY)
        cluster.start_gateway("--auto-compaction-retention", "10s")
        load, sizes, rows = Load(cluster, writes_per_second, keys), [], []
        say(f"warming up with {WARM_WRITES} writes")
        load.wait_for(WARM_WRITES, SERVE_MAX + 3 * WARM_WRITES // writes_per_second)
        for number in range(1, 6 * max(minutes, 3) + 1):
            cluster.run_for(10)
            sizes.append([usage(cluster.process(replica))[1] for replica in range(replicas)])
            say(f"{10 * number:4} s: {load.acknowledged} writes, KiB: {[size >> 10 for size in sizes[-1]]}")
        for replica, series in enumerate(zip(*sizes)):
            warm, end = statistics.median_low(series[:6]), statistics.median_low(series[-6:])
            if warm == 0:
                raise CannotTry("the system does not say how much memory processes use")
            rows.append({"replica": replica, "warm_bytes": warm, "end_bytes": end, "ratio": end / warm})
            run.failures += [f"replica {replica} has {end / warm:.3f} times as much"] * (end > 1.1 * warm)
        run.report["memory"] = rows
        settle(cluster, load)
