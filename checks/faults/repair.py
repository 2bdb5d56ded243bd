"""Disks that go wrong one after the other, while a client writes and one replica lies."""

import contextlib
import glob
import os
import shutil
import subprocess
import time

from harness.cluster import Bad, Cluster, free_ports, leave_out, output, say, wait_for
from harness.load import Load, settle

BACK_MAX = 120  # Seconds until a replica must take part again.
BLOCK = 4096  # Bytes that a disk loses at once.


def spoil(paths, random):
    """Overwrites a piece of the second block of each file: the first has the file's name, and tells whose it is."""
    for path in paths:
        with open(path, "r+b") as file:
            file.seek(min(BLOCK, os.path.getsize(path) // 2))
            file.write(random.randbytes(64))


def damage_log(cluster, data, random):
    """A block of the log is damaged."""
    spoil(glob.glob(f"{data}/log-0*"), random)


def cut_log(cluster, data, random):
    """The log is cut short, and its parity is gone."""
    os.truncate(max(glob.glob(f"{data}/log-0*")), 2 * BLOCK)


def damage_state(cluster, data, random):
    """All saved states are damaged, and so is their parity."""
    spoil(glob.glob(f"{data}/checkpoint-0*") + glob.glob(f"{data}/parity-0*"), random)


def lose_disk(cluster, data, random):
    """The disk is lost, and a new one is put in."""
    shutil.rmtree(data)
    output([cluster.synod, "recover", "--dir", os.path.dirname(data)])


def put_back(cluster, data, random):
    """The disk is replaced by an older copy of itself, and nobody says so."""
    shutil.rmtree(data)
    shutil.copytree(f"{data}.copy", data)


@contextlib.contextmanager
def small_disk(cluster):
    """Moves all folders to a disk in memory that can be filled, and yields its path; None if it cannot be mounted."""
    disk, folders = f"{cluster.path}/disk", f"{cluster.path}/cluster"
    os.mkdir(disk)
    mount = ["mount", "-t", "tmpfs", "-o", f"size={256 * cluster.size}m", "tmpfs", disk]
    if subprocess.run(mount, capture_output=True, check=False).returncode != 0:
        leave_out("full disks", "nothing can be mounted; `unshare -rm checks/run repair` allows it")
        yield None
        return
    try:
        os.symlink(shutil.move(folders, disk), folders)
        yield disk
    finally:
        output(["umount", "--lazy", disk])


def wait_for_alarm(cluster, alarm):
    """Waits until `synod status` says this."""

    def is_said():
        cluster.check()
        return alarm in subprocess.run(cluster.command("status"), capture_output=True, text=True, check=False).stdout

    wait_for(is_said, BACK_MAX, f"status did not say {alarm}")


def fill_disks(cluster, load, disk):
    """All disks are full at once, and later have room again."""
    output(cluster.command("kv put", "before", "full"))
    with contextlib.suppress(OSError), open(f"{disk}/filler", "wb", buffering=0) as filler:
        while True:
            filler.write(bytes(1 << 20))
    wait_for_alarm(cluster, "no write is taken")
    if output(cluster.command("kv get", "before")).strip() != "full":
        raise Bad("a key was read wrong from full disks")
    output(cluster.command("kv del", "before"))
    os.remove(f"{disk}/filler")
    load.wait_for(load.acknowledged + 1000, BACK_MAX)

    def have_parity():
        saved = glob.glob(f"{cluster.path}/cluster/replica-*/data/checkpoint-0*")
        return all(os.path.exists("/parity-".join(path.rsplit("/checkpoint-", 1))) for path in saved)

    wait_for(have_parity, BACK_MAX, "the checkpoints that were saved on full disks got no parity")


def run_twice(cluster, load, victim):
    """A copy of a folder is started beside it, until `status` names it."""
    twin, port = f"{cluster.path}/twin", free_ports(2)
    cluster.kill_replicas([victim])
    shutil.copytree(f"{cluster.path}/cluster/replica-{victim}", twin)
    with open(f"{twin}/replica.toml", "w", encoding="ascii") as settings:
        settings.write(f'position = {victim}\nlisten = "127.0.0.1:{port}"\nadmin = "127.0.0.1:{port + 1}"\n')
    cluster.start_and_connect()
    cluster.spawn("twin", [cluster.synod, "start", "--dir", twin, "--until-stdin-closes"])
    wait_for_alarm(cluster, f"RUNS TWICE: another process has the key of replica {victim}")
    load.wait_for(load.acknowledged + 1000, BACK_MAX)
    cluster.kill(["twin", f"replica-{victim}"])
    cluster.start_and_connect()


def damage_all(cluster, load, random):
    """The checkpoints of all replicas are damaged at once."""
    cluster.kill_replicas(range(cluster.size))
    spoil(glob.glob(f"{cluster.path}/cluster/replica-*/data/checkpoint-0*"), random)
    cluster.start_and_connect()
    load.wait_for(load.acknowledged + 1000, BACK_MAX)


def repair(run, rounds=10, replicas=7, writes_per_second=500):
    """Damage, lose and put back the disks of a loaded cluster in turn, and look whether each replica comes back.

    One replica lies all the while, so with seven the cluster bears exactly one more that is not there. Each has two
    minutes to come back, and no honest one may be accused. Then all disks fill up, all are damaged, and one replica
    runs twice."""
    with Cluster(run, replicas) as cluster, small_disk(cluster) as disk:
        liar, rows = replicas - 1, []
        cluster.lies = {} if run.protocol == "paxos" else {liar: "lying-replies"}
        cluster.trace()
        cluster.start_and_connect()
        load = Load(cluster, writes_per_second)
        load.wait_for(1, BACK_MAX)
        faults = [damage_log, cut_log, lose_disk, damage_state] + [put_back] * (run.protocol != "paxos")
        for number in range(rounds):
            fault, victim = faults[number % len(faults)], run.random.randrange(liar)
            data = f"{cluster.path}/cluster/replica-{victim}/data"
            if fault is put_back:
                cluster.kill_replicas([victim])
                shutil.copytree(data, f"{data}.copy", dirs_exist_ok=True)
                cluster.start_and_connect()
            load.wait_for(load.acknowledged + 2 * writes_per_second, BACK_MAX)
            cluster.kill_replicas([victim])
            fault(cluster, data, run.random)
            began = time.monotonic()
            cluster.start()

            def is_back(victim=victim):
                return cluster.ready(victim).get("state") == "normal"

            wait_for(is_back, BACK_MAX, f"replica {victim} did not come back: {fault.__doc__}")
            seconds = time.monotonic() - began
            rows.append({"replica": victim, "back after s": seconds, "what": fault.__doc__})
            say(f"round {number + 1}/{rounds}: replica {victim} is back after {seconds:.2f} s: {fault.__doc__}")
            shutil.rmtree(f"{data}.copy", ignore_errors=True)
        run.report.update(repairs=rows, full_disks="tried" if disk else "left out")
        if disk:
            say(fill_disks.__doc__)
            fill_disks(cluster, load, disk)
        say(damage_all.__doc__)
        damage_all(cluster, load, run.random)
        lines = [line for name in range(liar) for line in cluster.said(f"replica-{name}").splitlines()]
        if accused := [line for line in lines if "contradictory" in line]:
            raise Bad(f"an honest replica was accused: {accused[0]}")
        say(run_twice.__doc__)
        twin = run.random.randrange(liar)
        run_twice(cluster, load, twin)
        settle(cluster, load, nudge=True)
        cluster.validate(twin)
