"""Every kind of call on data of ten times the limit of memory, and the memory that each process takes for it."""

import http.client
import json
import os
import pathlib
import shlex
import subprocess
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness.cluster import MIB, CannotTry, Cluster, chosen, limit_memory, peak_mib, say, wait_for
from harness.json_client import encoded, post
from harness.manual import Run
from harness.operated import Report, require
from harness.releases import allowing_all, earlier_program

PARTS = ("large", "tiny", "plain")
LIMIT_MIB = 256  # For each process.
LARGE_BYTES = 1_570_000  # Nearly the largest value of etcd's data model.
PLAIN_BYTES = MIB  # The largest value of the plain store.
SORTED_MIB_MAX = 2400  # A transaction that sorts more is refused.
LONG_MAX = 1800  # Seconds for any call, and for its replay.
WRITERS = 4
LEASE = 7
TERMS = ("--service", "etcd", "--quota", "64GiB")


def key(number: int) -> str:
    """One of the keys that fill the store."""
    return f"k{number:08}"


ALL = {"key": encoded("k"), "range_end": encoded("l")}
SMALL_PUT = {"key": encoded("small"), "value": encoded("put")}


class Trial:
    """A cluster of one replica with its gateway, on which calls are measured."""

    def __init__(self, cluster: Cluster, part: str, budget: int) -> None:
        self.cluster, self.part, self.address, self.command_mib = cluster, part, "", 0
        self.keys = self.value_bytes = 0
        limit_memory(f"{cluster.path}/cluster/replica-0", budget)
        if cluster.synod == cluster.run.program("synod"):
            # Otherwise the replica sizes its caches for the whole machine. Earlier releases lack this setting.
            with open(f"{cluster.path}/cluster/replica-0/replica.toml", "a", encoding="utf-8") as settings:
                settings.write(f'memory_limit = "{LIMIT_MIB}MiB"\n')
        self.restart()

    def restart(self) -> None:
        """Kills the processes, starts them again, and waits until the log is replayed."""
        self.cluster.kill(list(self.cluster.processes))
        self.cluster.start()
        wait_for(self.writes, LONG_MAX, "the replica took no write", every=0.2)
        if self.part != "plain":
            self.address = self.cluster.start_gateway()

    def writes(self) -> bool:
        """Whether the replica executes a put."""
        self.cluster.check()
        if "gateway" in self.cluster.processes:
            return "header" in self.ask("kv/put", SMALL_PUT, "timed out", "no leader")
        put = self.cluster.command("kv", "put", "small", "put")
        return subprocess.run(put, capture_output=True, check=False).returncode == 0

    def checkpoint(self) -> float:
        """The last stable checkpoint."""
        return float(self.cluster.metric(0, "synod_checkpoint "))

    def settle(self) -> None:
        """Brings a checkpoint about and restarts the processes, so that nothing earlier counts for their peaks."""
        executed = self.cluster.metric(0, "synod_executed ")
        wait_for(lambda: self.writes() and self.checkpoint() >= executed, LONG_MAX, "there was no checkpoint", every=0)
        self.restart()

    def ask(self, path: str, request: Report, *excuses: str) -> Report:
        """The answer to a call, which has to succeed or be refused with one of these excuses."""
        with post(self.address, path, request, {}, LONG_MAX) as response:
            answer: Report = json.load(response)
        refusal = answer.get("message", "")
        require("header" in answer or any(excuse in refusal for excuse in excuses), f"{path} has failed: {refusal}")
        return answer

    def change(self, path: str, request: Report, *excuses: str) -> None:
        """Makes a call that writes, and waits for its end even if the gateway does not."""
        self.ask(path, request, "timed out", *excuses)
        wait_for(self.writes, LONG_MAX, f"{path} did not end", every=0.2)

    def revision(self) -> int:
        """The revision of the store."""
        return int(self.ask("kv/range", {"key": encoded("none")})["header"]["revision"])

    def expect_keys(self, count: int) -> None:
        """Counts the keys."""
        counted = int(self.ask("kv/range", ALL | {"count_only": True}).get("count", 0))
        require(counted == count, f"there are {counted} keys instead of {count}")

    def execute(self, *commands: list[Any]) -> None:
        """Runs a pipeline of commands, throws its output away, and notes the peak of each command."""
        names: list[str] = []
        for number, command in enumerate(commands):
            before = self.cluster.processes[names[-1]].stdout if names else subprocess.DEVNULL
            after = subprocess.PIPE if number + 1 < len(commands) else subprocess.DEVNULL
            names.append(f"command-{number}")
            self.cluster.spawn(names[-1], command, stdin=before, stdout=after)
        processes = [self.cluster.processes[name] for name in names]

        def have_ended() -> bool:
            self.command_mib = max(self.command_mib, *map(peak_mib, processes))
            return all(process.poll() is not None for process in processes) or any(it.poll() for it in processes)

        wait_for(have_ended, LONG_MAX, f"`{shlex.join(map(str, commands[0]))}` did not end")
        for name in reversed(names):
            self.cluster.wait_for_end(name, LONG_MAX)

    def synod(self, words: str, *arguments: object) -> None:
        """Runs a command as the client."""
        self.execute(self.cluster.command(words, "--timeout", "20m", *arguments))

    def operate(self, words: str, *arguments: object) -> None:
        """Runs a command as an operator. With a single replica, one vote decides."""
        folder = self.cluster.operators[0]
        self.execute([self.cluster.synod, *words.split(), "--dir", folder, "--timeout", "20m", *arguments])

    def measure(self, name: str, call: Callable[[], object], *, writes: bool = False, assembles: bool = False) -> None:
        """Makes a call and reports the peaks. If it writes, the replica is then killed and replays its log. The gateway
        may exceed the limit if it has to assemble a response."""
        checkpoint, began, self.command_mib = self.checkpoint(), time.monotonic(), 0
        for process in self.cluster.processes.values():
            pathlib.Path(f"/proc/{process.pid}/clear_refs").write_text("5", encoding="ascii")  # Resets the peak.
        call()
        gateway = self.cluster.processes.get("gateway")
        peaks = {"replica": peak_mib(self.cluster.process(0)), "replay": 0, "command": self.command_mib}
        peaks["gateway"], seconds = peak_mib(gateway) if gateway else 0, round(time.monotonic() - began, 1)
        if writes:
            replayed = "all" if self.checkpoint() == checkpoint else "its end"
            self.restart()
            peaks["replay"] = peak_mib(self.cluster.process(0))
            self.settle()
        elif assembles:
            self.restart()
        self.report(name, seconds, peaks, replayed if writes else "-", assembles=assembles)

    def report(self, name: str, seconds: float, peaks: dict[str, int], replayed: str, *, assembles: bool) -> None:
        """Adds a row to the report, and a failure for each peak beyond the limit."""
        row = {"part": self.part, "call": name, "s": seconds, **{f"{who} MiB": it or "-" for who, it in peaks.items()}}
        self.cluster.run.report.setdefault("calls", []).append(row | {"replayed": replayed})
        say(str(self.cluster.run.report["calls"][-1]))
        for who, peak in peaks.items():
            if peak > LIMIT_MIB and not (assembles and who == "gateway"):
                self.cluster.run.failures.append(f"{self.part}, {name}: the {who} has taken {peak} MiB")

    def fill(self, keys: int, value_bytes: int) -> None:
        """Writes keys with different values, all of one lease."""
        say(f"writing {keys} keys with values of {value_bytes} bytes")
        self.keys, self.value_bytes, at_once = keys, value_bytes, min(128, LARGE_BYTES // value_bytes)
        self.ask("lease/grant", {"ID": LEASE, "TTL": 1_000_000}, "already exists")

        def write(first: int) -> None:
            puts = (
                {"key": encoded(key(number)), "value": self.value(), "lease": LEASE}
                for number in range(first, min(first + at_once, keys))
            )
            request = {"success": [{"request_put": put} for put in puts]}
            wait_for(lambda: "header" in self.ask("kv/txn", request, "timed out"), LONG_MAX, "a write timed out")

        with ThreadPoolExecutor(WRITERS) as writers:
            list(writers.map(write, range(0, keys, at_once)))
        self.settle()

    def value(self) -> str:
        """A new value."""
        return encoded(os.urandom(8).hex()[: self.value_bytes].ljust(self.value_bytes, "v"))

    def watch(self, request: Report, events: int, change: Callable[[], object] = lambda: None) -> None:
        """Follows a watch until it has had so many events. The change is made once the watch has begun."""
        with post(self.address, "watch", {"create_request": request}, {}, LONG_MAX) as response:
            response.readline()
            changing = threading.Thread(target=change)
            changing.start()
            while events > 0:
                line = response.readline()
                require(b'"events"' in line, f"a watch has ended with {line[:500]!r}")
                events -= line.count(b'"kv"')
            changing.join()

    def download(self, path: str, request: Report) -> None:
        """Makes a call with a long answer, and throws that away."""
        with post(self.address, path, request, {}, LONG_MAX) as response:
            require(response.status == http.client.OK, f"{path} has failed with the status {response.status}")
            while response.read(MIB):
                pass
        wait_for(self.writes, LONG_MAX, f"{path} did not end", every=0.2)

    def transact(self, *operations: Report, compare: tuple[Report, ...] = ()) -> None:
        """Makes a transaction that also writes, so that it is in the log."""
        self.change("kv/txn", {"compare": compare, "success": [*operations, {"request_put": SMALL_PUT}]})

    def sort_by_value(self) -> None:
        """Lists keys in the order of their values, in a transaction."""
        end = min(self.keys, SORTED_MIB_MAX * MIB // self.value_bytes)
        listing = {"keys_only": True, "sort_target": "VALUE", "sort_order": "ASCEND", "limit": 50_000}
        self.transact({"request_range": ALL | listing | {"range_end": encoded(key(end))}})


def reads(it: Trial) -> None:
    """The calls that change nothing."""
    it.measure("count", lambda: it.expect_keys(it.keys))
    it.measure("list keys", lambda: it.download("kv/range", ALL | {"keys_only": True}), assembles=it.part == "tiny")
    last = ALL | {"sort_target": "VALUE", "sort_order": "DESCEND", "limit": 5}
    it.measure("list five by value", lambda: it.ask("kv/range", last))
    by_value = ALL | {"keys_only": True, "sort_target": "VALUE", "sort_order": "ASCEND"}
    it.measure("list keys by value", lambda: it.download("kv/range", by_value), assembles=it.part == "tiny")
    attached = {"ID": LEASE, "keys": True}
    it.measure("keys of a lease", lambda: it.download("lease/timetolive", attached), assembles=it.part == "tiny")
    it.measure("hash", lambda: it.ask("maintenance/hashkv", {}))
    it.measure("watch from the start", lambda: it.watch(ALL | {"start_revision": 1}, it.keys))
    it.measure("kv range --json", lambda: it.synod("kv", "--json", "range", "k", "l"))
    back_up(it)


def back_up(it: Trial) -> None:
    """Saves a snapshot and verifies it."""
    cluster = it.cluster
    save = cluster.command("snapshot save", "--timeout", "5m", "-")
    verify = [cluster.synod, "snapshot", "verify", "--descriptor", cluster.clients[0], "-"]
    verify += allowing_all(cluster.synod)
    it.measure("snapshot save, verify", lambda: it.execute(save, verify))
    it.settle()


def transactions(it: Trial) -> None:
    """Transactions that read everything."""
    compare = ALL | {"target": "VALUE", "result": "NOT_EQUAL", "value": encoded("none")}
    count = {"request_range": ALL | {"count_only": True}}
    it.measure("compare, count", lambda: it.transact(count, compare=(compare,)), writes=True)
    it.measure("sort by value", it.sort_by_value, writes=True)
    returning = ALL | {"prev_kv": True}
    it.measure("delete with prev_kv", lambda: it.change("kv/deleterange", returning, "at most 4 MiB"), writes=True)


def erasure(it: Trial) -> None:
    """Reads the history of one key, and erases one of its values."""
    first = it.revision() + 1
    for _ in range(min(it.keys // 8, 250)):
        it.ask("kv/put", {"key": encoded("often"), "value": it.value()})
    it.settle()
    it.measure("audit log --values", lambda: it.synod("audit log", "--key", "often", "--values", "--limit", "1000"))

    def erase() -> None:
        it.operate("erase", "often", "--revision", first)
        is_finished = "the erasure is finished"
        wait_for(lambda: is_finished in it.cluster.said("replica-0"), LONG_MAX, "the erasure did not end", every=1)

    it.measure("erase", erase, writes=True)


def history(it: Trial, before: int) -> None:
    """Reads the history, and undoes the deletion that has followed this revision."""
    it.measure("audit log --json", lambda: it.synod("audit log", "--json", "--limit", 1_000_000))
    it.measure("audit witness", lambda: it.synod("audit witness", f"{it.cluster.path}/witness"))
    undo = ("--to", before, "--prefix", "k")
    it.measure("undo --dry-run --json", lambda: it.operate("undo", *undo, "--dry-run", "--json"))
    it.measure("undo", lambda: it.operate("undo", *undo), writes=True)


def forget(it: Trial) -> None:
    """Has the store remove what it has of the deleted keys, by a shorter retention."""
    cluster, stored = it.cluster, it.cluster.metric(0, "synod_state_bytes")
    cluster.change("--retention", "2s")

    def is_removed() -> bool:
        return it.writes() and 0 < cluster.metric(0, "synod_state_bytes") < stored / 10

    wait_for(is_removed, LONG_MAX, "the history was not removed", every=0.2)


def etcd_calls(run: Run, part: str, keys: int, value_bytes: int, budget: int) -> None:
    """All calls to a store with etcd's data model."""
    with Cluster(run, replicas=1, genesis=TERMS) as cluster:
        it = Trial(cluster, part, budget)
        it.fill(keys, value_bytes)
        reads(it)
        transactions(it)
        erasure(it)
        before, in_fragments = it.revision(), ALL | {"prev_kv": True, "fragment": True}
        it.measure("delete", lambda: it.change("kv/deleterange", ALL), writes=True)
        it.expect_keys(0)
        it.measure("watch the deletion", lambda: it.watch(in_fragments | {"start_revision": before + 1}, keys))
        history(it, before)
        it.expect_keys(keys)
        revoke = {"ID": LEASE}
        it.measure(
            "revoke, watch",
            lambda: it.watch(in_fragments, keys, lambda: it.change("lease/revoke", revoke)),
            writes=True,
        )
        it.expect_keys(0)
        it.measure("expire", lambda: forget(it), writes=True)
        run.failures += cluster.panics()


def plain_calls(run: Run, earlier: str, mebibytes: int, budget: int) -> None:
    """The calls to the plain store that touch more than one key. An earlier release makes the cluster's folders."""
    with Cluster(run, replicas=1, genesis=("--quota", "64GiB"), program=earlier_program(run, earlier)) as cluster:
        cluster.synod = run.program("synod")
        it = Trial(cluster, "plain", budget)
        cluster.fill(range(mebibytes), PLAIN_BYTES)
        it.settle()
        it.measure("kv range", lambda: it.synod("kv", "range", ""))
        it.measure("kv range --json", lambda: it.synod("kv", "--json", "range", ""))
        back_up(it)
        run.failures += cluster.panics()


def replay(run: Run, earlier: str, part: str, sizes: tuple[int, int], budget: int) -> None:
    """Has an earlier release execute large calls, and this program replay its log."""
    with Cluster(run, replicas=1, genesis=TERMS, program=earlier_program(run, earlier)) as cluster:
        it = Trial(cluster, part, budget)
        it.fill(*sizes)
        checkpoint = it.checkpoint()
        it.sort_by_value()
        it.change("kv/deleterange", ALL)
        peaks = {"replica": 0, "replay": 0, "command": 0, "gateway": 0}
        say(f"the earlier release has taken {peak_mib(cluster.process(0))} MiB")
        replayed = "all" if it.checkpoint() == checkpoint else "its end"
        cluster.synod, began = run.program("synod"), time.monotonic()
        it.restart()
        seconds, peaks["replay"] = round(time.monotonic() - began, 1), peak_mib(cluster.process(0))
        it.report("sort by value, delete", seconds, peaks, replayed, assembles=False)
        it.expect_keys(0)


def large_calls(
    run: Run,
    mebibytes: int = 10 * LIMIT_MIB,
    keys: int = 1_250_000,
    budget: int = 32,
    earlier: str = "",
    only: str = "",
) -> None:
    """Make every kind of call on far more data than the memory, and report the peaks of replica, gateway and commands.

    No process may take more than 256 MiB, except for a gateway that assembles a long response. The part `large` has
    the largest values, and `tiny` has the most keys that one call may change. With an earlier release, that release
    makes their calls and this program only replays them. The part `plain` has the plain store, so it needs a release up
    to 1.1.0 to make its cluster. The folder for temporary files needs four times the data."""
    parts = chosen(PARTS, only)
    if only == "plain" and not earlier:
        raise CannotTry("only an earlier release makes a plain store; add --earlier")
    for part, sizes in (("large", (mebibytes * MIB // LARGE_BYTES + 1, LARGE_BYTES)), ("tiny", (keys, 2))):
        if part in parts and earlier:
            replay(run, earlier, part, sizes, budget)
        elif part in parts:
            etcd_calls(run, part, *sizes, budget)
    if "plain" in parts and earlier:
        plain_calls(run, earlier, mebibytes, budget)
