"""How soon leases end when very many are due together."""

import http.client
import json
import time

from harness.cluster import Bad, Cluster, say, wait_for
from harness.json_client import encoded, prefixed

LATE_MAX = 3  # Seconds from when the last lease is due until all are gone.
CONNECTIONS = 200
BURSTS = 10  # Leases are granted in so many bursts, a second apart, each for a second less than the one before.
REST = 10  # Seconds from the last burst until they are due, in which each gets a key.


def call_all(connections, path, bodies):
    """Makes calls, one on each connection at a time, and returns the answers."""
    answers = []
    for first in range(0, len(bodies), len(connections)):
        calls = list(zip(connections, bodies[first:]))
        for connection, body in calls:
            connection.request("POST", f"/v3/{path}", json.dumps(body).encode())
        answers += [json.load(connection.getresponse()) for connection, _ in calls]
    for answer in answers:
        if "header" not in answer:
            raise Bad(f"{path} was answered with {answer}")
    return answers


def one_round(address, count):
    """Lets so many leases run out. Returns within how many seconds they were due, and how long after the last of them
    the first and the last key were gone."""
    connections = [http.client.HTTPConnection(address, timeout=30) for _ in range(CONNECTIONS)]
    begun, granted, spread = time.monotonic(), [], 0
    for burst in range(BURSTS):
        time.sleep(max(0, begun + burst - time.monotonic()))
        bodies = [{"TTL": BURSTS + REST - burst}] * len(range(burst, count, BURSTS))
        granted += [answer["ID"] for answer in call_all(connections, "lease/grant", bodies)]
        spread = max(spread, time.monotonic() - begun - burst)
    call_all(connections, "kv/put", [{"key": encoded(f"a{lease}"), "lease": lease} for lease in granted])
    due = begun + BURSTS + REST + spread
    time.sleep(max(0, due - spread - time.monotonic()))
    connection = http.client.HTTPConnection(address, timeout=30)

    def left():
        body = {**prefixed("a"), "count_only": True}
        return int(call_all([connection], "kv/range", [body])[0].get("count", 0))

    if left() != count:
        raise Bad("leases have ended before their time")
    wait_for(lambda: left() < count, 60, "no lease ended", every=0.05)
    first = time.monotonic() - due
    wait_for(lambda: left() == 0, 600, "leases were left", every=0.05)
    return {"due within s": spread, "first gone after s": first, "all gone after s": time.monotonic() - due}


def leases(run, count=10_000, rounds=3):
    """Measure how soon leases end that are due together.

    Each has a key. All have to be gone 3 s after the last one was due, and none before its time."""
    with Cluster(run) as cluster:
        cluster.start_and_connect()
        address = cluster.start_gateway()
        run.report["rounds"] = []
        for _ in range(rounds):
            run.report["rounds"].append(row := one_round(address, count))
            late = row["all gone after s"]
            say(f"{count} leases were gone {late:.1f} s after their time")
            if late > LATE_MAX:
                run.failures.append(f"{count} leases took {late:.1f} s to end, more than {LATE_MAX} s")
        run.failures += cluster.panics()
