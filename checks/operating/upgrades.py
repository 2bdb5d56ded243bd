"""Running clusters of an earlier release are upgraded one replica at a time, while its gateways write and watch."""

import json
import pathlib
from collections.abc import Callable
from functools import partial

from harness.cluster import wait_for
from harness.manual import Run
from harness.operated import FOUNDERS, PATIENCE, POLL, Report, Site, flowed, require
from harness.releases import NEWEST_LEVEL, version_of
from harness.traffic import PREFIX, Gateway, Traffic

EDITION = 2028
EARLIER_EDITION = 2027  # The newest edition that 1.1.0 knows.
EARLIER_LEVEL = 3  # The level that the recommended cluster reaches under 1.1.0.


def replace_programs(traffic: Traffic, between: Callable[[int], None]) -> None:
    """Restarts one replica after the other with the site's program, and calls `between` after each."""
    site = traffic.site

    def may_stop(number: int) -> bool:
        return site.attempt(site.client, "status", "--may-stop", number).returncode == 0

    for number, name in enumerate(FOUNDERS):
        with traffic.during(f"replica {number} gets {site.program.name}"):
            wait_for(partial(may_stop, number), PATIENCE, f"replica {number} might not be stopped", POLL)
            site.stop(name)
            require(not may_stop((number + 1) % len(FOUNDERS)), "--may-stop has allowed to stop a second replica")
            site.start(name)
            site.settle(len(FOUNDERS))
            between(number)
    versions = {replica["version"] for replica in site.status()["replicas"]}
    require(versions == {version_of(site.program)}, f"the status shows the versions {versions}")


def replace_gateways(traffic: Traffic, program: pathlib.Path) -> None:
    """Restarts both gateways of the traffic in their folders, with this program."""
    site = traffic.site
    # Each client of etcd has a single gateway here, so its calls fail while that gateway restarts.
    with traffic.during(f"the gateways get {program.name}", is_outage=True):
        site.stop(traffic.writer.name)
        traffic.writer = Gateway(site, "writer", traffic.writer.folder, program)
        site.stop(traffic.watcher.name)
        traffic.watcher = Gateway(site, "watcher", traffic.watcher.folder, program)


def history(site: Site, *options: object, program: pathlib.Path | None = None) -> list[Report]:
    """The changes that the audit log shows to the client `app`, the newest first."""
    log = site.synod("app", "audit", "log", *options, "--limit", 100_000, "--json", program=program)
    changes: list[Report] = json.loads(log)["changes"]
    return changes


def witness(site: Site, program: pathlib.Path | None = None) -> str:
    """The verdict of a witness, which compares the whole history with its digests and with the last check."""
    return site.synod("app", "audit", "witness", "cluster.witness", "--timeout", f"{PATIENCE}s", program=program)


def expect_history(site: Site, before: list[Report], traffic: Traffic) -> None:
    """The history is what the earlier release has shown and witnessed, and has each write of the traffic."""
    verdict = witness(site)
    require(verdict.startswith("The history extends"), f"the witness has said: {verdict}")
    after = history(site, "--key", "/balance", "--values")
    is_kept = len(before) == len(after) and all(
        old.items() <= new.items() for old, new in zip(before, after, strict=True)
    )
    require(before and is_kept, f"the history was {before}, and is {after}")
    recorded = {(change["revision"], change["key"], change["client"]) for change in history(site, "--prefix", PREFIX)}
    lost = [write for write in traffic.acknowledged if (write.revision, write.key, "writer") not in recorded]
    require(not lost, f"the history lacks {len(lost)} acknowledged writes or their author: {lost[:5]}")


def found_with_clients(site: Site, earlier: pathlib.Path, *terms: str) -> None:
    """Has the earlier program hold the ceremony, with the first clients `app`, `owner`, `writer` and `watcher`."""
    clients = {"app": ("--write", ""), "writer": ("--write", PREFIX), "watcher": ("--read", PREFIX)}
    clients["owner"] = ("--write", "/hidden")
    present = site.program
    site.program = earlier
    for name, rights in clients.items():
        site.synod(name, "client", "init", "--name", name, *rights)
    for name in FOUNDERS:
        site.init(name)
    site.hold_ceremony(*site.files("*/*.card"), *terms, "--checkpoint-interval", 16)
    site.program = present
    site.settle(len(FOUNDERS))
    for name in clients:
        site.synod(name, "join", f"{site.client}/descriptor.toml", program=earlier)


def edition(run: Run, earlier: pathlib.Path) -> None:
    """A cluster with joint governance and a retention is upgraded, and adopts the edition with its history.

    After each replica, two operators with different programs vote for an undo. Replicas of different versions have to
    reach the same state by that. In the end, an undo under the edition takes back a write from before the upgrade.
    """
    with Site(run) as site:
        found_with_clients(site, earlier, "--governance", "joint", "--retention", "7days")

        def spoil(key: str) -> int:
            """Writes a good value and a bad value, and returns the revision of the good value."""
            good = json.loads(site.synod("app", "kv", "--json", "put", key, "good", program=earlier))
            site.synod("app", "kv", "put", key, "bad", program=earlier)
            return int(good["revision"])

        def undo(key: str, revision: int, proposer: pathlib.Path) -> None:
            for operator, program in (("alice", proposer), ("bob", site.program)):
                site.synod(operator, "undo", "--to", revision, "--client", "app", "--prefix", key, program=program)
            value = site.synod("app", "kv", "--raw", "get", key)
            require(value == "good", f"after the undo, {key} has the value {value!r}")

        def govern(number: int) -> None:
            undo(f"/mixed/{number}", spoil(f"/mixed/{number}"), earlier)
            traffic.flow()
            traffic.flow()  # Now a checkpoint lies behind the undo, at which the replicas compare states.
            site.settle(len(FOUNDERS))

        revision = spoil("/balance")
        witness(site, earlier)
        before = history(site, "--key", "/balance", "--values", program=earlier)
        with Traffic(*(Gateway(site, name, name, earlier) for name in ("writer", "watcher"))) as traffic:
            replace_programs(traffic, govern)
            replace_gateways(traffic, site.program)
            require(not site.status().get("edition"), "the cluster has an edition before it has adopted one")
            with traffic.during("the cluster adopts the edition"):
                site.change("--edition", EDITION)
                site.settle(len(FOUNDERS))
        require(site.status().get("edition") == EDITION, "the status does not name the edition")
        expect_history(site, before, traffic)
        undo("/balance", revision, site.program)
        site.settle(len(FOUNDERS))
        site.expect_no_panic()


def expect_no_adoption(site: Site) -> None:
    """The newest edition is not announced while some replicas run the earlier program."""
    change = site.propose("--edition", EDITION)
    site.approve(change)
    said = flowed(site.attempt(site.administrator(), *site.application(change)))
    require("does not know the new edition" in said, f"`change apply` has said: {said}")


def level(run: Run, earlier: pathlib.Path) -> None:
    """The recommended cluster is upgraded, and raises its level with the last replica. Its gateways are not upgraded.

    Before the upgrade, a thief hides its first write of a key behind another client's write. Only an undo from level 3
    on gets back to the value before that. In the end, that key is encrypted. The earlier program has to refuse the
    owner's folder, and the replicas have to refuse the plain value that it sends from another folder.
    """
    with Site(run) as site:
        found_with_clients(site, earlier, "--edition", str(EARLIER_EDITION))
        site.wait_for_status(lambda status: status.get("level") == EARLIER_LEVEL, "the earlier level was not reached")
        hidden = "/hidden"
        good = json.loads(site.synod("owner", "kv", "--json", "put", hidden, "good", program=earlier))
        for client, value in (("app", "stolen"), ("owner", "derived"), ("app", "stolen again")):
            site.synod(client, "kv", "put", hidden, value, program=earlier)
        site.synod("app", "kv", "put", "/balance", "10", program=earlier)
        witness(site, earlier)
        before = history(site, "--key", "/balance", "--values", program=earlier)

        def expect_level(number: int) -> None:
            if number == len(FOUNDERS) - 1:
                site.wait_for_status(lambda status: status.get("level") == NEWEST_LEVEL, "the level was not raised")
            else:
                traffic.flow()
                require(site.status()["level"] == EARLIER_LEVEL, "the level has risen before all replicas knew it")
                expect_no_adoption(site)

        with Traffic(*(Gateway(site, name, name, earlier) for name in ("writer", "watcher"))) as traffic:
            replace_programs(traffic, expect_level)
            traffic.flow()
        expect_history(site, before, traffic)
        site.decide("undo", "--to", good["revision"], "--client", "app", "--prefix", hidden, "--overwrite")
        value = site.synod("app", "kv", "--raw", "get", hidden, program=earlier)
        require(value == "good", f"after the undo, the hidden key has the value {value!r}")

        site.synod("app", "keyring", "add", hidden, "--without-shares")
        for client in ("app", "owner"):
            plain = site.attempt(client, "kv", "put", hidden, "plain", program=earlier)
            require(plain.returncode != 0, f"the earlier program has written below an encrypted prefix as {client}")
        value = site.synod("app", "kv", "--raw", "get", hidden)
        require(value == "good", f"after the refusals, the encrypted key has the value {value!r}")
        site.settle(len(FOUNDERS))
        site.expect_no_panic()


def upgrades(earlier: pathlib.Path) -> dict[str, Callable[[Run], None]]:
    """The parts by their names."""
    parts = (edition, level)
    return {f"upgrade/{part.__name__}": partial(part, earlier=earlier) for part in parts}
