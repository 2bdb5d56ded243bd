"""Running clusters of an earlier release are upgraded one replica at a time, while its gateways write and watch."""

import json
import pathlib
import re
from collections.abc import Callable, Mapping
from functools import partial

from harness.cluster import free_ports, wait_for
from harness.manual import Run
from harness.operated import FOUNDERS, PATIENCE, POLL, Site, flowed, require
from harness.releases import minor_version
from harness.traffic import PREFIX, Gateway, Traffic

CHANGES_SINCE = 4  # The first minor version that has the ceremony, and whose clients follow a change.


def replace_programs(
    site: Site, traffic: Traffic, folders: Mapping[str, str], between: Callable[[int], None] = lambda number: None
) -> None:
    """Restarts one replica after the other with the new program, and calls `between` after each."""

    def may_stop(number: int) -> bool:
        return site.attempt(site.client, "status", "--may-stop", number).returncode == 0

    for number, (name, folder) in enumerate(folders.items()):
        with traffic.during(f"replica {number} is upgraded"):
            wait_for(partial(may_stop, number), PATIENCE, f"replica {number} might not be stopped", POLL)
            site.stop(name)
            require(not may_stop((number + 1) % len(folders)), "--may-stop has allowed to stop a second replica")
            site.start(name, folder)
            site.settle(len(folders))
            between(number)
    version = site.execute([str(site.program), "--version"]).stdout.split()[1]
    versions = {replica["version"] for replica in site.status()["replicas"]}
    require(versions == {version}, f"the status shows the versions {versions}")


def development(run: Run, earlier: pathlib.Path) -> None:
    """A development cluster is upgraded. Its first change locks out only clients that cannot follow a change."""
    with Site(run) as site:
        site.client, site.operators = "cluster/client", ["cluster/operator"]
        genesis = ["genesis", "dev", "--service", "etcd", "--clients", 3, "--base-port", free_ports(8)]
        site.synod("cluster", *genesis, "--protocol", run.protocol, program=earlier)
        folders = {f"replica-{number}": f"cluster/replica-{number}" for number in range(4)}
        for name, folder in folders.items():
            site.start(name, folder, earlier)
        gateways = [Gateway(site, f"old-{number}", f"cluster/client-{number}", earlier) for number in (2, 3)]
        with Traffic(*gateways) as traffic:
            replace_programs(site, traffic, folders)
            site.synod("cluster/client-2", "kv", "put", "key", "before", program=earlier)
            change = site.propose("--administrator", "dev")
            plan = flowed(site.attempt("cluster/operator", "change", "approve", change))
            require(re.search("lock|earlier", plan), f"the plan does not say that it locks out old clients: {plan}")
        site.kill([gateway.name for gateway in gateways])
        site.apply(change)
        site.settle(4)
        old = site.attempt("cluster/client-2", "kv", "--timeout", "10s", "put", "key", "after", program=earlier)
        follows = minor_version(earlier) >= CHANGES_SINCE
        require((old.returncode == 0) == follows, f"after a change, the earlier client has said: {flowed(old)}")
        value = site.synod("cluster/client-2", "kv", "--raw", "get", "key")
        require(value == ("after" if follows else "before"), f"the upgraded client has read {value!r}")
        site.expect_no_panic()


def found(site: Site, earlier: pathlib.Path) -> None:
    """Holds the ceremony with the commands that every release since 0.4.0 takes, and starts the replicas."""
    for name in FOUNDERS:
        site.synod(name, "init", "--name", name, "--address", site.address(name), program=earlier)
    terms = ["--protocol", site.run.protocol, "--checkpoint-interval", "16"]
    drafted = site.execute([str(earlier), "genesis", "draft", *site.files("*/*.card"), *terms, "--out", "draft.toml"])
    require(drafted.returncode == 0, f"the cards made no draft: {drafted.stderr}")
    for name in FOUNDERS:
        site.synod(name, "genesis", "sign", "draft.toml", program=earlier)
    for name in FOUNDERS:
        site.synod(name, "join", "draft.toml", *site.files("*.signature"), program=earlier)
        site.start(name, program=earlier)
    site.operators = list(FOUNDERS)
    site.settle(len(FOUNDERS))


def ceremony(run: Run, earlier: pathlib.Path) -> None:
    """A cluster of four operators is upgraded, and then changed.

    After each replica, both programs register and revoke a client. Replicas of different versions have to reach the
    same state by that.
    """
    with Site(run) as site:
        found(site, earlier)

        def register(name: str, program: pathlib.Path, *rights: str) -> str:
            descriptor = f"{site.client}/descriptor.toml"
            site.synod(name, "client", "init", "--name", name, "--descriptor", descriptor, program=program)
            site.synod(site.client, "client", "add", f"{name}/{name}.card", *rights, program=program)
            return name

        def administer(number: int) -> None:
            for age, program in (("old", earlier), ("new", site.program)):
                client = register(f"{age}-{number}", program, "--write", "/visit/")
                site.synod(client, "kv", "put", f"/visit/{client}", "yes", program=program)
                site.synod(site.client, "client", "revoke", client, program=program)
            traffic.flow()
            traffic.flow()  # Now a checkpoint lies behind these operations, at which the replicas compare states.
            site.settle(len(FOUNDERS))

        writer = Gateway(site, "writer", register("writer", earlier, "--write", PREFIX), earlier)
        watcher = Gateway(site, "watcher", register("watcher", earlier, "--read", PREFIX), earlier)
        with Traffic(writer, watcher) as traffic:
            replace_programs(site, traffic, {name: f"{name}/replica" for name in FOUNDERS}, administer)
            with traffic.during("the upgraded cluster changes"):
                site.change("--quota", "3GiB")
                site.settle(len(FOUNDERS))
        clients = {client["name"] for client in json.loads(site.synod(site.client, "client", "list", "--json"))}
        require(not any(name.startswith(("old-", "new-")) for name in clients), f"the clients are {clients}")
        site.expect_no_panic()


def upgrades(earlier: pathlib.Path) -> dict[str, Callable[[Run], None]]:
    """The parts that this release can take, by their names."""
    parts = [development, ceremony] if minor_version(earlier) >= CHANGES_SINCE else [development]
    return {f"upgrade/{part.__name__}": partial(part, earlier=earlier) for part in parts}
