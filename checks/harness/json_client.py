"""Calls etcd or a gateway in JSON, and keeps watches that resume as those of etcd's client libraries do."""

import base64
import contextlib
import http.client
import json
import re
import threading
from collections.abc import Iterator, Mapping
from typing import Any, Self

from harness.cluster import START_MAX, Bad, page, wait_for

Message = dict[str, Any]
BROKEN = (OSError, http.client.HTTPException, json.JSONDecodeError)
RESUME_PAUSE = 0.5  # Seconds between two attempts of a watch.


def encoded(text: str) -> str:
    """A key or a value as JSON has it."""
    return base64.b64encode(text.encode()).decode()


@contextlib.contextmanager
def post(
    address: str, path: str, request: Message, headers: Mapping[str, str], seconds: float | None
) -> Iterator[http.client.HTTPResponse]:
    """The response to a call, whose body has a line for each answer."""
    with contextlib.closing(http.client.HTTPConnection(address, timeout=seconds)) as connection:
        connection.request("POST", f"/v3/{path}", json.dumps(request), headers)
        yield connection.getresponse()


def call(address: str, path: str, **request: object) -> Message:
    """The answer to a call that has to succeed."""
    with post(address, path, request, {}, START_MAX) as response:
        answer: Message = json.loads(response.readline())
    if response.status != 200:
        raise Bad(f"{address} answers {path} with {answer}")
    return answer


def attempt(address: str, path: str, request: Message, token: str | None = None, seconds: float = START_MAX) -> Message:
    """The answer to a call that may be refused. A refusal has a `code` and a `message`, and no `header`."""
    with post(address, path, request, {"Authorization": token} if token else {}, seconds) as response:
        answer: Message = json.loads(response.readline())
    return answer


def prefixed(prefix: str) -> Message:
    """The range of all keys that begin with a prefix."""
    return {"key": encoded(prefix), "range_end": encoded(prefix[:-1] + chr(ord(prefix[-1]) + 1))}


def comparable(answer: Message) -> Message:
    """An answer without what each server has of its own: its ids, its term, and the form of its refusals."""
    if "header" not in answer:
        return {"code": answer.get("code"), "message": answer.get("message")}
    return {**answer, "header": {"revision": answer["header"].get("revision")}}


def revision(address: str) -> int:
    """The current revision."""
    return int(call(address, "kv/range", key=encoded("any"))["header"]["revision"])


def cache_metric(address: str, name: str) -> int:
    """A metric of a gateway's cache. It is 0 if the gateway does not answer."""
    found = re.search(rf"(?m)^synod_gateway_cache_{name} (\d+)$", page(address, "/metrics") or "")
    return int(found[1]) if found else 0


def cache_hits(address: str) -> int:
    """How many reads the cache of a gateway has answered."""
    return cache_metric(address, "hits_total")


class Watches:
    """Clients that each watch a prefix from the current revision on, on a connection of their own."""

    def __init__(self, address: str, prefix: str, count: int) -> None:
        self.address = address
        self.prefix = prefix
        self.start = revision(address)
        self.seen: list[list[int]] = [[] for _ in range(count)]  # The revisions of each client's events.
        self.written: list[int] = []
        self.cancellations: list[Message] = []
        self.has_ended = threading.Event()

    def __enter__(self) -> Self:
        for seen in self.seen:
            threading.Thread(target=self.follow, args=(seen,), daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.has_ended.set()

    def follow(self, seen: list[int]) -> None:
        """Watches, and resumes after the last event whenever the connection breaks."""
        keys = {"key": encoded(f"{self.prefix}/"), "range_end": encoded(f"{self.prefix}0")}
        while not self.has_ended.wait(RESUME_PAUSE):
            request = {"create_request": {**keys, "start_revision": seen[-1] + 1 if seen else self.start}}
            with contextlib.suppress(*BROKEN), post(self.address, "watch", request, {}, None) as response:
                for line in response:
                    result = json.loads(line).get("result", {})
                    if result.get("canceled"):
                        self.cancellations.append(result)
                        return
                    seen += [int(event["kv"]["mod_revision"]) for event in result.get("events", [])]

    def write(self) -> None:
        """Puts a key that all clients watch."""
        answer = call(self.address, "kv/put", key=encoded(f"{self.prefix}/{len(self.written)}"))
        self.written.append(int(answer["header"]["revision"]))

    def verify(self) -> None:
        """Writes once more, and demands that every client sees each write once and in order."""
        self.write()

        def have_arrived() -> bool:
            if self.cancellations:
                raise Bad(f"{self.address} has cancelled a watch: {self.cancellations[0]}")
            return all(self.written[-1] in seen for seen in self.seen)

        wait_for(have_arrived, START_MAX, f"a watch at {self.address} stood still", every=0.1)
        for seen in self.seen:
            if seen != self.written:
                raise Bad(f"a watch at {self.address} has seen the revisions {seen} instead of {self.written}")


def watch_after_expiry(address: str, seconds: float) -> None:
    """Waits until the last write to a quiet store has expired, and watches from its revision."""
    before = {"key": encoded("any"), "revision": revision(address) - 1}

    def has_expired() -> bool:
        with post(address, "kv/range", before, {}, START_MAX) as response:
            return b"compacted" in response.read()

    wait_for(has_expired, seconds, f"the history at {address} did not expire", every=1)
    with Watches(address, "quiet", 1) as watches:
        watches.verify()
