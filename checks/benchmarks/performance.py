"""All measurements of docs/reference/performance.md."""

import copy
import hashlib
import json
import pathlib
import time
import traceback
from collections.abc import Callable
from functools import partial
from typing import Any

from benchmarks.figures import write_figures
from benchmarks.table import ONE, bench_etcd, running
from faults.pace import attacks, handover
from harness.cluster import CannotTry, Cluster, output, say
from harness.manual import Run
from limits.large_state import large_state
from limits.memory_limit import memory_limit
from limits.transfer import transfer
from operating.history import history
from operating.operators import operators
from operating.snapshots import snapshots
from programs.etcd_sizes import etcd_sizes
from programs.etcd_suites import target

SIZES = (4, 13, 31)
COSTS = ("p50_us", "cpu_us_per_op", "messages_per_op", "signatures_checked_per_op", "fsyncs_per_op")
# The attacks that cost the most time or rate. The check `attacks` tries all of them.
WORST_ATTACKS = "invented-clients,lag-in-turn,amnesia,busy-work,serve-forwarded,dilute,pad-batches,just-in-time"
CLUSTER = "the edition 2027: etcd's data model, joint governance and a retention of 7 days"


def large_clusters(run: Run) -> None:
    """The cost of one put at a time in clusters of several sizes, with and without a collector."""
    run.report["clusters"] = []
    for replicas in SIZES:
        for protocol in ("pbft", "linear-pbft"):
            with Cluster(running(run, protocol), replicas) as cluster:
                cluster.start_and_connect()
                command = cluster.command("bench", "--json", *ONE, "--seconds", 10, "--warmup", 1)
                measured = json.loads(output(command))
            costs = {cost: measured[cost] for cost in COSTS}
            run.report["clusters"].append({"replicas": replicas, "protocol": protocol, **costs})


def measure(run: Run, name: str, part: Callable[[Run], None]) -> dict[str, Any] | None:
    """The figures of one part, or None if it has failed. A failure does not cost the hour of the other parts."""
    say(f"measuring: {name}")
    own, begun = copy.copy(run), time.monotonic()
    own.report, own.failures = {}, []
    try:
        part(own)
    except CannotTry:
        raise
    except Exception:  # noqa: BLE001
        own.failures.append(traceback.format_exc())
    say(f"{name}: {time.monotonic() - begun:.0f} s")
    if own.failures:
        say("\n".join([f"{name} has failed with {json.dumps(own.report)}", *own.failures]))
        run.failures.append(f"the part `{name}` has failed; --resume tries it again")
    return None if own.failures else own.report


def performance(
    run: Run, seconds: int = 2, rounds: int = 3, turns: int = 4, write: bool = False, resume: bool = False
) -> None:
    """Take all figures of the page on performance, which takes over an hour on an idle machine.

    It needs Go, etcdctl, iproute2, 16 GiB of memory, and root for control groups. With --write it renews the tables of
    that page and of the README. The figures of each part are also kept in the build folder, as performance.json. With
    --resume it measures only the parts that are missing there, if the program is the same. --seconds applies to the
    comparison with etcd, the retention and the attacks."""
    if write and (not run.edition or run.protocol != "speculative-pbft"):
        raise CannotTry("the manual has the figures of the recommended cluster, so --write allows no variant")
    parts: dict[str, Callable[[Run], None]] = {
        # This part comes first, because it is refused without the rights of root.
        "peaks of memory": partial(memory_limit, seconds=10),
        "large calls": etcd_sizes,
        "state on disk": partial(large_state, keys=1_000_000, budget=256, only="speed"),
        "retention": partial(history, only="rate", seconds=seconds, rounds=rounds),
        "large clusters": large_clusters,
        "changes": operators,
        "catching up": transfer,
        "backups": partial(snapshots, only="large"),
        "etcd": partial(bench_etcd, seconds=seconds, rounds=rounds, turns=turns),
        "faulty primary": partial(attacks, seconds=seconds, only=WORST_ATTACKS),
        "replacing the primary": partial(handover, rounds=rounds),
    }
    program, file = pathlib.Path(run.program("synod")), target(run).with_name("performance.json")
    conditions = [hashlib.sha256(program.read_bytes()).hexdigest(), run.edition, run.protocol, seconds, rounds, turns]
    figures: dict[str, Any] = {"program": output([program, "--version"]).strip(), "conditions": conditions}
    figures["commit"] = output(["git", "-C", run.root, "describe", "--always", "--dirty"]).strip()
    figures["cluster"], figures["options"] = CLUSTER, f"--seconds {seconds} --rounds {rounds} --turns {turns}"
    if resume:
        figures = json.loads(file.read_text(encoding="utf-8")) if file.exists() else {}
        if figures.get("conditions") != conditions:
            raise CannotTry(f"{file} has no figures of this program with these options, so nothing can be resumed")
    for name, part in parts.items():
        figures[name] = figures.get(name) or measure(run, name, part)
        file.write_text(json.dumps(figures, indent=1), encoding="utf-8")
    run.report["figures"] = str(file)
    if write and not run.failures:
        write_figures(run.root, figures)
