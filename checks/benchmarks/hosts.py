"""The hosts on which a benchmark runs its servers, and the processor time that the servers take there.

Another host needs Linux, `sh` and `tar`, and must be able to run this machine's programs. It gets copies of them in a
temporary folder. Its servers end when the connection that has started them closes.
"""

import contextlib
import pathlib
import shlex
import subprocess
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from harness.cluster import Bad, Folder, output


class Host(NamedTuple):
    """A host, the command that runs a script there, and our folder on it. This machine needs no folder."""

    address: str = "127.0.0.1"
    shell: tuple[str, ...] = ("sh", "-c")
    folder: str = ""

    def ask(self, script: str) -> str:
        """What a script prints on this host."""
        return output([*self.shell, script]).strip()

    def place(self, path: str | pathlib.Path) -> str:
        """Where this host has its own version of a file or a folder."""
        return f"{self.folder}/{pathlib.Path(path).name}" if self.folder else str(path)

    def copy(self, path: str | pathlib.Path) -> str:
        """Brings a file or a folder to this host, and returns its place."""
        if self.folder:
            pack = ["tar", "-chf", "-", "-C", str(pathlib.Path(path).parent), pathlib.Path(path).name]
            unpack = [*self.shell, shlex.join(["tar", "-xof", "-", "-C", self.folder])]
            output(["sh", "-c", f"{shlex.join(pack)} | {shlex.join(unpack)}"])
        return self.place(path)

    def spawn(self, owner: Folder, name: str, command: Sequence[object]) -> None:
        """Starts a server, which ends when its owner kills the process of this name."""
        if self.folder:
            guard = "exec 3<&0; (cat <&3; kill -9 $$) >/dev/null 2>&1 &"
            note = f"echo $$ >{shlex.quote(self.place(name))}.pid;"
            command = [*self.shell, f"{note} {guard} exec {shlex.join(map(str, command))}"]
        owner.spawn(name, command)

    def pid(self, owner: Folder, name: str) -> int:
        """The number that a running server has on this host."""
        return int(self.ask(f"cat {shlex.quote(self.place(name))}.pid")) if self.folder else owner.processes[name].pid


HERE = Host()


@contextlib.contextmanager
def visit(address: str, shell: str) -> Iterator[Host]:
    """Another host with a new folder, which is removed in the end. In `shell`, `{}` stands for the address."""
    host = Host(address, tuple(word.replace("{}", address) for word in shlex.split(shell)))
    # /tmp is often in memory, where a sync costs nothing. A login may print something before the answer.
    folder = host.ask('mktemp -d "${TMPDIR:-/var/tmp}/synod-bench-XXXXXX"').rpartition("\n")[2]
    if not pathlib.Path(folder).name.startswith("synod-bench-"):
        raise Bad(f"`{shlex.join(host.shell)}` has made no folder on {address}")
    try:
        yield host._replace(folder=folder)
    finally:
        # A server ends a moment after its shell, and may make files until then.
        remove = f"rm -rf {shlex.quote(folder)}"
        host.ask(f"{remove} || (sleep 2; {remove})")


class Server(NamedTuple):
    """A process whose processor time is measured."""

    name: str
    host: Host
    pid: int

    def sample(self, warmup: int, seconds: int) -> subprocess.Popen[str]:
        """Has the host print what `shares` reads. It keeps the time by itself, so its distance does not count."""
        read = f"echo; cat /proc/uptime /proc/{self.pid}/stat /proc/{self.pid}/task/*/stat 2>/dev/null"
        command = [*self.host.shell, f"getconf CLK_TCK; sleep {warmup}; {read}; sleep {seconds}; {read}"]
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True)


def servers(owner: Folder, hosts: Sequence[Host] = ()) -> list[Server]:
    """The processes in a folder. Those that were started first are on these hosts, and the others are here."""
    placed = zip(owner.processes, [*hosts, *[HERE] * len(owner.processes)])
    return [Server(name, host, host.pid(owner, name)) for name, host in placed]


class Task(NamedTuple):
    """A process or a thread, and the ticks of processor time that it has taken."""

    id: str
    name: str
    ticks: int


def task(stat: str) -> Task:
    """Reads a file `stat` of /proc. The name in its brackets may hold anything."""
    head, _, tail = stat.rpartition(")")
    number, _, name = head.partition(" (")
    return Task(number, name, sum(map(int, tail.split()[11:13])))


def shares(sample: str) -> tuple[float, float, str]:
    """The cores that a process has kept busy, the same of its busiest thread, and the name of that thread."""
    try:
        hertz, (began, *before), (ended, *after) = (part.splitlines() for part in sample.split("\n\n"))
        (process_before, *threads_before), (process, *threads) = map(task, before), map(task, after)
    except ValueError:
        raise Bad(f"a host did not tell the processor time of a server; it said: {sample}") from None
    core = int(hertz[-1]) * (float(ended.split()[0]) - float(began.split()[0]))
    earlier = {thread.id: thread.ticks for thread in threads_before}
    ticks, name = max((thread.ticks - earlier.get(thread.id, 0), thread.name) for thread in threads)
    return (process.ticks - process_before.ticks) / core, ticks / core, name


def busiest(samples: dict[str, str], rate: float) -> dict[str, tuple[float, str]]:
    """The microseconds that a call takes of the busiest process and of the busiest thread, with their names."""
    used = {server: shares(sample) for server, sample in samples.items()}
    return {
        "process": max((1e6 * share / rate, server) for server, (share, _, _) in used.items()),
        "thread": max((1e6 * share / rate, f"{server}/{name}") for server, (_, share, name) in used.items()),
    }
