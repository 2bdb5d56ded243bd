"""The rate of each kind of call with etcd's client in Go: at a gateway beside etcd, and with and without its cache."""

import pathlib
import statistics

from benchmarks.etcd import Members
from benchmarks.watches import spread
from harness.cluster import CannotTry, Cluster, Folder, miss_target, output, processor_seconds
from harness.manual import Run
from programs.etcd_suites import go, need, target

# The call, the number of callers, and the target for synod's rate divided by etcd's.
LOADS = (
    ("get", 64, 1.5),
    ("get beside writers", 64, 1.1),
    ("serializable get", 64, 1.2),
    ("list of 100 keys", 64, 1.5),
    ("count of 5,000 keys", 64, 2.0),
    ("put", 64, 1.25),
    ("get, compare and put", 64, 1.2),
    ("renewal", 64, 0.3),
    ("get", 1, 0.9),
    ("put", 1, 0.65),
    ("get, compare and put", 1, 0.5),
    ("put of 64 KiB", 64, 1.0),
)
FILLING_SECONDS = 10
# The calls to which the cache is of little use, and the share of their rate that it has to leave.
UNCACHED_LOADS = ("get of a new key", "put", "get, compare and put", "get beside writers")
SHARE_MIN = 0.95


def build_client(run: Run) -> pathlib.Path:
    """The program that makes the calls."""
    need("go", "https://go.dev has it")
    client = target(run) / "calls"
    go(run.root / "checks/etcd", "build", "-o", client, "./calls")
    return client


def measure(servers: Folder, command: list[object], seconds: int) -> tuple[float, float]:
    """The calls in a second, and the microseconds of processor time that each takes of all servers."""
    before = processor_seconds(servers)
    rate = float(output([*command, "-warmup", "1s", "-duration", f"{seconds}s"]))
    return rate, (processor_seconds(servers) - before) * 1e6 / (rate * (seconds + 1))


def bench_calls(run: Run, rounds: int = 3, seconds: int = 2, only: str = "") -> None:
    """Measure each kind of call with etcd's client in Go, at a gateway and at three members of etcd. Needs Go.

    Both stores are new, have 10,000 keys of 256 bytes, and take turns. Many callers use all members of etcd, and a lone
    one asks its leader. `--only` chooses the calls that have this text in their names."""
    loads = [load for load in LOADS if only in load[0]]
    if not loads:
        raise CannotTry(f"no call has `{only}` in its name")
    client = build_client(run)
    with Cluster(run) as cluster, Members(run) as members:
        cluster.start_and_connect()
        members.start()
        gateway = cluster.start_gateway()
        for address in (gateway, members.leader()):
            output([client, "-endpoints", address, "-call", "fill"])
        for name, callers, goal in loads:
            command = [client, "-call", name, "-callers", callers, "-endpoints"]
            endpoints = members.leader() if callers == 1 else ",".join(members.clients)
            if name == "get" and callers > 1:
                # A key is cached at its second read, so the first seconds would measure how the cache fills.
                output([*command, endpoints, "-duration", f"{FILLING_SECONDS}s"])
                output([*command, gateway, "-duration", f"{FILLING_SECONDS}s"])
            of_etcd = []
            of_synod = []
            for _ in range(rounds):
                of_etcd.append(measure(members, [*command, endpoints], seconds))
                of_synod.append(measure(cluster, [*command, gateway], seconds))
            ratios = [ours / theirs for (ours, _), (theirs, _) in zip(of_synod, of_etcd)]
            load = f"{callers} × {name}"
            row = {"load": load, "etcd": typical(of_etcd), "synod": typical(of_synod), "ratio": spread(ratios)}
            run.report.setdefault("calls", []).append(row)
            if statistics.median(ratios) < goal:
                miss_target(run.report, f"{load}: {statistics.median(ratios):.2f} of etcd's rate instead of {goal}")


def bench_cache(run: Run, rounds: int = 5, seconds: int = 2) -> None:
    """Measure what the cache costs a gateway whose keys are cold or often written. Needs Go.

    A gateway with the cache and one without take turns, each with a new cluster of its own and with 64 callers."""
    client = build_client(run)
    with Cluster(run) as cached, Cluster(run) as plain:
        gateways = []
        for cluster, options in ((cached, []), (plain, ["--cache-size", 0])):
            cluster.start_and_connect()
            address = cluster.start_gateway(*options)
            output([client, "-endpoints", address, "-call", "fill"])
            gateways.append((cluster, address))
        for name in UNCACHED_LOADS:
            command: list[object] = [client, "-call", name, "-endpoints"]
            ratios = []
            for _ in range(rounds):
                with_cache, without = (measure(cluster, [*command, at], seconds)[0] for cluster, at in gateways)
                ratios.append(with_cache / without)
            run.report.setdefault("shares", []).append({"load": name, "share of the rate": spread(ratios)})
            if statistics.median(ratios) < SHARE_MIN:
                miss_target(run.report, f"{name}: the cache leaves {statistics.median(ratios):.2f} of the rate")


def typical(turns: list[tuple[float, float]]) -> str:
    """The medians of the rate and of the processor time."""
    rate, microseconds = (statistics.median(column) for column in zip(*turns))
    return f"{rate:,.0f}/s, {microseconds:.0f} µs"
