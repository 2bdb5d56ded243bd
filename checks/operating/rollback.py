"""A running cluster of the last release is upgraded, and is then taken back to that release."""

import pathlib
import shutil
from functools import partial

from harness.cluster import MEMORY_MIN, CannotTry, busy, encrypt, limit_memory, wait_for
from harness.manual import Run
from harness.operated import FOUNDERS, PATIENCE, Site, require
from harness.releases import last_release, rolling_program
from harness.traffic import PREFIX, Traffic, need_etcdctl
from operating.upgrades import replace_gateways, replace_programs

ON_DISK = ("alice", "carol")  # The other replicas keep their states in memory.
VALUE_BYTES = 32 << 10


class RoundTrip:
    """A cluster under traffic, which two programs run and use."""

    def __init__(self, traffic: Traffic) -> None:
        self.site, self.traffic = traffic.site, traffic
        self.visits = 0

    def share_folders(self, first: pathlib.Path, second: pathlib.Path) -> None:
        """One program goes on with what the other has left in the folders of operators, an owner and a witness."""
        site = self.site
        self.visits += 1
        name = f"visitor-{self.visits}"
        descriptor = ("--descriptor", f"{site.client}/descriptor.toml", *site.naming("--cluster"))
        site.synod(name, "client", "init", "--name", name, *descriptor, program=first)
        for operator, program in zip(FOUNDERS, (first, second)):
            site.synod(operator, "client", "add", f"{name}/{name}.card", "--write", "/visit/", program=program)
        site.synod(name, "kv", "put", f"/visit/{name}", "yes", program=second)
        for operator, program in zip(FOUNDERS, (second, first)):
            site.synod(operator, "client", "revoke", name, program=program)
        site.refused("refuse the key", name, "kv", "put", f"/visit/{name}", "again")

        # The gateways store the new secret in their folders.
        site.synod(site.client, "keyring", "rotate", program=first)
        self.traffic.flow()
        latest = self.traffic.acknowledged[-1]
        value = site.synod(site.client, "kv", "--raw", "get", latest.key, program=second)
        require(value == latest.value, f"after a rotation, {second} has read {value!r} for {latest}")

        verdict = site.synod(site.client, "audit", "witness", "cluster.witness", program=first)
        require(verdict.startswith("The history extends"), f"the witness has said: {verdict}")

    def fetch_state(self, name: str, program: pathlib.Path) -> None:
        """A replica loses its disk while all others run the other program, and fetches the state from them."""
        site = self.site
        site.kill([name])
        shutil.rmtree(site.root / name / "replica/data")
        site.synod(f"{name}/replica", "recover", program=program)
        site.start(name, program=program)
        site.settle(len(FOUNDERS))

    def after_replica(self, before: pathlib.Path, after: pathlib.Path, number: int) -> None:
        """Uses the cluster when the replicas up to this one have changed their program."""
        self.share_folders(*((before, after) if number % 2 else (after, before)))
        if number == 0:
            self.fetch_state(FOUNDERS[0], after)
        if number == len(FOUNDERS) - 2:
            self.fetch_state(FOUNDERS[-1], before)
        # Then a checkpoint lies behind all of this, at which the replicas compare their states.
        self.traffic.flow()
        self.traffic.flow()
        self.site.settle(len(FOUNDERS))

    def replace_replicas(self, before: pathlib.Path, after: pathlib.Path) -> None:
        """Gives one replica after the other its next program. From now on the operators use that program, too."""
        self.site.program = after
        replace_programs(self.traffic, partial(self.after_replica, before, after))

    def operate(self, other: pathlib.Path) -> None:
        """Changes, backs up and crashes the cluster with its present program. The other program reads the files."""
        site = self.site
        with self.traffic.during(f"a replica's keys are rotated in epoch {site.epoch}"):
            site.synod("bob/replica", "rotate")
            site.change("--rotate", *site.files("bob/replica/*-next.card"))
            site.settle(len(FOUNDERS))
        (site.root / "cluster.toml").write_text(site.synod("alice", "export"), encoding="utf-8")
        site.synod("alice", "plan", "cluster.toml", program=other)
        site.synod(site.client, "snapshot", "save", "cluster.snapshot")
        verified = site.execute([str(other), "snapshot", "verify", "cluster.snapshot", "--descriptor", site.client])
        require(verified.returncode == 0, f"{other} has not verified the snapshot: {verified.stderr}")
        with self.traffic.during("all replicas are killed", is_outage=True):
            site.restart()


def furnish(site: Site) -> None:
    """Moves the states of some replicas to their disks, and has a witness look at the history for the first time."""
    for name in ON_DISK:
        limit_memory(site.root / name / "replica", MEMORY_MIN)
    site.restart()
    site.fill((MEMORY_MIN << 20) // VALUE_BYTES, VALUE_BYTES)

    def are_on_disk() -> bool:
        site.synod(site.client, "kv", "put", "nudge", "yes")
        return all(site.files(f"{name}/replica/data/records-0*") for name in ON_DISK)

    wait_for(are_on_disk, PATIENCE, "the states did not move to the disk")
    site.synod(site.client, "audit", "witness", "cluster.witness")


def rollback(run: Run, earlier: str = "") -> None:
    """Upgrade a cluster of the last release one replica at a time, and take it back in the same way, under traffic.

    It is the recommended cluster, with two states on disk and encrypted traffic. After each replica, both programs use
    the same folders of operators, an owner and a witness. A replica of each program fetches its state from the other
    program. At both ends of the way, the cluster is changed, backed up and killed. The gateways are upgraded last and
    taken back first. Only while they or all replicas restart may a write fail, and none may be lost. It needs etcdctl.
    """
    need_etcdctl()
    old = rolling_program(run, earlier or last_release(run))
    with Site(run) as site:
        new = site.program
        if old.read_bytes() == new.read_bytes():
            raise CannotTry(f"{old} is the program that is being checked")
        site.program = old
        site.found("--checkpoint-interval", 16)
        furnish(site)
        traffic = Traffic.registered(site)
        folders = (site.client, traffic.writer.folder, traffic.watcher.folder)
        encrypt(old, PREFIX, [str(site.root / folder) for folder in folders])
        trip = RoundTrip(traffic)
        with traffic:
            trip.replace_replicas(old, new)
            replace_gateways(traffic, new)
            trip.share_folders(new, new)
            trip.operate(old)

            replace_gateways(traffic, old)
            trip.replace_replicas(new, old)
            trip.share_folders(old, old)
            trip.operate(new)
        site.expect_no_panic()
    run.report["machine"] = busy()
