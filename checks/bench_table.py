"""The whole comparison of synod with etcd, in one run and as one table."""

import copy
import json
import pathlib
import statistics
from collections.abc import Callable
from functools import partial
from typing import Any

from bench_etcd import Members, machine, measure_etcd, measure_sizes, measure_synod
from bench_gateway import measure_gateway, measure_members
from cluster import Cluster, busy, output, say
from delays import Delays
from manual import Run

DELAY = 0.010  # Seconds that each link takes each way.
ONE = ["--clients", 1, "--outstanding", 1]

PROTOCOLS = ("pbft", "speculative-pbft")

# What each load has come to in one round.
Round = dict[object, dict[str, Any]]

# The rows: their titles, their loads, and the figures that count.
ROWS = [
    ("one put, links of 10 ms (ms)", "far", "p50_us"),
    ("one put (ms)", ("put", 1, 1), "p50_us"),
    ("its processor time (ms)", ("put", 1, 1), "cpu_us_per_op"),
    ("one put, one replica down (ms)", "down", "p50_us"),
    ("63 x 1 puts (1/s)", ("put", 63, 1), "ops_per_second"),
    ("16 x 8 puts (1/s)", ("put", 16, 8), "ops_per_second"),
    ("16 x 64 puts (1/s)", ("put", 16, 64), "ops_per_second"),
    ("one get (ms)", ("get", 1, 1), "p50_us"),
    ("16 x 8 gets (1/s)", ("get", 16, 8), "ops_per_second"),
    *((f"gateway, {clients} x 1 puts (1/s)", ("put", clients), "ops_per_second") for clients in (1, 16, 128, 512)),
    *((f"gateway, {clients} x 1 gets (1/s)", ("get", clients), "ops_per_second") for clients in (1, 16, 128)),
]


def synod_far_and_down(run: Run, load: list[object]) -> Round:
    """One put at a time with slow links, and on loopback without one of the backups."""

    def one_put(cluster: Cluster) -> dict[str, Any]:
        return json.loads(output(cluster.command("bench", "--json", *ONE, *load)))

    with Cluster(run) as cluster:
        routes = {cluster.base_port + at: cluster.base_port + 2 * cluster.size + at for at in range(cluster.size)}
        for replica, port in enumerate(routes.values()):
            with open(f"{cluster.path}/cluster/replica-{replica}/replica.toml", "a", encoding="utf-8") as settings:
                settings.write(f'listen = "127.0.0.1:{port}"\n')
        with Delays(routes, DELAY):
            cluster.start_and_connect()
            far = one_put(cluster)
    with Cluster(run) as cluster:
        cluster.start_and_connect()
        cluster.kill_replicas([cluster.size - 1])
        return {"far": far, "down": one_put(cluster)}


def etcd_far_and_down(run: Run, generator: pathlib.Path, load: list[object]) -> Round:
    """The same for etcd. Its client asks the leader, which is the shortest way."""

    def one_put(members: Members) -> dict[str, Any]:
        return json.loads(output([generator, "--endpoints", members.leader(), *ONE, *load]))

    with Members(run, is_relayed=True) as members, Delays(members.routes, DELAY):
        members.start()
        far = one_put(members)
    with Members(run) as members:
        members.start()
        members.kill([f"member-{(members.clients.index(members.leader()) + 1) % 3}"])
        return {"far": far, "down": one_put(members)}


def table(rounds_of: dict[str, list[Round]]) -> list[dict[str, object]]:
    """The median of all rounds for each row and store, its ratio to etcd's, and the range of that ratio in rounds."""
    rows: list[dict[str, object]] = []
    for title, load, figure in ROWS:
        unit = 1 if figure == "ops_per_second" else 1000
        figures = {store: [each[load][figure] / unit for each in rounds] for store, rounds in rounds_of.items()}
        etcd = statistics.median(figures["etcd"])
        for protocol in PROTOCOLS:
            ratios = [ours / theirs for ours, theirs in zip(figures[protocol], figures["etcd"], strict=True)]
            synod, spread = statistics.median(figures[protocol]), f"{min(ratios):.2f} to {max(ratios):.2f}"
            row = {"load": title, "protocol": protocol, "synod": synod, "etcd": etcd}
            rows.append(row | {"ratio": f"{synod / etcd:.2f}", "rounds": spread})
    return rows


def running(run: Run, protocol: str) -> Run:
    """The same run, with clusters of this protocol."""
    other = copy.copy(run)
    other.protocol = protocol
    return other


def bench_etcd(
    run: Run, seconds: int = 5, warmup: int = 1, rounds: int = 3, value_size: int = 256, leader_only: bool = False
) -> None:
    """Measure synod, with and without speculation, and etcd 3.6 in turns. Needs Go, to build etcd.

    Both keep every acknowledged write through a power cut. etcd believes all of its members, its channels here are not
    encrypted, and it survives one crash; synod survives one liar. What that costs is the point of the comparison."""
    generator = run.program("synod-bench-etcd", run.root / "checks/etcd/peer", ["synod-bench-etcd"])
    load: list[object] = ["--seconds", seconds, "--warmup", warmup, "--value-size", value_size]
    run.report.update(machine(run))
    through_gateway = [*load, "--keys", 10_000]
    runs = [(protocol, running(run, protocol)) for protocol in PROTOCOLS]
    parts: list[tuple[str, Callable[[], Round]]] = [
        *((protocol, partial(measure_synod, ours, load)) for protocol, ours in runs),
        ("etcd", partial(measure_etcd, run, generator, load, leader_only)),
        *((protocol, partial(synod_far_and_down, ours, load)) for protocol, ours in runs),
        ("etcd", partial(etcd_far_and_down, run, generator, load)),
        *((protocol, partial(measure_gateway, ours, generator, through_gateway)) for protocol, ours in runs),
        ("etcd", partial(measure_members, run, generator, through_gateway)),
    ]
    rounds_of: dict[str, list[Round]] = {store: [{} for _ in range(rounds)] for store in (*PROTOCOLS, "etcd")}
    for number in range(rounds):
        for store, part in parts:
            say(f"round {number + 1} of {rounds}: {store}")
            rounds_of[store][number] |= part()
    for store, measured in rounds_of.items():
        lost = sum(result["errors"] + result.get("unknown", 0) for each in measured for result in each.values())
        run.failures += [f"{lost} calls to {store} were not answered"] * (lost > 0)
    sizes = measure_sizes(run, value_size)
    run.report.update(busy_after=busy(), load=" ".join(map(str, load)), medians=table(rounds_of), sizes=sizes)
