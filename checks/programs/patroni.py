"""Two PostgreSQL nodes under Patroni, started by the commands of docs/etcd/patroni.md, while their gateways fail."""

import contextlib
import glob
import json
import os
import pathlib
import pwd
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from typing import Any

from harness.cluster import Bad, CannotTry, output, page, say, wait_for
from harness.json_client import call, encoded, post
from harness.manual import Manual, Run, write_program
from harness.relay import Relays
from harness.releases import numbers
from programs.etcd_suites import fetch, need

# By their names and ports on the page.
GATEWAYS = {"gateway-1": 2379, "gateway-2": 2380, "gateway-3": 2381}
NODES = {"node-1": 5441, "node-2": 5442}
TTL = 30  # Seconds for which the lease of Patroni's leader lasts.
FAULT = TTL + 10  # Seconds of a fault: a leader that cannot renew its lease has lost it by then.
CHANGE_MAX = 180  # Seconds until a node has taken another role.
PAIR = [("leader", "running"), ("sync_standby", "streaming")]  # Roles and states of a cluster that is whole.
OLDEST = "4.1.1"  # From this release on, Patroni logs in before it lists the members.
USER = "postgres"  # Runs Patroni in place of root, whom PostgreSQL refuses.


def sockets_of(pid: int) -> set[str]:
    """The open files of a process, among which a socket has a name like `socket:[123]`."""
    sockets = set()
    for descriptor in glob.glob(f"/proc/{pid}/fd/*"):
        with contextlib.suppress(OSError):  # It was closed meanwhile.
            sockets.add(os.readlink(descriptor))
    return sockets


def sockets_at(port: int) -> set[str]:
    """The names of the connected sockets with this local port.

    The kernel filters them, because all relays wait meanwhile, and /proc/net/tcp is long after other checks."""
    listed = output(["ss", "--tcp", "--numeric", "--extended", "state", "established", f"sport = :{port}"])
    return {f"socket:[{inode}]" for inode in re.findall(r"\bino:(\d+)", listed)}


class GatewayRelays(Relays):
    """Relays in which each gateway has links of its own. All gateways dial from one address, so their ports tell."""

    def __init__(self, manual: Manual) -> None:
        self.processes = manual.processes
        super().__init__(manual)

    def dialler(self, host: str, port: int) -> int | str:
        dialler = super().dialler(host, port)
        running = {name: self.processes.get(name) for name in GATEWAYS if dialler == "client"}
        sockets = sockets_at(port) if running else set()
        return next((name for name, it in running.items() if it and sockets & sockets_of(it.pid)), dialler)

    def set(self, gateway: str, state: str) -> None:
        """Puts the links from a gateway to all replicas into a state."""

        async def set_all() -> None:
            for replica in range(self.size):
                self.links[gateway, replica].set(state)

        self.do(set_all())


def as_user() -> dict[str, Any]:
    """The options with which a process of Patroni is started."""
    if os.geteuid() != 0:
        return {}
    try:
        return {"user": USER, "group": pwd.getpwnam(USER).pw_gid, "extra_groups": []}
    except KeyError:
        raise CannotTry(f"PostgreSQL does not run as root, and there is no user {USER}") from None


class Databases(Manual):
    """The processes of the page, and the rows that were acknowledged."""

    def __init__(self, run: Run) -> None:
        super().__init__(run, "etcd/patroni.md")
        if user := as_user():
            shutil.chown(self.path, user["user"], user["group"])
        self.relays: GatewayRelays | None = None
        self.tried = 0
        self.acknowledged: set[int] = set()

    def start(self, name: str, **options: Any) -> None:
        self.relays = self.relays or GatewayRelays(self)
        super().start(name, **options, **(as_user() if name in NODES else {}))

    def set_relays(self, gateway: str, state: str) -> None:
        """Puts the links from a gateway to all replicas into a state."""
        if self.relays is None:
            raise Bad(f"{gateway} has no relays, because nothing was started")
        self.relays.set(gateway, state)

    def kill(self, names: list[str]) -> None:
        super().kill(names)
        for node in NODES.keys() & set(names):
            self.kill_postgres(pathlib.Path(self.path, node))

    def kill_postgres(self, data: pathlib.Path) -> None:
        """Ends the server of a data folder at once, without a checkpoint. Patroni gives it a session of its own."""
        with contextlib.suppress(OSError, ValueError):  # There is none, or no longer.
            pid = int((data / "postmaster.pid").read_text(encoding="utf-8").partition("\n")[0])
            folder = pathlib.Path(f"/proc/{pid}/cwd")
            if folder.samefile(data):
                os.kill(pid, signal.SIGQUIT)
                wait_for(lambda: not folder.exists(), CHANGE_MAX, "PostgreSQL did not end")

    def sql(self, node: str, statement: str) -> str | None:
        """What a node answers; nothing if it refuses, or does not answer in time."""
        self.check()
        command = ["psql", "-XAtq", f"postgresql://postgres@{self.address(NODES[node])}/postgres", "-c", statement]
        try:
            ended = subprocess.run(command, env=self.environment, capture_output=True, timeout=TTL, check=False)
        except subprocess.TimeoutExpired:
            return None
        return ended.stdout.decode().strip() if ended.returncode == 0 else None

    def primary(self) -> str | None:
        """The node that takes writes. There must never be two."""
        found = [node for node in NODES if self.sql(node, "select pg_is_in_recovery()") == "f"]
        if len(found) > 1:
            raise Bad("both nodes are primaries")
        return found[0] if found else None

    def insert(self, node: str) -> bool:
        """Whether a node acknowledges a new row."""
        self.tried += 1
        is_written = self.sql(node, f"insert into numbers values ({self.tried})") is not None
        self.acknowledged |= {self.tried} if is_written else set()
        return is_written

    def wait_for_pair(self) -> str:
        """Waits for a primary whose standby Patroni would promote, and returns it. Both must have every row."""

        def pair() -> str | None:
            roles = json.loads(page(self.address(8008), "/cluster") or "{}").get("members", [])
            is_paired = sorted((it["role"], it["state"]) for it in roles) == PAIR
            primary = self.primary()
            return primary if primary and is_paired and self.insert(primary) else None

        primary = wait_for(pair, CHANGE_MAX, "there was no primary with a synchronous standby", every=0.5)
        for node in NODES:
            wait_for(lambda node=node: not self.lost(node), TTL, f"{node} lacked acknowledged rows", every=0.5)
        return primary

    def lost(self, node: str) -> set[int]:
        """The acknowledged rows that a node does not show."""
        return self.acknowledged - set(map(int, (self.sql(node, "select * from numbers") or "").split()))

    def gateway_of(self, node: str) -> str:
        """The gateway that a node uses, by its log."""
        chosen = re.findall(r"Selected new etcd server http://(\S+)", self.said(node))
        names = {self.address(port): name for name, port in GATEWAYS.items()}
        if not chosen or chosen[-1] not in names:
            raise Bad(f"{node} has chosen none of the gateways: {chosen}")
        return names[chosen[-1]]

    def stays(self, primary: str) -> None:
        """Writes for the time of a fault, in which the primary has to take every write and to keep its role."""
        known, until = len(self.said(primary)), time.monotonic() + FAULT
        while time.monotonic() < until:
            if self.primary() != primary or not self.insert(primary) or "demot" in self.said(primary)[known:].lower():
                raise Bad(f"{primary} did not stay the primary; it said: {self.said(primary)[-1000:]}")
            time.sleep(0.5)

    def leaves(self, primary: str, gateway: str) -> None:
        """The same, while its gateway is of no use."""
        self.stays(primary)
        if self.is_healthy(GATEWAYS[gateway]) or self.gateway_of(primary) == gateway:
            raise Bad(f"{gateway} is healthy or in use in spite of its fault")


def cut_off_a_gateway(nodes: Databases, primary: str) -> None:
    """the primary's gateway is cut off from the replicas"""
    nodes.set_relays(gateway := nodes.gateway_of(primary), "silent")
    nodes.leaves(primary, gateway)
    nodes.set_relays(gateway, "open")


def freeze_a_gateway(nodes: Databases, primary: str) -> None:
    """the primary's gateway freezes"""
    process = nodes.processes[gateway := nodes.gateway_of(primary)]
    process.send_signal(signal.SIGSTOP)
    nodes.leaves(primary, gateway)
    process.send_signal(signal.SIGCONT)


def kill_a_gateway_and_a_replica(nodes: Databases, primary: str) -> None:
    """the primary's gateway and the leading replica are killed"""
    gateway, replica = nodes.gateway_of(primary), nodes.leading_replica()
    nodes.kill([gateway, replica])
    nodes.leaves(primary, gateway)
    nodes.start(gateway)
    nodes.start(replica)


def kill_the_primary(nodes: Databases, primary: str) -> None:
    """the primary is killed with its Patroni"""
    nodes.kill([primary])
    successor = wait_for(nodes.primary, CHANGE_MAX, "the standby was not promoted", every=0.5)
    if successor == primary or nodes.lost(successor):
        raise Bad(f"{successor} follows {primary}, and lacks {len(nodes.lost(successor))} acknowledged rows")
    nodes.start(primary)


def cut_off_all_gateways(nodes: Databases, _: str) -> None:
    """all gateways are cut off, so the primary has to step down"""
    for gateway in GATEWAYS:
        nodes.set_relays(gateway, "silent")
    wait_for(lambda: nodes.primary() is None, FAULT, "the primary went on without a lease", every=0.5)
    for gateway in GATEWAYS:
        nodes.set_relays(gateway, "open")


def require_logins(nodes: Databases, _: str) -> None:
    """the operators enable authentication, so both nodes start anew with a login"""
    nodes.kill(list(NODES))
    address, password = nodes.address(GATEWAYS["gateway-1"]), nodes.environment["PGPASSWORD"]
    for name in ("root", "patroni"):
        call(address, "auth/user/add", name=name, password=password)
        call(address, "auth/role/add", name=name)
        call(address, "auth/user/grant", user=name, role=name)
    keys = {"permType": "READWRITE", "key": encoded("/service/"), "range_end": encoded("/service0")}
    call(address, "auth/role/grant", name="patroni", perm=keys)
    for operator in ("alice", "bob"):
        nodes.shell(f"synod auth enable --dir cluster/{operator}")
    with post(address, "cluster/member/list", {}, {}, TTL) as response:
        if b"user name is empty" not in response.read():
            raise Bad("a gateway lists the members without a login")
    nodes.environment |= {"PATRONI_ETCD3_USERNAME": "patroni", "PATRONI_ETCD3_PASSWORD": password}
    for node in NODES:
        nodes.start(node)


Fault = Callable[[Databases, str], None]
QUICK_FAULTS = (cut_off_a_gateway, require_logins, kill_the_primary)
FAULTS = (
    cut_off_a_gateway,
    freeze_a_gateway,
    kill_a_gateway_and_a_replica,
    require_logins,
    kill_the_primary,
    cut_off_all_gateways,
)


def suffer(nodes: Databases, faults: tuple[Fault, ...]) -> None:
    """Lets the faults happen in turn, each to a cluster that is whole."""
    nodes.run.report["faults"] = rows = []
    primary = nodes.wait_for_pair()
    for fault in faults:
        say(fault.__doc__)
        begun = time.monotonic()
        fault(nodes, primary)
        seconds = round(time.monotonic() - begun, 1)
        wait_for(lambda: all(map(nodes.is_healthy, GATEWAYS.values())), TTL, "a gateway was not healthy", every=0.5)
        before, primary = primary, nodes.wait_for_pair()
        rows.append({"fault": fault.__doc__, "lasted s": seconds, "primary before": before, "after": primary})
    nodes.run.report["acknowledged rows"] = len(nodes.acknowledged)
    nodes.run.failures += nodes.panics()


def versions() -> str:
    """Those of Patroni and PostgreSQL, which have to be installed."""
    if not shutil.which("pg_controldata"):
        debian = sorted(glob.glob("/usr/lib/postgresql/*/bin"), reverse=True)
        os.environ["PATH"] = os.pathsep.join([*debian, os.environ["PATH"]])
    for program in ("initdb", "pg_controldata", "pg_rewind", "psql", "patroni", "patronictl", "openssl"):
        need(program, "docs/etcd/patroni.md says how to install it")
    need("ss", "Debian has it in the package iproute2")
    try:
        own = fetch("bash", "-c", "patroni --version", cwd="/", **as_user()).split()[-1]
    except CannotTry as error:
        raise CannotTry(f"{error}; under root, the user {USER} has to be able to run Patroni") from None
    if numbers(own) < numbers(OLDEST):
        raise CannotTry(f"Patroni {own} is older than {OLDEST}; docs/etcd/patroni.md says how to install the latest")
    return f"{own}, PostgreSQL {fetch('initdb', '--version').split()[2]}"


def patroni(run: Run, quick: bool = False, write: bool = False) -> None:
    """Run two PostgreSQL nodes under Patroni on three gateways, while one replica lies.

    It follows docs/etcd/patroni.md with the programs in PATH. The primary has to stay while its gateway is cut off,
    frozen or dead, and to be replaced when it dies, without the loss of a row. Halfway, Patroni has to log in.
    --quick only cuts off, logs in and fails over."""
    if quick and write:
        raise CannotTry("--write tells of the whole check, so it does not go with --quick")
    version = versions()
    with Databases(run) as nodes:
        for heading in ("Start the store", "Start two nodes", "Use it"):
            nodes.follow(heading)
        nodes.liar()
        suffer(nodes, QUICK_FAULTS if quick else FAULTS)
        if write and not run.failures:
            outcome = "two nodes on three gateways: the primary outlasts the loss of its gateway; logins; a failover"
            write_program(run, "Patroni", version, outcome)
