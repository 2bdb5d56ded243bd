"""The gate of a release and the long searches: runs their parts, and remembers for which code each has passed."""

import contextlib
import fcntl
import hashlib
import json
import os
import pathlib
import re
import signal
import subprocess
import time
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass

from harness.cluster import CannotTry, output, say
from harness.manual import Run
from releasing.parts import BUILD, WORKSPACE, Part, Programs, gate_parts, search_parts

PASSED, FAILED, NOT_RUN, OUTDATED = "passed", "FAILED", "NOT RUN", "OUTDATED"
PART_MAX = 4 * 3600  # Seconds for one part.
STOP_MAX = 60  # Seconds for a part to clean up after it was told to end.
# What cargo-deny, cargo, git, pip, Go and npm say if they cannot reach their servers.
NO_NETWORK = re.compile(
    rb"failed to fetch advisory database|Could not resolve host|failure in name resolution|dial tcp: lookup|EAI_AGAIN"
)


@dataclass(frozen=True)
class Result:
    """What has come of a part."""

    outcome: str
    seconds: int
    commit: str
    fingerprint: str


def fingerprint(root: pathlib.Path, part: Part) -> str:
    """A digest of a part's command and of the files that its result depends on. These have to be committed."""
    digest = hashlib.sha256(part.line.encode())
    for paths in filter(None, ((*WORKSPACE, *part.crates), part.inputs)):
        if changed := output(["git", "-C", root, "status", "--porcelain", "--", *paths]):
            raise CannotTry(f"a release is made of committed files, but these have changed:\n{changed.rstrip()}")
        digest.update(output(["git", "-C", root, "ls-files", "--stage", "--", *paths]).encode())
    return digest.hexdigest()


def succeeds(root: pathlib.Path, line: str, log: pathlib.Path, seconds_max: float = PART_MAX) -> bool:
    """Runs a line of the shell strictly, so that a missing tool is a failure, and then ends its process group."""
    with log.open("w", encoding="utf-8") as file:
        print(f"$ {line}", file=file, flush=True)
        process = subprocess.Popen(
            ["bash", "-c", line],
            cwd=root,
            env=os.environ | {"SYNOD_STRICT": "1"},
            stdin=subprocess.DEVNULL,
            stdout=file,
            stderr=file,
            process_group=0,
        )
        try:
            return process.wait(seconds_max) == 0
        except subprocess.TimeoutExpired:
            print(f"this part was ended after {seconds_max} s", file=file)
            return False
        finally:
            for number in (signal.SIGTERM, signal.SIGKILL):
                with contextlib.suppress(ProcessLookupError, subprocess.TimeoutExpired):
                    os.killpg(process.pid, number)
                    process.wait(STOP_MAX)


class Progress:
    """The results so far, in a folder that also has the output of each part."""

    def __init__(self, root: pathlib.Path, folder: pathlib.Path) -> None:
        self.root, self.file = root, folder / "results.json"
        self.read()

    def read(self) -> None:
        """Takes the results from their file."""
        try:
            self.file.parent.mkdir(parents=True, exist_ok=True)
            stored = json.loads(self.file.read_bytes()) if self.file.exists() else {}
            self.results = {name: Result(**result) for name, result in stored.items()}
        except (OSError, ValueError, TypeError, AttributeError) as error:
            raise CannotTry(f"{self.file} cannot be read as the results of this check: {error}") from error

    def outcome(self, part: Part) -> str:
        """What is known of a part for the present code."""
        current, result = fingerprint(self.root, part), self.results.get(part.name)
        if result is None:
            return NOT_RUN
        return result.outcome if result.fingerprint == current else OUTDATED

    def run(self, part: Part) -> None:
        """Runs a part unless it has passed, and stores its result."""
        if self.outcome(part) == PASSED:
            return
        before, begun = fingerprint(self.root, part), time.monotonic()
        commit = output(["git", "-C", self.root, "rev-parse", "--short", "HEAD"]).strip()
        log = self.file.with_name(f"{part.name.replace(' ', '-')}.log")
        say(f"{part.name}: its output goes to {log}")
        outcome = PASSED if succeeds(self.root, part.line, log) else FAILED
        if outcome == FAILED and part.downloads and NO_NETWORK.search(log.read_bytes()):
            outcome = NOT_RUN
        if fingerprint(self.root, part) != before:
            raise CannotTry(f"the code has changed while the part `{part.name}` ran")
        self.store(part, Result(outcome, round(time.monotonic() - begun), commit, before))
        say(f"{part.name}: {outcome}")

    def store(self, part: Part, result: Result) -> None:
        """Adds a result to the file, and keeps the results that other runs have added meanwhile."""
        with self.file.with_suffix(".lock").open("wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.read()
            self.results[part.name] = result
            new, stored = self.file.with_suffix(".new"), {name: asdict(it) for name, it in self.results.items()}
            new.write_text(json.dumps(stored, indent=1), encoding="utf-8")
            new.replace(self.file)

    def seconds(self, part: Part) -> int | None:
        """How long a part took when it last ran."""
        result = self.results.get(part.name)
        return None if result is None or result.outcome == NOT_RUN else result.seconds

    def row(self, part: Part) -> dict[str, object]:
        """The row of a part in the closing table."""
        result = self.results.get(part.name)
        row = {"part": part.name, "result": self.outcome(part), **timing(self.seconds(part), part.budget)}
        if result and result.outcome == NOT_RUN:
            row["note"] = "no network"
        return row | {"commit": result.commit if result else ""}

    def total(self, every: list[Part]) -> dict[str, object]:
        """The last row of that table. It adds up only what has been measured."""
        measured = [seconds for part in every if (seconds := self.seconds(part)) is not None]
        times = timing(sum(measured), sum(part.budget for part in every))
        return {"part": "total", "result": f"{len(measured)} of {len(every)} timed", **times, "commit": ""}


def timing(seconds: int | None, budget: int) -> dict[str, object]:
    """The cells about time. An overrun is only noted, because it may be the fault of the machine."""
    if seconds is None:
        return {"minutes": "", "budget": budget or "", "note": ""}
    has_overrun = 0 < 60 * budget < seconds
    return {"minutes": round(seconds / 60, 1), "budget": budget or "", "note": "over budget" if has_overrun else ""}


def named(every: list[Part], name: str) -> list[Part]:
    """The part with this name, or else the parts whose names begin with it."""
    found = [part for part in every if part.name == name] or [part for part in every if part.name.startswith(name)]
    if not found:
        raise CannotTry(f"there is no part `{name}`; --table lists the parts")
    return found


def run_all(
    run: Run,
    parts: Callable[[pathlib.Path, Mapping[str, str], Programs], list[Part]],
    only: str | None,
    folder: pathlib.Path,
    *,
    table: bool,
) -> None:
    """Runs the wanted parts that have not passed yet, and reports on all parts."""
    if run.protocol != "speculative-pbft" or run.encrypts:
        raise CannotTry("each part chooses its cluster, so --protocol and --encrypted do not apply")
    programs = Programs.ready(pathlib.Path(run.folder).resolve()) if run.folder else Programs()
    every, progress = parts(run.root, run.checks, programs), Progress(run.root, folder)
    wanted = {part for name in (only or "").split(",") for part in named(every, name)}
    if run.folder:
        wanted = {part for part in wanted if part.name != BUILD.name}
    for part in every:
        fingerprint(run.root, part)
    for part in every:
        if part in wanted and not table:
            progress.run(part)
    rows = [progress.row(part) for part in every]
    run.report["parts"] = [*rows, progress.total(every)]
    if missing := sum(row["result"] != PASSED for row in rows):
        run.failures.append(f"{missing} of {len(every)} parts have not passed for this code")
    if run.folder:
        run.failures.append("the programs of --bin may have other sources, so this run vouches for no release")


def release(run: Run, only: str | None = None, results: str = "target/release-check", table: bool = False) -> None:
    """Run the gate of a release, whose budget is three hours on two idle cores.

    The parts are CI, the advisories, the second solver, short campaigns, the quick mutants, the rolling upgrade and the
    shorter checks on real clusters. They need root and all their tools. The gate fails unless every part has passed,
    but never because of a budget. Run the command again to resume: it leaves out the parts that have passed for the
    present code. --only takes names or their beginnings, with commas between. Runs of different parts may overlap.
    --bin serves to try or to time parts with programs that are built already, and its results count for no release."""
    run_all(run, gate_parts, only, run.root / results, table=table)


def searches(run: Run, only: str | None = None, results: str = "target/searches", table: bool = False) -> None:
    """Run the long searches and all checks that do not fit into the gate of a release, which takes many hours.

    The parts are the large campaigns, an hour of the search for stalls, the slow mutants, the fuzzers, the hours under
    load, the large states, the variants of the checks, the reproducible build and the measurements of performance. The
    options, the results and the table are those of `release`."""
    run_all(run, search_parts, only, run.root / results, table=table)
