"""What the comparisons with etcd share: its members, large states, and the description of the machine."""

import json
import os
import platform
import subprocess
from collections.abc import Sequence

from benchmarks.hosts import HERE, Host
from harness.cluster import Bad, Cluster, Folder, busy, free_ports, output, page, say, usage, wait_for
from harness.manual import Run
from programs.etcd_suites import build_etcd


def measure_sizes(run, value_size):
    """Puts into a small store and into a large one, for long enough to include its full checkpoints."""
    rows = []
    with Cluster(run) as cluster:
        cluster.start_and_connect()
        replicas = [cluster.process(replica) for replica in range(cluster.size)]

        def computed(thread=None):
            return sum(usage(replica, thread)[0] for replica in replicas)

        for keys in (10**4, 10**6):
            say(f"puts into {keys} keys")
            cluster.fill(range(keys), value_size)
            memory = usage(replicas[1])[1] >> 20
            for clients, outstanding, seconds in ((16, 64, 30), (16, 8, 10), (63, 1, 10), (1, 1, 5)):
                load = ["--clients", clients, "--outstanding", outstanding, "--seconds", seconds, "--keys", keys]
                everything, checkpoints = computed(), computed("checkpoints")
                measured = json.loads(output(cluster.command("bench", "--json", "--value-size", value_size, *load)))
                share = (computed("checkpoints") - checkpoints) / max(computed() - everything, 0.01)
                row = {"keys": keys, "MiB each": memory, "clients": clients, "outstanding": outstanding}
                row |= {"puts/s": round(measured["ops_per_second"]), "p99 us": measured["p99_us"]}
                rows.append(row | {"checkpoints, % cpu": round(100 * share)})
    return rows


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
