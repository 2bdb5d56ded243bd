"""The checks that need nothing but a cluster and a load: storm, memory, catchup."""

import re
import statistics
import time

from harness.cluster import MEMORY_MIN, CannotTry, Cluster, limit_memory, page, say, usage, wait_for
from harness.load import Load, settle
from harness.manual import Run

SERVE_MAX = 120  # Seconds until replicas that were started must serve again.
BACK_WITHIN = 10  # Seconds that a replica has to catch up, however short its absence was.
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
        for replica in range(replicas):
            limit_memory(f"{cluster.path}/cluster/replica-{replica}", MEMORY_MIN)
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


def sustained_rate(run: Run, writes_per_second: int) -> float:
    """How many of so many writes a second a new cluster takes on this machine."""
    with Cluster(run) as cluster:
        cluster.start_and_connect()
        load = Load(cluster, writes_per_second)
        load.wait_for(1, SERVE_MAX)
        rate = load.measure()
        cluster.run_for(5)
        sustained: float = rate()
        load.finish()
    return sustained


def catchup(run, writes=100_000, writes_per_second=20_000):
    """Kill one replica of a loaded cluster, and measure how fast it comes back and what that costs the others.

    It is back when it says that it is in its normal state, has executed what the others have but for what is under way,
    and goes on collecting prepared certificates, which is what its COMMIT votes are made of. The load is half of what
    this machine sustains, because the replica that returns has no processor of its own. It has as long as it was away,
    and at least ten seconds. The others have to keep four fifths of their rate meanwhile."""
    offered = min(writes_per_second, int(sustained_rate(run, 2 * writes_per_second) / 2))
    away = 3  # It is not the first primary.
    behind_max = 16  # Batches: twice the pipeline, because replicas are asked one after the other.

    def prepared():
        # A rule that was never applied is not listed.
        found = re.search(r'rules_applied_total\{rule="Prepared"\} (\d+)', page(cluster.admins[away], "/metrics") or "")
        return int(found[1]) if found else 0

    def is_back():
        before = prepared()
        time.sleep(0.02)
        furthest = max(cluster.ready(replica).get("executed", 0) for replica in range(away))
        own = cluster.ready(away)
        is_there = own.get("state") == "normal" and own["executed"] + behind_max >= furthest
        return is_there and prepared() > before

    with Cluster(run) as cluster:
        cluster.start_and_connect()
        load = Load(cluster, offered)
        load.wait_for(1, SERVE_MAX)
        rate = load.measure()
        cluster.run_for(5)
        together = rate()
        cluster.kill_replicas([away])
        say(f"{together:.0f} writes a second with everybody; replica {away} is gone")
        rate, before = load.measure(), load.acknowledged
        load.wait_for(before + writes, 600)
        alone, missed = rate(), load.acknowledged - before
        # At half of the full load, a replica that executes as fast as the cluster can needs as long as it was away.
        back_max = max(BACK_WITHIN, missed / alone)
        say(f"{missed} writes without it, {alone:.0f} a second; it starts again")
        rate, started = load.measure(), time.monotonic()
        cluster.start()
        wait_for(is_back, SERVE_MAX, f"replica {away}, {missed} writes behind, was not back")
        back = time.monotonic() - started
        cluster.run_for(5 - back)
        during = rate()
        run.report.update(missed=missed, back_s=back, rate_together=together, rate_without=alone, rate_during=during)
        run.report["back_max_s"] = back_max
        if back > back_max:
            run.failures.append(f"it was back {back:.1f} s after its start, and had {back_max:.1f} s")
        run.failures += ["the others kept less than 0.8 of their rate while it came back"] * (during < 0.8 * together)
        settle(cluster, load)
