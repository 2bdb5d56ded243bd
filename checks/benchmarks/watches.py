"""What many watches cost when they begin at once, beside etcd."""

import statistics

from benchmarks.etcd import Members
from harness.cluster import Cluster, Folder, miss_target, output, processor_seconds
from harness.json_client import call, encoded
from harness.manual import Run
from programs.etcd_suites import go, need, target

RATIO_MAX = 3
LOADS = {
    "1,000 clients resume over 50,000 changes": ("-clients", 1000, "-from", 2),
    "100 clients begin 100 watches each": ("-clients", 100, "-each", 100),
}


def write_history(address: str) -> None:
    """Makes 50,000 changes that nobody watches, and then one of the watched key."""
    puts = [{"request_put": {"key": encoded(f"busy/{key}"), "value": encoded("x" * 100)}} for key in range(125)]
    for _ in range(400):
        call(address, "kv/txn", success=puts)
    call(address, "kv/put", key=encoded("config"))


def cost(servers: Folder, command: list[object]) -> float:
    """The processor time of all servers while a command runs."""
    before = processor_seconds(servers)
    output(command)
    return processor_seconds(servers) - before


def bench_watches(run: Run, rounds: int = 3) -> None:
    """Measure the processor time of watches that begin or resume at once, at a gateway and at three members of etcd.

    The time of the replicas counts, too. The gateway is new in each round, so that it has no events. It needs Go."""
    need("go", "https://go.dev has it")
    client = target(run) / "watches"
    go(run.root / "checks/etcd", "build", "-o", client, "./watches")
    with Cluster(run) as cluster, Members(run) as members:
        cluster.start_and_connect()
        members.start()
        write_history(cluster.start_gateway())
        write_history(members.leader())
        for load, options in LOADS.items():
            of_etcd = []
            of_synod = []
            for _ in range(rounds):
                cluster.kill(["gateway"])
                of_etcd.append(cost(members, [client, "-address", members.leader(), *options]))
                of_synod.append(cost(cluster, [client, "-address", cluster.start_gateway(), *options]))
            ratio = statistics.median(of_synod) / statistics.median(of_etcd)
            row = {"load": load, "etcd": spread(of_etcd), "synod": spread(of_synod), "ratio": round(ratio, 2)}
            run.report.setdefault("seconds of processor time", []).append(row)
            if ratio > RATIO_MAX:
                miss_target(run.report, f"{load}: {ratio:.1f} times the cost of etcd")


def spread(seconds: list[float]) -> str:
    """The median, and the range."""
    return f"{statistics.median(seconds):.2f} ({min(seconds):.2f} to {max(seconds):.2f})"
