"""The manual's rolling restart, under writers of large values."""

import os
import subprocess
import threading
import time
from functools import partial

from harness.cluster import START_MAX, Bad, Cluster, say, wait_for
from harness.json_client import BROKEN, call, encoded
from harness.manual import Run

WRITERS = 16
WAIT_MAX = 2  # Seconds that a write may take.


class Writer(threading.Thread):
    """Overwrites a key of its own through a gateway, one put after the other."""

    def __init__(self, address: str, number: int, body: str, stop: threading.Event) -> None:
        super().__init__(daemon=True)
        self.address = address
        self.key = encoded(f"large-{number}")
        self.body = body
        self.stop = stop
        self.written = 0
        self.longest = 0.0  # Seconds of the slowest put since somebody has set this to zero.
        self.failures: list[str] = []

    def value(self, number: int) -> str:
        """A value in base64. Values differ only at their beginning, so that the history does not fill the disk."""
        return encoded(f"{number:012}") + self.body

    def run(self) -> None:
        while not self.stop.is_set():
            begun = time.monotonic()
            try:
                call(self.address, "kv/put", key=self.key, value=self.value(self.written + 1))
            except (Bad, *BROKEN) as error:
                self.failures.append(f"a put has failed after {time.monotonic() - begun:.1f} s: {error}")
            else:
                self.written += 1
            self.longest = max(self.longest, time.monotonic() - begun)

    def has_last_value(self) -> bool:
        """Whether the key holds the value of the last put that was acknowledged."""
        found = call(self.address, "kv/range", key=self.key).get("kvs", [])
        return [kv["value"] for kv in found] == [self.value(self.written)]


def may_stop(cluster: Cluster, replica: int) -> bool:
    """Whether the status lets this replica stop."""
    command = list(map(str, cluster.command("status", "--may-stop", replica)))
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


def restart(cluster: Cluster, replica: int) -> None:
    """Restarts a replica as soon as the status allows it, as systemd would."""
    wait_for(partial(may_stop, cluster, replica), START_MAX, f"replica {replica} might not be stopped")
    cluster.process(replica).terminate()
    cluster.wait_for_end(f"replica-{replica}", START_MAX)
    cluster.start()


def restarts(run: Run, rounds: int = 10, value_size: int = 512 << 10) -> None:
    """Restart one replica after the other under 16 writers of large values, and measure how long a write waits.

    Each replica stops as soon as `status --may-stop` allows it. No write may fail, be lost, or take more than two
    seconds. This needs an idle machine."""
    body = encoded(os.urandom(value_size // 2).hex())
    stop = threading.Event()
    rows = []
    with Cluster(run) as cluster:
        cluster.start_and_connect()
        address = cluster.start_gateway()
        writers = [Writer(address, number, body, stop) for number in range(WRITERS)]
        for writer in writers:
            writer.start()
        cluster.run_for(3)
        for number in range(1, rounds + 1):
            begun = time.monotonic()
            written_before = sum(writer.written for writer in writers)
            for writer in writers:
                writer.longest = 0
            for replica in range(cluster.size):
                restart(cluster, replica)
            wait_for(partial(may_stop, cluster, 0), START_MAX, "the last replica was not back")
            written = sum(writer.written for writer in writers) - written_before
            longest = max(writer.longest for writer in writers)
            rows.append({"round": number, "seconds": time.monotonic() - begun, "puts": written, "longest_s": longest})
            say(f"round {number}: {written} puts, of which the slowest took {longest:.2f} s")
            if longest > WAIT_MAX:
                run.failures.append(f"a put took {longest:.1f} s in round {number}")
        stop.set()
        for writer in writers:
            writer.join()
            run.failures += writer.failures
            if not writer.failures and not writer.has_last_value():
                run.failures.append("a key lacks the value that was last acknowledged")
        run.report["rounds"] = rows
        run.failures += cluster.panics()
