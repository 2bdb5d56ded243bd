"""Every call to etcd and to a gateway under conditions in which it fails. Programs decide by the form of an error."""

import json
import time
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from harness.cluster import START_MAX, Cluster, free_ports, page, wait_for
from harness.json_client import Message, call, encoded, post
from harness.manual import Run
from programs.etcd_differential import start_etcd
from programs.etcd_suites import build_etcd, need

TOKEN_LIFETIME = 5  # Seconds.
ANSWER_MAX = 12  # Seconds. Both servers give a call up after seven.
KEY = encoded("key")
LEASE = 7
LEADER = {"name": KEY, "key": KEY, "rev": 2, "lease": LEASE}
CALLS: dict[str, Message] = {
    "kv/range": {"key": KEY},
    "kv/put": {"key": KEY},
    "kv/deleterange": {"key": KEY},
    "kv/txn": {"success": [{"request_put": {"key": KEY}}]},
    "kv/compaction": {"revision": 1},
    "watch": {"create_request": {"key": KEY}},
    "lease/grant": {"TTL": 600},
    "lease/revoke": {"ID": LEASE},
    "lease/keepalive": {"ID": LEASE},
    "lease/timetolive": {"ID": LEASE, "keys": True},
    "lease/leases": {},
    "cluster/member/list": {},
    "maintenance/status": {},
    "maintenance/alarm": {},
    "maintenance/defragment": {},
    "maintenance/hash": {},
    "maintenance/hashkv": {},
    "maintenance/snapshot": {},
    "maintenance/transfer-leadership": {"targetID": 1},
    "auth/status": {},
    "auth/authenticate": {"name": "ann", "password": "wrong"},
    "auth/enable": {},
    "auth/disable": {},
    "auth/user/add": {"name": "ben", "password": "secret"},
    "auth/user/get": {"name": "root"},
    "auth/user/list": {},
    "auth/user/delete": {"name": "ben"},
    "auth/user/changepw": {"name": "ben", "password": "other"},
    "auth/user/grant": {"user": "ben", "role": "staff"},
    "auth/user/revoke": {"name": "ben", "role": "staff"},
    "auth/role/add": {"name": "staff"},
    "auth/role/get": {"role": "root"},
    "auth/role/list": {},
    "auth/role/delete": {"role": "staff"},
    "auth/role/grant": {"name": "staff", "perm": {"key": KEY}},
    "auth/role/revoke": {"role": "staff", "key": KEY},
    "lock/lock": {"name": KEY, "lease": LEASE},
    "lock/unlock": {"key": KEY},
    "election/campaign": {"name": KEY, "lease": LEASE},
    "election/proclaim": {"leader": LEADER},
    "election/leader": {"name": KEY},
    "election/observe": {"name": KEY},
    "election/resign": {"leader": LEADER},
}


class Outcome(NamedTuple):
    """What a program can decide by."""

    http: int
    code: int = 0  # That of gRPC.
    text: str = ""
    is_in_stream: bool = False  # Whether the error has the form of a stream's last line.


WAITS = Outcome(0, text="no answer")
REFUSALS = {
    "without a login": (400, 3, "etcdserver: user name is empty"),
    "without a right": (403, 7, "etcdserver: permission denied"),
    "with an expired token": (401, 16, "etcdserver: invalid auth token"),
}


def outcome(address: str, path: str, headers: dict[str, str]) -> Outcome:
    """How a call ends, or how its stream begins."""
    try:
        with post(address, path, CALLS[path], headers, ANSWER_MAX) as response:
            answer = json.loads(response.readline() or "{}")
    except TimeoutError:
        return WAITS
    is_in_stream = isinstance(answer.get("error"), dict)
    error = answer["error"] if is_in_stream else answer
    text = error.get("message") or answer.get("result", {}).get("cancel_reason", "")
    return Outcome(response.status, error.get("code", 0), text, is_in_stream)


def known_difference(condition: str, path: str, etcd: Outcome, gateway: Outcome) -> str | None:
    """The words with which the manual lists a difference, if it is intended."""
    if gateway == etcd._replace(is_in_stream=False):
        return "sends the plain error"
    if condition == "without a quorum":
        if path == "watch" and gateway == WAITS:
            return "lets a new watch wait"
        return "fails them with the code `Unavailable`" if gateway[:2] == (503, 14) else None
    if gateway[:3] != REFUSALS.get(condition):
        return None
    if path.startswith(("lock/", "election/")):
        return "uses the same codes as for keys"
    if path == "auth/status":
        return "answers `AuthStatus` only for root"
    return None


def compare(run: Run, condition: str, headers: dict[str, dict[str, str]]) -> None:
    """Makes all calls at once. `headers` has those for etcd's address first, and then those for the gateway's."""
    manual = (run.root / "docs/etcd/clients.md").read_text(encoding="utf-8")
    with ThreadPoolExecutor(len(headers) * len(CALLS)) as pool:
        calls = {path: [pool.submit(outcome, at, path, headers[at]) for at in headers] for path in CALLS}
    same = listed = 0
    for path, both in calls.items():
        etcd, gateway = (future.result() for future in both)
        words = known_difference(condition, path, etcd, gateway)
        if etcd == gateway:
            same += 1
        elif words and words in manual:
            listed += 1
        else:
            run.failures.append(f"{path} {condition}: etcd gives {tuple(etcd)}, the gateway {tuple(gateway)}")
    run.report.setdefault("compared", []).append({"calls": condition, "the same": same, "as the manual says": listed})


def require_logins(address: str) -> None:
    """Makes a key with a lease, and the user ann, who has no right to it."""
    call(address, "lease/grant", ID=LEASE, TTL=600)
    call(address, "kv/put", key=KEY, lease=LEASE)
    for name in ("root", "ann"):
        call(address, "auth/user/add", name=name, password="secret")
    call(address, "auth/role/add", name="root")
    call(address, "auth/user/grant", user="root", role="root")
    call(address, "auth/enable")


def log_in(address: str, name: str) -> dict[str, str]:
    """The headers of a user's calls."""
    return {"Authorization": call(address, "auth/authenticate", name=name, password="secret")["token"]}


def etcd_failures(run: Run) -> None:
    """Compare how every call fails at etcd and at a gateway: without a login, a right, a valid token or a quorum.

    The calls are in JSON, which both servers pass to their gRPC service. So the status of HTTP, the code of gRPC and
    the text are compared. It needs Go to build etcd."""
    need("go", "https://go.dev has it")
    server = build_etcd(run)
    # Under joint governance only a vote enables authentication.
    with Cluster(run, service="etcd", genesis=("--governance", "individual", "--retention", "none")) as cluster:
        cluster.start_and_connect()
        lifetime = ("--auth-token-ttl", TOKEN_LIFETIME)
        addresses = [start_etcd(cluster, server, *lifetime), cluster.start_gateway(*lifetime)]
        for address in addresses:
            require_logins(address)
        compare(run, "without a login", {address: {} for address in addresses})
        compare(run, "without a right", {address: log_in(address, "ann") for address in addresses})
        tokens = {address: log_in(address, "root") for address in addresses}
        time.sleep(TOKEN_LIFETIME + 2)  # Asking whether a token has expired would renew it.
        compare(run, "with an expired token", tokens)

    with Cluster(run, service="etcd") as cluster:
        cluster.start_and_connect()
        addresses = [start_etcd(cluster, server), cluster.start_gateway()]
        # A second member that never starts leaves etcd without a quorum.
        call(addresses[0], "cluster/member/add", peerURLs=[f"http://127.0.0.1:{free_ports(1)}"])
        cluster.kill_replicas([2, 3])

        def have_noticed() -> bool:
            return all("etcd_server_has_leader 0" in (page(address, "/metrics") or "") for address in addresses)

        wait_for(have_noticed, START_MAX, "a server kept its leader", every=0.5)
        compare(run, "that require a leader", {address: {"Grpc-Metadata-hasleader": "true"} for address in addresses})
        compare(run, "without a quorum", {address: {} for address in addresses})
