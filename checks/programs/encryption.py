"""Gateways that encrypt values, started by the commands of docs/etcd/encryption.md."""

import base64
import bisect
import contextlib
import itertools
import pathlib
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from harness.cluster import START_MAX, Bad, output, wait_for
from harness.json_client import call, encoded
from harness.manual import Manual, Run
from programs.etcd_suites import need

GATEWAYS = {"gateway-1": 2379, "gateway-2": 2380}
HEADINGS = (
    "Turn encryption on",
    "Give the keyring to other clients",
    "Encrypt the values that were there",
    "Rotate",
    "Check the values",
    "Recover the keyring",
)
COUNTER = encoded("/secrets/counter")
PLANTED = "planted-"  # Every encrypted value begins with this.
IN_THE_CLEAR = "written-in-the-clear"  # The page writes this before it turns encryption on.
CLIENTS = 6
ROTATION_PAUSE = 0.5  # Seconds.


@dataclass(frozen=True)
class Call:
    """An attempt to increment the counter."""

    begun: float
    ended: float
    number: int  # What the counter held after the call.
    has_written: bool


@contextlib.contextmanager
def rotating(synod: pathlib.Path, folders: Sequence[str]) -> Iterator[None]:
    """Rotates the keyring of these clients again and again, by the steps of the manual."""
    has_ended = threading.Event()

    def rotate() -> None:
        while not has_ended.wait(ROTATION_PAUSE):
            output([synod, "keyring", "rotate", "--without-shares", "--dir", folders[0]])
            with tempfile.TemporaryDirectory() as carried:
                output([synod, "keyring", "export", f"{carried}/copy", "--dir", folders[0]])
                for folder in folders[1:]:
                    output([synod, "keyring", "import", f"{carried}/copy", "--dir", folder])
            for folder in folders:
                output([synod, "keyring", "activate", "--dir", folder])

    with ThreadPoolExecutor(1) as pool:
        rotations = pool.submit(rotate)
        try:
            yield
        finally:
            has_ended.set()
        rotations.result()


def increment(address: str, until: float) -> list[Call]:
    """Increments the counter by comparing its value, until this time. A call that fails ends the check."""
    calls, known = [], 0
    while (begun := time.monotonic()) < until:
        answer = call(
            address,
            "kv/txn",
            compare=[{"key": COUNTER, "target": "VALUE", "value": encoded(f"{PLANTED}{known}")}],
            success=[{"request_put": {"key": COUNTER, "value": encoded(f"{PLANTED}{known + 1}")}}],
            failure=[{"request_range": {"key": COUNTER}}],
        )
        has_written = answer.get("succeeded", False)
        if has_written:
            number = known + 1
        else:
            value = answer["responses"][0]["response_range"]["kvs"][0]["value"]
            number = int(base64.b64decode(value).decode().removeprefix(PLANTED))
            if number == known:
                raise Bad(f"a comparison with {known} has failed, although the counter held that")
        calls.append(Call(begun, time.monotonic(), number, has_written))
        known = number
    return calls


def check_linearizable(calls: list[Call]) -> None:
    """The counter only grows, so its numbers give the only possible order of the calls. That has to fit their times."""
    written = sorted(it.number for it in calls if it.has_written)
    if written != list(range(1, max(it.number for it in calls) + 1)):
        raise Bad("a number was written twice, or was read although nobody has written it")
    calls = sorted(calls, key=lambda it: it.ended)
    ends = [it.ended for it in calls]
    highest = list(itertools.accumulate((it.number for it in calls), max, initial=-1))
    for later in calls:
        seen = highest[bisect.bisect_left(ends, later.begun)]
        if seen > later.number or (seen == later.number and later.has_written):
            raise Bad(f"{later} has begun after a call that saw {seen} had ended")


def memory_of(pid: int) -> Iterator[bytes]:
    """The writable memory of a process that this check has started, region by region."""
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for region in pathlib.Path(f"/proc/{pid}/maps").read_text(encoding="utf-8").splitlines():
            addresses, rights = region.split()[:2]
            first, end = (int(address, 16) for address in addresses.split("-"))
            # The process may give a region back meanwhile.
            with contextlib.suppress(OSError):
                for at in range(first, end if rights.startswith("rw") else first, 1 << 24):
                    memory.seek(at)
                    yield memory.read(min(end - at, (1 << 24) + len(IN_THE_CLEAR)))


def files_of(path: pathlib.Path) -> Iterator[bytes]:
    """The content of a file, or of all files below a folder."""
    for file in [path, *path.rglob("*")] if path.is_dir() else [path]:
        with contextlib.suppress(OSError):
            yield file.read_bytes()


def search_for_values(site: Manual) -> None:
    """No place has an encrypted value. Most have the plain one, which shows that the search can find a value."""
    site.shell("synod snapshot save full.snapshot --dir cluster/client")
    folder = pathlib.Path(site.path)
    places = {"the snapshot": files_of(folder / "full.snapshot")}
    for name in site.replicas():
        places[f"the folder of {name}"] = files_of(folder / "cluster" / name)
        places[f"the memory of {name}"] = memory_of(site.processes[name].pid)
    for place, contents in places.items():
        found = {text for content in contents for text in (PLANTED, IN_THE_CLEAR) if text.encode() in content}
        if found != {IN_THE_CLEAR}:
            site.run.failures.append(f"{place} has {sorted(found)}, and should have only {IN_THE_CLEAR}")
    site.run.failures += [f"{name} has logged a value" for name in site.lines if PLANTED in site.said(name)]


def encryption(run: Run, seconds: int = 20) -> None:
    """Follow the page on encryption, rotate under load while a replica lies, and search the replicas for the values.

    Clients of two gateways increment one counter by comparing its value. No call may fail, and the calls have to be
    linearizable. The search covers the replicas' folders, logs and memory, and a snapshot."""
    need("etcdctl", "Debian has it in the package etcd-client")
    with Manual(run, "etcd/encryption.md") as site:
        site.follow("Start a store")
        wait_for(lambda: all(map(site.is_healthy, GATEWAYS.values())), START_MAX, "a gateway was not healthy")
        for heading in HEADINGS:
            site.follow(heading)

        addresses = [site.address(port) for port in GATEWAYS.values()]
        call(addresses[0], "kv/put", key=COUNTER, value=encoded(f"{PLANTED}0"))
        folders = [f"{site.path}/cluster/{name}" for name in ("client", "client-2")]
        until = time.monotonic() + seconds
        with rotating(run.program("synod"), folders), ThreadPoolExecutor(CLIENTS) as pool:
            clients = [pool.submit(increment, addresses[number % 2], until) for number in range(CLIENTS)]
            calls = [it for client in clients for it in client.result()]
        check_linearizable(calls)
        site.shell("synod keyring check --dir cluster/client-2")
        run.report["calls"] = len(calls)
        run.report["increments"] = sum(it.has_written for it in calls)
        run.report["generations"] = site.shell("synod keyring show --dir cluster/client").count("/secrets/")

        search_for_values(site)
        run.failures += site.panics()
