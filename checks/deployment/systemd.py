"""The units of the package under the systemd of a virtual machine, installed by the commands of the manual.

The units are for one replica on a machine. So the guest has Alice's replica and a gateway, and the other replicas and
the operators are outside it.
"""

import pathlib

from deployment.guest import ADDRESS, CONSOLE, GUEST_MAX, LOOK, SLOW_TERMS, Guest, guest_root, steps
from harness.cluster import busy, say, wait_for
from harness.json_client import encoded
from harness.manual import Run
from harness.operated import NetworkSite, require
from harness.traffic import PREFIX, Gateway
from releasing.build import packaged

REPLICA, GATEWAY = "synod-replica", "synod-gateway"
SOCKET = "gateway.socket"
RUNNING = "ActiveState=active SubState=running"
AS_SYNOD = "setpriv --reuid=synod --regid=synod --clear-groups sh -c"


class GuestGateway(Gateway):
    """The gateway of the unit, at its default address in the guest. The guest's session forwards a socket to it."""

    def __init__(self, site: NetworkSite) -> None:
        self.site, self.name, self.socket = site, "session", site.root / SOCKET


class SystemdSite(NetworkSite):
    """Runs Alice's replica and a gateway in a guest."""

    guest: Guest

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.gateway = GuestGateway(self)
        self.written: list[str] = []

    def address(self, machine: str) -> str:
        return ADDRESS if machine == "alice" else super().address(machine)

    def settle(self, replicas: int, seconds: float = GUEST_MAX) -> None:
        super().settle(replicas, seconds)

    def boot(self, guest: Guest) -> None:
        """Boots the guest, and forwards a socket to the address of its gateway."""
        self.guest = guest
        guest.forwards.append(f"{self.root / SOCKET}:127.0.0.1:2379")
        guest.boot("systemd.mask=containerd.service")

    def install(self) -> None:
        """Installs the package that lies in the guest."""
        self.guest.shell(steps(self.run, "README.md", "Install the program")[2])

    def start(self, name: str, folder: str | None = None, program: pathlib.Path | None = None) -> None:
        if name != "alice":
            super().start(name, folder, program)
            return
        self.guest.move_in(self.root / "alice/replica")
        # The last command would follow the log for ever.
        self.guest.shell("".join(steps(self.run, "README.md", "Start the replicas").values()).replace(" -f\n", "\n"))

    def start_gateway(self) -> None:
        """Registers a client, and installs the gateway with its folder."""
        folder = self.root / self.register("shop", CONSOLE, "--write", PREFIX)
        self.guest.move_in(folder.rename(folder.with_name("gateway")))
        self.guest.shell("".join(steps(self.run, "README.md", "Start a gateway").values()))

    def expect(self, unit: str, properties: str) -> None:
        """Waits until a unit has these properties, which are given as `systemctl show` prints them."""
        names = ",".join(pair.partition("=")[0] for pair in properties.split())
        self.guest.expect(f"systemctl show --property={names} {unit}", properties)

    def write(self) -> None:
        """Writes a new key through the gateway."""
        put = {"key": encoded(f"{PREFIX}{len(self.written)}"), "value": encoded("yes")}
        wait_for(lambda: "header" in self.gateway.call("/v3/kv/put", put), GUEST_MAX, "no write succeeded", LOOK)
        self.written.append(put["key"])

    def expect_service(self) -> None:
        """The replica in the guest completes a quorum: a write succeeds while Dave's replica is stopped."""
        self.settle(4)
        self.stop("dave")
        self.write()
        self.start("dave")
        self.settle(4)

    def expect_writes(self) -> None:
        """The gateway reads every acknowledged write back."""
        answer = self.gateway.call("/v3/kv/range", {"key": encoded(PREFIX), "range_end": encoded(f"{PREFIX[:-1]}0")})
        require([pair["key"] for pair in answer.get("kvs", [])] == self.written, f"writes are lost: {answer}")


def confinement(site: SystemdSite) -> None:
    """The processes have no privileges, see no /home, and can write to their own folder but not beside it."""
    site.guest.shell("touch /home/visible")
    site.guest.shell(f"{AS_SYNOD} 'test -w /var/lib/synod -a -e /home/visible'")
    for unit, folder in ((REPLICA, "replica"), (GATEWAY, "client")):
        process = site.guest.shell(f"systemctl show --property=MainPID --value {unit}").strip()
        status = f"grep -E '^(CapBnd|NoNewPrivs|Seccomp):' /proc/{process}/status"
        site.guest.expect(status, "CapBnd: 0000000000000000 NoNewPrivs: 1 Seccomp: 2")
        tests = f"test -w /var/lib/synod/{folder} -a ! -w /var/lib/synod -a ! -e /home/visible"
        site.guest.shell(f"nsenter --target {process} --mount {AS_SYNOD} '{tests}'")


def crash(site: SystemdSite) -> None:
    """systemd restarts the replica and the gateway when they were killed."""
    site.guest.shell(f"systemctl kill --signal=KILL {REPLICA} {GATEWAY}")
    for unit in (REPLICA, GATEWAY):
        site.expect(unit, f"{RUNNING} NRestarts=1")
    site.expect_service()


def refusal(site: SystemdSite) -> None:
    """The replica stops in good order, and is not restarted if its folder is unusable."""
    site.guest.shell(f"systemctl stop {REPLICA}")
    site.expect(REPLICA, "ActiveState=inactive Result=success")
    site.guest.shell("chmod 644 /var/lib/synod/replica/voting.key")
    require(site.guest.attempt(f"systemctl start {REPLICA}").returncode, "the replica took a key that all can read")
    # A unit that is going to be restarted is `activating`.
    site.expect(REPLICA, "ActiveState=failed ExecMainStatus=78 NRestarts=0")
    site.guest.shell("chmod 600 /var/lib/synod/replica/voting.key")


def reboot(site: SystemdSite) -> None:
    """After a reboot, both units start by themselves at the first attempt."""
    site.guest.reboot()
    for unit in (REPLICA, GATEWAY):
        site.expect(unit, f"{RUNNING} NRestarts=0")
    site.expect_service()


def rotation(site: SystemdSite) -> None:
    """The confined replica takes new keys and a new descriptor into use at a change, and the gateway follows."""
    site.guest.shell(f"{AS_SYNOD} 'synod-server rotate --dir /var/lib/synod/replica'")
    card = site.guest.shell("cat /var/lib/synod/replica/*-next.card")
    (site.root / "rotation.card").write_text(card, encoding="utf-8")
    site.change("--rotate", "rotation.card", seconds=GUEST_MAX)
    site.expect_service()
    for unit in (REPLICA, GATEWAY):
        site.expect(unit, f"{RUNNING} NRestarts=0")


def removal(site: SystemdSite) -> None:
    """A replica that was removed deletes its keys, and stays stopped."""
    site.change("--replace", f"0={site.init('erin')}", newcomers=["erin"], seconds=GUEST_MAX)
    site.expect(REPLICA, "ActiveState=inactive Result=success NRestarts=0")
    site.guest.expect("find /var/lib/synod/replica -name '*.key' | wc -l", "0")
    site.expect_service()


def deploy_systemd(run: Run) -> None:
    """Boot Debian in qemu, and run a replica and a gateway under its systemd from the units of the package.

    The replica joins three others. Both processes are killed, the replica's folder is made unusable, and the machine
    reboots. One change rotates the replica's keys, and another removes it. It needs root, debootstrap, qemu and ssh.
    """
    root = guest_root(run)
    with SystemdSite(run) as site:
        package = packaged(site).package
        guest = Guest(site, root, {package.name: package})
        site.boot(guest)
        try:
            run.report["systemd"] = guest.shell("systemctl --version").splitlines()[0]
            site.install()
            site.found(*SLOW_TERMS)
            site.start_gateway()
            site.write()
            for step in (confinement, crash, refusal, reboot, rotation, removal):
                say(f"{step.__name__}: {step.__doc__}")
                step(site)
            site.expect_writes()
        finally:
            guest.save_journal()
        site.expect_no_panic()
    run.report["machine"] = busy()
