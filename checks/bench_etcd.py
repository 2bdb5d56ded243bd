"""The same load on four replicas of synod and on three members of etcd, in turns, on the same disk of one machine."""

import json
import os
import platform
import shutil
import statistics
import subprocess

from cluster import Bad, CannotTry, Cluster, Folder, busy, free_ports, output, page, say, usage, wait_for

# What is called, by how many clients, and how many calls each keeps outstanding. Puts come first: they fill the store.
LOADS = [("put", 16, 64), ("put", 16, 8), ("put", 63, 1), ("put", 1, 1), ("get", 1, 1), ("get", 16, 8)]


def measure(load, ask):
    """One round: every load, one after the other. `ask` has it measured with these arguments."""
    measured = {}
    for call, clients, outstanding in LOADS:
        say(f"  {call}, {clients} clients with {outstanding} outstanding each")
        arguments = ["--clients", clients, "--outstanding", outstanding, *load]
        measured[call, clients, outstanding] = json.loads(ask(call == "get", arguments))
    return measured


def measure_synod(run, load):
    """One round with synod."""
    with Cluster(run) as cluster:
        cluster.start_and_connect()

        def ask(gets, arguments):
            return output(cluster.command("bench", "--json", "--read-percent", 100 if gets else 0, *arguments))

        measured = measure(load, ask)
        cluster.end()
        return measured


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
    """Three members of etcd, with the defaults that it comes with."""

    def __init__(self, run):
        super().__init__(run)
        ports = free_ports(6)
        self.clients = [f"127.0.0.1:{ports + member}" for member in range(3)]
        self.peers = [f"http://127.0.0.1:{ports + 3 + member}" for member in range(3)]

    def start(self):
        """Starts them, until all are healthy."""
        everybody = ",".join(f"member-{member}={peer}" for member, peer in enumerate(self.peers))
        for member, peer in enumerate(self.peers):
            name, client = f"member-{member}", f"http://{self.clients[member]}"
            command = ["etcd", "--name", name, "--data-dir", f"{self.path}/{name}", "--logger", "zap"]
            command += ["--listen-client-urls", client, "--advertise-client-urls", client, "--log-level", "warn"]
            command += ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer]
            self.spawn(name, [*command, "--initial-cluster", everybody, "--initial-cluster-state", "new"])

        def are_healthy():
            self.check()
            return all('"health":"true"' in (page(member, "/health") or "") for member in self.clients)

        wait_for(are_healthy, 60, "etcd was not healthy")


def measure_etcd(run, generator, load, leader_only):
    """One round with etcd."""
    with Members(run) as members:
        members.start()
        all_of_them = members.clients
        leads = "\netcd_server_is_leader 1\n"
        leaders = [member for member in all_of_them if leads in (page(member, "/metrics") or "")]
        if not leaders:
            raise Bad("no member of etcd says that it leads")
        pids = ",".join(str(process.pid) for process in members.processes.values())
        endpoints = ["--endpoints", ",".join(leaders if leader_only else all_of_them)]
        command = [generator, *endpoints, "--metrics", ",".join(all_of_them), "--pids", pids]
        return measure(load, lambda gets, arguments: output([*command, *(["--gets"] if gets else []), *arguments]))


def medians(loads, rounds_of):
    """A row for each load, with the median of all rounds of each store, and a failure for what was not answered."""
    rows, failures = [], []
    for load in loads:
        row = dict(zip(("call", "clients", "outstanding"), load))
        for unit, key in (("/s", "ops_per_second"), (" p50 us", "p50_us"), (" cpu us", "cpu_us_per_op")):
            for store, measured in rounds_of.items():
                if measured:
                    row[store + unit] = statistics.median(each[load][key] for each in measured)
        if all(rounds_of.values()):
            row["synod / etcd"] = row["synod/s"] / row["etcd/s"]
        rows.append(row)
    for store, measured in rounds_of.items():
        lost = sum(result["errors"] + result.get("unknown", 0) for each in measured for result in each.values())
        failures += [f"{lost} calls to {store} were not answered"] * (lost > 0)
    return rows, failures


def machine(root):
    """What has to be known of a machine to make something of numbers that were measured on it."""

    def ask(line):
        ended = subprocess.run(line, shell=True, capture_output=True, text=True, cwd=root, check=False)
        return ended.stdout.strip() or "unknown"

    return {
        "processor": f"{os.cpu_count()} cores of {ask('grep -m1 ^model.name /proc/cpuinfo | cut -d: -f2')}",
        "kernel": platform.release(),
        "file_system": ask('df --output=fstype,source "${TMPDIR:-/tmp}" | tail -1'),
        "etcd": ask("etcd --version | head -1"),
        "commit": ask("git describe --always --dirty"),
        "busy_before": busy(),
    }


def bench_etcd(run, seconds=5, warmup=1, rounds=3, value_size=256, leader_only=False):
    """Measure synod and etcd under the same loads, in turns. Needs etcd.

    Both keep every acknowledged write through a power cut. etcd believes all of its members, its channels here are not
    encrypted, and it survives one crash; synod survives one liar. What that costs is the point of the comparison."""
    if not shutil.which("etcd"):
        raise CannotTry("etcd is not installed; on Debian, `apt-get install etcd-server` installs it")
    generator = run.program("synod-bench-etcd", run.root / "checks/etcd/peer", ["synod-bench-etcd"])
    load = ["--seconds", seconds, "--warmup", warmup, "--value-size", value_size]
    run.report.update(machine(run.root))
    rounds_of = {"synod": [], "etcd": []}
    for number in range(1, rounds + 1):
        say(f"round {number} of {rounds}: synod")
        rounds_of["synod"].append(measure_synod(run, load))
        say(f"round {number} of {rounds}: etcd")
        rounds_of["etcd"].append(measure_etcd(run, generator, load, leader_only))
    rows, failures = medians(LOADS, rounds_of)
    run.failures += failures
    run.report["sizes"] = measure_sizes(run, value_size)
    run.report.update(busy_after=busy(), load=" ".join(map(str, load)), medians=rows)
