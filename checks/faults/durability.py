"""Shows from the system calls of a real cluster that nothing leaves a replica before what it promises is synced.

What leaves is encrypted, so a replica marks, in its log of events, what it hands to its log and to the network. The
marks are system calls like any other, and stand in a trace between the writes and syncs of the log files. The order
that counts is the kernel's: the tracer hears of a call before it is carried out and of its end after it, and the
thread waits for the tracer both times. That a replica *says* something is durable counts for nothing.
"""

import re
import shutil
import types

from harness.cluster import Bad, CannotTry, Cluster
from harness.load import Load

HEADER_BYTES = 4096  # The header of a segment is in front of this; records are behind it.
SEGMENT = re.compile(r".*/log-\d+")
LOG_FILE = re.compile(r".*/log-(spare-.*|\d+)")

# Calls that matter, without their results: what begins like the first pattern has to match the second.
CALLS = [
    ("mark", r"write\(2<.* TRACE ", r'[^"]*"[^"]* TRACE (append|replace|durable|leaves) position=(\d+)(?:\\n)?"'),
    ("send", r"(write|writev|sendto|sendmsg)\(\d+<(socket:|TCP)", ""),
    ("sync", r"(fdatasync|fsync)\(", r"\w+\(\d+<([^>]*)>"),
    ("write", r"pwrite64\(", r"\w+\(\d+<([^>]*)>, .*, (\d+), (\d+)\)?$"),
    ("rename", r"rename", r'[^"]*"([^"]*)"[^"]*"([^"]*)"[^"]*$'),
]


def parse(text):
    """A call without its result as its kind and what it is about, if it matters; else None."""
    for kind, start, whole in CALLS:
        if re.match(start, text):
            found = re.match(whole, text)
            if not found or (kind == "mark" and text.count("\\n") != 1):
                raise Bad(f"not understood: {text}")
            return kind, found.groups()
    return None


def events(lines):
    """What lines of `strace -f -y` tell: the line's number, the thread, its call, and the result; None if the call
    begins. A line that says both is two events."""
    under_way = {}
    for number, line in enumerate(lines, 1):
        found = re.match(r"\s*(\d+) +\S+ +(.*?)( = (-?\d+|\?)[^=]*)?$", line.strip())
        if not found:
            raise Bad(f"line {number} is not understood: {line}")
        thread, text, _, result = found.groups()
        if text.startswith(("+++", "---")):
            continue
        if text.startswith("<... "):
            call = under_way.pop(thread, None)
        else:
            begun = text.partition("<unfinished ...>")[0].strip()
            if call := parse(begun):
                yield number, thread, call, None
            if text.endswith("<unfinished ...>"):
                under_way[thread] = call
                continue
        if call and result is None:
            raise Bad(f"line {number} is not understood: {line}")
        if call:
            # Of a call that the end of the process cut short there is no number, which is a failure.
            yield number, thread, call, -1 if result == "?" else int(result)


class Checker:
    """Checks a trace: when a replica sends something that needs log position P, the records up to P must be on disk.

    Records that the log gets before it writes again are a group, which it writes at once. When something that needs P
    is sent, the group of P and all groups before it must have been written to a segment, and each of these writes must
    have been synced: it ended, then an `fdatasync` of the same file began, and that ended well before the send. A
    segment that got its name by a rename needs a sync of its folder after that, too."""

    def __init__(self, lines):
        self.commands = self.syncs = self.left = self.sends = self.durable = 0
        self.violations, self.log_thread = [], None
        self.group = types.SimpleNamespace(is_closed=True)
        self.unwritten = []  # Groups, in order.
        self.unsynced = []  # What a power cut may undo: first position, path (a new name: its folder), line of the end.
        self.filled = set()  # Files that commands were written to before they became segments.
        syncing = {}
        for line, thread, (kind, about), result in events(lines):
            is_log_thread = self.commands > 0 and thread == self.log_thread
            if kind == "mark" and result is None:
                self.on_mark(line, thread, about[0], int(about[1]))
            elif kind == "write" and is_log_thread and LOG_FILE.fullmatch(about[0]):
                self.on_write(line, about[0], int(about[2]), result, is_whole=result == int(about[1]))
            elif kind == "sync" and result is None:
                syncing[thread] = line
            elif kind == "sync" and result == 0:
                self.syncs += bool(LOG_FILE.fullmatch(about[0]))
                self.unsynced = [
                    it for it in self.unsynced if it[1] != about[0] or not it[2] or it[2] > syncing[thread]
                ]
            elif kind == "rename" and result == 0:
                self.on_renamed(line, *about, is_log_thread)
            elif kind == "send" and result is not None:
                self.sends += result > 0

    def is_good(self):
        """Whether the trace shows something, and no violation."""
        return self.left > 0 and self.syncs > 0 and self.sends > 0 and not self.violations

    def on_mark(self, line, thread, kind, position):
        if kind in ("append", "replace"):
            self.commands += 1
            self.log_thread = self.log_thread or thread
            if position != self.commands or thread != self.log_thread:
                raise Bad(f"line {line}: command {position} comes out of order, or from another thread")
            if self.group.is_closed:
                self.group = types.SimpleNamespace(first=position, is_closed=False, is_replacement=False)
                self.unwritten.append(self.group)
            self.group.is_replacement |= kind == "replace"
        elif position > 0:
            self.left += kind == "leaves"
            if why := self.why_not_durable(position):
                claim = "is said to be durable" if kind == "durable" else "is needed by something that leaves"
                self.violations.append(f"line {line}: position {position} {claim}, but {why}")
            else:
                self.durable = max(self.durable, position)

    def on_group_written(self):
        """The current group is in a segment."""
        self.unwritten = [group for group in self.unwritten if group is not self.group]

    def on_write(self, line, path, offset, result, is_whole):
        if result is None:
            self.unsynced.append([self.group.first, path, None])
            return
        next(it for it in self.unsynced if it[1:] == [path, None])[2] = line
        self.group.is_closed = True
        if offset >= HEADER_BYTES and is_whole:
            if SEGMENT.fullmatch(path):
                self.on_group_written()
            elif self.group.is_replacement:
                self.filled.add(path)

    def on_renamed(self, line, old, new, is_log_thread):
        """What was not synced stays so under the new name, and the new name itself is not synced."""
        for entry in self.unsynced:
            entry[1] = new if entry[1] == old else entry[1]
        if is_log_thread and SEGMENT.fullmatch(new):
            self.group.is_closed = True
            if self.group.is_replacement and old in self.filled:
                self.on_group_written()
            self.unsynced.append([self.group.first, new.rpartition("/")[0], line])
        self.filled.discard(old)

    def why_not_durable(self, position):
        if position > self.commands:
            return "the log was never given it"
        if position <= self.durable:
            return None  # Which does not change any more.
        if self.unwritten and self.unwritten[0].first <= position:
            return f"the log file has no record for position {self.unwritten[0].first}"
        for first, path, _ in self.unsynced:
            if first <= position and (SEGMENT.fullmatch(path) or not LOG_FILE.fullmatch(path)):
                what = "what was written to" if SEGMENT.fullmatch(path) else "a new name in"
                return f"{what} {path} was not synced since"
        return None


def durability(run, writes=5000):
    """Trace the system calls of a real cluster: nothing may leave a replica before it is durable. Needs strace.

    Each trace is checked once more with its syncs removed, and must show violations then: a check that cannot see a
    missing sync proves nothing when it sees none missing."""
    if not shutil.which("strace"):
        raise CannotTry("strace is not installed; on Debian, `apt-get install strace` installs it")

    def strace(replica):
        # What may matter and no more, because each call costs.
        calls = "trace=pwrite64,write,writev,sendto,sendmsg,fdatasync,fsync,rename,renameat,renameat2"
        options = ["--follow-forks", "-ttt", "-y", "--string-limit=160", "--seccomp-bpf", "-e", calls]
        return ["strace", *options, "-o", f"{cluster.path}/trace-{replica}", "--"]

    with Cluster(run) as cluster:
        cluster.start_and_connect(prefix=strace, SYNOD_LOG="info,synod_node::durability=trace")
        load = Load(cluster, 1000)
        load.wait_for(writes, 600)
        run.report["acknowledged"] = load.finish().count
        cluster.end()
        rows = run.report["replicas"] = []
        for replica in range(cluster.size):
            with open(f"{cluster.path}/trace-{replica}", encoding="utf-8", errors="replace") as trace:
                lines = trace.readlines()
            checker, blind = Checker(lines), Checker(line for line in lines if "fdatasync" not in line)
            run.failures += [f"replica {replica}: {violation}" for violation in checker.violations[:3]]
            if not checker.is_good():
                run.failures.append(f"the trace of replica {replica} does not show that it syncs before it sends")
            if not blind.violations:
                run.failures.append(f"the trace of replica {replica} is good without its syncs, so it proves nothing")
            counts = {
                "log commands": checker.commands,
                "syncs": checker.syncs,
                "effects that needed them": checker.left,
            }
            found = {"violations": len(checker.violations), "violations without syncs": len(blind.violations)}
            rows.append({"replica": replica, **counts, "writes to sockets": checker.sends, **found})
