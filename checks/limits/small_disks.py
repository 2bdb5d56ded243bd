"""Replicas on disks that their own files fill: each way out that the status names has to work."""

import contextlib
import glob
import itertools
import os
import pathlib
import shutil
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator

from harness.cluster import MEMORY_MIN, MIB, Bad, CannotTry, Cluster, output, say, wait_for
from harness.json_client import attempt, prefixed
from harness.manual import Run
from harness.operated import require
from harness.releases import earlier_program

PATIENCE = 120  # Seconds for each 100 MiB of a disk, until a way out has to have worked.
POLL = 0.2
SHORT_RETENTION = "8s"
LARGE_VALUE = 256 << 10  # The plain store deletes one key with each command.
OVERWRITTEN_SHARE, OVERWRITTEN_ROUNDS = 8, 8  # Keys of an eighth of the disk, of which a quarter is written each time.
# docs/auditing/bounds.md allows the records of a checkpoint 2.25 times their live bytes and 16 MiB. The files also have
# what up to three later checkpoints have written, each of which can have moved all live records.
RECORDS_FACTOR, RECORDS_SLACK = 2.25 + 3, 16 * MIB
FILE_SLACK = 6 * MIB  # The oldest file, which is only removed as a whole, and the parity of all files.
WAITS = "this replica waits until there is space again"


class Disks:
    """A running cluster in which some replicas have a tmpfs of their own."""

    def __init__(self, cluster: Cluster, store: str, small: range, mebibytes: int, sizes: tuple[int, int]) -> None:
        self.cluster, self.store, self.small, self.mebibytes = cluster, store, small, mebibytes
        (self.key_size, self.value_size), self.patience = sizes, PATIENCE * max(1, mebibytes // 100)
        self.paths = [f"{cluster.path}/disk-{replica}" for replica in small]
        self.peak, self.keys, self.gateway = 0, 0, ""

    @contextlib.contextmanager
    def mounted(self) -> Iterator[None]:
        """Moves the replicas to their disks, and notes the most that is used of any."""
        with contextlib.ExitStack() as stack:
            for replica, path in zip(self.small, self.paths):
                os.mkdir(path)
                try:
                    output(["mount", "-t", "tmpfs", "-o", f"size={self.mebibytes}m", "tmpfs", path])
                except (Bad, OSError) as error:
                    raise CannotTry(f"{error}; `unshare -rm checks/run small-disks` allows mounts") from error
                stack.callback(output, ["umount", "--lazy", path])
                folder = pathlib.Path(f"{self.cluster.path}/cluster/replica-{replica}")
                folder.symlink_to(shutil.move(folder, path))
            ended = threading.Event()
            watcher = threading.Thread(target=self.watch, args=(ended,))
            watcher.start()
            stack.callback(watcher.join)
            stack.callback(ended.set)
            yield

    def watch(self, ended: threading.Event) -> None:
        """Follows the peak until the event."""
        while not ended.wait(0.02):
            self.peak = max(self.peak, *(shutil.disk_usage(path).used for path in self.paths))

    def state_bytes(self) -> int:
        """The most that checkpoints and records take on one of the disks."""

        def size(file: str) -> int:
            with contextlib.suppress(FileNotFoundError):
                return os.path.getsize(file)
            return 0

        folders = ([*glob.glob(f"{it}/*/data/checkpoint*"), *glob.glob(f"{it}/*/data/records*")] for it in self.paths)
        return max(sum(map(size, files)) for files in folders)

    def live_bytes(self) -> float:
        """The most that the live records of a state on one of the disks take; 0 for states in memory."""
        return float(max(self.cluster.metric(replica, "synod_state_record_bytes") for replica in self.small))

    def full(self) -> list[bool]:
        """Which of the disks count as full."""
        self.cluster.check([f"replica-{replica}" for replica in range(self.cluster.size)])
        return [self.cluster.metric(replica, "synod_disk_full") > 0 for replica in self.small]

    def name(self, key: int) -> str:
        """Keys that are written one after the other lie far apart."""
        return f"k{key * 2654435761 % (1 << 32):08x}".ljust(self.key_size, "-")

    def keys_in(self, share: int) -> int:
        """About how many keys take one of so many parts of a disk."""
        return self.mebibytes * MIB // share // (2 * self.key_size + self.value_size + 80)

    def write(self, keys: Iterable[int], gives_up: Callable[[], bool] = lambda: False) -> None:
        """Writes these keys."""
        with tempfile.TemporaryFile("w+", dir=self.cluster.path) as lines:
            lines.writelines(f"{self.name(key)}\t{os.urandom(self.value_size // 2).hex()}\n" for key in keys)
            lines.seek(0)
            command = self.cluster.command("kv", "--timeout", f"{self.patience}s", "import")
            process = self.cluster.spawn("writer", command, stdin=lines, stdout=subprocess.DEVNULL)
            wait_for(lambda: process.poll() is not None or gives_up(), 2 * self.patience, "writes hung", POLL)
            require(not process.poll(), f"writes were not taken: {self.cluster.said('writer')[-300:]} {self.status()}")
            self.cluster.kill(["writer"])

    def fill(self) -> None:
        """Writes new keys until the disks stay full."""

        def stay_full() -> bool:
            for _ in range(15):
                if 2 * sum(self.full()) < len(self.paths):
                    return False
                time.sleep(POLL)
            return True

        step = self.keys_in(32)
        while not stay_full():
            self.write(range(self.keys, self.keys + step), stay_full)
            self.keys += step

    def call(self, path: str, request: dict[str, object]) -> int:
        """Repeats a call of etcd's API until it is answered, and returns the revision."""

        def answered() -> int:
            answer = attempt(self.gateway, path, request, seconds=self.patience)
            if "header" not in answer:
                say(f"{path}: {answer}")
            return int(answer.get("header", {}).get("revision", 0))

        return int(wait_for(answered, self.patience, f"{path} was not answered", 1))

    def status(self) -> str:
        """What the status says, on one line."""
        ended = subprocess.run(self.cluster.command("status"), capture_output=True, text=True, check=False)
        return " ".join(ended.stdout.split())

    def expect(self, words: str) -> None:
        """Waits until the status has these words."""
        wait_for(lambda: words in self.status(), self.patience, f"the status did not say `{words}`", POLL)

    def expect_writes(self) -> None:
        """Waits until no disk is full although nobody writes, and then for a write that every replica executes."""
        wait_for(lambda: not any(self.full()), self.patience, "the disks stayed full", POLL)
        output(self.cluster.command("kv", "--timeout", f"{self.patience}s", "put", "probe", "taken"))
        replicas = range(self.cluster.size)
        goal = max(self.cluster.ready(replica).get("executed", 0) for replica in replicas)

        def have_caught_up() -> bool:
            return all(self.cluster.ready(replica).get("executed", 0) >= goal for replica in replicas)

        wait_for(have_caught_up, self.patience, "a replica did not catch up", POLL)


def delete_all(disks: Disks) -> None:
    """Deletes all keys: with one call, if the store has such a call."""
    cluster = disks.cluster
    if disks.store == "kv":
        for key in range(disks.keys):
            delete = cluster.command("kv", "--timeout", f"{disks.patience}s", "del", disks.name(key))
            require(subprocess.run(delete, capture_output=True, check=False).returncode <= 1, "a deletion has failed")
        return
    revision = disks.call("kv/deleterange", prefixed("k"))
    if not cluster.has_edition:
        disks.call("kv/compaction", {"revision": revision})


def overwrites(disks: Disks) -> None:
    """The same keys are written again and again. Every write has to be taken in the end."""
    compacts = disks.store == "etcd" and not disks.cluster.has_edition
    # History that waits for a compaction belongs to the state, so the keys leave room for that of one round.
    keys = disks.keys_in(OVERWRITTEN_SHARE) * 4 // (5 if compacts else 4)
    disks.write(range(keys))
    for _ in range(OVERWRITTEN_ROUNDS):
        disks.write(disks.cluster.run.random.sample(range(keys), keys // 4))
        if compacts:
            disks.call("kv/compaction", {"revision": disks.call("maintenance/status", {})})


def deletion(disks: Disks) -> None:
    """All disks are full, and all keys are deleted. The files have to shrink although nobody writes."""
    disks.fill()
    disks.expect("Or shorten the retention" if disks.cluster.has_edition else "Or delete keys")
    files_before, live_before = disks.state_bytes(), disks.live_bytes()

    def have_shrunk() -> bool:
        if not live_before:
            return disks.state_bytes() < max(files_before // 2, RECORDS_SLACK)
        # On a small disk the slack is nearly half of the files, so they can come to rest above that half.
        live = disks.live_bytes()
        return 0 < live < live_before / 4 and disks.state_bytes() < RECORDS_FACTOR * live + RECORDS_SLACK + FILE_SLACK

    delete_all(disks)
    if disks.cluster.has_edition:
        disks.cluster.change("--retention", SHORT_RETENTION)
    wait_for(have_shrunk, 2 * disks.patience, "the files did not shrink", POLL)


def enlargement(disks: Disks) -> None:
    """The small disks are full, and are enlarged. If the other replicas take writes, they first overfill the disk."""
    disks.fill()
    disks.expect("enlarges the disk")
    while len(disks.small) < disks.cluster.size and WAITS not in disks.cluster.said(f"replica-{disks.small[0]}"):
        disks.write(range(disks.keys, disks.keys + disks.keys // 4))
        disks.keys += disks.keys // 4
    for path in disks.paths:
        output(["mount", "-o", f"remount,size={8 * disks.mebibytes}m", path])


CASES = {"overwrites": overwrites, "deletion": deletion, "enlargement": enlargement, "single": enlargement}


def small_disks(
    run: Run,
    disk: int = 120,
    replicas: int = 4,
    key_size: int = 9,
    value_size: int = 200,
    window: int = 256,
    earlier: str = "",
    only: str = "",
) -> None:
    """Fill small disks with each store, in memory and on disk, take each way out, and report the peaks.

    A part has a name like `etcd/disk/deletion`, and `--only` takes any piece of a name. The stores are `kv` and `etcd`,
    and their state is in `memory` or on `disk`. The cases are `overwrites`, `deletion`, `enlargement`, and `single`, in
    which only one disk is small. Run the check under `unshare -rm`, so that it may mount a tmpfs.

    Clusters without the edition have other ways out. With an earlier release up to 1.1.0, that release makes their
    folders, and this program runs them. Only then is there the store `kv`.

    A replica keeps up to a quarter of its disk for the log, which also helps a deletion. With `--window 8` that room is
    as small, beside the state, as on a disk of many GiB."""
    maker = earlier_program(run, earlier) if earlier else None
    rows = run.report["parts"] = []
    for store, place, case in itertools.product(("kv", "etcd"), ("memory", "disk"), CASES):
        part = f"{store}/{place}/{case}"
        if only not in part or store == "kv" and not earlier:
            continue
        say(part)
        terms = ["--retention", SHORT_RETENTION] if case == "overwrites" and not earlier else []
        terms += ["--window", str(window)]
        sizes = (key_size, LARGE_VALUE if (store, case) == ("kv", "deletion") else value_size)
        with Cluster(run, replicas, service=None if store == "kv" else store, genesis=terms, program=maker) as cluster:
            cluster.synod = run.program("synod")
            disks, began = Disks(cluster, store, range(1 if case == "single" else replicas), disk, sizes), time.time()
            with disks.mounted():
                if place == "disk":
                    cluster.limit_memory(MEMORY_MIN)
                cluster.start_and_connect()
                disks.gateway = cluster.start_gateway() if store == "etcd" else ""
                try:
                    CASES[case](disks)
                    disks.expect_writes()
                except Bad as error:
                    run.failures.append(f"{part}: {error}; the status says: {disks.status()}")
                run.failures += cluster.panics()
                waited = any(WAITS in cluster.said(f"replica-{replica}") for replica in disks.small)
                row = {"part": part, "peak MiB": disks.peak // MIB, "files at the end MiB": disks.state_bytes() // MIB}
                rows.append(row | {"a write waited": waited, "seconds": round(time.time() - began)})
                say(str(rows[-1]))
    if not rows:
        raise CannotTry(f"no part has `{only}` in its name; `--help` explains the names of the parts")
