"""What the comparisons with etcd share: its members, and the description of the machine."""

import os
import platform
import subprocess
from collections.abc import Sequence

from benchmarks.hosts import HERE, Host
from harness.cluster import Bad, Folder, busy, free_ports, output, page, wait_for
from harness.manual import Run
from programs.etcd_suites import build_etcd


class Members(Folder):
    """Three members of etcd 3.7, with the defaults that it comes with."""

    def __init__(self, run: Run, is_relayed: bool = False, hosts: Sequence[Host] = (HERE,) * 3) -> None:
        self.etcd, self.hosts, first = build_etcd(run), hosts[:3], free_ports(12)
        super().__init__(run)
        # From each port that clients and peers know to the one on which the member listens.
        self.routes = {port: port + 6 * is_relayed for port in range(first, first + 6)}
        self.clients = [f"{host.address}:{first + member}" for member, host in enumerate(self.hosts)]

    def start(self):
        """Starts them, until all are healthy."""
        known, listening = (
            [f"http://{host.address}:{port}" for host, port in zip([*self.hosts] * 2, ports)]
            for ports in zip(*self.routes.items())
        )
        everybody = ",".join(f"member-{member}={known[3 + member]}" for member in range(3))
        for member, host in enumerate(self.hosts):
            name = f"member-{member}"
            command = [host.copy(self.etcd), "--name", name, "--data-dir", host.place(f"{self.path}/{name}")]
            command += ["--listen-client-urls", listening[member], "--advertise-client-urls", known[member]]
            command += ["--listen-peer-urls", listening[3 + member], "--initial-advertise-peer-urls", known[3 + member]]
            host.spawn(self, name, [*command, "--initial-cluster", everybody, "--log-level", "warn"])

        def are_healthy():
            self.check()
            return all('"health":"true"' in (page(member, "/health") or "") for member in self.clients)

        wait_for(are_healthy, 60, "etcd was not healthy")

    def leader(self):
        """The address of the member that leads."""
        for member in self.clients:
            if "\netcd_server_is_leader 1\n" in (page(member, "/metrics") or ""):
                return member
        raise Bad("no member of etcd says that it leads")


def machine(run):
    """What has to be known of a machine to make something of numbers that were measured on it."""

    def ask(line):
        ended = subprocess.run(line, shell=True, capture_output=True, text=True, cwd=run.root, check=False)
        return ended.stdout.strip() or "unknown"

    return {
        "processor": f"{os.cpu_count()} cores of {ask('grep -m1 ^model.name /proc/cpuinfo | cut -d: -f2')}",
        "kernel": platform.release(),
        "file_system": ask('df --output=fstype,source "${TMPDIR:-/tmp}" | tail -1'),
        "etcd": output([build_etcd(run), "--version"]).splitlines()[0],
        "commit": ask("git describe --always --dirty"),
        "busy_before": busy(),
    }
