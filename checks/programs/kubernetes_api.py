"""Clients of Kubernetes' API server that remember what they were told, to be compared with what it has in the end."""

import http.client
import json
import ssl
import threading
from collections.abc import Iterator
from typing import Any

from harness.cluster import Bad

CALL_MAX = 70  # Seconds; the API server gives up after 60.
NAMESPACE = "/api/v1/namespaces/check"
BROKEN = (OSError, http.client.HTTPException, json.JSONDecodeError)

Object = dict[str, Any]
Creation = tuple[int, str]  # The revision at which an object was created, and its name.


def creation(item: Object) -> Creation:
    """Of an object that was never changed."""
    return int(item["metadata"]["resourceVersion"]), item["metadata"]["name"]


class Api:
    """An API server, as its administrator reaches it."""

    def __init__(self, address: str, folder: str) -> None:
        self.address, self.tls = address, ssl.create_default_context(cafile=f"{folder}/server.pem")
        with open(f"{folder}/tokens.csv", encoding="utf-8") as tokens:
            self.headers = {"Authorization": f"Bearer {tokens.read().partition(',')[0]}"}

    def lines(self, path: str, body: Object | None = None, method: str = "POST") -> Iterator[Any]:
        """Gets a path, or sends a body to it. Yields the status, and then the lines of the answer."""
        connection = http.client.HTTPSConnection(self.address, context=self.tls, timeout=CALL_MAX)
        try:
            kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
            headers = {**self.headers, "Content-Type": kind}
            connection.request(method if body else "GET", path, json.dumps(body) if body else None, headers)
            response = connection.getresponse()
            yield response.status
            yield from response
        finally:
            connection.close()

    def attempt(self, path: str, body: Object | None = None, method: str = "POST") -> tuple[int, bytes]:
        """The status and the answer; 0 and the reason if there is none."""
        try:
            status, *lines = self.lines(path, body, method)
        except BROKEN as error:
            return 0, repr(error).encode()
        return status, b"".join(lines)

    def call(self, path: str, body: Object | None = None) -> Object:
        """The answer to a call that has to succeed."""
        status, answer = self.attempt(path, body)
        if status not in (200, 201):
            raise Bad(f"{path} was answered with {status}: {answer[:500].decode(errors='replace')}")
        return json.loads(answer)

    def items(self, path: str) -> Iterator[Object]:
        """A list, read in pages."""
        token = ""
        while token is not None:
            listed = self.call(f"{path}?limit=50&continue={token}")
            yield from listed["items"]
            token = listed["metadata"].get("continue")


class Witness:
    """Creates objects of one kind, and watches them, each in a thread.

    A watch that ends is resumed where it was. If the API server says that this is too long ago, a new stretch begins at
    the present, as it does for Kubernetes' own clients. No stretch may lack an event."""

    def __init__(self, api: Api, kind: str, interval: float) -> None:
        self.api, self.kind, self.path, self.interval = api, kind, f"{NAMESPACE}/{kind}", interval
        self.acknowledged: list[Creation] = []
        self.stretches: list[tuple[int, list[Creation]]] = [(self.revision(), [])]
        self.surprises: list[str] = []
        self.has_written, self.has_ended = threading.Event(), threading.Event()
        self.writer = threading.Thread(target=self.write, daemon=True)
        self.writer.start()
        threading.Thread(target=self.watch, daemon=True).start()

    def revision(self) -> int:
        """That of the present."""
        return int(self.api.call(f"{self.path}?limit=1")["metadata"]["resourceVersion"])

    def write(self) -> None:
        """Creates an object in each interval. One whose creation has failed may exist or not."""
        number = 0
        while not self.has_written.wait(self.interval):
            number += 1
            name = f"witness-{number}"
            fields = {"involvedObject": {"namespace": "check"}, "message": name}
            fields = {"data": {"message": name}} if self.kind == "configmaps" else fields
            status, answer = self.api.attempt(self.path, {"metadata": {"name": name, "labels": {"by": "us"}}, **fields})
            if status == 201:
                self.acknowledged.append(creation(json.loads(answer)))

    def watch(self) -> None:
        """Watches until the end."""
        while not self.has_ended.wait(0.2):
            try:
                self.watch_once()
            except (*BROKEN, Bad):
                pass  # The API server or its store is away.

    def watch_once(self) -> None:
        """Watches from the last event on, for as long as the API server goes on."""
        start, seen = self.stretches[-1]
        since = seen[-1][0] if seen else start
        lines = self.api.lines(f"{self.path}?watch=true&labelSelector=by%3Dus&resourceVersion={since}")
        if next(lines) != 200:
            return
        for event in map(json.loads, lines):
            if event["type"] == "ADDED":
                seen.append(creation(event["object"]))
            elif event["type"] != "ERROR":
                self.surprises.append(f"the watch of {self.kind} told of a change that nobody made: {event}")
            elif event["object"].get("code") == 410:
                self.stretches.append((self.revision(), []))
                return

    def seen(self) -> int:
        """The revision of the last event."""
        return max((seen[-1][0] for _, seen in self.stretches if seen), default=0)

    def stop_writing(self) -> None:
        """Returns once no creation is under way."""
        self.has_written.set()
        self.writer.join()

    def complaints(self) -> list[str]:
        """Compares what was acknowledged and seen with what there is."""
        stretches = [(start, list(seen)) for start, seen in self.stretches]
        items = [item for item in self.api.items(self.path) if item["metadata"]["name"].startswith("witness-")]
        changed = [item for item in items if item.get("data", item).get("message") != item["metadata"]["name"]]
        found = differences(sorted(map(creation, items)), self.acknowledged, stretches)
        found += [f"has changed: {item}" for item in changed[:3]]
        return self.surprises[:3] + [f"{self.kind}: {complaint}" for complaint in found]


def differences(
    stored: list[Creation], acknowledged: list[Creation], stretches: list[tuple[int, list[Creation]]]
) -> list[str]:
    """What is wrong, given all objects in the order of their creation."""
    lost = sorted(set(acknowledged) - set(stored))
    found = [f"{len(lost)} acknowledged objects are lost, first {lost[0]}"] if lost else []
    for start, seen in stretches:
        due = [created for created in stored if seen and start < created[0] <= max(seen)[0]]
        if seen != due:
            odd = sorted(set(seen) ^ set(due))[:3] or "their order or number"
            found.append(f"the watch from {start} had {len(seen)} events for {len(due)} objects; they differ in {odd}")
    return found
