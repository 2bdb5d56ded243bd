"""The whole comparison of synod with etcd and CometBFT, in one run and as one table.

The speed of a shared machine drifts within seconds. So etcd and synod run at the same time, and take
short turns under each load while the others are idle. CometBFT is never idle, and has the machine to itself.
"""

import copy
import json
import pathlib
import statistics
from collections import defaultdict
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import partial
from typing import Any, NamedTuple

from benchmarks.cometbft import VERSION, Validators
from benchmarks.etcd import Members, machine
from benchmarks.hosts import HERE, Host, busiest, servers, visit
from harness.ageing import age
from harness.cluster import Bad, CannotTry, Cluster, Folder, busy, limit_memory, miss_target, output, say
from harness.delays import Delays, relay
from harness.manual import Run

DELAY = 0.010  # Seconds that each link takes each way.
PROTOCOLS = ("pbft", "speculative-pbft")
# With one validator down, the others wait so many milliseconds for its proposals, on loopback and over distant links.
COMETBFT_PATIENCE = {False: 20, True: 100}
REPLICAS = 4
FAR_GATEWAY = "gateway, far"
# These settings share one old cluster. Kubernetes comes first, or its compactions would meet the others' history.
NEAR_GATEWAY = ("Kubernetes", "gateway", "gateway, many keys")
MANY_KEYS = 500_000  # The other settings have 10,000.
BUDGET = 1280  # The MiB of memory for the state of a replica behind a gateway, as under a limit of 5 GiB.
OBJECT_BYTES = 2048  # The size of an object of Kubernetes.
KUBERNETES_FACTOR = 4  # Its turns are so many times as long, so that they include compactions.


class Load(NamedTuple):
    """Calls of so many clients, each with so many outstanding."""

    setting: str
    call: str = "put"
    clients: int = 1
    outstanding: int = 1


KUBERNETES = Load("Kubernetes", "update", 4, 32)
ENCRYPTED_LOADS = (Load("gateway", "put", 4, 32), Load("gateway", "get", 4, 32), KUBERNETES)
COMPARISONS = Load("one encrypted key", "comparison", 250)
COMPARISONS_ROW = ("250 x 1 comparisons and puts of one encrypted key (1/s)", COMPARISONS, "ops_per_second")
COMPARISONS_COST_MAX = 5  # They may take so many times as long as at etcd.
# The rows: their titles, their loads, and the figures that count. In each setting, puts come first to fill the store.
ROWS = [
    ("one put, links of 10 ms (ms)", Load("far"), "p50_us"),
    ("one put, links of 10 ms, one replica down (ms)", Load("far and down"), "p50_us"),
    ("one put (ms)", Load("near"), "p50_us"),
    ("one put, one replica down (ms)", Load("down"), "p50_us"),
    ("63 x 1 puts (1/s)", Load("near", "put", 63), "ops_per_second"),
    ("16 x 64 puts (1/s)", Load("near", "put", 16, 64), "ops_per_second"),
    ("16 x 8 gets (1/s)", Load("near", "get", 16, 8), "ops_per_second"),
    ("gateway, one put, links of 10 ms (ms)", Load(FAR_GATEWAY), "p50_us"),
    *(
        (f"{setting}, {shape[0]} x {shape[1]} {call}s (1/s)", Load(setting, call, *shape), "ops_per_second")
        for setting, call, shapes in (
            ("gateway", "put", ((1, 1), (128, 1), (4, 32))),
            ("gateway", "get", ((1, 1), (4, 32))),
            ("gateway, many keys", "put", ((4, 32),)),
            ("gateway, many keys", "get", ((4, 32),)),
        )
        for shape in shapes
    ),
    ("Kubernetes, 4 x 32 updates (1/s)", KUBERNETES, "ops_per_second"),
    ("Kubernetes, update, p99 (ms)", KUBERNETES, "p99_us"),
    ("Kubernetes, write to event (ms)", KUBERNETES, "event_p50_us"),
    ("Kubernetes, list (ms)", KUBERNETES, "list_p50_us"),
]


class Store(NamedTuple):
    """A running store. Its command puts a load on it, and lacks the options that all commands share."""

    command: Callable[[Load], list[object]]
    folder: Folder
    hosts: Sequence[Host] = ()


def load_generator(run: Run) -> pathlib.Path:
    """The program that calls etcd, gateways and CometBFT."""
    return run.program("synod-bench-etcd", run.root / "checks/etcd/peer", ["synod-bench-etcd"])


def running(run: Run, protocol: str) -> Run:
    """The same run, with clusters of this protocol."""
    other = copy.copy(run)
    other.protocol = protocol
    return other


def encrypting(run: Run) -> Run:
    """The same run, with clusters whose clients encrypt all values."""
    other = copy.copy(run)
    other.encrypts = True
    return other


@dataclass
class Comparison:
    """The measurements of one run."""

    run: Run
    generator: pathlib.Path
    seconds: int
    warmup: int
    turns: int
    value_size: int
    rows: Sequence[tuple[str, Load, str]] = tuple(ROWS)
    rounds: int = 1
    round: int = 0
    # The turns of each store under each load, by the number of their round.
    measured: dict[tuple[str, Load], dict[int, list[dict[str, Any]]]] = field(default_factory=dict)

    def describe(self) -> None:
        """Reports the conditions of the run."""
        load = f"--seconds {self.seconds} --warmup {self.warmup} --value-size {self.value_size}"
        self.run.report.update(machine(self.run), load=load, turns=self.turns)

    def call(self, store: Store, load: Load, *options: object) -> dict[str, Any]:
        """Puts a load on a store, and returns the client's report."""
        size = OBJECT_BYTES if load == KUBERNETES else self.value_size
        shape = ["--clients", load.clients, "--outstanding", load.outstanding, "--value-size", size]
        if "many keys" in load.setting:
            shape += ["--keys", MANY_KEYS]
        elif load.setting == COMPARISONS.setting:
            shape += ["--keys", 1]
        return json.loads(output([*store.command(load), *shape, *options]))

    def turn(self, store: Store, load: Load) -> dict[str, Any]:
        """The report of one turn, with the busiest process and the busiest thread of the servers."""
        seconds = self.seconds * (KUBERNETES_FACTOR if load == KUBERNETES else 1)
        samplers = {it.name: it.sample(self.warmup, seconds) for it in servers(store.folder, store.hosts)}
        result = self.call(store, load, "--duration", seconds, "--warmup", self.warmup)
        samples = {name: sampler.communicate()[0] for name, sampler in samplers.items()}
        store.folder.check()
        if not all(result[figure] for _, its_load, figure in self.rows if its_load == load):
            raise Bad(f"too few calls were answered in {seconds} s for a figure: {load}")
        return result | busiest(samples, result["ops_per_second"])

    def measure(self, setting: str, stores: dict[str, Store], is_wanted: Callable[[Load], bool] = bool) -> None:
        """Puts each load of a setting on these stores in turns. Slow links and slow stores need no second turn."""
        for load in dict.fromkeys(load for _, load, _ in self.rows if load.setting == setting and is_wanted(load)):
            say(f"round {self.round + 1}, {setting}: {load.clients} x {load.outstanding} {load.call}s")
            for store in [*stores] * (1 if "far" in setting or "cometbft" in stores else self.turns):
                result = self.turn(stores[store], load)
                self.measured.setdefault((store, load), defaultdict(list))[self.round].append(result)
                if lost := result["errors"] + result.get("unknown", 0):
                    self.run.failures.append(f"{lost} calls to {store} were not answered: {load}")

    def generate(self, endpoints: list[str], load: Load) -> list[object]:
        """The command of the load generator."""
        kind = {"put": [], "get": ["--gets"], "update": ["--kubernetes"], "comparison": ["--compare"]}[load.call]
        return [self.generator, "--endpoints", ",".join(endpoints), *kind]

    def etcd(self, members: Members) -> Store:
        """Starts etcd. A lone client asks its leader."""

        def command(load: Load) -> list[object]:
            return self.generate([members.leader()] if load.clients == 1 else members.clients, load)

        members.start()
        return Store(command, members, members.hosts)

    def own_client(self, is_far: bool) -> None:
        """Each store with its own client, and then without a backup."""

        def of_synod(cluster: Cluster, load: Load) -> list[object]:
            return cluster.command("bench", "--json", "--read-percent", 100 * (load.call == "get"))

        with ExitStack() as stack:
            members = stack.enter_context(Members(self.run, is_relayed=is_far))
            clusters = {protocol: stack.enter_context(Cluster(running(self.run, protocol))) for protocol in PROTOCOLS}
            if is_far:
                for routes in (members.routes, *map(relay, clusters.values())):
                    stack.enter_context(Delays(routes, DELAY))
            for cluster in clusters.values():
                cluster.start_and_connect()
            stores = {protocol: Store(partial(of_synod, it), it) for protocol, it in clusters.items()}
            stores["etcd"] = self.etcd(members)
            self.measure("far" if is_far else "near", stores)
            members.kill([f"member-{(members.clients.index(members.leader()) + 1) % 3}"])
            for cluster in clusters.values():
                cluster.kill_replicas([(cluster.view() - 1) % cluster.size])
            self.measure("far and down" if is_far else "down", stores)

    def gateway_store(self, cluster: Cluster, hosts: Sequence[Host], mebibytes: int) -> Store:
        """Starts a cluster with a gateway on this machine, and gives it so many MiB of history."""
        start_replicas(cluster, hosts)
        address = cluster.start_gateway()
        if mebibytes:
            age(cluster, address, range(mebibytes))
        return Store(partial(self.generate, [address]), cluster, hosts)

    def gateway(self, settings: Sequence[str], mebibytes: int, hosts: Sequence[Host] = (HERE,) * REPLICAS) -> None:
        """All rounds of the same client of etcd with a gateway and with etcd. The client runs on this machine."""
        is_far = FAR_GATEWAY in settings
        genesis = [] if HERE in hosts else ["--address", ",".join(host.address for host in hosts)]
        with (
            Cluster(self.run, genesis=genesis) as cluster,
            Delays(relay(cluster) if is_far else {}, DELAY),
            Members(self.run, is_far, hosts) as members,
            Delays(members.routes if is_far else {}, DELAY),
        ):
            stores = {self.run.protocol: self.gateway_store(cluster, hosts, mebibytes), "etcd": self.etcd(members)}
            for setting in settings:
                self.fill_and_measure(setting, stores)

    def fill_and_measure(self, setting: str, stores: dict[str, Store]) -> None:
        """Writes the keys of a setting to these stores, and takes all its rounds."""
        first = KUBERNETES if setting == KUBERNETES.setting else Load(setting)
        if setting != FAR_GATEWAY:
            for store in stores.values():
                self.call(store, first, "--fill", "--duration", 1, "--warmup", 0)
        for number in range(self.rounds):
            self.round = number
            self.measure(setting, stores)

    def cometbft(self, setting: str) -> None:
        """The puts of up to 128 connections. Its gets are left out, because a single node answers them."""
        is_far, is_down = "far" in setting, "down" in setting
        with Validators(self.run, is_far) as validators, Delays(validators.routes if is_far else {}, DELAY):
            validators.start(COMETBFT_PATIENCE[is_far] if is_down else None)
            if is_down:
                validators.kill([f"node-{len(validators.clients) - 1}"])
                validators.clients.pop()
            command = partial(self.generate, validators.clients)
            stores = {"cometbft": Store(lambda load: [*command(load), "--cometbft"], validators)}
            self.measure(setting, stores, lambda load: load.call == "put" and load.clients * load.outstanding <= 128)

    def table(self, peer: str = "etcd") -> list[dict[str, object]]:
        """For each row and store the median of the rounds, and the median and the range of their ratios to a peer."""
        rows: list[dict[str, object]] = []
        for title, load, figure in self.rows:
            unit = 1 if figure == "ops_per_second" else 1000
            rounds = {
                store: [statistics.fmean(turn[figure] for turn in turns) / unit for turns in measured.values()]
                for (store, its_load), measured in self.measured.items()
                if its_load == load
            }
            of_peer = rounds.pop(peer)
            for store, figures in rounds.items():
                ratios = [ours / theirs for ours, theirs in zip(figures, of_peer, strict=True)]
                row = {"load": title, "store": store, "figure": statistics.median(figures)}
                row |= {peer: statistics.median(of_peer), "ratio": f"{statistics.median(ratios):.2f}"}
                row["rounds"] = f"{min(ratios):.2f} to {max(ratios):.2f}"
                for column, whose in (("bound", store), (f"{peer}'s bound", peer)):
                    for part in ("process", "thread"):
                        row[f"{column}, {part}"] = self.bound(whose, load, part) if figure == "ops_per_second" else ""
                rows.append(row)
        return rows

    def bound(self, store: str, load: Load, part: str) -> str:
        """The processor time that a call takes of the busiest process or thread in the median turn, and its name."""
        turns = sorted(turn[part] for turns in self.measured[store, load].values() for turn in turns)
        microseconds, name = turns[len(turns) // 2]
        return f"{microseconds:,.0f} µs ({name})"


def replica_folder(cluster: Folder, replica: int) -> str:
    """The folder that was made for a replica on this machine."""
    return f"{cluster.path}/cluster/replica-{replica}"


def start_replicas(cluster: Cluster, hosts: Sequence[Host]) -> None:
    """Starts a replica on each host."""
    for replica, host in enumerate(hosts):
        folder = replica_folder(cluster, replica)
        limit_memory(folder, BUDGET)
        command = [host.copy(cluster.synod), "start", "--dir", host.copy(folder), "--until-stdin-closes"]
        host.spawn(cluster, f"replica-{replica}", command)
    if HERE in hosts:  # Other hosts serve their admin pages only to themselves.
        cluster.start_and_connect()


def bench_etcd(
    run: Run,
    seconds: int = 2,
    warmup: int = 1,
    turns: int = 2,
    rounds: int = 5,
    value_size: int = 256,
    mebibytes: int = 2048,
) -> None:
    """Measure synod, with and without speculation, etcd 3.7 and CometBFT in turns. Needs Go, to build the peers.

    All keep every acknowledged write through a power cut. etcd believes all of its members, its channels here are not
    encrypted, and it survives one crash; synod survives one liar. What that costs is the point of the comparison."""
    comparison = Comparison(run, load_generator(run), seconds, warmup, turns, value_size, rounds=rounds)
    comparison.describe()
    run.report["cometbft"] = VERSION
    for number in range(rounds):
        comparison.round = number
        comparison.own_client(is_far=False)
        comparison.own_client(is_far=True)
        for setting in ("near", "down", "far", "far and down"):
            comparison.cometbft(setting)
    comparison.gateway([FAR_GATEWAY], 0)
    comparison.gateway(NEAR_GATEWAY, mebibytes)
    run.report.update(medians=comparison.table(), busy_after=busy())


def bench_gateway(
    run: Run,
    seconds: int = 2,
    warmup: int = 1,
    turns: int = 1,
    rounds: int = 1,
    value_size: int = 256,
    mebibytes: int = 2048,
    only: str = "",
    hosts: str = "",
    shell: str = "ssh -o BatchMode=yes {}",
) -> None:
    """Measure a gateway and etcd with the same client of etcd, in about ten minutes. Needs Go, to build etcd.

    The cluster is old: it begins with so many MiB of history, and half a million deleted keys for each GiB.
    `--only` chooses the rows that have this text in their titles. Beside each rate are its bounds: the processor time
    that a call takes of the busiest server and of the busiest thread. With --hosts, the replicas and etcd's members run
    there, no link is slowed down, and the gateway and the client stay on this machine."""
    addresses = hosts.split(",") if hosts else []
    if hosts and not len(addresses) == len(set(addresses)) == REPLICAS:
        raise CannotTry(f"--hosts needs {REPLICAS} different addresses")
    settings = NEAR_GATEWAY if hosts else (*NEAR_GATEWAY, FAR_GATEWAY)
    rows = [(title, load, figure) for title, load, figure in ROWS if load.setting in settings and only in title]
    if not rows:
        raise CannotTry(f"no row has `{only}` in its title")
    comparison = Comparison(run, load_generator(run), seconds, warmup, turns, value_size, rounds=rounds, rows=rows)
    comparison.describe()
    chosen = {load.setting for _, load, _ in rows}
    if FAR_GATEWAY in chosen:
        comparison.gateway([FAR_GATEWAY], 0)
    if near := [setting for setting in NEAR_GATEWAY if setting in chosen]:
        with ExitStack() as stack:
            visited = [stack.enter_context(visit(address, shell)) for address in addresses]
            comparison.gateway(near, mebibytes, visited or [HERE] * REPLICAS)
    run.report.update(hosts=addresses, medians=comparison.table(), busy_after=busy())


def bench_encryption(run: Run, seconds: int = 2, warmup: int = 1, turns: int = 2, rounds: int = 5) -> None:
    """Measure a gateway that encrypts all values beside one that encrypts none, each with a new cluster of its own."""
    rows = [row for row in ROWS if row[1] in ENCRYPTED_LOADS and row[2] == "ops_per_second"]
    comparison = Comparison(run, load_generator(run), seconds, warmup, turns, 256, rounds=rounds, rows=rows)
    for setting in dict.fromkeys(load.setting for load in ENCRYPTED_LOADS):
        with Cluster(run) as plain, Cluster(encrypting(run)) as encrypted:
            clusters = {"plain": plain, "encrypted": encrypted}
            stores = {name: comparison.gateway_store(it, [HERE] * REPLICAS, 0) for name, it in clusters.items()}
            comparison.fill_and_measure(setting, stores)
    run.report["medians"] = comparison.table(peer="plain")


def bench_comparisons(run: Run, seconds: int = 5, warmup: int = 2, turns: int = 2, rounds: int = 5) -> None:
    """Measure 250 programs that compare the value of one encrypted key and put it, beside etcd. Needs Go, for etcd.

    Each program has a connection of its own. Every comparison holds, so etcd executes each transaction once. A gateway
    has to decide the comparison itself, on a value that all the other programs overwrite."""
    rows = [COMPARISONS_ROW]
    comparison = Comparison(encrypting(run), load_generator(run), seconds, warmup, turns, 256, rounds=rounds, rows=rows)
    comparison.describe()
    comparison.gateway([COMPARISONS.setting], 0)
    run.report["medians"] = comparison.table()
    row = run.report["medians"][0]
    cost = run.report["times as slow as etcd"] = round(row["etcd"] / row["figure"], 1)
    if cost > COMPARISONS_COST_MAX:
        miss_target(run.report, f"comparisons take {cost} times as long as at etcd, not {COMPARISONS_COST_MAX} times")
