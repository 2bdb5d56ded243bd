"""The same reads again and again at etcd and at a gateway, so that the gateway's cache answers them.

Both stores get the same changes in the same order, so their revisions are equal, too. All reads are repeated after each
change. They are made at once, because a gateway does not cache the read of one key while it has no other read.
"""

import collections
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from harness.cluster import START_MAX, Bad, Cluster, wait_for
from harness.json_client import Message, attempt, cache_hits, comparable, encoded, prefixed

PREFIXES = ("a/", "b/")
KEYS = [f"{prefix}{number}" for prefix in PREFIXES for number in range(4)]
READERS = 8  # Reads that are under way at once.
WRITES = 30  # Changes of each of the kinds that take no time.
RARE = 4  # Changes of each of the other kinds.
SHORT_TTL, LONG_TTL = 3, 3600  # Seconds.
ROOT, USER = "root", "reader"  # Each has a role and a password of its name.


def reads_of(prefix: str) -> list[Message]:
    """Reads of all shapes, without those whose answers the manual says to differ from etcd's."""
    shapes: list[Message] = [
        {},
        {"serializable": True},
        {"count_only": True},
        {"keys_only": True},
        {"keys_only": True, "limit": 2},
        {"limit": 3},
        {"sort_order": "DESCEND", "sort_target": "MOD"},
        {"sort_order": "DESCEND", "sort_target": "KEY", "limit": 2},
        {"min_mod_revision": WRITES},
        {"max_create_revision": WRITES},
    ]
    part = {"key": encoded(f"{prefix}1"), "range_end": encoded(f"{prefix}3")}
    singles = [{"key": encoded(key)} for key in KEYS if key.startswith(prefix)]
    return [*(prefixed(prefix) | shape for shape in shapes), part, *singles]


READS = [read for prefix in PREFIXES for read in reads_of(prefix)]


class Pair:
    """etcd and a gateway, which are told and asked the same."""

    def __init__(self, cluster: Cluster, gateway: str, etcd: str, pool: ThreadPoolExecutor) -> None:
        self.cluster, self.gateway, self.etcd, self.pool = cluster, gateway, etcd, pool
        self.random = cluster.run.random
        self.tokens: dict[tuple[str, str], str] = {}  # By the server and the user.
        self.revision = 1
        self.leases = 0
        self.reads = 0
        self.hits: collections.Counter[str] = collections.Counter()  # In the first reads after each kind of change.

    def tell_one(self, server: str, path: str, **request: object) -> Message:
        """The answer of one server to a call that has to succeed."""
        answer = attempt(server, path, request, self.tokens.get((server, ROOT)))
        if "header" not in answer:
            raise Bad(f"{server} answers {path} {request} with {answer}")
        return answer

    def tell(self, path: str, **request: object) -> None:
        """Makes a call at both servers."""
        for server in (self.etcd, self.gateway):
            self.tell_one(server, path, **request)

    def read(self, server: str, request: Message) -> Message:
        """What a server answers to a read."""
        answer = comparable(attempt(server, "kv/range", request, self.tokens.get((server, USER))))
        if request.get("keys_only"):
            # etcd leaves the leases out since 3.7.
            for pair in answer.get("kvs", []):
                pair.pop("lease", None)
        return answer

    def compare(self, occasion: str) -> int:
        """Makes all reads at both servers, and returns how many of them the cache has answered."""
        before = cache_hits(self.gateway)
        reads = self.random.sample(READS, len(READS))
        ours = list(self.pool.map(lambda read: self.read(self.gateway, read), reads))
        theirs = list(self.pool.map(lambda read: self.read(self.etcd, read), reads))
        for read, our, their in zip(reads, ours, theirs):
            if our != their:
                raise Bad(f"{occasion}, the repeated read {read} differs\netcd:    {their}\ngateway: {our}")
            if "header" in their:
                self.revision = int(their["header"]["revision"])
        self.reads += len(reads)
        return cache_hits(self.gateway) - before

    def warm(self) -> None:
        """Repeats the reads until the cache answers some of them. It may be pausing."""
        wait_for(lambda: self.compare("without a change"), START_MAX, "the cache had no hits", every=0.1)

    def change(self, kind: str, make: Callable[[], object]) -> None:
        """Makes a change of which the cache has to learn, and repeats the reads."""
        make()
        hits = self.compare(f"after {kind}")
        self.hits[kind] += hits
        if not hits:
            self.warm()

    def drawn_put(self, key: str | None = None) -> Message:
        """A put of a new value."""
        return {"key": encoded(key or self.random.choice(KEYS)), "value": encoded(str(self.random.getrandbits(32)))}

    def put(self) -> None:
        """Writes up to three times, so that one round has several changes, also of the same key."""
        for _ in range(self.random.randint(1, 3)):
            self.tell("kv/put", **self.drawn_put())

    def delete(self) -> None:
        """Deletes a key or a range, which may be empty."""
        first, end = sorted(self.random.sample(KEYS, 2))
        self.tell("kv/deleterange", key=encoded(first), range_end=encoded(self.random.choice(("", end))))

    def transact(self) -> None:
        """Changes several keys in one revision. It writes only one, so that an order by revision has no ties."""
        deleted, written = self.random.sample(KEYS, 2)
        operations = [{"request_put": self.drawn_put(written)}, {"request_delete_range": {"key": encoded(deleted)}}]
        self.tell("kv/txn", success=operations)

    def compact(self, writes: int) -> None:
        """Writes so often, and compacts all. After more than one write, the changes that the cache lacks are gone."""
        for _ in range(writes):
            self.tell("kv/put", **self.drawn_put())
        self.tell("kv/compaction", revision=self.revision + writes)

    def lend(self, seconds: int) -> None:
        """Gives a key of each prefix a new lease."""
        self.leases += 1
        puts = [self.drawn_put(f"{prefix}1") for prefix in PREFIXES]
        for server in (self.etcd, self.gateway):
            self.tell_one(server, "lease/grant", ID=self.leases, TTL=seconds)
            for put in puts:
                self.tell_one(server, "kv/put", **put, lease=self.leases)

    def expire(self) -> None:
        """Has the cache read keys with a short lease, and waits until both servers have deleted them."""
        self.lend(SHORT_TTL)
        # The lease may end at any time from now on, so these answers are not compared.
        list(self.pool.map(lambda read: self.read(self.gateway, read), READS))

        def have_expired() -> bool:
            # A transaction passes the cache by, which so learns nothing before the reads that are compared.
            is_absent = {"key": encoded(f"{PREFIXES[0]}1"), "target": "VERSION", "version": 0}
            answers = [self.tell_one(server, "kv/txn", compare=[is_absent]) for server in (self.etcd, self.gateway)]
            return all(answer.get("succeeded") for answer in answers)

        wait_for(have_expired, START_MAX, "a lease did not expire", every=0.1)

    def require_logins(self) -> None:
        """Adds a user who may read all prefixes, and who makes the reads from now on."""
        for name in (ROOT, USER):
            self.tell("auth/user/add", name=name, password=name)
            self.tell("auth/role/add", name=name)
            self.tell("auth/user/grant", user=name, role=name)
        for prefix in PREFIXES:
            self.permit(prefix)
        self.tell_one(self.etcd, "auth/enable")
        self.cluster.decide("auth", "enable")
        for server in (self.etcd, self.gateway):
            for name in (USER, ROOT):
                login = self.tell_one(server, "auth/authenticate", name=name, password=name)
                self.tokens[server, name] = login["token"]

    def permit(self, prefix: str) -> None:
        """Lets the user read a prefix."""
        self.tell("auth/role/grant", name=USER, perm={"permType": "READ", **prefixed(prefix)})

    def forbid(self, prefix: str) -> None:
        """Takes a prefix from the user, and writes what the user must not see."""
        self.tell("auth/role/revoke", role=USER, **prefixed(prefix))
        self.tell("kv/put", **self.drawn_put(f"{prefix}0"))


def change_keys(pair: Pair) -> None:
    """Changes keys in all the ways that there are, in a random order."""
    changes: list[tuple[str, Callable[[], object]]] = []
    changes += WRITES * [("puts", pair.put), ("deletions", pair.delete), ("transactions", pair.transact)]
    changes += RARE * [("compactions", lambda: pair.compact(1)), ("compactions", lambda: pair.compact(3))]
    changes += [("expiries", pair.expire)] * (RARE // 2)
    for kind, make in pair.random.sample(changes, len(changes)):
        pair.change(kind, make)
    for _ in range(RARE):
        pair.change("puts", lambda: pair.lend(LONG_TTL))
        pair.change("revocations", lambda: pair.tell("lease/revoke", ID=pair.leases))


def change_rights(pair: Pair) -> None:
    """Takes each prefix and then the role from the user, and gives them back."""
    pair.require_logins()
    for prefix in PREFIXES:
        pair.warm()
        pair.forbid(prefix)
        pair.compare("after the loss of a permission")
        pair.warm()
        pair.permit(prefix)
        pair.hits["rights"] += pair.compare("after the return of a permission")
    pair.warm()
    pair.tell("auth/user/revoke", name=USER, role=USER)
    pair.compare("after the loss of a role")
    pair.tell("auth/user/grant", user=USER, role=USER)
    pair.warm()


def compare_repetitions(cluster: Cluster, gateway: str, etcd: str) -> dict[str, int]:
    """Compares two empty stores. Returns the number of reads, and the hits right after each kind of change."""
    with ThreadPoolExecutor(READERS) as pool:
        pair = Pair(cluster, gateway, etcd, pool)
        pair.warm()
        change_keys(pair)
        change_rights(pair)
    # A cache that dropped its keys at some kind of change would give right answers, and leave that kind untested.
    for kind in ("puts", "deletions", "transactions"):
        if not pair.hits[kind]:
            raise Bad(f"the cache had no hits right after {kind}")
    return {"reads": pair.reads, "from the cache": cache_hits(gateway), **dict(sorted(pair.hits.items()))}
