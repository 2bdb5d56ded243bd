"""The gate of a release, the long searches and the benchmarks: runs their parts, and remembers the results."""

import contextlib
import fcntl
import itertools
import json
import multiprocessing
import os
import pathlib
import re
import signal
import subprocess
import time
from collections.abc import Callable
from dataclasses import asdict, dataclass

from harness.cluster import CannotTry, output, say
from harness.manual import Run
from releasing.parts import BUILD, Part, Programs, benchmark_parts, gate_parts, search_parts

PASSED, FAILED, NOT_RUN, PENDING = "passed", "FAILED", "NOT RUN", "pending"
PART_MAX = 6 * 3600  # Seconds for one part. One in the background can last as long as all searches.
NICENESS = 19  # Of the parts in the background.
STOP_MAX = 60  # Seconds for a part to clean up after it was told to end.
# What cargo-deny and git say if they cannot reach their servers.
NO_NETWORK = re.compile(r"failed to fetch advisory database|Could not resolve host")


@dataclass(frozen=True)
class Result:
    """What has come of a part."""

    outcome: str
    seconds: int
    commit: str
    line: str


def clean_commit(root: pathlib.Path) -> str:
    """The commit that is checked out. No file may differ from it."""
    if changed := output(["git", "-C", root, "status", "--porcelain"]):
        raise CannotTry(f"results count for a commit, but these files differ from it:\n{changed.rstrip()}")
    return str(output(["git", "-C", root, "rev-parse", "HEAD"])).strip()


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
        self.commit = clean_commit(root)
        self.read()

    def read(self) -> None:
        """Takes the results from their file."""
        try:
            self.file.parent.mkdir(parents=True, exist_ok=True)
            stored = json.loads(self.file.read_bytes()) if self.file.exists() else {}
            self.results = {name: Result(**result) for name, result in stored.items()}
        except (OSError, ValueError, TypeError, AttributeError) as error:
            raise CannotTry(f"{self.file} cannot be read as the results of this check: {error}") from error

    def result(self, part: Part) -> Result | None:
        """What has come of a part with this commit, if it has run."""
        result = self.results.get(part.name)
        return result if result and (result.commit, result.line) == (self.commit, part.line) else None

    def outcome(self, part: Part) -> str:
        """The same in a word."""
        result = self.result(part)
        return result.outcome if result else PENDING

    def run(self, part: Part) -> None:
        """Runs a part unless it has passed, and stores its result."""
        if self.outcome(part) == PASSED:
            return
        log, begun = self.file.with_name(f"{part.name.replace(' ', '-')}.log"), time.monotonic()
        say(f"{part.name}: its output goes to {log}")
        has_succeeded = succeeds(self.root, part.line, log)
        said = log.read_text(encoding="utf-8", errors="replace").partition("\n")[2]
        if has_succeeded and part.says in said:
            outcome = PASSED
        elif part.needs_network and NO_NETWORK.search(said):
            outcome = NOT_RUN
        else:
            outcome = FAILED
        if clean_commit(self.root) != self.commit:
            raise CannotTry(f"the commit has changed while the part `{part.name}` ran")
        self.store(part, Result(outcome, round(time.monotonic() - begun), self.commit, part.line))
        say(f"{part.name}: {outcome}")

    def run_in_lanes(self, parts: list[Part]) -> None:
        """Runs parts in their order. From the first one for the background on, such parts run beside the others."""
        alone = list(itertools.takewhile(lambda part: not part.in_background, parts))
        for part in alone:
            self.run(part)
        rest = parts[len(alone) :]
        # A fork keeps the handler of SIGTERM, so the lane ends its running part when it is told to end.
        lane = multiprocessing.get_context("fork").Process(target=self.run_background, args=(rest,))
        lane.start()
        try:
            for part in rest:
                if not part.in_background:
                    self.run(part)
            lane.join()
        finally:
            lane.terminate()
            lane.join()
        self.read()

    def run_background(self, parts: list[Part]) -> None:
        """Runs those of the parts that are for the background. What it cannot finish stays pending."""
        os.nice(NICENESS)
        try:
            for part in parts:
                if part.in_background:
                    self.run(part)
        except CannotTry as error:
            say(str(error))
        except KeyboardInterrupt:
            pass

    def store(self, part: Part, result: Result) -> None:
        """Adds a result to the file, and keeps the results that other runs have added meanwhile."""
        with self.file.with_suffix(".lock").open("wb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self.read()
            self.results[part.name] = result
            new, stored = self.file.with_suffix(".new"), {name: asdict(it) for name, it in self.results.items()}
            new.write_text(json.dumps(stored, indent=1), encoding="utf-8")
            new.replace(self.file)

    def row(self, part: Part) -> dict[str, object]:
        """The row of a part in the closing table."""
        result = self.result(part)
        row = {
            "part": part.name,
            "result": self.outcome(part),
            **timing(result.seconds if result else None, part.budget),
        }
        if part.in_background:
            return row | {"note": "background"}
        return row | {"note": "no network"} if row["result"] == NOT_RUN else row

    def total(self, every: list[Part]) -> dict[str, object]:
        """The last row of that table. It adds up only what has been measured, and leaves out the background's times."""
        passed = sum(self.outcome(part) == PASSED for part in every)
        foreground = [part for part in every if not part.in_background]
        results = filter(None, map(self.result, foreground))
        times = timing(sum(result.seconds for result in results), sum(part.budget for part in foreground))
        return {"part": "total", "result": f"{passed} of {len(every)} passed", **times}


def timing(seconds: int | None, budget: int) -> dict[str, object]:
    """The cells about time. An overrun is only noted, because it may be the fault of the machine."""
    if seconds is None:
        return {"minutes": "", "budget": budget or "", "note": ""}
    has_overrun = 0 < 60 * budget < seconds
    return {"minutes": round(seconds / 60, 1), "budget": budget or "", "note": "over budget" if has_overrun else ""}


def named(every: list[Part], name: str) -> list[Part]:
    """The part with this name, or else the parts whose names begin with it."""
    found = [part for part in every if part.name == name] or [part for part in every if part.name.startswith(name)]
    # Every name begins with the empty one, which a stray comma gives.
    if not found or not name:
        raise CannotTry(f"there is no part `{name}`; --table lists the parts")
    return found


def run_all(run: Run, parts: Callable[[Programs], list[Part]], only: str | None, results: str, *, table: bool) -> None:
    """Runs the wanted parts that have not passed yet, reports on all parts, and judges the wanted ones."""
    if run.protocol != "speculative-pbft" or run.encrypts:
        raise CannotTry("each part chooses its cluster, so --protocol and --encrypted do not apply")
    every = parts(Programs.ready(pathlib.Path(run.folder).resolve()) if run.folder else Programs())
    chosen = every if only is None else [part for name in only.split(",") for part in named(every, name)]
    wanted = [part for part in every if part in chosen and not (run.folder and part == BUILD)]
    progress = Progress(run.root, run.root / results)
    if not table:
        begun = time.monotonic()
        progress.run_in_lanes(wanted)
        run.report["minutes of this run"] = round((time.monotonic() - begun) / 60, 1)
    run.report["commit"] = progress.commit
    run.report["parts"] = [*map(progress.row, every), progress.total(every)]
    run.report["still to run with a network"] = [part.name for part in every if progress.outcome(part) == NOT_RUN]
    if missing := [part.name for part in wanted if progress.outcome(part) in (FAILED, PENDING)]:
        run.failures.append(f"{len(missing)} of {len(wanted)} parts have not passed with this commit")
    if run.folder:
        run.failures.append("the programs of --bin may have other sources, so this run vouches for no commit")


def release(run: Run, only: str | None = None, results: str = "target/release-check", table: bool = False) -> None:
    """Run the gate of a release, whose budget is three hours on two idle cores.

    The parts are CI, the advisories, the second solver, short campaigns, the upgrade with its way back, and the shorter
    checks on real clusters. They need root and all their tools. A part that has not passed fails the gate, unless it
    needs a network and has none. A budget fails nothing. Run the command again to resume: it leaves out the parts that
    this commit has passed. --only runs and judges some parts, and takes their names or the beginnings of those, with
    commas between. Runs of different parts may overlap. --bin serves to try or to time parts with programs that are
    built already, and its results count for no commit."""
    run_all(run, gate_parts, only, results, table=table)


def searches(run: Run, only: str | None = None, results: str = "target/searches", table: bool = False) -> None:
    """Run the long searches and the checks that do not fit into the gate, whose budget is six hours on two idle cores.

    The parts are the large campaigns, the searches for stalls and for the mutants, the fuzzers, the long tests, the
    longer checks on real clusters and the reproducible build. The options and the table are those of `release`."""
    run_all(run, search_parts, only, results, table=table)


def benchmarks(run: Run, only: str | None = None, results: str = "target/benchmarks", table: bool = False) -> None:
    """Run all checks and tests that measure rates, times or large states, which takes hours on an idle machine.

    They need 16 GiB of memory. The options and the table are those of `release`."""
    run_all(run, benchmark_parts, only, results, table=table)
