"""A client that overwrites keys for as long as a check runs, and what has to be found in them afterwards.

Each key is written with growing numbers, and never again before its last write was acknowledged. So, once everything is
acknowledged, a key holds its last number, whatever was done to the replicas meanwhile.
"""

import collections
import hashlib
import json
import re
import subprocess
import threading
import time

from harness.cluster import Bad, output, say, wait_for

KEYS_MAX = 1_000_000
END_MAX = 600  # Seconds for what is under way once nothing more is fed.
CONVERGE_MAX = 120  # Seconds until replicas must have the same state once nothing is written any more.
NAMED_MAX = 20  # Keys that a report names.
PAGE = 1000  # Keys that one answer holds, so that a page is never old in one place and new in another.


def key(position):
    """All keys are equally long, which reading them page by page relies on."""
    return f"load-{position:07}"


def value(position, number):
    """What a key holds after the write with this number."""
    return f"{number:016}-{hashlib.blake2b(f'{position} {number}'.encode()).hexdigest()}"


class Book:
    """What was written to keys, by their positions. Numbers begin with 1."""

    def __init__(self, keys):
        self.keys = keys
        self.issued = {}
        self.acknowledged = {}
        self.idle = collections.deque()
        self.count = 0

    def issue(self):
        """The next write: to a key that was never written, as long as there is one, else to the one that has waited
        longest. None if something is under way for every key."""
        if len(self.issued) < self.keys:
            position = len(self.issued)
        elif self.idle:
            position = self.idle.popleft()
        else:
            return None
        self.issued[position] = self.issued.get(position, 0) + 1
        return position, self.issued[position]

    def acknowledge(self, line):
        """The last write of a key was acknowledged. Returns its number; None if there was none under way."""
        position = int(line[5:]) if re.fullmatch(r"load-\d{7}", line) else None
        if position not in self.issued or self.issued[position] == self.acknowledged.get(position):
            return None
        self.acknowledged[position] = self.issued[position]
        self.idle.append(position)
        self.count += 1
        return self.issued[position]

    def compare(self, found):
        """Compares what was found, lines of a key, a tab and a value, with what was acknowledged. Returns how many keys
        are right, what is lost, and what is there and was never written."""
        right, lost, wrong = 0, [], []
        missing = dict(self.acknowledged)
        for line in found:
            found_key, _, found_value = line.partition("\t")
            position = int(found_key[5:]) if re.fullmatch(r"load-\d{7}", found_key) else None
            number = int(found_value[:16]) if re.match(r"\d{16}-", found_value) else 0
            expected = missing.pop(position, 0)
            if not 1 <= number <= self.issued.get(position, 0) or found_value != value(position, number):
                wrong.append(line)
            elif number < expected:
                lost.append(f"{found_key}: write {expected}, it holds {number}")
            else:
                right += expected > 0
        lost += [f"{key(position)}: it is not there" for position in missing]
        return right, lost, wrong


class Load:
    """`synod kv import`, fed with so many writes a second at most, to so many keys."""

    def __init__(self, cluster, writes_per_second, keys=KEYS_MAX):
        self.cluster, self.book, self.is_over, self.lock = cluster, Book(keys), False, threading.Lock()
        # No write is given up before the check is.
        command = cluster.command("kv", "--timeout", "10m", "import")
        self.process = cluster.spawn("client", command, stdout=subprocess.PIPE)
        threading.Thread(target=self.feed, args=[writes_per_second], daemon=True).start()
        self.listener = threading.Thread(target=self.listen, daemon=True)
        self.listener.start()

    @property
    def acknowledged(self):
        """How many writes were acknowledged so far."""
        return self.book.count

    def feed(self, writes_per_second):
        """Writes what is due. Of what was missed a tenth of a second is made up for, so that a client that was held up
        is not flooded."""
        start, given = time.monotonic(), 0
        try:
            while not self.is_over:
                due = int((time.monotonic() - start) * writes_per_second)
                with self.lock:
                    writes = [self.book.issue() for _ in range(min(due - given, max(writes_per_second // 10, 1)))]
                given = due
                lines = [f"{key(write[0])}\t{value(*write)}\n" for write in writes if write]
                self.process.stdin.write("".join(lines).encode())
                self.process.stdin.flush()
                time.sleep(0.01)
            self.process.stdin.close()
        except BrokenPipeError:
            pass  # It has ended, which whoever waits for it finds.

    def listen(self):
        """Notes what is acknowledged, and when, for people as well."""
        start = time.monotonic()
        with open(f"{self.cluster.path}/acknowledged", "w", encoding="ascii") as history:
            for line in self.process.stdout:
                line = line.decode(errors="replace").rstrip("\n")
                with self.lock:
                    number = self.book.acknowledge(line)
                if number is None:
                    self.cluster.run.failures.append(f"acknowledged, and not under way: {line!r}")
                history.write(f"{1000 * (time.monotonic() - start):.0f}\t{line}\t{number}\n")

    def wait_for(self, writes, seconds):
        """Waits until so many writes are acknowledged, while every process goes on."""

        def is_there():
            self.cluster.check()
            return self.acknowledged >= writes

        wait_for(is_there, seconds, f"{writes} writes were not acknowledged")

    def measure(self):
        """A function that tells how many writes a second were acknowledged since now."""
        start, before = time.monotonic(), self.acknowledged
        return lambda: (self.acknowledged - before) / (time.monotonic() - start)

    def finish(self):
        """Feeds nothing more, waits for what is under way, and returns what was written."""
        self.is_over = True
        self.cluster.wait_for_end("client", END_MAX)
        self.listener.join()
        if self.book.acknowledged != self.book.issued:
            raise Bad("the writing client ended well, and not everything was acknowledged")
        return self.book


def read_all(cluster):
    """Every key from the first of the load on, with its value, verified: lines of a key, a tab and a value."""
    start, lines = "load-", []
    while True:
        for attempt in range(5):
            try:
                found = output(cluster.command("kv range", start, "--limit", PAGE)).splitlines()
                break
            except Bad:
                if attempt == 4:
                    raise
        if not found:
            return lines
        lines += found
        # As all keys are equally long, this is greater than the last and smaller than the next.
        start = found[-1].partition("\t")[0] + " "


def judge(status, size):
    """What a status means: the state that all replicas have, or that two are "apart". None if that may yet change."""
    states = [tuple(map(replica.get, ("sequence", "checkpoint", "digest"))) for replica in status["replicas"]]
    states = [state for state in states if state[2] is not None]
    if len({state[1:] for state in states}) > len({state[1] for state in states}):
        return "apart"
    if len(states) == size and len(set(states)) == 1 and states[0][1] > 0:
        return states[0][1:]
    return None


def converge(cluster, nudge):
    """Waits until all replicas have executed the same and have the same checkpoint. Returns its place and digest. With
    `nudge` there are a few writes now and then, for a replica that hears of nothing as long as nothing happens."""
    start, writes = time.monotonic(), 0
    while True:
        state = None
        try:
            if nudge and time.monotonic() - start >= writes:
                # One a second, three at a time.
                for number in range(writes, writes + 3):
                    output(cluster.command("kv put", "nudge", number))
                writes += 3
            ended = subprocess.run(cluster.command("status", "--json"), capture_output=True, text=True, check=False)
            status = ended.stdout + ended.stderr
            # Code 1 says that a replica is faulty, which an attack makes it.
            if ended.returncode in (0, 1):
                state = judge(json.loads(ended.stdout), cluster.size)
        except Bad as error:
            status = str(error)
        if state == "apart" or time.monotonic() - start > CONVERGE_MAX:
            cluster.run.failures.append(f"the replicas did not come to the same state:\n{status}")
            return None, None
        if state:
            return state
        time.sleep(0.2)


def settle(cluster, load, nudge=False):
    """Ends the load, reads everything back, waits until the replicas are alike, has them end, and reports all that."""
    # The states that replicas compare are those of checkpoints.
    executed = cluster.checkpoint_interval + 1
    wait_for(lambda: cluster.ready(0).get("executed", 0) >= executed, CONVERGE_MAX, "there was no checkpoint")
    say("waiting for what is under way, then reading everything back")
    book, report, failures = load.finish(), cluster.run.report, cluster.run.failures
    right, lost, wrong = book.compare(read_all(cluster))
    keys = len(book.acknowledged)
    report.update(acknowledged=book.count, keys=keys, right=right, lost=lost[:NAMED_MAX], wrong=wrong[:NAMED_MAX])
    if right != keys or lost or wrong or not keys:
        failures.append(f"of {keys} keys {right} are right, {len(lost)} lost, {len(wrong)} wrong")
    report["checkpoint"], report["digest"] = converge(cluster, nudge)
    cluster.end()
    failures += cluster.panics()
