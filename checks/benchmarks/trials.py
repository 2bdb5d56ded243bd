"""The features that `bench-features` times. Each is written once, for all interfaces and for both stores.

A trial prepares what one call needs, and has the call timed. Only that call goes through the interface under test.
"""

import itertools
import random
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import cache
from typing import Any, NamedTuple

from benchmarks.interfaces import Call, Interface, RegistryGateway
from harness.cluster import Bad, Cluster, encrypt
from harness.json_client import call, encoded, revision

SMALL_BYTES = 90  # Also the size of each value in a range.
PUTS_MAX = 125  # The puts in one transaction of a preparation. Both stores allow 128.
PAGE_KEYS = 500  # Kubernetes lists in pages of this size.
LIFETIME = 3600  # Seconds for leases and for names in the registry, so that none ends during a run.
SECRET = "secret/"
PASSWORD = "sesame"


class Range(NamedTuple):
    """The keys below a prefix, and the first and the last revision that have written them."""

    prefix: str
    first: int
    last: int


class Store:
    """Prepares calls at etcd or at a gateway, in JSON."""

    def __init__(self, address: str, drawn: random.Random) -> None:
        self.address = address
        self.drawn = drawn
        self.numbers: Iterator[int] = itertools.count()
        # These prepare what no trial changes, so all samples and interfaces share their results.
        self.shared_key = cache(self.new_key)
        self.shared_range = cache(self.new_range)
        self.shared_lease = cache(self.new_lease)
        self.old_key = cache(self.overwritten_key)
        self.old_range = cache(self.overwritten_range)
        # The trials that share this range change its values, but not its keys.
        self.changing_range = cache(self.new_range)
        self.requires_logins = False

    def name(self, parent: str = "") -> str:
        """A key that has never been used."""
        return f"{parent}feature/{next(self.numbers):06}"

    def value(self, size: int) -> str:
        """A new value of so many bytes."""
        return self.drawn.randbytes(size).hex()[:size]

    def put(self, key: str, size: int) -> int:
        """Writes a value, and returns the revision."""
        return int(
            call(self.address, "kv/put", key=encoded(key), value=encoded(self.value(size)))["header"]["revision"]
        )

    def new_key(self, size: int, parent: str = "") -> str:
        """A key with a value of so many bytes."""
        key = self.name(parent)
        self.put(key, size)
        return key

    def fill(self, prefix: str, count: int, lease: int = 0) -> Range:
        """Writes so many keys below a prefix."""
        first = revision(self.address) + 1
        keys = [encoded(f"{prefix}{number:08}") for number in range(count)]
        puts = [
            {"request_put": {"key": key, "value": encoded(self.value(SMALL_BYTES)), "lease": lease}} for key in keys
        ]
        for start in range(0, count, PUTS_MAX):
            call(self.address, "kv/txn", success=puts[start : start + PUTS_MAX])
        return Range(prefix, first, revision(self.address))

    def new_range(self, count: int, parent: str = "") -> Range:
        """So many keys below a new prefix."""
        return self.fill(f"{self.name(parent)}/", count)

    def new_lease(self, count: int) -> tuple[int, str]:
        """A lease with so many keys, and their prefix."""
        lease = int(call(self.address, "lease/grant", TTL=LIFETIME)["ID"])
        return lease, self.fill(f"{self.name()}/", count, lease).prefix

    def overwritten_key(self, size: int) -> tuple[str, int]:
        """A key, and the last revision at which it had a value of so many bytes."""
        key = self.name()
        written = self.put(key, size)
        self.put(key, 1)
        return key, written

    def overwritten_range(self, count: int) -> Range:
        """A range as it was before all its keys were written again, and one more was added."""
        old = self.new_range(count)
        self.fill(old.prefix, count + 1)
        return old

    def require_logins(self) -> None:
        """Refuses all later calls without a login, and so all later preparations."""
        if self.requires_logins:
            return
        call(self.address, "auth/user/add", name="root", password=PASSWORD)
        call(self.address, "auth/role/add", name="root")
        call(self.address, "auth/user/grant", user="root", role="root")
        self.enable_authentication()
        self.requires_logins = True

    def enable_authentication(self) -> None:
        """Switches authentication on, once the user root exists."""
        call(self.address, "auth/enable")


class SynodStore(Store):
    """A gateway with its cluster."""

    def __init__(self, cluster: Cluster, drawn: random.Random) -> None:
        super().__init__(cluster.start_gateway(), drawn)
        self.cluster = cluster
        self.has_secret = False

    def encrypt(self) -> None:
        """Encrypts the values below the prefix `SECRET` from now on."""
        if not self.has_secret:
            encrypt(self.cluster.synod, SECRET, self.cluster.clients)
            self.has_secret = True

    def enable_authentication(self) -> None:
        self.cluster.decide("auth", "enable")


class Registry(Store):
    """Prepares calls at the gateway of the example `registry`, whose names take the place of keys."""

    def put(self, key: str, size: int) -> int:
        # The query that follows shows whether this has worked. The registry has no revisions.
        RegistryGateway(self.address).time(Call("command", key, self.value(size), count=LIFETIME))
        return 0


@dataclass(frozen=True)
class Trial:
    """One feature in one size, through one interface of one store."""

    store: Store
    interface: Interface
    operation: str
    size: int
    parent: str = ""  # What all keys begin with.

    def time(self, expected: int | range, key: str = "", **arguments: Any) -> float:
        """The seconds of a call that has to return this amount."""
        seconds, amount = self.interface.time(Call(self.operation, key, **arguments))
        if amount not in (expected if isinstance(expected, range) else [expected]):
            raise Bad(f"`{self.operation}` has returned {amount} instead of {expected}")
        return seconds

    def get_again(self) -> float:
        return self.time(self.size, self.store.shared_key(self.size, self.parent))

    def get_new(self) -> float:
        return self.time(self.size, self.store.new_key(self.size, self.parent))

    def get_old(self) -> float:
        key, written = self.store.old_key(self.size)
        return self.time(self.size, key, revision=written)

    def put(self) -> float:
        return self.time(1, self.store.name(self.parent), value=self.store.value(self.size))

    def swap(self) -> float:
        key = self.store.name(self.parent)
        written = self.store.put(key, SMALL_BYTES)
        return self.time(1, key, value=self.store.value(self.size), revision=written)

    def delete(self) -> float:
        return self.time(1, self.store.new_key(self.size))

    def write_range(self) -> float:
        return self.time(self.size, f"{self.store.name()}/", value=self.store.value(SMALL_BYTES), count=self.size)

    def read_range(self) -> float:
        return self.time(self.size, self.store.shared_range(self.size, self.parent).prefix)

    def read_changed_range(self) -> float:
        """Reads a range after a put into it, so that no earlier answer can be repeated."""
        prefix = self.store.changing_range(self.size).prefix
        self.store.fill(prefix, 1)
        return self.time(self.size, prefix, count=PAGE_KEYS)

    def list_old(self) -> float:
        old = self.store.old_range(self.size)
        return self.time(self.size, old.prefix, revision=old.last)

    def delete_range(self) -> float:
        return self.time(self.size, self.store.new_range(self.size).prefix)

    def event(self) -> float:
        return self.time(self.size, self.store.name(), value=self.store.value(self.size))

    def read_changes(self) -> float:
        written = self.store.shared_range(self.size, self.parent)
        return self.time(self.size, written.prefix, revision=written.first, count=self.size)

    def grant(self) -> float:
        return self.time(LIFETIME, count=LIFETIME)

    def renew(self) -> float:
        lease, _ = self.store.shared_lease(self.size)
        return self.time(LIFETIME, lease=lease)

    def revoke(self) -> float:
        lease, prefix = self.store.new_lease(self.size)
        seconds = self.time(1, lease=lease)
        if call(self.store.address, "kv/range", **Call("list", prefix).keys(), limit=1).get("kvs"):
            raise Bad("a key has outlived its lease")
        return seconds

    def lock(self) -> float:
        lease, _ = self.store.shared_lease(0)
        return self.time(1, self.store.name(), value=self.store.value(SMALL_BYTES), lease=lease)

    def login(self) -> float:
        self.store.require_logins()
        return self.time(1, "root", value=PASSWORD)

    def snapshot(self) -> float:
        self.store.shared_range(self.size, self.parent)
        # A store that has not changed could hand out its last snapshot again.
        self.store.new_key(SMALL_BYTES)
        return self.time(range(self.size * SMALL_BYTES, sys.maxsize))

    def command(self) -> float:
        return self.time(1, self.store.name(), value=self.store.value(self.size), count=LIFETIME)


class Feature(NamedTuple):
    """A row of the matrix."""

    name: str
    operation: str
    unit: str  # What its sizes count; nothing if it has only one size.
    trial: Callable[[Trial], float]
    parent: str = ""


# The order matters. Snapshots come first, while the store has nothing but their keys. Encryption and logins come last,
# because they change the store for all later calls.
FEATURES = (
    Feature("snapshot", "snapshot", "keys", Trial.snapshot),
    Feature("get again", "get", "bytes", Trial.get_again),
    Feature("get after a put", "get", "bytes", Trial.get_new),
    Feature("get, old revision", "get_at", "bytes", Trial.get_old),
    Feature("put", "put", "bytes", Trial.put),
    Feature("compare and put", "swap", "bytes", Trial.swap),
    Feature("transaction", "transaction", "puts", Trial.write_range),
    Feature("delete", "delete", "bytes", Trial.delete),
    Feature("list again", "list", "keys", Trial.read_range),
    Feature("list after a put", "list", "keys", Trial.read_changed_range),
    Feature("list in pages", "list_pages", "keys", Trial.read_changed_range),
    Feature("list, old revision", "list_at", "keys", Trial.list_old),
    Feature("count again", "count", "keys", Trial.read_range),
    Feature("count after a put", "count", "keys", Trial.read_changed_range),
    Feature("watch, put to event", "event", "bytes", Trial.event),
    Feature("watch, catch up", "catch_up", "keys", Trial.read_changes),
    Feature("delete a range", "delete_range", "keys", Trial.delete_range),
    Feature("lease, grant", "grant", "", Trial.grant),
    Feature("lease, renew", "renew", "keys", Trial.renew),
    Feature("lease, revoke", "revoke", "keys", Trial.revoke),
    Feature("lock and unlock", "lock", "", Trial.lock),
    Feature("campaign and resign", "elect", "", Trial.lock),
    Feature("import", "load", "keys", Trial.write_range),
    Feature("proof, make", "prove", "keys", Trial.read_range),
    Feature("proof, verify", "verify", "keys", Trial.read_range),
    Feature("history", "history", "keys", Trial.read_changes),
    Feature("service, command", "command", "bytes", Trial.command),
    Feature("service, idempotent", "command_once", "bytes", Trial.command),
    Feature("service, receipt", "command_with_receipt", "bytes", Trial.command),
    Feature("service, query", "query", "bytes", Trial.get_again),
    Feature("encrypted get", "get", "bytes", Trial.get_new, SECRET),
    Feature("encrypted put", "put", "bytes", Trial.put, SECRET),
    Feature("encrypted list", "list", "keys", Trial.read_range, SECRET),
    Feature("login", "login", "", Trial.login),
)
