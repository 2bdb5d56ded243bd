"""Interrupts an owner's commands at each system call that changes a file, and runs them again.

A first run without a fault shows the calls. strace then counts only the calls that concern the same files, because the
number of writes to sockets differs from run to run.
"""

import collections
import json
import pathlib
import re
import shutil
import signal
import subprocess
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from harness.cluster import START_MAX, Bad, CannotTry, Cluster, chosen, output, say
from harness.manual import Run
from harness.operated import PATIENCE, flowed, require

COMMANDS = ("add", "rotate")
KILL, FULL_DISK = "signal=KILL", "error=ENOSPC"
# A question mark lets strace pass a call that the processor's architecture lacks.
CALLS = "?open,openat,?mkdir,mkdirat,?unlink,unlinkat,?rename,?renameat,renameat2,?link,linkat,"
CALLS += "write,writev,pwrite64,ftruncate,fchmod,fchown,fsync,fdatasync"
SHARES = [f"share-{number}.toml" for number in (1, 2, 3)]
AT_ONCE = 16  # Cases. Their commands spend most of their time waiting for readers that might exist.
SHOWN = 10  # Failures that are told in full.


@dataclass(frozen=True)
class Step:
    """A system call that changes a file."""

    call: str
    number: int  # Its position among the calls of this name that strace counts, from 1 on.
    path: str  # From the folder of the case on.


class Case:
    """An owner with a prefix and a folder of its own, and one of its commands."""

    def __init__(self, cluster: Cluster, number: int, command: str) -> None:
        self.cluster, self.command, self.prefix = cluster, command, f"case-{number}/"
        self.root = pathlib.Path(cluster.path, self.prefix)
        self.owner, self.trace = self.root / "owner", self.root / "trace"
        self.old, self.new, self.left = self.root / "old", self.root / "new", self.root / "left"
        self.root.mkdir()
        # The first client stays without a keyring, so it can try shares.
        shutil.move(cluster.clients[number + 1], self.owner)
        self.line = self.adding(self.new)
        if command == "rotate":
            output(self.adding(self.old))
            self.put("earlier")
            self.line = self.splitting(self.new, "rotate", "--old-shares", *(self.old / name for name in SHARES[:2]))

    def splitting(self, out: pathlib.Path, *words: object) -> list[str]:
        """A command of the owner that writes shares."""
        options = ("--shares", len(SHARES), "--threshold", 2, "--out", out, f"--timeout={START_MAX}s")
        return list(map(str, (self.cluster.synod, "keyring", *words, *options, "--dir", self.owner)))

    def adding(self, out: pathlib.Path) -> list[str]:
        """The command that declares the prefix."""
        return self.splitting(out, "add", self.prefix)

    def put(self, name: str) -> None:
        """Writes a value below the prefix."""
        output([self.cluster.synod, "kv", "--dir", self.owner, "put", f"{self.prefix}{name}", name])

    def traced(self, *options: str) -> subprocess.CompletedProcess[str]:
        """Runs the command under strace, which follows only its first thread."""
        return execute(["strace", "-y", "-o", str(self.trace), f"--trace={CALLS}", *options, "--", *self.line])

    def calls(self) -> list[tuple[str, list[str], str]]:
        """The traced calls that concern the folder of the case: the name, the paths in that folder, and the line."""
        path = re.compile(rf'["<]{re.escape(str(self.root))}(/[^">]*)?[">]')
        lines = self.trace.read_text(encoding="utf-8", errors="replace").splitlines()
        return [(line.partition("(")[0], paths, line) for line in lines if (paths := path.findall(line))]

    def steps(self) -> list[Step]:
        """Runs the command without a fault, and returns the calls with which it has changed files."""
        ended = self.traced()
        require(ended.returncode == 0, f"`keyring {self.command}` has failed under strace: {flowed(ended)}")
        calls = self.calls()
        changed = {paths[0] for _, paths, line in calls if changes_file(line)}
        counts: collections.Counter[str] = collections.Counter()
        steps = []
        for name, paths, line in calls:
            counts[name] += not changed.isdisjoint(paths)
            if changes_file(line):
                steps.append(Step(name, counts[name], paths[0]))
        require(any("keyring" in step.path for step in steps), f"{self.trace} shows no write of the keyring")
        return steps

    def interrupt(self, steps: Sequence[Step], step: Step, fault: str) -> None:
        """Runs the command with a fault at one of its steps."""
        paths = {f"--trace-path={self.root}{it.path}" for it in steps}
        ended = self.traced(*paths, f"--inject={step.call}:{fault}:when={step.number}")
        hit = [(name, paths[0]) for name, paths, line in self.calls() if line.endswith(("(INJECTED)", "= ?"))]
        require(hit == [(step.call, step.path)], f"the fault has hit {hit}")
        is_killed = ended.returncode == -signal.SIGKILL
        is_orderly = is_killed == (fault == KILL) and "panicked at" not in ended.stderr
        require(is_orderly, f"the command has ended with {ended.returncode}: {flowed(ended)}")

    def opened_by(self, shares: Sequence[pathlib.Path]) -> list[int] | None:
        """How many values of the current and of earlier generations some shares open. None if their check fails."""
        ended = execute(self.cluster.command("keyring check", "--json", "--shares", *shares))
        return [json.loads(ended.stdout)[name] for name in ("current", "earlier")] if ended.returncode == 0 else None

    def finish(self) -> None:
        """Runs the command again, and demands that the job is done and that no false share was left."""
        if self.new.exists():
            shutil.copytree(self.new, self.left)
        output(self.line)
        self.put("later")
        files = sorted(path.name for path in self.new.iterdir() if path.name != ".gitignore")
        require(files == SHARES, f"the folder of the shares has {files}")
        # Whoever has carried shares away after the fault must not hold those of a key that never counts.
        left = sorted(self.left.glob("*.toml"))
        new = [self.new / name for name in SHARES]
        for shares in (new[:2], new[1:], *([left] if len(left) >= 2 else [])):
            opened = self.opened_by(shares)
            require(opened == [1, int(self.command == "rotate")], f"{list(map(str, shares))} open {opened} values")
        if self.command == "rotate":
            require(self.opened_by([self.old / name for name in SHARES]) is None, "the replaced shares still count")
        kept = [path.name for path in self.owner.iterdir() if b"recovery_secret" in path.read_bytes()]
        require(not kept, f"the owner's folder keeps the recovery key in {kept}")


def execute(command: Sequence[object]) -> subprocess.CompletedProcess[str]:
    """Runs a command that may fail."""
    words = list(map(str, command))
    try:
        return subprocess.run(
            words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE, check=False
        )
    except subprocess.TimeoutExpired:
        raise Bad(f"`{' '.join(words)}` did not end in {PATIENCE} s") from None


def changes_file(line: str) -> bool:
    """Whether a traced call has changed a file or a folder, or made a change durable."""
    return "O_RDONLY" not in line and " = -1 " not in line


def try_command(run: Run, command: str) -> dict[str, object]:
    """Tries both faults at each step of a command, and returns a row of the report."""
    with Cluster(run, replicas=1, clients=2) as cluster:
        cluster.start_and_connect()
        steps = Case(cluster, 0, command).steps()
    faults = [(step, fault) for step in steps for fault in (KILL, FULL_DISK)]
    say(f"keyring {command}: {len(faults)} faults at {len(steps)} system calls")

    def attempt(number: int) -> str | None:
        step, fault = faults[number]
        try:
            case = Case(cluster, number, command)
            case.interrupt(steps, step, fault)
            case.finish()
        except Bad as error:
            return f"case {number}, `keyring {command}` with {fault} at {step}: {error}"
        return None

    with Cluster(run, replicas=1, clients=len(faults) + 1) as cluster:
        cluster.start_and_connect()
        with ThreadPoolExecutor(AT_ONCE) as pool:
            failures = list(filter(None, pool.map(attempt, range(len(faults)))))
        run.failures += [*failures[:SHOWN], *cluster.panics()]
    return {"command": command, "system calls": len(steps), "faults": len(faults), "failed": len(failures)}


def keyring_faults(run: Run, only: str | None = None) -> None:
    """Kill an owner's commands, or fill their disk, at each system call that changes a file. Needs strace.

    The parts are `add` and `rotate`, which replaces the shares. After each fault, the same command has to finish the
    job, and the shares that exist then have to open the values. The file `newest` is left out, because another thread
    writes it, and it has nothing to do with secrets."""
    if not shutil.which("strace"):
        raise CannotTry("strace is not installed; on Debian, `apt-get install strace` installs it")
    run.report["commands"] = [try_command(run, command) for command in chosen(COMMANDS, only)]
