"""Changes of clusters on loopback: old clusters, other protocols, sleepers and crashes."""

import contextlib
import json
import re
import socket
import time
from collections.abc import Callable, Iterator, Mapping
from functools import partial

from harness.cluster import Bad, CannotTry, busy, output, say, wait_for
from harness.json_client import encoded
from harness.manual import Run
from harness.operated import FOUNDERS, PATIENCE, PrivateSite, Report, Site, require
from harness.releases import ARCHIVES, NEWEST_LEVEL, rolling_program
from harness.traffic import Gateway, Traffic, need_etcdctl
from operating.upgrades import EDITION, upgrades

RELEASED: tuple[str, ...] = ("e6af32c/pbft", "e6af32c/byzantine-paxos", "e6af32c/paxos")
RELEASED += ("fd3ae41/pbft", "fd3ae41/etcd-pbft", "fd3ae41/etcd-paxos")
RELEASED += ("90a8720/etcd-pbft", "cf74f7f/etcd-pbft", "a659f0f0/etcd-speculative", "a659f0f0/linear")
SLEPT_EPOCHS = 5
KILL_ROUNDS = 8
KILL_DELAY_MAX = 0.8  # Seconds after a change is announced, so that kills fall before, into and after the switch.
FILL_VALUE_BYTES = 256 << 10
LARGE_PATIENCE = 3600  # Seconds to fetch a large store.


@contextlib.contextmanager
def serving(run: Run, *terms: object) -> Iterator[tuple[Site, Traffic]]:
    """A new cluster of four operators under traffic, which is verified at the end."""
    with Site(run) as site:
        site.found(*terms)
        with Traffic.registered(site) as traffic:
            yield site, traffic
        site.expect_no_panic()


def site_for_fixed_ports(run: Run) -> Site:
    """A site with a loopback interface of its own if it can be had, since the tests use the same ports and keys."""
    try:
        return PrivateSite(run)
    except CannotTry:
        return Site(run)


def unpack(site: Site, archive: str) -> dict[str, str]:
    """Starts a released cluster, and returns the folder of each replica by the name of its process."""
    (file,) = (site.run.root / ARCHIVES).glob(f"{archive}.tar.*")
    output(["tar", "--no-same-owner", "-xf", file, "-C", site.root])
    (site.root / archive.partition("/")[2]).rename(site.root / "cluster")
    site.client, site.operators = "cluster/client", ["cluster/operator"]
    descriptor = (site.root / site.client / "descriptor.toml").read_text(encoding="utf-8")
    for port in [] if isinstance(site, PrivateSite) else re.findall(r'address = "127\.0\.0\.1:(\d+)"', descriptor):
        try:
            socket.create_server(("127.0.0.1", int(port))).close()
        except OSError:
            raise CannotTry(f"the port {port} of the cluster {archive} is in use") from None
    replicas = {folder.partition("/")[2]: folder for folder in site.files("cluster/replica-*")}
    for name, folder in replicas.items():
        site.start(name, folder)
    site.settle(len(replicas))
    return replicas


def contents(site: Site, folder: str | None = None) -> list[Report]:
    """All keys with their values, revisions and versions."""
    return json.loads(site.synod(folder or site.client, "kv", "--timeout", "60s", "--json", "range", ""))["entries"]


def require_released_data(site: Site, data: list[Report]) -> None:
    """The keys are those that the release has listed, which may not have said which of them have a lease."""
    expected = json.loads((site.root / "cluster/expected.json").read_text(encoding="utf-8"))["entries"]
    is_same = len(data[1:]) == len(expected) and all(old.items() <= new.items() for old, new in zip(expected, data[1:]))
    require(is_same, "the cluster does not have the data of its release")


def released(run: Run, archive: str) -> None:
    """A released cluster is changed, handed over to four operators, and moved to etcd's data model and the edition."""
    with site_for_fixed_ports(run) as site:
        replicas, is_etcd = unpack(site, archive), "etcd" in archive
        if is_etcd and "paxos" in archive:
            # The status asks for the level by a read that is not ordered, and Paxos has no such reads.
            raised = f"at level {NEWEST_LEVEL}"
            wait_for(lambda: any(raised in site.said(name) for name in replicas), PATIENCE, "the level was not raised")
        elif is_etcd:
            site.wait_for_status(lambda status: status.get("level") == NEWEST_LEVEL, "the level was not raised")
        data = contents(site)
        require_released_data(site, data)

        def expect_data(step: str, folder: str | None = None) -> None:
            found = contents(site, folder)
            differences = [(old, new) for old, new in zip(data, found) if old != new]
            require(found == data, f"{step}, {len(found)} of {len(data)} keys are there: {str(differences)[:500]}")

        site.change("--administrator", "dev", "--quota", "1GiB")
        site.settle(len(replicas))
        expect_data("after the first change", "cluster/client-2")

        options = ["--remove-operator", "dev", "--remove-client", "dev", "--remove-client", "dev-2"]
        for number, card in enumerate(map(site.init, FOUNDERS)):
            options += ["--replace", f"{number}={card}"] if number < len(replicas) else ["--add", card]
        site.change(*options, newcomers=FOUNDERS)
        site.client, site.operators = "alice/client", list(FOUNDERS)
        site.settle(len(FOUNDERS))
        expect_data("after the handover")
        for name, folder in replicas.items():
            site.expect_retirement(name, folder)
        write = site.attempt("cluster/client-2", "kv", "--timeout", "5s", "put", "by-a-removed-client", "yes")
        require(write.returncode != 0, "a removed client could write")

        if not is_etcd:
            site.change("--service", "etcd")
            site.settle(len(FOUNDERS))
            expect_data("after the migration")
        client = site.register("gateway", "alice", "--write", "")
        site.change("--edition", EDITION, "--keep", "gateway", "--governance", "joint")
        site.client = client
        site.settle(len(FOUNDERS))
        expect_data("under the edition")
        for name in FOUNDERS:
            site.stop(name)
        for name in FOUNDERS:
            site.start(name)
        site.settle(len(FOUNDERS))
        expect_data("after a restart")
        require("production cluster" in site.said("alice"), "it is still a development cluster")
        gateway = Gateway(site, "alice", client)
        shown = gateway.call("/v3/kv/range", {"key": encoded("\0"), "range_end": encoded("\0")}).get("kvs", [])
        revisions = [entry["mod_revision"] for entry in data]
        require([int(pair["mod_revision"]) for pair in shown] == revisions, "a gateway shows other keys")
        written = gateway.call("/v3/kv/put", {"key": encoded("new"), "value": encoded("yes")})
        require(int(written.get("header", {}).get("revision", 0)) > max(revisions), f"a write has yielded {written}")
        site.expect_no_panic()


def protocols(run: Run) -> None:
    """From PBFT to each of its modes, to Paxos and to Byzantine Paxos, and back."""
    with serving(run, "--protocol", "pbft") as (site, traffic):
        for protocol in ("speculative-pbft", "pbft", "linear-pbft", "paxos", "byzantine-paxos", "paxos", "pbft"):
            with traffic.during(f"the protocol becomes {protocol}"):
                site.change("--protocol", protocol)
                site.settle(4)


def move(run: Run) -> None:
    """A backup gets another address, and then the primary does. Neither is restarted."""
    with serving(run) as (site, traffic):
        for role in ("backup", "primary"):
            replicas = site.status()["replicas"]
            number = next(replica["replica"] for replica in replicas if replica["primary"] == (role == "primary"))
            with traffic.during(f"a {role} moves"):
                address = site.address(FOUNDERS[number])
                site.change("--move", f"{number}={address}")
                site.settle(4)
            require(site.status()["replicas"][number]["address"] == address, f"the {role} has not moved")


def sleepers(run: Run) -> None:
    """A replica and a client sleep through five epochs, in which the keys of all other replicas change."""
    with serving(run) as (site, traffic):
        client = site.register("sleeper", "dave", "--write", "/sleeper/")
        site.synod(client, "kv", "put", "/sleeper/key", "before")
        site.stop("dave")
        for epoch in range(SLEPT_EPOCHS):
            options = ["--quota", f"{epoch + 3}GiB"]
            if epoch < 3:
                site.synod(f"{FOUNDERS[epoch]}/replica", "rotate")
                options += ["--rotate", *site.files(f"{FOUNDERS[epoch]}/replica/*-next.card")]
            with traffic.during(f"change {epoch + 1} while a replica sleeps"):
                site.change(*options)
                site.settle(3)
        value = site.synod(client, "kv", "--timeout", "60s", "--raw", "get", "/sleeper/key")
        require(value == "before", f"the client that slept has read {value!r}")
        site.synod(client, "kv", "put", "/sleeper/key", "after")
        with traffic.during("the replica wakes"):
            site.start("dave")
            site.settle(4)
        with traffic.during("the quorum needs it"):
            site.stop("bob")


def kill(run: Run) -> None:
    """All replicas are killed while a change is applied. After their start, the same command finishes the change."""
    with serving(run) as (site, traffic):
        for number in range(KILL_ROUNDS):
            options = ["--quota", f"{number + 3}GiB"]
            if number % 2:
                site.synod(f"{FOUNDERS[number // 2]}/replica", "rotate")
                options += ["--rotate", *site.files(f"{FOUNDERS[number // 2]}/replica/*-next.card")]
            change = site.propose(*options)
            site.approve(change)
            delay = run.random.uniform(number, number + 1) * KILL_DELAY_MAX / KILL_ROUNDS
            with traffic.during(f"all are killed {1000 * delay:.0f} ms into a change", is_outage=True):
                command = f"apply-{number}"
                site.spawn(command, site.command(site.client, *site.application(change)), cwd=site.root)
                wait_for(lambda name=command: "announced" in site.said(name), PATIENCE, "no change was announced")
                time.sleep(delay)
                site.kill([*FOUNDERS, command])
                for name in FOUNDERS:
                    site.start(name)
                site.wait_for_status(lambda status: status.get("taking_part") == 4, "the replicas did not come back")
                site.apply(change)
                site.settle(4)


def race(run: Run) -> None:
    """Of two changes that are applied at once, exactly one begins the epoch. The other can be proposed again."""
    with serving(run) as (site, traffic):
        quotas = {"carol": 3, "dave": 4}
        proposed = {name: site.propose("--quota", f"{quota}GiB") for name, quota in quotas.items()}
        for change in proposed.values():
            site.approve(change)
        with traffic.during("two changes at once"):
            for name, change in proposed.items():
                site.spawn(f"apply-{name}", site.command(name, *site.application(change)), cwd=site.root)
            processes = {name: site.processes[f"apply-{name}"] for name in proposed}
            wait_for(lambda: None not in [each.poll() for each in processes.values()], 2 * PATIENCE, "no change ended")
            site.kill([f"apply-{name}" for name in proposed])
            codes = {name: process.returncode for name, process in processes.items()}
            winner, loser = sorted(codes, key=lambda name: codes[name])
            require(codes[winner] == 0 != codes[loser], f"the two commands ended with {codes}")
            site.epoch += 1
            site.settle(4)
        require(site.status()["quota"]["bytes"] == quotas[winner] << 30, "the quota is not that of the applied change")
        said = site.said(f"apply-{loser}")
        require("propose" in said.lower(), f"the other command did not say what to do: {said}")
        site.refused("ropose", site.client, *site.application(proposed[loser]))
        site.change("--quota", f"{quotas[loser]}GiB")
        site.settle(4)


def removed(run: Run) -> None:
    """A replica that is replaced or removed ends with code 0 and deletes its keys, even if it was stopped then."""
    with serving(run) as (site, traffic):
        with traffic.during("a backup is replaced"):
            site.change("--replace", f"3={site.init('erin')}", "--add", site.init("frank"), newcomers=["erin", "frank"])
            site.settle(5)
        site.expect_retirement("dave")
        with traffic.during("replica 0 is removed"):
            site.change("--remove", 0)
            site.settle(4)
        site.expect_retirement("alice")
        site.refused("has left the cluster", "alice/replica", "start", "--until-stdin-closes")
        with traffic.during("a stopped replica is replaced"):
            site.stop("carol")
            site.change("--replace", f"1={site.init('grace')}", newcomers=["grace"])
            site.settle(4)
        site.start("carol")
        site.expect_retirement("carol")


def large(run: Run, gib: float) -> None:
    """A replica of a large store is replaced under traffic. The newcomer then has to serve."""
    with serving(run, "--quota", f"{int(gib * 2048) + 1024}MiB") as (site, traffic):
        with traffic.during(f"{gib:g} GiB are written"):
            site.fill(int(gib * (1 << 30)) // FILL_VALUE_BYTES, FILL_VALUE_BYTES)
        with traffic.during(f"a replica with {gib:g} GiB is replaced"):
            site.change("--replace", f"3={site.init('erin')}", newcomers=["erin"], seconds=LARGE_PATIENCE)
            site.settle(4, LARGE_PATIENCE)
        with traffic.during("the quorum needs the newcomer"):
            site.kill(["dave", "carol"])


def run_parts(run: Run, parts: Mapping[str, Callable[[Run], None]], only: str | None) -> None:
    """Runs all parts, or those that have this name or have it before a slash. A part that fails ends no other."""
    chosen = {name: part for name, part in parts.items() if only in (None, name, name.partition("/")[0])}
    if not chosen:
        raise CannotTry(f"there is no part `{only}`; with these options there are {', '.join(parts)}")
    for name, part in chosen.items():
        say(f"{name}:")
        began, failures = time.monotonic(), len(run.failures)
        try:
            part(run)
        except Bad as error:
            say(str(error))
            run.failures.append(f"{name}: {error}")
        result = "good" if len(run.failures) == failures else "FAILED"
        run.report.setdefault("parts", []).append({"part": name, "seconds": time.monotonic() - began, "result": result})
    run.report["machine"] = busy()


def changes(run: Run, only: str | None = None, earlier: str | None = None, gib: str | None = None) -> None:
    """Changes clusters on loopback, most of them while clients of etcd write and watch.

    The parts are released, protocols, move, sleepers, kill, race and removed. --earlier 1.1.0 adds the part upgrade, in
    which a cluster raises its level and adopts the edition, and --gib adds the part large. It reports the longest wait
    of a write in each step. It needs etcdctl.
    """
    need_etcdctl()
    parts: dict[str, Callable[[Run], None]]
    parts = {f"released/{archive}": partial(released, archive=archive) for archive in RELEASED}
    parts |= {part.__name__: part for part in (protocols, move, sleepers, kill, race, removed)}
    if earlier:
        parts |= upgrades(rolling_program(run, earlier))
    if gib:
        if not re.fullmatch(r"\d*\.?\d+", gib):
            raise CannotTry(f"--gib takes a number, such as 1 or 0.25, and not `{gib}`")
        parts["large"] = partial(large, gib=float(gib))
    run_parts(run, parts, only)
