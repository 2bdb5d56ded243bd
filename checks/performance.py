"""All measurements of docs/reference/performance.md."""

import copy
import json
import statistics
from collections.abc import Callable
from functools import partial
from typing import Any

from bench_table import ONE, bench_etcd, running
from cluster import CannotTry, Cluster, output, say
from etcd_sizes import etcd_sizes
from etcd_suites import target
from figures import write_figures
from history import history
from large_state import large_state
from manual import Run
from memory_limit import memory_limit
from operators import operators
from pace import attacks
from snapshots import snapshots
from transfer import transfer

SIZES = (4, 13, 31)
COSTS = ("p50_us", "cpu_us_per_op", "messages_per_op", "signatures_checked_per_op", "fsyncs_per_op")
CLUSTER = "the edition 2027: etcd's data model, joint governance and a retention of 7 days"


def large_clusters(run: Run, seconds: int, rounds: int) -> None:
    """The cost of one put at a time in clusters of several sizes, with and without a collector."""
    run.report["clusters"] = []
    for replicas in SIZES:
        for protocol in ("pbft", "linear-pbft"):
            with Cluster(running(run, protocol), replicas) as cluster:
                cluster.start_and_connect()
                command = cluster.command("bench", "--json", *ONE, "--seconds", seconds, "--warmup", 1)
                measured = [json.loads(output(command)) for _ in range(rounds)]
            costs = {cost: statistics.median(each[cost] for each in measured) for cost in COSTS}
            run.report["clusters"].append({"replicas": replicas, "protocol": protocol, **costs})


def performance(
    run: Run, seconds: int = 3, rounds: int = 3, turns: int = 4, only: str = "", write: bool = False
) -> None:
    """Take all figures of the page on performance, which takes over an hour on an idle machine.

    `--only comparison` measures beside etcd and CometBFT, and `--only costs` measures the rest. It needs Go, etcdctl,
    iproute2, 16 GiB of memory, and root for control groups. With --write it renews the tables of that page and of the
    README. The figures of each part are also kept in the build folder, as performance.json."""
    if only not in ("", "comparison", "costs"):
        raise CannotTry(f"there is no part `{only}`; there are `comparison` and `costs`")
    if write and (not run.edition or run.protocol != "speculative-pbft"):
        raise CannotTry("the manual has the figures of the recommended cluster, so --write allows no variant")
    costs: dict[str, Callable[[Run], None]] = {
        "peaks of memory": memory_limit,  # It comes first, because it is refused without the rights of root.
        "state on disk": partial(large_state, keys=1_000_000, budget=256, only="speed"),
        "retention": partial(history, only="rate", seconds=seconds, rounds=rounds),
        "large clusters": partial(large_clusters, seconds=seconds, rounds=rounds),
        "faulty primary": partial(attacks, seconds=seconds),
        "changes": operators,
        "large calls": etcd_sizes,
        "catching up": transfer,
        "backups": partial(snapshots, only="large"),
    }
    comparison: dict[str, Callable[[Run], None]] = {"etcd": partial(bench_etcd, rounds=rounds, turns=turns)}
    parts = {"": costs | comparison, "comparison": comparison, "costs": costs}[only]
    figures: dict[str, Any] = {"program": output([run.program("synod"), "--version"]).strip()}
    figures["commit"] = output(["git", "-C", run.root, "describe", "--always", "--dirty"]).strip()
    figures["cluster"] = CLUSTER
    file = target(run).with_name("performance.json")
    for name, part in parts.items():
        say(f"measuring: {name}")
        own = copy.copy(run)
        figures[name] = own.report = {}
        part(own)
        file.write_text(json.dumps(figures, indent=1), encoding="utf-8")
    run.report["figures"] = str(file)
    if write and not run.failures:
        write_figures(run.root, figures)
