"""The same client of etcd asks a gateway to four replicas of synod and three members of etcd, in turns."""

import json
import shutil

from bench_etcd import Members, machine, medians
from cluster import CannotTry, Cluster, busy, output, say

LOADS = [("put", 1), ("put", 16), ("put", 128), ("put", 512), ("get", 1), ("get", 16), ("get", 128)]


def measure(generator, endpoints, processes, load):
    """One round: every load, one after the other."""
    pids = ",".join(str(process.pid) for process in processes)
    ask = [generator, "--endpoints", ",".join(endpoints), "--pids", pids, "--outstanding", 1, *load]
    fill = ["--fill"]
    measured = {}
    for call, clients in LOADS:
        say(f"  {call}, {clients} clients")
        kind = ["--gets"] if call == "get" else []
        measured[call, clients] = json.loads(output([*ask, "--clients", clients, *kind, *fill]))
        fill = []
    return measured


def bench_gateway(run, seconds=5, warmup=2, rounds=3, keys=10_000, value_size=256, only=""):
    """Measure a gateway and etcd with the same client of etcd, in turns. Needs etcd.

    Each client is a connection with one call outstanding. All members of etcd and all replicas of synod run on this
    machine; processor time includes theirs, the gateway's and the client's."""
    if not shutil.which("etcd") and only != "synod":
        raise CannotTry("etcd is not installed; on Debian, `apt-get install etcd-server` installs it")
    generator = run.program("synod-bench-etcd", run.root / "checks/etcd/peer", ["synod-bench-etcd"])
    load = ["--seconds", seconds, "--warmup", warmup, "--keys", keys, "--value-size", value_size]
    run.report.update(machine(run.root))
    rounds_of = {"synod": [], "etcd": []}
    for number in range(1, rounds + 1):
        if only != "etcd":
            say(f"round {number} of {rounds}: synod")
            with Cluster(run, service="etcd") as cluster:
                cluster.start_and_connect()
                address = cluster.start_gateway()
                rounds_of["synod"].append(measure(generator, [address], cluster.processes.values(), load))
        if only != "synod":
            say(f"round {number} of {rounds}: etcd")
            with Members(run) as members:
                members.start()
                rounds_of["etcd"].append(measure(generator, members.clients, members.processes.values(), load))
    rows, failures = medians(LOADS, rounds_of)
    run.failures += failures
    run.report.update(busy_after=busy(), load=" ".join(map(str, load)), medians=rows)
