"""The judges of `checks/run cache` condemn what a wrong cache would answer."""

import unittest

from harness.cluster import Bad
from harness.json_client import Message
from operating.cache_load import (
    BUSY_KEYS,
    CACHED,
    QUIET_READS,
    READERS,
    UNCACHED,
    Call,
    check_linearizable,
    check_quiet,
)

KEY = BUSY_KEYS[0]


def put(begun: float, revision: int, value: str) -> Call:
    """A put that takes a second."""
    return Call(UNCACHED, {"key": KEY, "value": value}, begun, begun + 1, {"header": {"revision": revision}})


def get(begun: float, revision: int, *versions: tuple[int, str]) -> Call:
    """A read that takes a second, and is answered at a revision."""
    pairs = [{"key": KEY, "mod_revision": written, "value": value} for written, value in versions]
    return Call(CACHED, {"key": KEY}, begun, begun + 1, {"header": {"revision": revision}, "kvs": pairs})


def quiet(gateway: str, answer: Message) -> list[Call]:
    """All reads of quiet keys, with one answer."""
    return [Call(gateway, read, 0, 1, {"header": {"revision": 1}, **answer}) for read in QUIET_READS]


class Linearizability(unittest.TestCase):
    def test_a_read_during_a_write_may_find_either_value(self) -> None:
        check_linearizable([put(0, 2, "a"), put(2, 3, "b"), get(2.1, 3, (3, "b")), get(2.2, 2, (2, "a"))])

    def test_a_read_after_a_write_must_find_it(self) -> None:
        for read in (get(4, 3, (2, "a")), get(4, 3), get(4, 2, (3, "b"))):
            self.assertRaises(Bad, check_linearizable, [put(0, 2, "a"), put(2, 3, "b"), read])

    def test_a_read_must_show_the_version_of_its_header(self) -> None:
        for read in (get(2.1, 3, (2, "a")), get(2.1, 2, (3, "b"))):
            self.assertRaises(Bad, check_linearizable, [put(0, 2, "a"), put(2, 3, "b"), read])

    def test_a_revision_has_one_value(self) -> None:
        self.assertRaises(Bad, check_linearizable, [put(0, 2, "a"), get(2, 2, (2, "lost"))])


class QuietKeys(unittest.TestCase):
    def test_both_gateways_must_find_the_same(self) -> None:
        check_quiet([call for gateway in READERS for call in quiet(gateway, {"count": 1})])
        self.assertRaises(Bad, check_quiet, quiet(CACHED, {"count": 2}) + quiet(UNCACHED, {"count": 1}))

    def test_both_gateways_must_have_answered(self) -> None:
        self.assertRaises(Bad, check_quiet, quiet(UNCACHED, {"count": 1}))
