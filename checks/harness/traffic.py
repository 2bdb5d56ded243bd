"""A client of etcd that writes and another that watches, each through a gateway, and the proof that nothing is lost."""

import base64
import contextlib
import http.client
import json
import pathlib
import shutil
import socket
import threading
import time
from collections.abc import Iterator
from typing import NamedTuple, Self

from harness.cluster import CannotTry, say, wait_for
from harness.json_client import encoded
from harness.operated import PATIENCE, POLL, Ended, Report, Site, require

PREFIX = "/traffic/"
WRITE_INTERVAL = 0.02  # Seconds between writes, which leaves the processors to the replicas.
WRITES_AROUND = 10  # So many writes are acknowledged before and after each step.


def need_etcdctl() -> None:
    """Gives up unless etcdctl is installed."""
    if not shutil.which("etcdctl"):
        raise CannotTry("etcdctl is not installed")


class Entry(NamedTuple):
    """A write as it was acknowledged, stored or seen by a watch."""

    revision: int
    key: str
    value: str

    @classmethod
    def of(cls, pair: Report) -> Self:
        """The entry for a key and its value in etcd's JSON."""
        key, value = (base64.b64decode(pair.get(field, "")).decode() for field in ("key", "value"))
        return cls(int(pair["mod_revision"]), key, value)


class Gateway:
    """A gateway that runs. It listens on a socket in the file system, which can be reached from every namespace."""

    def __init__(self, site: Site, name: str, folder: str, program: pathlib.Path | None = None) -> None:
        self.site, self.name, self.machine = site, f"gateway-{name}", folder.partition("/")[0]
        self.folder = folder
        self.socket = site.root / f"{name}:0"  # etcdctl wants a port even here.
        self.url = f"unix://{self.socket.name}"
        command = site.command(folder, "gateway", "--listen", f"unix://{self.socket}", program=program)
        site.spawn(self.name, command, cwd=site.root)
        wait_for(self.is_healthy, PATIENCE, f"{self.name} was not healthy", POLL)

    def is_healthy(self) -> bool:
        """Whether the gateway says that it can serve."""
        self.site.check([self.name])
        return self.call("/health").get("health") == "true"

    def call(self, path: str, body: Report | None = None) -> Report:
        """The answer of etcd's JSON interface. It has the field `error` if the call has failed."""
        connection = http.client.HTTPConnection("localhost")
        try:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(PATIENCE)
            connection.sock.connect(str(self.socket))
            connection.request("POST" if body else "GET", path, json.dumps(body) if body else None)
            return json.loads(connection.getresponse().read())
        except (OSError, ValueError, http.client.HTTPException) as error:
            return {"error": repr(error)}
        finally:
            connection.close()

    def command(self, *words: str) -> list[str]:
        """A command of etcdctl for this gateway."""
        options = [f"--endpoints={self.url}", f"--dial-timeout={PATIENCE}s", f"--command-timeout={PATIENCE}s"]
        return [*self.site.enter(self.machine), "etcdctl", *options, *words]

    def etcdctl(self, *words: str) -> Ended:
        """Runs etcdctl, which may fail."""
        return self.site.execute(self.command(*words))

    def watch(self, name: str, prefix: str, revision: int = 1) -> None:
        """Has etcdctl watch a prefix from a revision on, as a process of this name."""
        command = self.command("watch", "--prefix", prefix, f"--rev={revision}", "-w", "json")
        self.site.spawn(name, command, cwd=self.site.root)


def events(site: Site, watch: str) -> list[Entry]:
    """What a watch has printed so far."""
    lines = (line for line in site.said(watch).splitlines() if line.startswith('{"Header"'))
    seen = []
    for line in lines:
        with contextlib.suppress(ValueError):  # The last line may be incomplete.
            seen += [Entry.of(event["kv"]) for event in json.loads(line)["Events"] or []]
    return seen


class Traffic:
    """Writes new keys, one at a time, and watches them, for as long as the context lasts."""

    def __init__(self, writer: Gateway, watcher: Gateway) -> None:
        self.site, self.writer, self.watcher = writer.site, writer, watcher
        self.acknowledged: list[Entry] = []
        self.waits: list[float] = []  # For each acknowledged write, with the failed attempts before it.
        self.errors: list[str] = []
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.write, daemon=True)

    @classmethod
    def registered(cls, site: Site) -> Self:
        """Traffic through gateways of two operators, whose own keys may do no more than they have to."""
        writer = Gateway(site, "writer", site.register("writer", "alice", "--write", PREFIX))
        return cls(writer, Gateway(site, "watcher", site.register("watcher", "bob", "--read", PREFIX)))

    def __enter__(self) -> Self:
        self.watcher.watch("watch", PREFIX)
        self.thread.start()
        return self

    def __exit__(self, kind: type[BaseException] | None, *details: object) -> None:
        try:
            if kind is None:
                self.flow()
        finally:
            self.is_over.set()
        if kind is None:
            self.thread.join()
            self.verify()

    def write(self) -> None:
        """Writes until the traffic is over."""
        since = None
        while not self.is_over.wait(WRITE_INTERVAL):
            since = since or time.monotonic()
            number = len(self.acknowledged) + len(self.errors)
            key, value = f"{PREFIX}{number:08}", f"value-{number}"
            answer = self.writer.call("/v3/kv/put", {"key": encoded(key), "value": encoded(value)})
            if "header" not in answer:
                self.errors.append(str(answer))
                continue
            self.waits.append(time.monotonic() - since)
            self.acknowledged.append(Entry(int(answer["header"]["revision"]), key, value))
            since = None

    def flow(self) -> None:
        """Waits until some more writes are acknowledged."""
        goal = len(self.acknowledged) + WRITES_AROUND
        try:
            wait_for(lambda: len(self.acknowledged) >= goal, PATIENCE, "writes were not acknowledged")
        finally:
            if len(self.acknowledged) < goal and self.errors:
                say(f"the last write has failed with {self.errors[-1]}")

    @contextlib.contextmanager
    def during(self, step: str, is_outage: bool = False) -> Iterator[None]:
        """Reports how long a step takes, and the longest wait of a write in it.

        Only in an outage may a write fail or the watch be cancelled.
        """
        self.flow()
        first, errors, began = len(self.waits), len(self.errors), time.monotonic()
        yield
        seconds = time.monotonic() - began
        self.flow()
        waits, failed = self.waits[first:], self.errors[errors:]
        row = {"step": step, "seconds": round(seconds, 1), "writes": len(waits), "failed": len(failed)}
        self.site.run.report.setdefault("steps", []).append({**row, "longest wait, ms": round(1000 * max(waits))})
        say(f"{step}: {seconds:.1f} s, and the longest wait of a write was {1000 * max(waits):.0f} ms")
        if failed and not is_outage:
            self.site.run.failures.append(f"{step}: {len(failed)} writes failed, the first with {failed[0]}")
        self.catch_up(step, is_outage)

    def catch_up(self, step: str, is_outage: bool = False) -> None:
        """Waits until the watch has seen the latest write. If it was cancelled, it resumes where it was."""
        latest = self.acknowledged[-1].revision

        def has_caught_up() -> bool:
            has_ended = self.site.processes["watch"].poll() is not None
            reached = max((event.revision for event in events(self.site, "watch")), default=0)
            if has_ended:
                if not is_outage:
                    reason = [line for line in self.site.said("watch").splitlines() if not line.startswith("{")][-2:]
                    self.site.run.failures.append(f"{step}: the watch has ended: {' '.join(reason)}")
                self.watcher.watch("watch", PREFIX, reached + 1)
            return reached >= latest

        wait_for(has_caught_up, PATIENCE, f"{step}: the watch did not see the latest write", POLL)

    def verify(self) -> None:
        """Each acknowledged write is stored, and the watch has seen exactly the stored writes, once and in order."""
        answer = self.watcher.call("/v3/kv/range", {"key": encoded(PREFIX), "range_end": encoded(f"{PREFIX[:-1]}0")})
        require("kvs" in answer, f"the writes could not be read back: {answer}")
        stored = sorted(map(Entry.of, answer["kvs"]))
        lost = sorted(set(self.acknowledged) - set(stored))
        require(not lost, f"{len(lost)} acknowledged writes are lost or have another revision: {lost[:5]}")
        repeated = [Entry.of(pair) for pair in answer["kvs"] if int(pair["version"]) != 1]
        require(not repeated, f"{len(repeated)} writes were executed more than once: {repeated[:5]}")
        self.catch_up("at the end")
        seen = events(self.site, "watch")
        odd = sorted(set(seen) ^ set(stored))
        require(seen == stored, f"the watch saw {len(seen)} events for {len(stored)} writes; they differ in {odd[:5]}")
        self.site.kill(["watch"])
        report = self.site.run.report
        for name, count in (("acknowledged writes", len(self.acknowledged)), ("events", len(seen))):
            report[name] = report.get(name, 0) + count
