"""Gateways that encrypt values: a trial with a liar, a stranger and a thief, and docs/etcd/encryption.md."""

import base64
import bisect
import contextlib
import itertools
import json
import pathlib
import re
import shutil
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial

from harness.cluster import START_MAX, Bad, chosen, encrypt, fingerprint, free_ports, output, page, wait_for
from harness.json_client import cache_hits, call, encoded, post
from harness.manual import Manual, Run
from harness.operated import FOUNDERS, Site, flowed, require
from programs.etcd_suites import need

PREFIX = "/secrets/"
COUNTER = encoded(f"{PREFIX}counter")
BEFORE, AFTER = f"{PREFIX}before", f"{PREFIX}after"  # One is written before the thief is shut out, and one after that.
PLANTED = "planted-"  # Every encrypted value begins with this.
IN_THE_CLEAR = "written-in-the-clear"  # The trial writes this before it turns encryption on.
CLIENTS = 6
ONLOOKERS = 4  # They only read, and all at one gateway, so that its cache answers them.
REPLICAS = tuple(f"replica-{number}" for number in range(4))
# The folders of clients. All but the owner have a gateway, and the stranger never gets a secret.
OWNER, STOLEN, STRANGER = "cluster/client", "cluster/client-4", "cluster/client-5"
READERS = ("cluster/client-2", "cluster/client-3")
NO_READER, CANNOT_DECRYPT = 78, 4  # Exit codes of `synod kv`.


@dataclass(frozen=True)
class Call:
    """A read of the counter, or an attempt to increment it."""

    begun: float
    ended: float
    number: int  # What the counter held after the call.
    has_written: bool


@contextlib.contextmanager
def rotating(synod: pathlib.Path, owner: str) -> Iterator[None]:
    """Rotates the secrets of this owner again and again, and at least once. Each rotation takes some seconds."""
    has_ended = threading.Event()

    def rotate() -> None:
        while True:
            output([synod, "keyring", "rotate", "--dir", owner])
            if has_ended.is_set():
                return

    with ThreadPoolExecutor(1) as pool:
        rotations = pool.submit(rotate)
        try:
            yield
        finally:
            has_ended.set()
        rotations.result()


def increment(address: str, has_ended: threading.Event) -> list[Call]:
    """Increments the counter by comparing its value, until the event. A call that fails ends the check."""
    calls, known = [], 0
    while not has_ended.is_set():
        begun = time.monotonic()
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
            number = number_in(answer["responses"][0]["response_range"]["kvs"][0]["value"])
            if number == known:
                raise Bad(f"a comparison with {known} has failed, although the counter held that")
        calls.append(Call(begun, time.monotonic(), number, has_written))
        known = number
    return calls


def look_on(address: str, has_ended: threading.Event) -> list[Call]:
    """Reads the counter until the event. A call that fails ends the check."""
    calls = []
    while not has_ended.is_set():
        begun = time.monotonic()
        value = call(address, "kv/range", key=COUNTER)["kvs"][0]["value"]
        calls.append(Call(begun, time.monotonic(), number_in(value), has_written=False))
    return calls


def number_in(value: str) -> int:
    """The number that a value of the counter stands for."""
    return int(base64.b64decode(value).decode().removeprefix(PLANTED))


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


def search_for_values(site: Site) -> None:
    """No place has an encrypted value. Most have the plain one, which shows that the search can find a value."""
    places = {"the snapshot": files_of(site.root / "full.snapshot")}
    for name in REPLICAS:
        places[f"the folder of {name}"] = files_of(site.root / "cluster" / name)
        places[f"the memory of {name}"] = memory_of(site.processes[name].pid)
    for place, contents in places.items():
        found = {text for content in contents for text in (PLANTED, IN_THE_CLEAR) if text.encode() in content}
        if found != {IN_THE_CLEAR}:
            site.run.failures.append(f"{place} has {sorted(found)}, and should have only {IN_THE_CLEAR}")
    site.run.failures += [f"{name} has logged a value" for name in site.processes if PLANTED in site.said(name)]


def wait_for_gateway(address: str) -> None:
    """Waits until a gateway can order a write."""
    wait_for(lambda: '"health":"true"' in (page(address, "/health") or ""), START_MAX, f"{address} was not healthy")


def start_gateway(site: Site, client: str) -> str:
    """Starts a gateway for the folder of a client, and returns its address."""
    address = f"127.0.0.1:{free_ports(1)}"
    name = f"gateway-of-{pathlib.Path(client).name}"
    site.spawn(name, site.command(client, "gateway", "--listen", address), cwd=site.root)
    wait_for_gateway(address)
    return address


def start_store(site: Site) -> None:
    """Starts four replicas, of which one lies, and encrypts a prefix that has a plain value already."""
    options = ("--protocol", site.run.protocol, "--clients", 5, "--base-port", free_ports(3 * len(REPLICAS)))
    site.synod("cluster", "genesis", "dev", *options)
    for name in REPLICAS:
        attack = ("--attack", "lying-replies") if name == REPLICAS[-1] else ()
        site.spawn(name, site.command(f"cluster/{name}", "start", "--until-stdin-closes", *attack), cwd=site.root)
    site.synod(OWNER, "kv", "--timeout", "1m", "put", f"{PREFIX}old", IN_THE_CLEAR)
    encrypt(site.program, PREFIX, [f"{site.path}/{client}" for client in (OWNER, *READERS, STOLEN)])
    site.synod(OWNER, "keyring", "rewrite")


def expect_refusals(site: Site, client: str, address: str) -> None:
    """A client without the current secret can neither write nor read, through its gateway or with `synod kv`."""
    key, value = encoded(AFTER), f"{PLANTED}without-the-secret"
    put = {"key": key, "value": encoded(value)}
    requests: list[tuple[str, dict[str, object]]] = [
        ("kv/put", {**put}),
        ("kv/txn", {"failure": [{"request_put": put}]}),
        ("kv/txn", {"compare": [{**put, "target": "VALUE"}]}),
        ("kv/range", {"key": key}),
    ]
    for path, request in requests:
        with post(address, path, request, {}, START_MAX) as response:
            answer = response.read().decode()
        is_refused = response.status != 200 and "keyring" in answer
        require(is_refused, f"the gateway of {client} answers {path} {request} with {answer}")
    site.refused("keyring", client, "kv", "put", AFTER, value)
    site.refused("keyring", client, "kv", "get", AFTER)


def rotate_under_load(site: Site, seconds: int) -> None:
    """Shuts a stolen gateway out, adds a gateway without the secret, and rotates again, while clients count."""
    addresses = [start_gateway(site, reader) for reader in READERS]
    stolen = start_gateway(site, STOLEN)
    call(stolen, "kv/put", key=encoded(BEFORE), value=encoded(f"{PLANTED}before"))
    call(stolen, "kv/put", key=COUNTER, value=encoded(f"{PLANTED}0"))
    shutil.copytree(site.root / STOLEN, site.root / "thief")

    until, has_ended = time.monotonic() + seconds, threading.Event()
    with ThreadPoolExecutor(CLIENTS + ONLOOKERS) as pool:
        clients = [pool.submit(increment, addresses[number % 2], has_ended) for number in range(CLIENTS)]
        clients += [pool.submit(look_on, addresses[0], has_ended) for _ in range(ONLOOKERS)]
        try:
            site.synod(OWNER, "keyring", "rotate", "--without", fingerprint(site.program, f"{site.path}/{STOLEN}"))
            call(addresses[0], "kv/put", key=encoded(AFTER), value=encoded(f"{PLANTED}after"))
            with rotating(site.program, f"{site.path}/{OWNER}"):
                expect_refusals(site, STOLEN, stolen)
                expect_refusals(site, STRANGER, start_gateway(site, STRANGER))
                site.run_for(until - time.monotonic())
        finally:
            has_ended.set()
        calls = [it for client in clients for it in client.result()]
    check_linearizable(calls)
    hits = cache_hits(addresses[0])
    require(hits > 0, "no read has come from the cache, so the check says nothing about it")
    site.run.report["calls"] = len(calls)
    site.run.report["reads from the cache"] = hits
    site.run.report["increments"] = sum(it.has_written for it in calls)
    shown = json.loads(site.synod(OWNER, "keyring", "show", "--json"))
    site.run.report["generations"] = shown["prefixes"][0]["generations"]


def play_the_thief(site: Site) -> None:
    """The thief restores the backup into a cluster of its own, where it has all operators, and reads what it can."""
    restore = ["snapshot", "restore", "full.snapshot", "--descriptor", "thief", "--out", "first.state"]
    restored = site.execute([str(site.program), *restore])
    require(restored.returncode == 0, f"the snapshot was not restored: {flowed(restored)}")
    options = ("--from", "first.state", "--replicas", 1, "--base-port", free_ports(3))
    name = json.loads(site.synod("own", "genesis", "dev", "--json", *options))["cluster"]
    site.start("own-replica", "own/replica-0")
    site.synod("own/client", "kv", "--timeout", "1m", "put", "running", "yes")
    site.client, site.operators = "own/client", [f"own/{name}" for name in FOUNDERS]
    for client in ("thief", READERS[0]):
        site.synod(client, "join", "own/client/descriptor.toml", "--restored", "--name", name)
    value = site.synod(READERS[0], "kv", "--raw", "get", AFTER)
    require(value == f"{PLANTED}after", f"a reader finds {value!r} in the backup, so the thief's failure says nothing")

    def expect_nothing(folder: str, code: int) -> None:
        history = site.attempt(folder, "audit", "log", "--key", AFTER, "--values")
        require(PLANTED not in flowed(history), f"the thief has read the history: {flowed(history)}")
        for key in (AFTER, f"{PREFIX}counter"):
            ended = site.attempt(folder, "kv", "get", key)
            is_refused = ended.returncode == code and PLANTED not in flowed(ended)
            require(is_refused, f"the thief's read of {key} has ended with {ended.returncode}: {flowed(ended)}")

    # A folder that sees the newest declaration takes what that offers, and gives up its earlier secrets.
    shutil.copytree(site.root / "thief", site.root / "follower")
    expect_nothing("follower", NO_READER)
    # So the thief also ends the rule and deletes the declaration. Then only the lack of the secret can stop it.
    site.decide("keyring", "remove", PREFIX)
    site.decide("keyring", "remove", PREFIX, "--declaration")
    expect_nothing("thief", CANNOT_DECRYPT)
    value = site.synod("thief", "kv", "--raw", "get", BEFORE)
    require(value == f"{PLANTED}before", f"the stolen secret opens no earlier value either, but gives {value!r}")


def trial(run: Run, seconds: int) -> None:
    """No replica and no thief gets a planted value."""
    with Site(run) as site:
        start_store(site)
        rotate_under_load(site, seconds)
        site.synod(READERS[1], "keyring", "check")
        site.synod(OWNER, "snapshot", "save", "full.snapshot")
        search_for_values(site)
        site.check()
        site.expect_no_panic()
        site.kill(list(site.processes))
        play_the_thief(site)


def follow_page(run: Run) -> None:
    """Runs all commands of the page in their order."""
    need("etcdctl", "Debian has it in the package etcd-client")
    with Manual(run, "etcd/encryption.md") as site:
        for section in re.split(r"(?m)^## ", site.text)[1:]:
            if "\n```sh\n" in section:
                site.follow(section.partition("\n")[0])
                for address in re.findall(r"(?m)^synod gateway .*--listen (\S+)", "\n".join(site.lines.values())):
                    wait_for_gateway(address)
        run.failures += site.panics()


def encryption(run: Run, seconds: int = 20, only: str | None = None) -> None:
    """Search the replicas for encrypted values after rotations under load, play a thief, and follow the manual.

    In the part `trial`, one replica lies. Clients of two gateways increment one counter by comparing its value, while
    the owner shuts a stolen gateway out and rotates again, and a gateway without the secret is added. No call of these
    clients may fail, and the calls have to be linearizable, together with reads from a gateway's cache. The search
    covers the replicas' folders, logs and memory, and a snapshot. With that snapshot and the stolen folder, the thief
    must read nothing from after its exclusion.
    The part `page` runs the commands of docs/etcd/encryption.md, and needs etcdctl."""
    parts = {"trial": partial(trial, run, seconds), "page": partial(follow_page, run)}
    for name in chosen(parts, only):
        parts[name]()
