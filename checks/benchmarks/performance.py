"""All measurements of the pages on performance."""

import copy
import hashlib
import json
import pathlib
import time
import traceback
from collections.abc import Callable
from functools import partial
from typing import Any

from benchmarks.calls import bench_cache, bench_calls
from benchmarks.figures import write_figures
from benchmarks.table import bench_comparisons, bench_encryption, bench_etcd
from faults.costs import attacks
from faults.pace import handover
from harness.cluster import CannotTry, output, say
from harness.manual import Run
from limits.memory_limit import memory_limit
from limits.old_cluster import old_cluster
from programs.etcd_suites import target

CLUSTER = "the edition 2028: etcd's data model, joint governance and a retention of 7 days"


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
    run: Run,
    seconds: int = 2,
    rounds: int = 5,
    turns: int = 2,
    write: bool = False,
    resume: bool = False,
    speed_only: bool = False,
) -> None:
    """Take all figures of the page on performance, which takes over an hour on an idle machine.

    It needs Go, 16 GiB of memory, and root for control groups. With --write it renews the tables of
    that page and of the README. The figures of each part are also kept in the build folder, as performance.json. With
    --resume it measures only the parts that are missing there, if the program is the same. --seconds applies to the
    comparison with etcd and to the cost of encryption."""
    if write and run.protocol != "speculative-pbft":
        raise CannotTry("the manual has the figures of the recommended cluster, so --write allows no variant")
    speed: dict[str, Callable[[Run], None]] = {
        "etcd": partial(bench_etcd, seconds=seconds, rounds=rounds, turns=turns),
        "calls": partial(bench_calls, seconds=seconds, rounds=rounds),
        "cache": partial(bench_cache, seconds=seconds, rounds=rounds),
        "encryption": partial(bench_encryption, seconds=seconds, rounds=rounds, turns=turns),
        "encrypted comparisons": partial(bench_comparisons, rounds=rounds, turns=turns),
    }
    strain: dict[str, Callable[[Run], None]] = {
        # This part comes first, because it is refused without the rights of root.
        "peaks of memory": memory_limit,
        "old cluster": old_cluster,
        "faulty replica": attacks,
        "replacing the primary": partial(handover, rounds=rounds),
    }
    parts = speed if speed_only else strain | speed
    program, file = pathlib.Path(run.program("synod")), target(run).with_name("performance.json")
    conditions = [hashlib.sha256(program.read_bytes()).hexdigest(), run.protocol, seconds, rounds, turns]
    figures: dict[str, Any] = {"program": output([program, "--version"]).strip(), "conditions": conditions}
    figures["commit"] = output(["git", "-C", run.root, "describe", "--always", "--dirty"]).strip()
    figures["cluster"], figures["options"] = CLUSTER, f"--seconds {seconds} --rounds {rounds} --turns {turns}"
    if speed_only:
        figures["options"] += " --speed-only"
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
