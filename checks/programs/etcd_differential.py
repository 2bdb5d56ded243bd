"""The same random requests to etcd and to a gateway, whose answers have to be the same."""

import contextlib
import json
import pathlib
import re
import shutil
import subprocess
from typing import Any

from harness.cluster import START_MAX, Bad, CannotTry, Cluster, free_ports, leave_out, output, page, say, wait_for
from harness.delays import move_away
from harness.json_client import Watches, cache_hits, call, watch_after_expiry
from harness.manual import Run
from programs.encryption import rotating
from programs.etcd_repetitions import compare_repetitions
from programs.etcd_suites import ANSWERED_LIKE, build_etcd, build_release, need

WATCHES = 300
RESTARTS = 3
RETENTION = 30  # Seconds. A watch has to resume within that time.
SHOWN = 5  # Differences that are told in full.
UNSERVED = 'grpc_method="List"'  # The gateway lacks this call of gRPC's health service.


def etcd_differential(run, requests=100_000, far=False):
    """Send the same random requests to etcd and to a gateway, and compare the answers.

    They are compared with the etcd that is installed, and with etcd 3.6 and 3.7 if there is Go to build them.
    Differences that the manual has are counted; all others are failures. The gateway must also have the series of
    metrics that etcd has from its start, and promtool reads the gateway's and a replica's metrics. Random reads seldom
    repeat, so further reads are repeated after writes, compactions, ends of leases and changes of rights. Each
    such change waits until the gateway's cache answers these reads. Then hundreds of watches have to outlast restarts
    of both servers, and one begins after the history has expired.
    With --encrypted, one replica lies, and the secret is rotated all the while."""
    servers = find_servers(run)
    differential = run.program("synod-etcd-differential", run.root / "checks/etcd/peer", ["synod-bench-etcd"])
    manual = (run.root / "docs/etcd/clients.md").read_text(encoding="utf-8")
    run.report["compared"], known = [], {}
    for server in servers:
        with Cluster(run, service="etcd") as cluster:
            if far:
                move_away(cluster)
            if run.encrypts:
                cluster.lies = {3: "lying-replies"}
            cluster.start_and_connect()
            gateway, etcd = cluster.start_gateway(), start_etcd(cluster, server)
            missing = missing_series(run, gateway, etcd)
            run.failures += [f"the gateway starts without the series {series}" for series in missing[:SHOWN]]
            command = [differential, "--gateway", gateway, "--etcd", etcd]
            command += ["--requests", str(requests), "--seed", str(run.seed)]
            command += ["--encrypted"] if run.encrypts else []
            with rotating(cluster.synod, cluster.clients[0]) if run.encrypts else contextlib.nullcontext():
                ended = subprocess.run(command, stdout=subprocess.PIPE, check=False)
            if ended.returncode != 0:
                raise Bad(f"`{' '.join(map(str, command))}` ended with {ended.returncode}")
            cluster.check()
            if server == servers[0]:
                read_metrics(run, cluster, gateway)
            report = json.loads(ended.stdout)
            differences = report["differences"]
            version = output([server, "--version"]).split()[2]
            row = {"etcd": version, "requests": report["requests"], "seconds": report["seconds"]}
            row["from the cache"] = cache_hits(gateway)
            run.report["compared"].append({**row, "known": len(report["known"]), "unknown": len(differences)})
            run.report[f"answers of {version}"] = report["answers"]
            known.update(report["known"])
            run.failures += [f"etcd {version} differs: {difference}" for difference in differences[:SHOWN]]
        repeat_reads(run, server, version)
    compare_watches(run, servers[-1], far)
    run.report["known"] = list(known)
    run.failures += [f"docs/etcd/clients.md does not say: {sentence}" for sentence in known if sentence not in manual]


def repeat_reads(run: Run, server: pathlib.Path, version: str) -> None:
    """Compares repeated reads on new stores. The replicas are always near, because slow rounds pause the cache."""
    with Cluster(run, service="etcd") as cluster:
        if run.encrypts:
            cluster.lies = {3: "lying-replies"}
        cluster.start_and_connect()
        row = compare_repetitions(cluster, cluster.start_gateway(), start_etcd(cluster, server))
        cluster.check()
    run.report.setdefault("repeated", []).append({"etcd": version, **row})


def compare_watches(run: Run, server: pathlib.Path, far: bool) -> None:
    """Demands the same of the watches at etcd and at a gateway, through restarts and on a quiet store."""
    with Cluster(run, service="etcd", genesis=("--retention", f"{RETENTION}s")) as cluster:
        if far:
            move_away(cluster)
        cluster.start_and_connect()
        for name, address in {"etcd": start_etcd(cluster, server), "gateway": cluster.start_gateway()}.items():
            with Watches(address, "busy", WATCHES) as watches:
                watches.verify()
                for _ in range(RESTARTS):
                    watches.write()
                    restart(cluster, name, address)
                    watches.verify()
            if name == "etcd":
                call(address, "kv/compaction", revision=watches.written[-1])
            watch_after_expiry(address, 4 * RETENTION)
    run.report["watches"] = f"{WATCHES} through {RESTARTS} restarts, and one on a quiet store"


def restart(cluster: Cluster, name: str, address: str) -> None:
    """Kills a server, and waits until it serves again."""
    command = cluster.processes[name].args
    cluster.kill([name])
    cluster.spawn(name, command)
    wait_for(lambda: '"health":"true"' in (page(address, "/health") or ""), START_MAX, f"{name} was not healthy")


def series_at(address: str) -> set[tuple[str, ...]]:
    """The series of a server's metrics, each as its name and its sorted labels."""
    samples = re.findall(r"(?m)^(\w+)(?:\{(.*)\})? ", page(address, "/metrics") or "")
    if not samples:
        raise Bad(f"{address} shows no metrics")
    return {(name, *sorted(re.findall(r'\w+="[^"]*"', labels))) for name, labels in samples}


def missing_series(run: Any, gateway: str, etcd: str) -> list[tuple[str, ...]]:
    """The series that etcd has and the gateway lacks, of the metrics that the manual lists for a gateway."""
    reference = (run.root / "docs/reference/metrics.md").read_text(encoding="utf-8")
    listed = set(re.findall(r"(?m)^\| `(\w+)`", reference.partition("## Metrics of a gateway")[2]))
    listed.remove("etcd_server_version")  # Its label names the release.
    missing = series_at(etcd) - series_at(gateway)
    return sorted(series for series in missing if series[0] in listed and UNSERVED not in series)


def read_metrics(run: Any, cluster: Cluster, gateway: str) -> None:
    """Has Prometheus' parsers read the text format from a gateway, and OpenMetrics from a replica."""
    if not shutil.which("promtool"):
        leave_out("the formats of the metrics", "there is no promtool (Debian: prometheus)")
        return
    command, text = ["promtool", "check", "metrics"], page(gateway, "/metrics")
    ended = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    # With the code 3 it finds fault with names, which are etcd's. A sample that no comment names has no help text.
    if ended.returncode not in (0, 3) or "no help text" in ended.stderr:
        run.failures.append(f"promtool says of the gateway's metrics: {ended.stderr}")
    # promtool reads OpenMetrics only to store them, for which each sample needs a time.
    samples = pathlib.Path(cluster.path, "samples")
    samples.write_text(re.sub(r"(?m)^\w.*", r"\g<0> 1", page(cluster.admins[0], "/metrics") or ""), encoding="utf-8")
    output(["promtool", "tsdb", "create-blocks-from", "openmetrics", samples, f"{cluster.path}/blocks"])


def find_servers(run):
    """The etcd that is installed, and those that are built, as far as possible."""
    servers = [shutil.which("etcd")]
    if not servers[0]:
        leave_out("the installed etcd", "there is none (Debian: etcd-server)")
    try:
        need("go", "https://go.dev has it")
        servers += [build_release(run, "server", ANSWERED_LIKE), build_etcd(run)]
    except CannotTry as error:
        leave_out("the releases of etcd that are built from source", error)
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
