"""Readers and writers at a gateway with a cache and at one without, and the judges of their calls.

Writers overwrite the busy keys all the time. The quiet keys change only when the check changes them, so a cache that
has missed such a change stays wrong about them.
"""

import bisect
import collections
import itertools
import threading
import time
import uuid
from collections.abc import Iterable, Iterator, Mapping, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from typing import Self

from harness.cluster import Bad, busy, wait_for
from harness.json_client import BROKEN, Message, attempt, cache_hits, comparable, encoded, prefixed
from harness.operated import PATIENCE, require

CACHED, UNCACHED, OTHER = "cached", "uncached", "other"  # The gateways. The last one has a key of its own.
BUSY, QUIET = "/cache/busy/", "/cache/quiet/"
BUSY_KEYS = [encoded(f"{BUSY}{number}") for number in range(3)]
QUIET_NAMES = ("changed", "created", "deleted")
BUSY_READS: list[Message] = [prefixed(BUSY), *({"key": key} for key in BUSY_KEYS)]
QUIET_LISTS = [prefixed(QUIET) | shape for shape in ({}, {"count_only": True}, {"keys_only": True})]
QUIET_READS: list[Message] = [*QUIET_LISTS, *({"key": encoded(f"{QUIET}{name}")} for name in QUIET_NAMES)]
READS = BUSY_READS + QUIET_READS
READERS = {CACHED: 6, UNCACHED: 2}
WARM = 20  # Hits after which a cache counts as warm. On a busy machine it pauses after few rounds.
CALL_MAX = 3  # Seconds after which a client gives a call up.
PAUSE = 0.02  # Seconds after a write or a failed call, which bound the load.
# Slow rounds pause the cache. So after a call of so many seconds, a client rests so many times as long as it has taken.
SLOW, RELIEF = 0.04, 5


@dataclass(frozen=True)
class Call:
    """A read or a put."""

    gateway: str
    request: Message
    begun: float
    ended: float
    answer: Message  # It is empty if there was none.

    def is_read(self) -> bool:
        """Whether it is no put."""
        return "value" not in self.request

    def is_served(self) -> bool:
        """Whether it was answered, and not refused."""
        return "header" in self.answer

    def versions(self) -> dict[str, tuple[int, str]]:
        """The revision and the value that it shows for each busy key that it is about. An absent key has revision 0."""
        if not self.is_read():
            return {self.request["key"]: (int(self.answer["header"]["revision"]), self.request["value"])}
        if self.request not in BUSY_READS:
            return {}
        asked = BUSY_KEYS if "range_end" in self.request else [self.request["key"]]
        found = {pair["key"]: (int(pair["mod_revision"]), pair["value"]) for pair in self.answer.get("kvs", [])}
        return dict.fromkeys(asked, (0, "")) | found


class Load:
    """Readers at the two gateways that are compared, and a writer at each gateway. They go on after any failure."""

    def __init__(self, gateways: Mapping[str, str], reader: str | None = None, writer: str | None = None) -> None:
        """`reader` and `writer` are tokens. They do not hold at the other gateway, which then has no writer."""
        self.gateways, self.reader, self.writer = gateways, reader, writer
        self.calls: list[Call] = []
        self.has_ended = threading.Event()
        self.pool = ThreadPoolExecutor(sum(READERS.values()) + len(gateways))
        self.clients: list[Future[None]] = []

    def __enter__(self) -> Self:
        for gateway, count in READERS.items():
            for first in range(count):
                reads = itertools.islice(itertools.cycle(READS), first, None)
                self.clients.append(self.pool.submit(self.ask, gateway, "kv/range", reads, self.reader))
        for gateway in READERS if self.writer else self.gateways:
            puts = ({"key": key, "value": encoded(uuid.uuid4().hex)} for key in itertools.cycle(BUSY_KEYS))
            self.clients.append(self.pool.submit(self.ask, gateway, "kv/put", puts, self.writer))
        return self

    def __exit__(self, *_: object) -> None:
        self.has_ended.set()
        self.pool.shutdown()
        for client in self.clients:
            client.result()

    def ask(self, gateway: str, path: str, requests: Iterator[Message], token: str | None) -> None:
        """Makes one call after the other until the load ends."""
        while not self.has_ended.is_set():
            request, begun = next(requests), time.monotonic()
            try:
                answer = comparable(attempt(self.gateways[gateway], path, request, token, CALL_MAX))
            except BROKEN:
                answer = {}
            call = Call(gateway, request, begun, time.monotonic(), answer)
            self.calls.append(call)
            seconds = call.ended - call.begun
            if seconds > SLOW:
                self.has_ended.wait(min(RELIEF * seconds, CALL_MAX))
            elif not (call.is_read() and call.is_served()):
                self.has_ended.wait(PAUSE)

    def warm(self) -> None:
        """Waits until a write was acknowledged, and the hits of the cache have grown."""
        address, begun = self.gateways[CACHED], time.monotonic()

        def has_written() -> bool:
            return any(call.is_served() and not call.is_read() for call in self.since(begun))

        wait_for(has_written, PATIENCE, "no write was acknowledged", every=0.05)
        # This comes last, so that the cache has had hits just before the event.
        before = cache_hits(address)
        complaint = f"the cache did not get warm at a {busy()}"
        wait_for(lambda: cache_hits(address) >= before + WARM, PATIENCE, complaint, every=0.05)

    def serve_all(self) -> None:
        """Waits until both gateways have served each read."""

        def have_served_all() -> bool:
            return covers_all_reads(call for call in self.calls if call.is_read() and call.is_served())

        wait_for(have_served_all, PATIENCE, "not all reads were served", every=0.05)

    def since(self, moment: float) -> list[Call]:
        """The calls that have begun after a moment, and have ended."""
        return [call for call in self.calls if call.begun > moment]

    def until(self, moment: float) -> list[Call]:
        """The calls that have ended before a moment."""
        return [call for call in self.calls if call.ended < moment]

    def expect_refusals(self, moment: float, reason: str) -> int:
        """No read may be served that has begun after a moment. Returns the number of those reads.

        It waits until both gateways have refused each read for this reason."""

        def have_refused_all() -> bool:
            reads = [call for call in self.since(moment) if call.is_read()]
            if served := next((call for call in reads if call.is_served()), None):
                raise Bad(f"a read was served that had to be refused with `{reason}`: {served}")
            return covers_all_reads(call for call in reads if reason in (call.answer.get("message") or ""))

        try:
            wait_for(have_refused_all, PATIENCE, f"not all reads were refused with `{reason}`", every=0.05)
        except Bad as error:
            answers = collections.Counter((call.gateway, call.answer.get("message")) for call in self.since(moment))
            raise Bad(f"{error}; the answers were {dict(answers)}") from None
        return sum(call.is_read() for call in self.since(moment))


def covers_all_reads(reads: Iterable[Call]) -> bool:
    """Whether each read at each of the two gateways is among these."""
    return len({(call.gateway, READS.index(call.request)) for call in reads}) == len(READERS) * len(READS)


def check_order(seen: Sequence[tuple[Call, int]]) -> None:
    """No call may show a lower revision than a call that had ended before it began."""
    seen = sorted(seen, key=lambda it: it[0].ended)
    ends = [call.ended for call, _ in seen]
    highest = list(itertools.accumulate((revision for _, revision in seen), max, initial=0))
    for call, revision in seen:
        known = highest[bisect.bisect_left(ends, call.begun)]
        if revision < known:
            raise Bad(f"{call} shows the revision {revision}, although an earlier call had shown {known}")


def check_linearizable(calls: Iterable[Call]) -> None:
    """The revisions give the only possible order of the calls. It has to fit their times, and their values."""
    served = [call for call in calls if call.is_served()]
    check_order([(call, int(call.answer["header"]["revision"])) for call in served])
    by_key: dict[str, list[tuple[Call, int]]] = collections.defaultdict(list)
    values: dict[tuple[str, int], str] = {}
    for call in served:
        for key, (revision, value) in call.versions().items():
            by_key[key].append((call, revision))
            if values.setdefault((key, revision), value) != value:
                raise Bad(f"{call} shows another value for the revision {revision} than another call")
    for seen in by_key.values():
        check_order(seen)
        check_headers(seen)


def check_headers(seen: Sequence[tuple[Call, int]]) -> None:
    """Each call has to show the version that a key had at the revision in its header, from which a watch goes on."""
    revisions = sorted({0, *(revision for _, revision in seen)})
    for call, revision in seen:
        newest = revisions[bisect.bisect_right(revisions, int(call.answer["header"]["revision"])) - 1]
        if revision != newest:
            raise Bad(f"{call} shows the version of the revision {revision} instead of {newest}")


def check_quiet(calls: Iterable[Call]) -> None:
    """Each read of quiet keys has to find what the gateway without a cache finds. They must not change meanwhile."""
    served = [call for call in calls if call.is_served()]
    for read in QUIET_READS:
        answers = [(call.gateway, call.answer | {"header": None}) for call in served if call.request == read]
        require({gateway for gateway, _ in answers} == set(READERS), f"not both gateways have served {read}")
        expected = next(answer for gateway, answer in answers if gateway == UNCACHED)
        for gateway, answer in answers:
            if answer != expected:
                raise Bad(f"the {gateway} gateway answers {read} with {answer}, and the uncached one with {expected}")
