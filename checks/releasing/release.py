"""The check of a release: runs every part, and remembers for which code each part has passed."""

import contextlib
import fcntl
import hashlib
import json
import os
import pathlib
import signal
import subprocess
import time
from dataclasses import asdict, dataclass

from harness.cluster import CannotTry, output, say
from harness.manual import Run
from releasing.parts import WORKSPACE, Part, parts

PASSED, FAILED, NOT_RUN, OUTDATED = "passed", "FAILED", "NOT RUN", "OUTDATED"
PART_MAX = 4 * 3600  # Seconds for one part.
STOP_MAX = 60  # Seconds for a part to clean up after it was told to end.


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

    def row(self, part: Part) -> dict[str, object]:
        """The row of a part in the closing table."""
        result = self.results.get(part.name)
        seconds, commit = (result.seconds, result.commit) if result else ("", "")
        return {"part": part.name, "result": self.outcome(part), "seconds": seconds, "commit": commit}


def named(every: list[Part], name: str) -> list[Part]:
    """The part with this name, or else the parts whose names begin with it."""
    found = [part for part in every if part.name == name] or [part for part in every if part.name.startswith(name)]
    if not found:
        raise CannotTry(f"there is no part `{name}`; --table lists the parts")
    return found


def release(run: Run, only: str | None = None, results: str = "target/release-check", table: bool = False) -> None:
    """Check a release in one piece, which takes many hours on an idle machine.

    The parts are CI, the advisories, the second solver, the campaigns, all mutants, the fuzzers, the upgrades and every
    check on real clusters. They need root and all their tools. A part that has not passed is a failure, also if it
    could not run. Run the command again to resume: it leaves out the parts that have passed for the present code.
    --only takes names or their beginnings, with commas between. Runs of different parts may overlap."""
    if run.folder or run.protocol != "speculative-pbft":
        raise CannotTry("a release is checked with programs built from this clone, and on the recommended cluster")
    every, progress = parts(run.root, run.checks), Progress(run.root, run.root / results)
    wanted = {part for name in (only or "").split(",") for part in named(every, name)}
    for part in every:
        fingerprint(run.root, part)
    for part in every:
        if part in wanted and not table:
            progress.run(part)
    run.report["parts"] = [progress.row(part) for part in every]
    if missing := sum(row["result"] != PASSED for row in run.report["parts"]):
        run.failures.append(f"{missing} of {len(every)} parts have not passed for this code")
