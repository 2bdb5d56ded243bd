"""The largest calls that people make, to etcd and to a gateway: equal answers, and what each costs."""

import pathlib
import shutil
import time
from collections.abc import Sequence
from typing import Any

from harness.cluster import CannotTry, Cluster, Folder, output, say, usage
from programs.etcd_differential import start_etcd
from programs.etcd_suites import build_etcd, go, target

# In the order in which they need each other; checks/etcd/sizes/main.go makes them.
LEASE_CALLS = (
    "fill a lease",
    "list a fifth",
    "list all",
    "list a page",
    "list the last",
    "count",
    "compare, count",
    "keys of a lease",
    "revoke, watch",
    "compact",
)
# Each series meets a new store. A retention keeps all that is deleted, so together they would need over 20 GiB.
SERIES = (LEASE_CALLS, ("fill", "delete, watch"), ("fill values", "list values"))
QUOTA_GIB = 8
# Each of these is a single operation. If it outlasts the limit of every wait, it ends one view.
DELETIONS = ("revoke, watch", "delete, watch")
WAIT_LIMIT = 5  # Seconds: five view timeouts.


def etcd_sizes(run: Any, keys: int = 1_000_000, mebibytes: int = 1024) -> None:
    """Make very large calls to etcd and to a gateway, compare the answers, and measure the time.

    One replica gives wrong results. A deletion that takes longer than five view timeouts may cause one view change, and
    no other call may cause any. The gateway is measured with a tenth of the sizes, too. The default sizes need 16 GiB
    of memory. Under a retention a compaction removes nothing, so its time cannot be compared with etcd's."""
    if not shutil.which("go"):
        raise CannotTry("there is no Go to build etcd and its client")
    client, server = target(run) / "sizes", build_etcd(run)
    go(run.root / "checks/etcd", "build", "-o", client, "./sizes")
    run.report["calls"] = []
    for calls in SERIES:
        compare(run, client, server, calls, (keys, mebibytes))


def compare(run: Any, client: pathlib.Path, server: pathlib.Path, calls: Sequence[str], sizes: tuple[int, int]) -> None:
    """Makes a series of calls to both systems, and reports a row for each call."""
    tenth = measure_gateway(run, client, calls, (sizes[0] // 10, sizes[1] // 10))
    ours = measure_gateway(run, client, calls, sizes)
    with Folder(run) as folder:
        address = start_etcd(folder, server, "--quota-backend-bytes", str(QUOTA_GIB << 30))
        theirs = {call: measure([client, address, call, *sizes], folder, "etcd") for call in calls}
    for call in calls:
        (answer, seconds, processor), (expected, etcd_seconds, etcd_processor) = ours[call], theirs[call]
        row = {"call": call, "s at a tenth": tenth[call][1], "s": seconds, "etcd s": etcd_seconds}
        run.report["calls"].append({**row, "gateway cpu s": processor, "etcd cpu s": etcd_processor})
        if answer != expected:
            run.failures.append(f"{call}: the gateway answers {answer}, and etcd {expected}")


def measure_gateway(
    run: Any, client: pathlib.Path, calls: Sequence[str], sizes: tuple[int, int]
) -> dict[str, tuple[str, float, float]]:
    """Makes these calls to a new cluster."""
    measured = {}
    with Cluster(run, service="etcd", genesis=["--quota", f"{QUOTA_GIB}GiB"]) as cluster:
        cluster.lies[3] = "lying-replies"
        cluster.start_and_connect()
        address = cluster.start_gateway()
        for call in calls:
            view = cluster.view()
            measured[call] = measure([client, address, call, *sizes], cluster, "gateway")
            _, seconds, _ = measured[call]
            changes_max = 1 if call in DELETIONS and seconds > WAIT_LIMIT else 0
            if cluster.view() > view + changes_max:
                run.failures.append(f"{call}: the view has changed from {view} to {cluster.view()}")
    return measured


def measure(command: list[Any], folder: Folder, server: str) -> tuple[str, float, float]:
    """The summary of a call's answer, its seconds, and the seconds that this server has computed meanwhile."""
    process = folder.processes[server]
    begun, computed = time.monotonic(), usage(process)[0]
    answer = output([*command, server]).strip()
    seconds = round(time.monotonic() - begun, 2)
    say(f"{server}, {command[2]}: {seconds} s")
    return answer, seconds, round(usage(process)[0] - computed, 2)
