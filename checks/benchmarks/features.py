"""The time of every feature through every interface, in a small and a large size, beside etcd."""

import statistics
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from benchmarks.etcd import Members
from benchmarks.interfaces import (
    Etcdctl,
    EtcdJson,
    GoProgram,
    Interface,
    RegistryGateway,
    Repeated,
    RustClient,
    SynodCommands,
)
from benchmarks.trials import FEATURES, SECRET, SMALL_BYTES, Feature, Registry, Store, SynodStore, Trial
from harness.cluster import START_MAX, Bad, CannotTry, Cluster, busy, free_ports, leave_out, output, page, say, wait_for
from harness.manual import Run
from programs.etcd_suites import build_release, etcd_version, go, need, target
from programs.generated_clients import example

CELL_SECONDS = 0.3  # After so long a cell begins no further sample, unless it has too few for a median.
SAMPLES_MIN = 3
SAMPLES_MAX = 41  # This bounds what the large values add to the stores on a fast machine.
SMALL_KEYS = 7
TRANSACTION_PUTS = (3, 117)
SERVICE = "registry/1"


class Side(NamedTuple):
    """An interface, and the store behind it."""

    store: Store
    interface: Interface


class Column(NamedTuple):
    """An interface of synod, and its counterpart at etcd."""

    name: str
    ours: Side
    theirs: Side | None = None
    encrypts: bool = False
    features: tuple[str, ...] = ()  # If there are any, it cannot time the other features with the same operations.

    def has(self, feature: Feature) -> bool:
        """Whether synod has the feature through this interface."""
        if self.features and feature.name not in self.features:
            return False
        if feature.parent == SECRET and not self.encrypts:
            return False
        return self.ours.interface.has(feature.operation)


class Cell(NamedTuple):
    """What is timed."""

    feature: Feature
    size: int
    column: Column

    def words(self) -> tuple[str, str, str]:
        """The feature, the size and the interface."""
        return self.feature.name, f"{self.size:,} {self.feature.unit}" if self.feature.unit else "", self.column.name

    def title(self) -> str:
        """The text that `--only` searches."""
        return " ".join(filter(None, self.words()))

    def sides(self) -> list[Side]:
        """The side of synod, and then that of etcd if it has the feature."""
        theirs = self.column.theirs
        if theirs is None or self.feature.parent == SECRET or not theirs.interface.has(self.feature.operation):
            return [self.column.ours]
        return [self.column.ours, theirs]


def cells(columns: Sequence[Column], sizes: Mapping[str, Sequence[int]], only: str) -> Iterator[Cell]:
    """The cells that exist and have this text in their titles, in the order in which they have to be timed."""
    for feature in FEATURES:
        for size in sizes[feature.unit]:
            for column in columns:
                cell = Cell(feature, size, column)
                if column.has(feature) and only in cell.title():
                    yield cell


def medians(trials: Sequence[Callable[[], float]], clock: Callable[[], float] = time.monotonic) -> list[float]:
    """The median of each trial. They take turns, because the speed of a shared machine drifts."""
    # The first turn does not count, as it connects and prepares what all turns share.
    for trial in trials:
        trial()
    until = clock() + CELL_SECONDS
    turns: list[list[float]] = []
    while len(turns) < SAMPLES_MIN or (len(turns) < SAMPLES_MAX and clock() < until):
        turns.append([trial() for trial in trials])
    return [statistics.median(samples) for samples in zip(*turns)]


def tables(timed: Sequence[tuple[Cell, Sequence[float]]]) -> dict[str, list[dict[str, object]]]:
    """The cells that etcd has, with the worst ratio first, and the other cells, with the longest time first."""
    beside_etcd = []
    alone = []
    for cell, seconds in sorted(timed, key=lambda it: badness(it[1]), reverse=True):
        row: dict[str, object] = dict(zip(("feature", "size", "interface"), cell.words()))
        row["synod ms"] = seconds[0] * 1000
        if len(seconds) == 1:
            alone.append(row)
        else:
            beside_etcd.append(row | {"etcd ms": seconds[1] * 1000, "ratio": round(badness(seconds), 2)})
    return {"beside etcd": beside_etcd, "synod alone": alone}


def badness(seconds: Sequence[float]) -> float:
    """The time of synod, divided by that of etcd if there is one."""
    return seconds[0] / seconds[1] if len(seconds) > 1 else seconds[0]


def store_columns(run: Run, ours: SynodStore, members: Members, program: object) -> list[Column]:
    """Connects to both stores through each interface. Clients of etcd ask its leader."""
    cluster = ours.cluster
    theirs = Store(members.leader(), run.random)
    etcdctl = Etcdctl(build_release(run, "etcdctl", etcd_version(run)), members, theirs.address)
    our_grpc = Side(ours, GoProgram(cluster, "grpc", [program, "-endpoint", ours.address]))
    their_grpc = Side(theirs, GoProgram(members, "grpc", [program, "-endpoint", theirs.address]))
    columns = [
        Column("gRPC", our_grpc, their_grpc, encrypts=True),
        Column("JSON", Side(ours, EtcdJson(ours.address)), Side(theirs, EtcdJson(theirs.address)), encrypts=True),
        Column("command line", Side(ours, SynodCommands(cluster)), Side(theirs, etcdctl), encrypts=True),
        Column("Go client", Side(ours, GoProgram(cluster, "go", [program, "-dir", cluster.clients[0]])), their_grpc),
    ]
    if "\n  bench " in output([cluster.synod, "--help"]):
        repeated = Side(theirs, Repeated(their_grpc.interface))
        columns.append(Column("Rust client", Side(ours, RustClient(cluster)), repeated, features=("get again", "put")))
    else:
        leave_out("the client in Rust", f"{cluster.synod} has no command `bench`")
    return columns


def service_columns(run: Run, cluster: Cluster, program: object) -> list[Column]:
    """Starts the example `registry` with its gateway, and connects through each interface."""
    registry = example(run, "registry")
    for replica in range(cluster.size):
        cluster.spawn(f"replica-{replica}", [registry, "replica", f"{cluster.path}/cluster/replica-{replica}"])
    # The registry takes its first order only from a client of this name.
    admin = f"{cluster.path}/admin"
    descriptor = f"{cluster.clients[0]}/descriptor.toml"
    output([cluster.synod, "client", "init", "--name=admin", "--descriptor", descriptor, "--dir", admin])
    cluster.decide("client", "add", f"{admin}/admin.card", "--write=", f"--timeout={START_MAX}s")
    output([registry, "admit", admin, "admin"])
    address = f"127.0.0.1:{free_ports(1)}"
    cluster.spawn("gateway", [registry, "gateway", admin, address])
    wait_for(lambda: "true" in (page(address, "/readyz") or ""), START_MAX, "the service's gateway was not ready")
    store = Registry(address, run.random)
    return [
        Column("gateway", Side(store, RegistryGateway(address))),
        Column("Go client", Side(store, GoProgram(cluster, "go", [program, "-dir", admin, "-service", SERVICE]))),
    ]


def bench_features(run: Run, only: str = "", keys: int = 11_300, value_size: int = 730_000) -> None:
    """Time every feature through every interface with one caller, beside etcd, in about three minutes. Needs Go.

    --keys and --value-size are the large sizes. `--only` chooses the rows that have this text in them, with single
    spaces between the columns, such as `lease`, `JSON` or `put 90 bytes gRPC`. A ratio is synod's time divided by
    etcd's, and the worst comes first. With --bin, that folder also needs examples/registry."""
    need("go", "https://go.dev has it")
    if run.encrypts:
        raise CannotTry("--encrypted does not apply, because encrypted values have rows of their own")
    sizes = {"bytes": (SMALL_BYTES, value_size), "keys": (SMALL_KEYS, keys), "puts": TRANSACTION_PUTS, "": (0,)}
    program = target(run) / "features"
    go(run.root / "checks/etcd", "build", "-o", program, "./features")
    run.report["before"] = busy()
    with Cluster(run) as cluster, Members(run) as members, Cluster(run, service=SERVICE) as service:
        cluster.start_and_connect()
        members.start()
        ours = SynodStore(cluster, run.random)
        columns = store_columns(run, ours, members, program)
        columns += service_columns(run, service, program)
        chosen = list(cells(columns, sizes, only))
        run.report.update(tables(list(measure(run, ours, chosen))))
    if not chosen:
        raise CannotTry(f"no row has `{only}` in it")


def measure(run: Run, ours: SynodStore, chosen: Sequence[Cell]) -> Iterator[tuple[Cell, list[float]]]:
    """The median seconds of each side of each cell. A cell in which a call fails has no time, and fails the check."""
    for cell in chosen:
        say(cell.title())
        feature = cell.feature
        if feature.parent == SECRET:
            ours.encrypt()
        trials = [Trial(*side, feature.operation, cell.size, feature.parent) for side in cell.sides()]
        try:
            yield cell, medians([partial(feature.trial, trial) for trial in trials])
        except Bad as error:
            run.failures.append(f"{cell.title()}: {error}")
