"""What a backup of a large state costs: time, the rate of writers, and memory."""

import pathlib
import re
import shutil
import statistics
import tempfile
import time
from typing import NamedTuple

from faults.repair import lose_disk
from harness.cluster import CannotTry, Cluster, miss_target, say, wait_for
from harness.load import Load, converge
from harness.manual import Run
from harness.operated import require
from limits.transfer import AWAY, BACK_MAX, come_back, disk_speed, room_for
from operating.backups import MIB, Backup, running

VALUE_BYTES = 4096
ROUNDS = 3  # Of each measurement of speed. The median is judged.
CALM = 10  # Seconds for which writers are measured between two backups.
DISK_FACTOR = 16  # So many times the size of the state has to be free.
SPEED_MIN = 0.5
RATE_MIN = 2 / 3  # Writers keep about three quarters where the backup shares two cores and a disk with the replicas.
GROWTH_MAX = 16 * MIB  # Of the peak memory, from a quarter of the state to all of it.


class Cost(NamedTuple):
    """What a command has taken."""

    seconds: float
    fetching: float  # The seconds after its first bytes were in the file.
    memory: int


def cost(backup: Backup, command: list[str]) -> Cost:
    """Runs a command of `synod snapshot`."""
    began, fetching, peak = time.monotonic(), 0.0, 0
    process = backup.folder.spawn("snapshot", command)

    def has_ended() -> bool:
        nonlocal fetching, peak
        # The peak that `wait4` reports would include our own memory, from before the program replaced it.
        status = pathlib.Path(f"/proc/{process.pid}/status").read_text(encoding="ascii", errors="replace")
        if found := re.search(r"VmHWM:\s*(\d+) kB", status):
            peak = int(found[1]) << 10
        fetching = fetching or (time.monotonic() if backup.written() else 0.0)
        return process.poll() is not None

    wait_for(has_ended, BACK_MAX, f"`{' '.join(command)}` did not end")
    ended = time.monotonic()
    backup.folder.wait_for_end("snapshot", 0)
    require(peak, "the command has ended before its memory could be measured; choose a larger state")
    return Cost(ended - began, ended - (fetching or ended), peak)


def memory(cluster: Cluster, backup: Backup, size: int) -> None:
    """Fills the store in two steps, and saves and verifies it after each."""
    keys, rows = size // VALUE_BYTES, []
    for positions in (range(keys // 4), range(keys // 4, keys)):
        cluster.fill(positions, VALUE_BYTES)
        save, verify = cost(backup, backup.saving), cost(backup, backup.command("verify"))
        row = {"file MiB": backup.file.stat().st_size / MIB, "save MiB": save.memory / MIB}
        rows.append({**row, "verify MiB": verify.memory / MIB, "verify s": verify.seconds})
        say(str(rows[-1]))
    cluster.run.report["peak memory"] = rows
    for command in ("save", "verify"):
        if (growth := rows[1][f"{command} MiB"] - rows[0][f"{command} MiB"]) > GROWTH_MAX / MIB:
            miss_target(cluster.run.report, f"the memory of `{command}` has grown by {growth:.0f} MiB with the state")


def speed(cluster: Cluster, backup: Backup) -> None:
    """Saves the idle cluster and has a wiped replica fetch its state, in turns."""
    rows = []
    for _ in range(ROUNDS):
        backup.file.unlink()
        save = cost(backup, backup.saving)
        converge(cluster, nudge=False)
        cluster.kill_replicas([AWAY])
        lose_disk(cluster, f"{cluster.path}/cluster/replica-{AWAY}/data", cluster.run.random)
        back = come_back(cluster, "wiped, idle")
        row = {"save s": save.seconds, "of which fetching": save.fetching, "transfer s": back["back after s"]}
        rows.append({**row, "of which fetching ": back["fetching s"], "speed": row["transfer s"] / save.seconds})
    judge(cluster.run, "speed", rows, SPEED_MIN, "a backup has {:.0%} of the speed of a state transfer")


def rate(cluster: Cluster, backup: Backup, writes_per_second: int) -> None:
    """Measures a writer before, during and after each of several backups. Its history makes each backup larger."""
    load = Load(cluster, writes_per_second, 10_000)
    load.wait_for(10_000, BACK_MAX)

    def calm() -> float:
        measured = load.measure()
        cluster.run_for(CALM)
        return measured()

    rows, after = [], calm()
    for _ in range(ROUNDS):
        backup.file.unlink()
        before, measured = after, load.measure()
        seconds, during, after = cost(backup, backup.saving).seconds, measured(), calm()
        row = {"save s": seconds, "writes/s before": before, "during": during, "after": after}
        rows.append({**row, "rate": 2 * during / (before + after), "file MiB": backup.file.stat().st_size / MIB})
        say(str(rows[-1]))
    load.finish()
    backup.verify()
    judge(cluster.run, "rate", rows, RATE_MIN, "writers keep {:.0%} of their rate during a backup")


def judge(run: Run, column: str, rows: list[dict[str, float]], least: float, sentence: str) -> None:
    """Reports a table, and the median of one of its columns, which has to be at least so much."""
    median = statistics.median(row[column] for row in rows)
    run.report.update({f"{column} in each round": rows, column: sentence.format(median)})
    if median < least:
        miss_target(run.report, f"{sentence.format(median)}, and the target is {least:.0%}")


def large(run: Run, size: int, writes_per_second: int) -> None:
    """A backup has half the speed of a state transfer, leaves writers 2/3 of their rate, and needs constant memory."""
    if size < 16 * MIB:
        raise CannotTry("--gib has to be at least 0.016")
    if shutil.disk_usage(tempfile.gettempdir()).free < DISK_FACTOR * size:
        raise CannotTry(f"{tempfile.gettempdir()} has less than {DISK_FACTOR * size // MIB} MiB free")
    with running(run, *room_for(size)) as cluster:
        run.report.update(state_mib=size // MIB, disk_mib_per_s=round(disk_speed(cluster.path, size) / MIB))
        backup = Backup(cluster, cluster.clients[0])
        memory(cluster, backup, size)
        speed(cluster, backup)
        rate(cluster, backup, writes_per_second)
