"""Minutes of load on a real cluster while replicas are killed, paused and cut off, never more at once than may fail."""

import collections
import itertools
import re
import time

from harness.cluster import Bad, Cluster, busy, page, say, usage
from harness.load import Load, settle
from harness.relay import Relays

STALL_MAX = 10  # After so many seconds with all replicas up and no write acknowledged, something is wrong.
GIVE_UP = 180  # So long is waited then, before the run is given up.

Fault = collections.namedtuple("Fault", "kind ways state", defaults=["", ""])


class Faults:
    """What is done to whom, and for how many seconds."""

    def __init__(self, random, size, kill_all):
        self.random, self.size, self.kill_all = random, size, kill_all
        # In turn, so that even a short run has some of each.
        self.kinds = itertools.cycle(["paused", "cut off", "killed"])

    def victims(self, primary):
        """The replicas that suffer next, never more than may fail, unless all are killed. Half of the time the primary
        is chosen first."""
        faults_max = (self.size - 1) // 3
        if faults_max == 0 or (self.kill_all and self.random.randrange(6) == 0):
            return {replica: Fault("killed") for replica in range(self.size)}
        order = self.random.sample(range(self.size), self.size)
        if self.random.randrange(2) == 0:
            order.sort(key=lambda replica: replica != primary)
        return {replica: self.fault() for replica in order[: self.random.randint(1, faults_max)]}

    def fault(self):
        """What happens to one replica. Whoever is cut off may still be heard, or hear."""
        kind = next(self.kinds)
        if kind != "cut off":
            return Fault(kind)
        ways = self.random.choice(["both ways", "both ways", "outgoing", "incoming"])
        return Fault(kind, ways, self.random.choice(["silent", "silent", "severed"]))

    def lasting(self, victims):
        """For how long at least, and until the others have passed how many checkpoints."""
        if len(victims) == self.size:
            return self.random.uniform(0, 2), 0
        # Too short to miss a checkpoint for certain, or to be noticed at all; longer; and so long that what was missed
        # is forgotten by the others.
        least, most, checkpoints = self.random.choice([(0.05, 1.5, 0), (2, 8, 0), (3, 12, self.random.randint(3, 6))])
        return self.random.uniform(least, most), checkpoints

    def calm(self):
        """How long nothing happens afterwards: mostly long enough to demand progress, sometimes hardly any."""
        return self.random.uniform(*self.random.choice([(0, 2), (11, 16), (11, 16), (11, 16)]))


class Watch:
    """What is seen of a cluster under load, by looking again and again."""

    def __init__(self, cluster, load):
        self.cluster, self.load, self.start = cluster, load, time.monotonic()
        self.progressed, self.seen = self.start, 0  # When, and at how many writes, progress was seen last.
        self.asked = 0
        self.view = self.checkpoint = 0
        self.paused, self.phases = set(), []
        self.transfers = [[0, 0] for _ in range(cluster.size)]  # Finished before the process of today, and in it.

    def ask(self):
        """Asks whoever runs for its metrics."""
        self.asked = time.monotonic()
        for replica in set(range(self.cluster.size)) - self.paused:
            numbers = dict(
                re.findall(r"^(\S+) (\d+)$", page(self.cluster.admins[replica], "/metrics") or "", re.MULTILINE)
            )
            self.view = max(self.view, int(numbers.get("synod_view", 0)))
            self.checkpoint = max(self.checkpoint, int(numbers.get("synod_checkpoint", 0)))
            transfers = int(numbers.get('synod_rules_applied_total{rule="FinishTransfer"}', 0))
            before, now = self.transfers[replica]
            # Less than before is another process.
            self.transfers[replica] = [before + now * (transfers < now), transfers]

    def last(self, what, is_over):
        """Looks until something is over, and notes how writes went meanwhile."""
        since, before, checkpoint, stall = time.monotonic(), self.load.acknowledged, self.checkpoint, 0
        while not is_over(time.monotonic() - since):
            self.cluster.run_for(0.05)
            now = time.monotonic()
            stall = max(stall, now - self.progressed)
            if self.load.acknowledged > self.seen:
                self.progressed, self.seen = now, self.load.acknowledged
            if now - self.asked > 1:
                self.ask()
        passed = (self.checkpoint - checkpoint) // self.cluster.checkpoint_interval
        phase = {"from s": since - self.start, "seconds": now - since, "writes": self.load.acknowledged - before}
        phase.update({"longest stall s": stall, "checkpoints": passed, "view": self.view})
        self.phases.append({**phase, "transfers": sum(map(sum, self.transfers)), "what": what})
        say(", ".join(f"{name} {value:.4g}" for name, value in phase.items()) + f": {what}")

    def calm(self, seconds):
        """Leaves all replicas in peace for so long or longer, until they serve. They have to."""
        began, is_told = time.monotonic(), False

        def is_over(passed):
            nonlocal is_told
            waited = time.monotonic() - max(self.progressed, began)
            if waited >= STALL_MAX and not is_told:
                is_told = True
                self.complain(f"no write was acknowledged for {STALL_MAX} s with all replicas up")
            if waited >= GIVE_UP:
                raise Bad(f"no write was acknowledged for {GIVE_UP} s with all replicas up")
            return passed >= seconds and waited < STALL_MAX

        self.last("calm", is_over)

    def complain(self, what):
        """Notes what is wrong, and keeps what the replicas say of themselves just now."""
        seconds = round(time.monotonic() - self.start)
        self.cluster.run.failures.append(f"{seconds} s after the start, in view {self.view}: {what}; {busy()}")
        for replica, admin in enumerate(self.cluster.admins):
            with open(f"{self.cluster.path}/metrics-{replica}-{seconds}", "w", encoding="utf-8") as metrics:
                metrics.write(page(admin, "/metrics") or "no answer")


def episode(cluster, relays, watch, faults):
    """One trouble from beginning to end."""
    watch.ask()
    primary = watch.view % cluster.size
    victims = faults.victims(primary)
    least, checkpoints = faults.lasting(victims)
    needed = watch.checkpoint + checkpoints * cluster.checkpoint_interval
    cluster.kill_replicas([replica for replica, fault in victims.items() if fault.kind == "killed"])
    watch.paused = {replica for replica, fault in victims.items() if fault.kind == "paused"}
    cut = {replica: fault for replica, fault in victims.items() if fault.kind == "cut off"}
    for replica in watch.paused:
        cluster.pause(replica, True)
    for replica, fault in cut.items():
        relays.cut_off(replica, fault.ways, fault.state)

    def is_over(passed):
        return passed >= least and (watch.checkpoint >= needed or passed >= 40)

    names = {replica: f"primary {replica}" if replica == primary else f"backup {replica}" for replica in victims}
    watch.last("; ".join(" ".join([names[replica], *fault]).strip() for replica, fault in victims.items()), is_over)
    for replica in watch.paused:
        cluster.pause(replica, False)
    for replica, fault in cut.items():
        relays.cut_off(replica, fault.ways, "open")
    watch.paused = set()
    cluster.start()


def endure(run, minutes=10, replicas=4, writes_per_second=1000, keys=4096, kill_all=False):
    """Kill, pause and cut off replicas under load, never more at once than may fail; look for losses and standstills.

    Besides what every check looks for, writes must have been acknowledged whenever all replicas have been up for ten
    seconds. How long writes wait while replicas are affected is reported and not judged: it depends on the machine."""
    with Cluster(run, replicas) as cluster:
        relays = Relays(cluster)
        cluster.trace()
        cluster.start_on_disk()
        load = Load(cluster, writes_per_second, keys)
        watch, faults = Watch(cluster, load), Faults(run.random, replicas, kill_all)
        watch.calm(STALL_MAX + 1)
        while time.monotonic() < watch.start + 60 * minutes:
            episode(cluster, relays, watch, faults)
            watch.calm(faults.calm())
        memory = [usage(cluster.process(replica))[1] for replica in range(replicas)]
        run.report.update(phases=watch.phases, view=watch.view, busy=busy(), memory_bytes=memory)
        # Replicas that were away may hear of nothing as long as nothing happens.
        settle(cluster, load, nudge=True)
        cluster.validate()
