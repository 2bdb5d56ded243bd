"""Makes a cluster old: much history and many deleted keys beside few current ones."""

from harness.cluster import MIB, Cluster, say
from harness.json_client import call, encoded

LIVE_KEYS, VALUE_BYTES = 4000, 4096  # These keys are overwritten in turn, as Kubernetes does with its objects.
FIRST_LIVE, FIRST_DELETED = 20_000_000, 30_000_000  # The numbers of the keys, which no load of `synod bench` reaches.
PUTS_AT_ONCE = 40_000
DELETED_PER_GIB = 500_000


def key(number: int) -> str:
    """The key that `Cluster.fill` writes for this number."""
    return f"bench-{number:08}"


def age(cluster: Cluster, gateway: str, mebibytes: range) -> None:
    """Takes the history from the first of these sizes to their end, with deletions in proportion, and compacts."""
    say(f"ageing the cluster to {mebibytes.stop} MiB of history")
    puts = range(mebibytes.start * MIB // VALUE_BYTES, mebibytes.stop * MIB // VALUE_BYTES)
    for first in puts[::PUTS_AT_ONCE]:
        numbers = range(first, min(first + PUTS_AT_ONCE, puts.stop))
        cluster.fill((FIRST_LIVE + number % LIVE_KEYS for number in numbers), VALUE_BYTES)
    deleted = range(*(FIRST_DELETED + size * DELETED_PER_GIB // 1024 for size in (mebibytes.start, mebibytes.stop)))
    for first in deleted[::PUTS_AT_ONCE]:
        numbers = range(first, min(first + PUTS_AT_ONCE, deleted.stop))
        cluster.fill(numbers, 16)
        call(gateway, "kv/deleterange", key=encoded(key(numbers.start)), range_end=encoded(key(numbers.stop)))
    # A gateway that compacts by itself cannot have reached the revision of a new write.
    written = call(gateway, "kv/put", key=encoded("aged"))
    call(gateway, "kv/compaction", revision=written["header"]["revision"])
