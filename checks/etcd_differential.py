"""The same random requests to etcd and to a gateway, whose answers have to be the same."""

import json
import shutil
import subprocess

from cluster import Bad, CannotTry, Cluster, free_ports, leave_out, page, say, wait_for
from etcd_suites import build_etcd, need

SHOWN = 5  # Differences that are told in full.


def etcd_differential(run, requests=100_000):
    """Send the same random requests to etcd and to a gateway, and compare the answers.

    They are compared with the etcd that is installed, and with the version that the gateway answers like if there is Go
    to build it. Differences that the manual has are counted; all others are failures."""
    servers = find_servers(run)
    differential = run.program("synod-etcd-differential", run.root / "checks/etcd/peer", ["synod-bench-etcd"])
    manual = (run.root / "docs/etcd/clients.md").read_text(encoding="utf-8")
    run.report["compared"], known = [], {}
    for server in servers:
        with Cluster(run, service="etcd") as cluster:
            cluster.start_and_connect()
            command = [differential, "--gateway", cluster.start_gateway(), "--etcd", start_etcd(cluster, server)]
            command += ["--requests", str(requests), "--seed", str(run.seed)]
            ended = subprocess.run(command, stdout=subprocess.PIPE, check=False)
            if ended.returncode != 0:
                raise Bad(f"`{' '.join(map(str, command))}` ended with {ended.returncode}")
            cluster.check()
            report = json.loads(ended.stdout)
            differences = report["differences"]
            version = subprocess.run([server, "--version"], capture_output=True, text=True, check=True).stdout.split()[
                2
            ]
            row = {"etcd": version, "requests": report["requests"], "seconds": report["seconds"]}
            run.report["compared"].append({**row, "known": len(report["known"]), "unknown": len(differences)})
            run.report[f"answers of {version}"] = report["answers"]
            known.update(report["known"])
            run.failures += [f"etcd {version} differs: {difference}" for difference in differences[:SHOWN]]
    run.report["known"] = list(known)
    run.failures += [f"docs/etcd/clients.md does not say: {sentence}" for sentence in known if sentence not in manual]


def find_servers(run):
    """The etcd that is installed, and the one that is built, as far as possible."""
    servers = [shutil.which("etcd")]
    if not servers[0]:
        leave_out("the installed etcd", "there is none (Debian: etcd-server)")
    try:
        need("go", "https://go.dev has it")
        servers.append(build_etcd(run))
    except CannotTry as error:
        leave_out("the etcd that is built from source", error)
    servers = [server for server in servers if server]
    if not servers:
        raise CannotTry("there is neither etcd nor Go to build it")
    return servers


def start_etcd(cluster, server, *options):
    """Starts one member of etcd, which need not survive a power cut, and returns its address."""
    port = free_ports(2)
    client, peer = f"127.0.0.1:{port}", f"http://127.0.0.1:{port + 1}"
    command = [
        server,
        "--data-dir",
        f"{cluster.path}/etcd",
        "--unsafe-no-fsync",
        "--logger",
        "zap",
        "--log-level",
        "error",
    ]
    command += ["--listen-client-urls", f"http://{client}", "--advertise-client-urls", f"http://{client}"]
    command += ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer]
    cluster.spawn("etcd", [*command, "--initial-cluster", f"default={peer}", *options])
    wait_for(lambda: '"health":"true"' in (page(client, "/health") or ""), 60, "etcd was not healthy")
    say(f"{server} serves at {client}")
    return client
