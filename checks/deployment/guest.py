"""A virtual machine with Debian and its systemd, on the bridge of a site's network namespaces.

qemu emulates the processors in software, so the host needs no virtualization. The guest reaches only the site.
"""

import pathlib
import re
import subprocess
import textwrap
from collections.abc import Mapping

from deployment.debian import debian_root
from harness.cluster import Bad, output, wait_for
from harness.machines import sections
from harness.manual import Run
from harness.operated import HUB, SUBNET, Ended, NetworkSite, require
from programs.etcd_suites import need

ADDRESS = f"{SUBNET}.100"
HOME = "/root"  # In the guest.
CONSOLE = "console"  # The machine from which we log in.
GUEST_MAX = 600  # Seconds for a boot or a command. Emulation on a busy host is slow.
SLOW_TERMS = ("--view-timeout", "10s")  # Or the replicas would keep suspecting those that are emulated.
LOOK = 1  # Seconds between two looks into the guest.
PACKAGES = (
    *("linux-image-cloud-amd64", "systemd-sysv", "udev", "dbus", "openssh-server", "iproute2", "etcd-client"),
    *("containerd", "containernetworking-plugins", "iptables", "procps"),
)
TOOLS = {"qemu-system-x86_64": "qemu-system-x86", "mke2fs": "e2fsprogs", "ssh": "openssh-client"}
NETWORK = f"[Match]\nDriver=virtio_net\n[Network]\nAddress={ADDRESS}/24\nLinkLocalAddressing=no\n"
LOGINS = "UsePAM no\nKexAlgorithms curve25519-sha256\n"  # The defaults take seconds under emulation.
KERNEL_OPTIONS = (
    "root=/dev/vda rw console=ttyS0 quiet systemd.hostname=guest "
    "mitigations=off no_timer_check tsc=reliable cryptomgr.notests init_on_alloc=0 audit=0 "
    "systemd.wants=systemd-networkd.service systemd.wants=systemd-networkd-wait-online.service "
    "systemd.mask=getty.target systemd.mask=timers.target systemd.mask=e2scrub_reap.service"
)


def guest_root(run: Run) -> pathlib.Path:
    """The files of a guest. Gives up if this machine cannot run one."""
    for tool, package in TOOLS.items():
        need(tool, f"Debian has it in the package {package}")
    return debian_root(run, PACKAGES)


def steps(run: Run, page: str, heading: str) -> dict[int, str]:
    """The commands below a heading of a page for operators, by the number of their step; 0 is before the first."""
    section = sections((run.root / "docs/operating" / page).read_text(encoding="utf-8")).get(heading, "")
    found: dict[int, str] = {}
    step = 0
    for number, code in re.findall(r"(?ms)^(\d+)\. |^ *```sh\n(.*?)^ *```", section):
        if number:
            step = int(number)
        else:
            found.setdefault(step, textwrap.dedent(code))
    require(found, f"{page} has no commands below the heading `{heading}`")
    return found


class Guest:
    """A machine with a new disk, on which `files` lie in /root. It does not run yet."""

    def __init__(self, site: NetworkSite, root: pathlib.Path, files: Mapping[str, pathlib.Path]) -> None:
        self.site, self.root, self.disk = site, root, site.root / "disk"
        self.forwards: list[str] = []  # Sockets of the host that lead into the guest, as ssh's option -L takes them.
        key, network = site.root / "login", site.root / "site.network"
        output(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key])
        network.write_text(NETWORK, encoding="utf-8")
        logins = site.root / "logins.conf"
        logins.write_text(LOGINS, encoding="utf-8")
        network.chmod(0o644)
        output(["mke2fs", "-q", "-t", "ext4", "-d", root, self.disk, "8G"])
        for folder, name, source in (
            (f"{HOME}/.ssh", "authorized_keys", key.with_suffix(".pub")),
            ("/etc/systemd/network", network.name, network),
            ("/etc/ssh/sshd_config.d", logins.name, logins),
            *((HOME, name, source) for name, source in files.items()),
        ):
            script = f'cd {folder}\nwrite "{source.resolve()}" {name}\n'
            debugfs = ["debugfs", "-w", "-f", "-", str(self.disk)]
            ended = subprocess.run(debugfs, input=script, capture_output=True, text=True, check=False)
            # debugfs ends with 0 even if it has failed.
            require("Allocated inode" in ended.stdout, f"{source} was not written to the disk: {ended.stderr}")
        self.ssh = [*site.enter(CONSOLE), "ssh", "-F", "none", "-S", "session", "-i", key.name, f"root@{ADDRESS}"]
        for option in ("BatchMode=yes", "StrictHostKeyChecking=no", "UserKnownHostsFile=known", "ConnectTimeout=20"):
            self.ssh += ["-o", option]
        site.ip(HUB, "tuntap add name guest mode tap", "link set guest up master hub")

    def boot(self, *kernel_options: str) -> None:
        """Switches the machine on, and waits until we are logged in."""
        (kernel,), (initrd,) = self.root.glob("boot/vmlinuz-*"), self.root.glob("boot/initrd.img-*")
        command = [*self.site.enter(HUB), "setpriv", "--pdeathsig=KILL", "qemu-system-x86_64", "-accel", "tcg"]
        command += ["-m", "3G", "-nodefaults", "-display", "none", "-serial", "stdio"]
        command += ["-kernel", str(kernel), "-initrd", str(initrd)]
        command += ["-append", " ".join((KERNEL_OPTIONS, *kernel_options)), "-device", "virtio-rng-pci"]
        command += ["-drive", f"file={self.disk},format=raw,if=virtio"]
        command += ["-nic", "tap,ifname=guest,script=no,downscript=no,model=virtio-net-pci"]
        self.site.spawn("guest", command)
        self.log_in()

    def log_in(self, earlier_boot: str = "") -> None:
        """Waits for a boot other than the earlier one, and opens the session that all commands share."""

        def is_up() -> bool:
            self.site.check(["guest"])
            return self.attempt("cat /proc/sys/kernel/random/boot_id").stdout not in ("", earlier_boot)

        wait_for(is_up, GUEST_MAX, "the guest did not boot", LOOK)
        forwards = [word for forward in self.forwards for word in ("-L", forward)]
        command = [*self.ssh, "-M", "-o", "StreamLocalBindUnlink=yes", *forwards, "echo logged in && exec cat"]
        session = self.site.spawn("session", command, cwd=self.site.root, stdout=subprocess.PIPE)
        require(session.stdout.readline(), f"the guest refused a session: {self.site.said('session')}")

    def log_out(self) -> None:
        """Ends the shared session."""
        self.site.kill(["session"])
        (self.site.root / "session").unlink()

    def reboot(self) -> None:
        """Has systemd stop everything and boot again."""
        boot = self.shell("cat /proc/sys/kernel/random/boot_id")
        self.log_out()
        self.attempt("systemctl reboot")  # The connection may break before the command ends.
        self.log_in(boot)

    def attempt(self, script: str) -> Ended:
        """Runs commands as root in /root, until one fails."""
        return self.site.execute([*self.ssh, f"set -e -o pipefail\n{script}"], GUEST_MAX)

    def shell(self, script: str) -> str:
        """Standard output of commands that have to succeed."""
        ended = self.attempt(script)
        require(ended.returncode == 0, f"`{script}` ended with {ended.returncode} in the guest: {ended.stderr}")
        return ended.stdout

    def expect(self, script: str, expected: str) -> None:
        """Waits until commands print these words, in any order."""
        seen = [""]

        def is_so() -> bool:
            seen[0] = self.attempt(script).stdout
            return sorted(seen[0].split()) == sorted(expected.split())

        try:
            wait_for(is_so, GUEST_MAX, f"`{script}` did not print `{expected}`", LOOK)
        except Bad as error:
            raise Bad(f"{error}, but `{seen[0]}`") from None

    def move_in(self, folder: pathlib.Path) -> None:
        """Moves a folder of the host to /root."""
        pipeline = 'tar -c --remove-files -C "$1" "$2" | "${@:3}" tar -x'
        ended = self.site.execute(
            ["bash", "-o", "pipefail", "-c", pipeline, "-", str(folder.parent), folder.name, *self.ssh]
        )
        require(ended.returncode == 0, f"{folder} was not moved to the guest: {ended.stderr}")

    def write(self, path: str, text: str) -> None:
        """Writes a file, and makes its folder."""
        self.shell(f"install -D -m 644 /dev/stdin {path} <<'END OF FILE'\n{text.rstrip()}\nEND OF FILE")

    def save_journal(self) -> None:
        """Copies the journal to the site's folder, where it is searched for panics and stays after a failure."""
        if "session" in self.site.processes:
            journal = self.site.root / "journal.log"
            with journal.open("wb") as file:
                command = [*self.ssh, "journalctl --no-pager"]
                subprocess.run(
                    command, stdin=subprocess.DEVNULL, stdout=file, cwd=self.site.root, timeout=GUEST_MAX, check=False
                )
