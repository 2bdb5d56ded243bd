"""The interfaces through which `bench-features` makes its calls, one call at a time.

An interface has some of these operations. Each returns an amount, by which the caller sees that it has succeeded.

    get, get_at, query, event        the bytes of the value; `event` puts a watched key and waits for the event
    list, list_at, list_pages        the keys that begin with the call's key; a page has `count` of them
    count, delete, delete_range      the keys that were counted or deleted
    swap                             1 if the key still had the revision, and was written
    transaction                      the puts; it writes `count` keys if each of them is absent
    catch_up                         the events from the revision on; it waits for `count` of them
    grant, renew                     the seconds of the lease; `grant` asks for `count` of them
    snapshot                         its bytes
    prove, verify, history, load     the keys in the proof, the changes in the history, or the imported keys
    put, revoke, lock, elect, login, command, command_once, command_with_receipt      1
"""

import base64
import contextlib
import http.client
import json
import pathlib
import select
import socket
import statistics
import subprocess
import time
import uuid
from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from typing import Protocol

from harness.cluster import START_MAX, Bad, Cluster, Folder, output
from harness.json_client import BROKEN, Message, encoded, post


@dataclass(frozen=True)
class Call:
    """An operation with its arguments. A key that stands for a range ends in a slash."""

    operation: str
    key: str = ""
    value: str = ""
    revision: int = 0
    lease: int = 0
    count: int = 0

    @property
    def end(self) -> str:
        """The first key after the range."""
        return self.key[:-1] + "0"

    def keys(self) -> Message:
        """The range as JSON has it."""
        return {"key": encoded(self.key), "range_end": encoded(self.end)}


class Interface(Protocol):
    """A way to call a server."""

    def has(self, operation: str) -> bool:
        """Whether it has this operation."""

    def time(self, call: Call) -> tuple[float, int]:
        """The seconds that a call takes, and its amount."""


class GoProgram:
    """etcd's or synod's client in Go. The program checks/etcd/features stays connected, and times the calls itself."""

    def __init__(self, folder: Folder, name: str, command: Sequence[object]) -> None:
        self.folder = folder
        self.name = name
        self.process = folder.spawn(name, command, stdout=subprocess.PIPE)
        self.operations = json.loads(self.line())

    def line(self) -> bytes:
        """The next line of its output."""
        line: bytes = self.process.stdout.readline()
        if not line:
            raise Bad(f"{self.name} has ended; it said: {self.folder.said(self.name)}")
        return line

    def has(self, operation: str) -> bool:
        return operation in self.operations

    def time(self, call: Call) -> tuple[float, int]:
        self.process.stdin.write(json.dumps(asdict(call)).encode() + b"\n")
        self.process.stdin.flush()
        outcome = json.loads(self.line())
        if "error" in outcome:
            raise Bad(outcome["error"])
        return outcome["seconds"], outcome["amount"]


class RustClient:
    """The client in Rust, as `synod bench` calls it. One sample is the median of a second of calls."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster

    def has(self, operation: str) -> bool:
        return operation in ("get", "put")

    def time(self, call: Call) -> tuple[float, int]:
        is_get = call.operation == "get"
        value = call.value
        if is_get:
            # The command chooses its key itself, so the value has to be copied there.
            value = output(self.cluster.command("kv get", call.key)).removesuffix("\n")
            output(self.cluster.command("kv put", "bench-00000000", "--file=-"), value)
        load = ["--outstanding=1", "--keys=1", f"--value-size={len(value)}", f"--read-percent={100 * is_get}"]
        report = json.loads(output(self.cluster.command("bench", "--json", "--warmup=0", "--duration=1", *load)))
        if report["errors"] or report["unknown"] or not report["p50_us"]:
            raise Bad(f"`synod bench` has failed calls, or none at all: {report}")
        return report["p50_us"] / 1e6, len(value) if is_get else 1


class Repeated:
    """The counterpart of `RustClient`, because a call in a row is faster than one after a pause."""

    CALLS = 21

    def __init__(self, interface: Interface) -> None:
        self.interface = interface

    def has(self, operation: str) -> bool:
        return self.interface.has(operation)

    def time(self, call: Call) -> tuple[float, int]:
        seconds, amounts = zip(*(self.interface.time(call) for _ in range(self.CALLS)))
        return statistics.median(seconds), min(amounts)


class Methods:
    """An interface with a method `on_OPERATION` for each operation. Only what it does `with self.timed()` counts."""

    seconds = 0.0

    def has(self, operation: str) -> bool:
        return hasattr(self, f"on_{operation}")

    def time(self, call: Call) -> tuple[float, int]:
        self.seconds = 0.0
        try:
            amount = getattr(self, f"on_{call.operation}")(call)
        except BROKEN as error:
            raise Bad(repr(error)) from error
        return self.seconds, amount

    @contextlib.contextmanager
    def timed(self) -> Iterator[None]:
        """Adds to the time of the call."""
        begun = time.perf_counter()
        yield
        self.seconds += time.perf_counter() - begun


class Http(Methods):
    """JSON on one connection. Encoding and decoding do not count, because Python's speed would hide the server's."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.connection = http.client.HTTPConnection(address, timeout=START_MAX)

    def time(self, call: Call) -> tuple[float, int]:
        # A server may have closed the connection while other interfaces had their turns.
        if self.connection.sock is not None and is_readable(self.connection.sock):
            self.connection.close()
        return super().time(call)

    def exchange(self, path: str, request: Message, headers: dict[str, str] | None = None) -> bytes:
        """The body of the response to a call that has to succeed."""
        body = json.dumps(request).encode()
        with self.timed():
            self.connection.request("POST", path, body, headers or {})
            response = self.connection.getresponse()
            answer = response.read()
        if response.status != 200:
            raise Bad(f"{path} is answered with {response.status}: {answer[:200]!r}")
        return answer


def is_readable(connection: socket.socket) -> bool:
    """Whether something waits to be read, which between two calls can only be the end of the connection."""
    readable, _, _ = select.select([connection], [], [], 0)
    return bool(readable)


class EtcdJson(Http):
    """etcd's API in JSON, at etcd or at a gateway."""

    def ask(self, path: str, **request: object) -> Message:
        """The answer to a call."""
        answer: Message = json.loads(self.exchange(f"/v3/{path}", request))
        return answer

    def on_get(self, call: Call) -> int:
        return value_bytes(self.ask("kv/range", key=encoded(call.key), revision=call.revision).get("kvs", []))

    on_get_at = on_get

    def on_put(self, call: Call) -> int:
        self.ask("kv/put", key=encoded(call.key), value=encoded(call.value))
        return 1

    def on_delete(self, call: Call) -> int:
        return int(self.ask("kv/deleterange", key=encoded(call.key)).get("deleted", 0))

    def on_delete_range(self, call: Call) -> int:
        return int(self.ask("kv/deleterange", **call.keys()).get("deleted", 0))

    def on_list(self, call: Call) -> int:
        return len(self.ask("kv/range", **call.keys(), revision=call.revision).get("kvs", []))

    on_list_at = on_list

    def on_list_pages(self, call: Call) -> int:
        request = {**call.keys(), "limit": call.count}
        keys = 0
        while True:
            page = self.ask("kv/range", **request)
            keys += len(page.get("kvs", []))
            if not page.get("more"):
                return keys
            request["key"] = encoded(base64.b64decode(page["kvs"][-1]["key"]).decode() + "\0")
            request.setdefault("revision", page["header"]["revision"])

    def on_count(self, call: Call) -> int:
        return int(self.ask("kv/range", **call.keys(), count_only=True).get("count", 0))

    def put_if_unchanged(self, keys: Sequence[str], call: Call) -> int:
        """Writes these keys if each has the call's revision, and returns how many were written."""
        compare = [{"key": encoded(key), "target": "MOD", "mod_revision": call.revision} for key in keys]
        puts = [{"request_put": {"key": encoded(key), "value": encoded(call.value)}} for key in keys]
        return len(self.ask("kv/txn", compare=compare, success=puts).get("responses", []))

    def on_swap(self, call: Call) -> int:
        return self.put_if_unchanged([call.key], call)

    def on_transaction(self, call: Call) -> int:
        return self.put_if_unchanged([f"{call.key}{number}" for number in range(call.count)], call)

    def on_event(self, call: Call) -> int:
        with post(self.address, "watch", {"create_request": {"key": encoded(call.key)}}, {}, START_MAX) as watch:
            if not result(watch.readline()).get("created"):
                raise Bad("the watch was not created")
            self.on_put(call)
            with self.timed():
                line = watch.readline()
        return value_bytes([event["kv"] for event in result(line).get("events", [])])

    def on_catch_up(self, call: Call) -> int:
        request = {"create_request": {**call.keys(), "start_revision": call.revision}}
        events = 0
        with self.timed(), post(self.address, "watch", request, {}, START_MAX) as watch:
            for line in watch:
                # Decoding the line would take longer than the server takes to make it.
                events += line.count(b'"mod_revision"')
                if events >= call.count:
                    break
        return events

    def on_grant(self, call: Call) -> int:
        return int(self.ask("lease/grant", TTL=call.count)["TTL"])

    def on_renew(self, call: Call) -> int:
        return int(result(self.exchange("/v3/lease/keepalive", {"ID": call.lease})).get("TTL", 0))

    def on_revoke(self, call: Call) -> int:
        self.ask("lease/revoke", ID=call.lease)
        return 1

    def on_lock(self, call: Call) -> int:
        held = self.ask("lock/lock", name=encoded(call.key), lease=call.lease)
        self.ask("lock/unlock", key=held["key"])
        return 1

    def on_elect(self, call: Call) -> int:
        won = self.ask("election/campaign", name=encoded(call.key), lease=call.lease, value=encoded(call.value))
        self.ask("election/resign", leader=won["leader"])
        return 1

    def on_login(self, call: Call) -> int:
        return int("token" in self.ask("auth/authenticate", name=call.key, password=call.value))

    def on_snapshot(self, _: Call) -> int:
        lines = self.exchange("/v3/maintenance/snapshot", {}).splitlines()
        return sum(len(base64.b64decode(result(line).get("blob", ""))) for line in lines)


def result(line: bytes) -> Message:
    """A message of a stream, where an error comes with the status 200."""
    message: dict[str, Message] = json.loads(line)
    if "result" not in message:
        raise Bad(f"a stream has failed: {message}")
    return message["result"]


def value_bytes(entries: Sequence[Message]) -> int:
    """The size of the values in some entries."""
    return sum(len(base64.b64decode(entry.get("value", ""))) for entry in entries)


class RegistryGateway(Http):
    """The gateway of the example `registry`. A command registers a name, and a query looks it up."""

    def register(self, path: str, call: Call, headers: dict[str, str] | None = None) -> Message:
        """The reply to a command."""
        order = {"Register": {"name": call.key, "key": call.value, "seconds": call.count}}
        reply: Message = json.loads(self.exchange(path, {"operation": order}, headers))
        return reply

    def on_command(self, call: Call) -> int:
        return int(self.register("/v1/call", call)["answer"] == "Done")

    def on_command_once(self, call: Call) -> int:
        return int(self.register("/v1/call", call, {"Idempotency-Key": str(uuid.uuid4())})["answer"] == "Done")

    def on_command_with_receipt(self, call: Call) -> int:
        reply = self.register("/v1/call-with-receipt", call)
        return int(reply["answer"] == "Done" and "receipt" in reply)

    def on_query(self, call: Call) -> int:
        reply = json.loads(self.exchange("/v1/read", {"operation": {"Lookup": call.key}}))
        return len(reply["answer"]["Key"] or "")


class SynodCommands(Methods):
    """`synod kv`, and the commands for snapshots, proofs and the history. The start of the process counts."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.file = pathlib.Path(cluster.path, "saved")

    def synod(self, words: str, *arguments: object, given: str | None = None) -> str:
        """The output of a command that has to succeed."""
        with self.timed():
            return str(output(self.cluster.command(words, f"--timeout={START_MAX}s", *arguments), given))

    def on_get(self, call: Call) -> int:
        return len(self.synod("kv get", call.key).removesuffix("\n"))

    def on_put(self, call: Call) -> int:
        return self.synod("kv put", call.key, "--file=-", given=call.value).count("written")

    def on_delete(self, call: Call) -> int:
        return self.synod("kv del", call.key).count("deleted at")

    def on_list(self, call: Call) -> int:
        return self.synod("kv range", call.key, call.end).count("\n")

    def on_swap(self, call: Call) -> int:
        said = self.synod("kv cas", call.key, f"--mod-revision={call.revision}", "--file=-", given=call.value)
        return said.count("written")

    def on_load(self, call: Call) -> int:
        self.synod("kv import", given="".join(f"{call.key}{number}\t{call.value}\n" for number in range(call.count)))
        return int(output(self.cluster.command("kv range", call.key, call.end)).count("\n"))

    def on_snapshot(self, _: Call) -> int:
        self.file.unlink(missing_ok=True)
        self.synod("snapshot save", self.file)
        return self.file.stat().st_size

    def on_prove(self, call: Call) -> int:
        self.file.unlink(missing_ok=True)
        return proved_keys(self.synod("proof make", "--json", "--prefix", call.key, "--out", self.file))

    def on_verify(self, call: Call) -> int:
        self.on_prove(call)
        self.seconds = 0.0
        verify = [self.cluster.synod, "proof", "verify", "--json", self.file, "--descriptor", self.cluster.clients[0]]
        with self.timed():
            report = output([*verify, "--allow", "development"])
        return proved_keys(report)

    def on_history(self, call: Call) -> int:
        return len(
            json.loads(self.synod("audit log", "--json", "--prefix", call.key, "--limit", call.count))["changes"]
        )


def proved_keys(report: str) -> int:
    """The keys in the report on a proof."""
    return len(json.loads(report)["claim"]["entries"])


class Etcdctl(Methods):
    """etcd's command, for the operations that synod's commands have. The start of the process counts."""

    def __init__(self, program: pathlib.Path, folder: Folder, address: str) -> None:
        self.command = [program, f"--endpoints={address}", f"--command-timeout={START_MAX}s"]
        self.file = pathlib.Path(folder.path, "saved")

    def etcdctl(self, *arguments: object, given: str | None = None) -> str:
        """The output of a command that has to succeed."""
        with self.timed():
            return str(output([*self.command, *arguments], given))

    def on_get(self, call: Call) -> int:
        return len(self.etcdctl("get", call.key, "--print-value-only").removesuffix("\n"))

    def on_put(self, call: Call) -> int:
        return self.etcdctl("put", call.key, given=call.value).count("OK")

    def on_delete(self, call: Call) -> int:
        return int(self.etcdctl("del", call.key))

    def on_list(self, call: Call) -> int:
        # It prints a key and its value on two lines.
        return self.etcdctl("get", call.key, "--prefix").count("\n") // 2

    def on_swap(self, call: Call) -> int:
        script = f'mod("{call.key}") = "{call.revision}"\n\nput {call.key} {call.value}\n\n\n'
        return self.etcdctl("txn", given=script).count("SUCCESS")

    def on_snapshot(self, _: Call) -> int:
        self.file.unlink(missing_ok=True)
        self.etcdctl("snapshot", "save", self.file)
        return self.file.stat().st_size
