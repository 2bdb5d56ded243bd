"""The whole comparison of synod with etcd and CometBFT, in one run and as one table.

The speed of a shared machine drifts within seconds. So etcd and both protocols of synod run at the same time, and take
short turns under each load while the others are idle. CometBFT is never idle, and has the machine to itself.
"""

import copy
import json
import pathlib
import statistics
from collections import defaultdict
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple

from bench_cometbft import VERSION, Validators
from bench_etcd import Members, machine, measure_sizes
from cluster import Cluster, Folder, busy, output, say
from delays import Delays
from manual import Run

DELAY = 0.010  # Seconds that each link takes each way.
ONE = ["--clients", 1, "--outstanding", 1]
PROTOCOLS = ("pbft", "speculative-pbft")
# With one validator down, the others wait so many milliseconds for its proposals, on loopback and over distant links.
COMETBFT_PATIENCE = {False: 20, True: 100}


class Load(NamedTuple):
    """Calls of so many clients, each with so many outstanding."""

    setting: str
    call: str = "put"
    clients: int = 1
    outstanding: int = 1


# The rows: their titles, their loads, and the figures that count. In each setting, puts come first to fill the store.
ROWS = [
    ("one put, links of 10 ms (ms)", Load("far"), "p50_us"),
    ("one put, links of 10 ms, one replica down (ms)", Load("far and down"), "p50_us"),
    ("one put (ms)", Load("near"), "p50_us"),
    ("its processor time (ms)", Load("near"), "cpu_us_per_op"),
    ("one put, one replica down (ms)", Load("down"), "p50_us"),
    ("63 x 1 puts (1/s)", Load("near", "put", 63), "ops_per_second"),
    ("16 x 8 puts (1/s)", Load("near", "put", 16, 8), "ops_per_second"),
    ("16 x 64 puts (1/s)", Load("near", "put", 16, 64), "ops_per_second"),
    ("one get (ms)", Load("near", "get"), "p50_us"),
    ("16 x 8 gets (1/s)", Load("near", "get", 16, 8), "ops_per_second"),
    *(
        (f"gateway, {clients} x 1 {call}s (1/s)", Load("gateway", call, clients), "ops_per_second")
        for call, counts in (("put", (1, 16, 128, 512)), ("get", (1, 16, 128)))
        for clients in counts
    ),
]

# The command that puts a load on a store, without the options that all commands share.
Command = Callable[[Load], list[object]]


def running(run: Run, protocol: str) -> Run:
    """The same run, with clusters of this protocol."""
    other = copy.copy(run)
    other.protocol = protocol
    return other


@dataclass
class Comparison:
    """The measurements of one run."""

    run: Run
    generator: pathlib.Path
    options: list[object]
    turns: int
    leader_only: bool
    round: int = 0
    # The turns of each store under each load, by the number of their round.
    measured: dict[tuple[str, Load], dict[int, list[dict[str, Any]]]] = field(default_factory=dict)

    def measure(self, setting: str, stores: dict[str, Command], is_wanted: Callable[[Load], bool] = bool) -> None:
        """Puts each load of a setting on these stores in turns. Slow links and slow stores need no second turn."""
        for load in dict.fromkeys(load for _, load, _ in ROWS if load.setting == setting and is_wanted(load)):
            say(f"round {self.round + 1}, {setting}: {load.clients} x {load.outstanding} {load.call}s")
            shape = ["--clients", load.clients, "--outstanding", load.outstanding]
            for store in [*stores] * (1 if "far" in setting or "cometbft" in stores else self.turns):
                result = json.loads(output([*stores[store](load), *shape, *self.options]))
                self.measured.setdefault((store, load), defaultdict(list))[self.round].append(result)
                if lost := result["errors"] + result.get("unknown", 0):
                    self.run.failures.append(f"{lost} calls to {store} were not answered: {load}")

    def generate(self, folder: Folder, endpoints: list[str], load: Load) -> list[object]:
        """The command of the load generator, which also counts the processor time of the processes in this folder."""
        pids = ",".join(str(process.pid) for process in folder.processes.values())
        return [self.generator, "--endpoints", ",".join(endpoints), "--pids", pids, *["--gets"] * (load.call == "get")]

    def own_client(self, is_far: bool) -> None:
        """Each store with its own client, and then without a backup. A lone client of etcd asks the leader."""

        def of_synod(cluster: Cluster, load: Load) -> list[object]:
            return cluster.command("bench", "--json", "--read-percent", 100 * (load.call == "get"))

        def of_etcd(load: Load) -> list[object]:
            is_direct = self.leader_only or load.clients == 1
            return self.generate(members, [members.leader()] if is_direct else members.clients, load)

        with ExitStack() as stack:
            members = stack.enter_context(Members(self.run, is_relayed=is_far))
            clusters = {protocol: stack.enter_context(Cluster(running(self.run, protocol))) for protocol in PROTOCOLS}
            if is_far:
                for routes in (members.routes, *map(relay, clusters.values())):
                    stack.enter_context(Delays(routes, DELAY))
            members.start()
            for cluster in clusters.values():
                cluster.start_and_connect()
            stores: dict[str, Command] = {protocol: partial(of_synod, it) for protocol, it in clusters.items()}
            self.measure("far" if is_far else "near", stores | {"etcd": of_etcd})
            members.kill([f"member-{(members.clients.index(members.leader()) + 1) % 3}"])
            for cluster in clusters.values():
                cluster.kill_replicas([(cluster.view() - 1) % cluster.size])
            self.measure("far and down" if is_far else "down", stores | {"etcd": of_etcd})

    def gateway(self) -> None:
        """The same client of etcd with gateways and with etcd."""
        with ExitStack() as stack:
            members = stack.enter_context(Members(self.run))
            members.start()
            stores: dict[str, Command] = {}
            for protocol in PROTOCOLS:
                cluster = stack.enter_context(Cluster(running(self.run, protocol), service="etcd"))
                cluster.start_and_connect()
                stores[protocol] = partial(self.generate, cluster, [cluster.start_gateway()])
            stores["etcd"] = lambda load: self.generate(
                members, [members.leader()] if load.clients == 1 else members.clients, load
            )
            for command in stores.values():
                output([*command(Load("gateway")), *ONE, *self.options, "--fill"])
            self.measure("gateway", stores)

    def cometbft(self, setting: str) -> None:
        """The puts of up to 128 connections. Its gets are left out, because a single node answers them."""
        is_far, is_down = "far" in setting, "down" in setting
        with Validators(self.run, is_far) as validators, Delays(validators.routes if is_far else {}, DELAY):
            validators.start(COMETBFT_PATIENCE[is_far] if is_down else None)
            if is_down:
                validators.kill([f"node-{len(validators.clients) - 1}"])
                validators.clients.pop()
            stores: dict[str, Command] = {
                "cometbft": lambda load: [*self.generate(validators, validators.clients, load), "--cometbft"]
            }
            self.measure(setting, stores, lambda load: load.call == "put" and load.clients * load.outstanding <= 128)

    def table(self) -> list[dict[str, object]]:
        """For each row and store the median of the rounds, and the median and the range of their ratios to etcd."""
        rows: list[dict[str, object]] = []
        for title, load, figure in ROWS:
            unit = 1 if figure == "ops_per_second" else 1000
            rounds = {
                store: [statistics.fmean(turn[figure] for turn in turns) / unit for turns in measured.values()]
                for (store, its_load), measured in self.measured.items()
                if its_load == load
            }
            etcd = rounds.pop("etcd")
            for store, figures in rounds.items():
                ratios = [ours / theirs for ours, theirs in zip(figures, etcd, strict=True)]
                row = {"load": title, "store": store, "figure": statistics.median(figures)}
                row |= {"etcd": statistics.median(etcd), "ratio": f"{statistics.median(ratios):.2f}"}
                rows.append(row | {"rounds": f"{min(ratios):.2f} to {max(ratios):.2f}"})
        return rows


def relay(cluster: Cluster) -> dict[int, int]:
    """Has the replicas listen on other ports than their peers and clients know. Returns the routes between the two."""
    routes = {cluster.base_port + at: cluster.base_port + 2 * cluster.size + at for at in range(cluster.size)}
    for replica, port in enumerate(routes.values()):
        with open(f"{cluster.path}/cluster/replica-{replica}/replica.toml", "a", encoding="utf-8") as settings:
            settings.write(f'listen = "127.0.0.1:{port}"\n')
    return routes


def bench_etcd(
    run: Run,
    seconds: int = 2,
    warmup: int = 1,
    turns: int = 4,
    rounds: int = 3,
    value_size: int = 256,
    leader_only: bool = False,
) -> None:
    """Measure synod, with and without speculation, etcd 3.7 and CometBFT in turns. Needs Go, to build the peers.

    All keep every acknowledged write through a power cut. etcd believes all of its members, its channels here are not
    encrypted, and it survives one crash; synod survives one liar. What that costs is the point of the comparison."""
    generator = run.program("synod-bench-etcd", run.root / "checks/etcd/peer", ["synod-bench-etcd"])
    options: list[object] = ["--seconds", seconds, "--warmup", warmup, "--value-size", value_size]
    run.report.update(machine(run), cometbft=VERSION, load=" ".join(map(str, options)), turns=turns)
    comparison = Comparison(run, generator, options, turns, leader_only)
    for number in range(rounds):
        comparison.round = number
        comparison.own_client(is_far=False)
        comparison.own_client(is_far=True)
        comparison.gateway()
        for setting in ("near", "down", "far", "far and down"):
            comparison.cometbft(setting)
    run.report["medians"] = comparison.table()
    run.report.update(sizes=measure_sizes(running(run, "speculative-pbft"), value_size), busy_after=busy())
