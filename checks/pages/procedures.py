"""The operators' procedures, followed on real clusters.

Each function below causes one failure, waits for the symptom that the manual quotes, and follows the procedure. It also
does what a step leaves to the operator, such as repairing the network.
"""

import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
from collections.abc import Callable, Iterable

from harness.cluster import START_MAX, Bad, Cluster, free_ports, output, wait_for
from harness.machines import CHECKPOINT_INTERVAL, CLIENT, EVERY_REPLICA, OPERATORS, QUOTA_MIB, TWIN, Deployment, State
from operating.new_keys import operator_stolen, reinstall, wrong_answers

BLOCK = 4096  # Bytes that a disk loses at once.
DISK_MIB = 256  # The size of a disk that the check fills.

Failure = Callable[[Deployment], None]


class LeftOut(Exception):
    """This machine lacks what a failure needs. The arguments are the reason and the heading of the procedure."""


def overwrite(paths: Iterable[pathlib.Path], offset: int, length: int) -> None:
    """Damages files in place."""
    for path in paths:
        with path.open("r+b") as file:
            file.seek(min(offset, path.stat().st_size // 2))
            file.write(b"\xa5" * min(length, path.stat().st_size // 2))


def destroy(paths: Iterable[pathlib.Path]) -> None:
    """Damages files beyond any repair."""
    for path in paths:
        path.write_bytes(b"\xa5" * path.stat().st_size)


def fill_disk(path: pathlib.Path) -> None:
    """Appends to a file until its disk has no space left."""
    with contextlib.suppress(OSError), path.open("ab", buffering=0) as filler:
        while True:
            filler.write(bytes(1 << 20))


def keep_data(site: Deployment, machine: str) -> None:
    """Copies a stopped replica's data to where the procedures find it again."""
    found = site.root(machine) / "mnt/found/data"
    shutil.rmtree(found, ignore_errors=True)
    shutil.copytree(site.replica(machine) / "data", found)


def reach_checkpoint(site: Deployment) -> None:
    """Writes until every replica has a stable checkpoint."""
    site.write(max(0, CHECKPOINT_INTERVAL - site.writes))

    def has_checkpoints() -> bool:
        site.write()
        return all(replica.get("checkpoint") for replica in site.report()["replicas"])

    wait_for(has_checkpoints, START_MAX, "there was no stable checkpoint")


def down(site: Deployment) -> None:
    """Two replicas crash, so that the gateway has no quorum."""
    heading, gateway = "Replicas are down", "When a gateway cannot vouch"
    site.crash(["1", "2"])
    site.expect(heading, "unreachable")
    site.expect(heading, "no quorum")
    site.wait_until(site.health, lambda text: '"health":"false"' in text, "the gateway did not miss its quorum")
    site.follow(heading, ["1", "2"])
    site.expect(gateway, '"health":"true"', lambda: site.follow(gateway))


def cut_off(site: Deployment) -> None:
    """A replica dials its peers from an address that cannot reach them."""
    heading, settings = "A replica is cut off", site.replica("3") / "replica.toml"
    good = settings.read_text(encoding="utf-8")
    site.stop(["3"])
    settings.write_text(f'{good}outgoing = "::1"\n', encoding="utf-8")
    site.start(["3"])
    # Its questions about an older copy of its folder get no answers, so it never begins to vote.
    site.expect(heading, "starting")
    site.expect(heading, "missing", lambda: site.follow(heading, ["3"], steps=[1]))
    settings.write_text(good, encoding="utf-8")
    site.follow(heading, ["3"], steps=[3])
    site.expect(heading, "3/3")


def damaged(site: Deployment) -> None:
    """One replica has a damaged block in its checkpoints, and another has a log that is cut short. Of a state on disk,
    a third replica then loses all records."""
    heading, data = "Files are damaged", site.replica("2") / "data"
    reach_checkpoint(site)
    site.stop(["1", "2"])
    for files in ("checkpoint-0*", "records-0*"):
        overwrite((site.replica("1") / "data").glob(files), BLOCK, 64)
    os.truncate(max(data.glob("log-0*")), 2 * BLOCK)
    logs = [site.log("1"), site.log("2")]
    site.start(["1", "2"])
    for log in logs:
        site.expect(heading, "check the disk", log)
    if (site.replica("1") / "data/damaged").exists() or not (data / "damaged").exists():
        raise Bad("only the replica whose damage is beyond its parity should have moved files aside")
    site.follow(heading, ["2"], steps=[1])
    site.wait_until_healthy()
    site.follow(heading, ["2"], steps=[4])
    if site.state is State.ON_DISK:
        site.stop(["3"])
        destroy((site.replica("3") / "data").glob("records-*"))
        log = site.log("3")
        site.start(["3"])
        site.wait_until(log, lambda text: "the state is damaged" in text, "the replica did not miss its records")
        site.expect(heading, "check the disk", log)
        site.follow(heading, ["3"], steps=[1])
        site.wait_until_healthy()
        site.follow(heading, ["3"], steps=[4])


def data_lost(site: Deployment) -> None:
    """A replica loses its folder `data`."""
    heading, log = "A replica has lost its data", site.log("1")
    site.crash(["1"])
    shutil.rmtree(site.replica("1") / "data")
    if (code := site.refusal("1")) != 78:
        raise Bad(f"a replica without its data ended with {code}")
    site.expect(heading, "its log is gone", log)
    site.follow(heading, ["1"])


def machine_lost(site: Deployment) -> None:
    """A replica loses its whole folder, after its keys were backed up."""
    heading = "A machine is lost"
    site.follow("Back up the keys")
    site.crash(["2"])
    shutil.rmtree(site.replica("2"))
    site.expect(heading, "unreachable")
    site.follow(heading, ["2"])


def older_copy(site: Deployment) -> None:
    """A replica is put back to a copy that lacks its latest votes."""
    copy = site.home("3") / "copy"
    site.stop(["3"])
    shutil.copytree(site.replica("3"), copy)
    site.start(["3"])
    site.verify()
    site.crash(["3"])
    shutil.rmtree(site.replica("3"))
    copy.rename(site.replica("3"))
    site.follow("A replica was restored from an older copy", ["3"])


def logs_lost(site: Deployment) -> None:
    """Two replicas are told to recover without their data, and the data of one of them turns up again."""
    heading = "Too many replicas have lost their logs"
    site.crash(["0", "1"])
    keep_data(site, "0")
    for machine in ("0", "1"):
        shutil.rmtree(site.replica(machine) / "data")
        site.follow("A replica has lost its data", [machine])
    site.expect(heading, "have forgotten votes")
    site.expect(heading, "no write can be ordered now")
    site.follow(heading, ["0"])


def state_missing(site: Deployment) -> None:
    """All checkpoints are damaged beyond repair, and those of one replica turn up again. Then the same happens to the
    records of a state on disk."""
    lose_states(site, ["checkpoint-0*", "parity-0*"])
    if site.state is State.ON_DISK:
        site.verify()
        lose_states(site, ["records-*"])


def lose_states(site: Deployment, patterns: list[str]) -> None:
    """Destroys these files of all replicas, and follows the procedure with a copy of one replica's data."""
    heading = "No replica has the state"
    reach_checkpoint(site)
    site.stop(EVERY_REPLICA)
    keep_data(site, "2")
    for machine in EVERY_REPLICA:
        destroy(path for pattern in patterns for path in (site.replica(machine) / "data").glob(pattern))
    site.start(EVERY_REPLICA)
    site.expect(
        heading, "STATE MISSING", lambda: site.shell(OPERATORS[0], ["synod-server status --dir operator"]).stdout
    )
    site.follow(heading, ["2"])


def rolled_back(site: Deployment) -> None:
    """All replicas are put back to copies while the gateway runs on. The copies then give a snapshot that restores."""
    heading, copies = "The cluster has fallen behind", "Get a snapshot from copies of the folders"
    site.stop(EVERY_REPLICA)
    for machine in EVERY_REPLICA:
        archive = "tar -C /var/lib/synod -cf /var/backups/synod/replica.tar replica"
        site.succeed(machine, ["install -d -m 700 /var/backups/synod", archive])
    site.start(EVERY_REPLICA)
    copied_keys = len(site.acknowledged)
    site.verify()
    # The copies must not use the lost sequence numbers again before the status has missed them. With a state on disk
    # they may order some checkpoints of empty requests by themselves, to free space.
    # So many new keys would fill the small live budget far enough for a warning, so one key is written again.
    key, value = next(iter(site.acknowledged.items()))
    for _ in range(CHECKPOINT_INTERVAL * (5 if site.state is State.ON_DISK else 1)):
        site.kv(f"--all put {key} {value}")
    log = site.log(CLIENT)
    site.stop(EVERY_REPLICA)
    site.follow(copies, steps=[2, 3])
    site.expect(heading, "FALLEN BEHIND")
    site.expect(heading, "fallen behind", log)
    site.follow(heading)
    site.follow(copies, steps=[1, 3, 4, 5])
    drilled = "synod-server snapshot drill /var/lib/synod/copies.snapshot --descriptor /var/lib/synod/backup --json"
    if json.loads(site.succeed(CLIENT, [drilled]))["keys"] != copied_keys:
        raise Bad("the snapshot of the copies has other keys than they had")
    # `accused` follows the procedure of a restore. The failures before it need the cluster as it was.
    for machine in EVERY_REPLICA:
        shutil.rmtree(site.replica(machine))
        (site.home(machine) / "replica.aside").rename(site.replica(machine))
    for client in ("client", "backup"):
        (site.home(CLIENT) / client / "newest").unlink(missing_ok=True)
    site.start([*EVERY_REPLICA, CLIENT])


def runs_twice(site: Deployment) -> None:
    """A copy of a replica is started on another machine."""
    heading, victim = "A replica runs twice", str((int(site.primary()) + 2) % len(EVERY_REPLICA))
    site.stop([victim])
    shutil.copytree(site.replica(victim), site.replica(TWIN))
    addresses = f'listen = "127.0.0.1:{site.twin_port}"\nadmin = "127.0.0.1:{site.twin_port + 1}"\n'
    (site.replica(TWIN) / "replica.toml").write_text(f"position = {victim}\n{addresses}", encoding="utf-8")
    site.start([victim, TWIN])
    site.expect(heading, "RUNS TWICE")
    site.follow(heading, [victim])


def disk_full(site: Deployment) -> None:
    """Another program fills the disks of two replicas."""
    heading, machines = "A disk is full", ["1", "2"]
    with contextlib.ExitStack() as mounts:
        for machine in machines:
            disk = site.root(machine) / "disk"
            disk.mkdir()
            mount = ["mount", "-t", "tmpfs", "-o", f"size={DISK_MIB}m", "tmpfs", str(disk)]
            if not shutil.which("mount") or subprocess.run(mount, capture_output=True, check=False).returncode != 0:
                raise LeftOut("no small disk can be mounted; `unshare -rm checks/run manual` allows it", heading)
            mounts.callback(output, ["umount", "--lazy", disk])
        site.stop(machines)
        for machine in machines:
            site.replica(machine).symlink_to(shutil.move(site.replica(machine), site.root(machine) / "disk"))
        site.start(machines)
        site.wait_until_healthy()
        site.expect("A disk is too small", "more of each disk")
        fillers = [site.root(machine) / "disk/filler" for machine in machines]

        def status_of_full_disks() -> str:
            # At any checkpoint a replica may give back its reserve or old parts of its log, and then has space again.
            for path in fillers:
                fill_disk(path)
            return site.status()

        site.expect(heading, "DISK FULL", status_of_full_disks)
        site.expect(heading, "no write is taken", status_of_full_disks)
        site.follow(heading, machines)
        for path in fillers:
            path.unlink()
        site.verify()
        site.stop(machines)
        for machine in machines:
            site.replica(machine).unlink()
            shutil.move(site.root(machine) / "disk/replica", site.replica(machine))
        site.start(machines)


def store_full(site: Deployment) -> None:
    """A client whose budget exceeds the quota writes until the store is full."""
    heading = "The store is full"
    if not shutil.which("etcdctl"):
        raise LeftOut("etcdctl is not installed (Debian: etcd-client)", heading)
    site.decide("client", "budget", "gateway", "--live-budget", f"{2 * QUOTA_MIB}MiB")
    value = "x" * (QUOTA_MIB << 18)
    puts = [site.shell(CLIENT, [f"etcdctl put old/{number}"], value) for number in range(6)]
    site.expect(heading, "database space exceeded", lambda: puts[-1].stderr)
    site.expect(heading, "STORE FULL")
    site.follow(heading)


def budget_full(site: Deployment) -> None:
    """The gateway's client writes until it has used up a small budget of history."""
    heading, log, key = "A budget is full", site.log(CLIENT), next(iter(site.acknowledged))
    site.decide("client", "budget", "gateway", "--history-budget", "1MiB")
    lines = f"{key}\t{site.acknowledged[key]}\n" * 200

    def status_after_writes() -> str:
        site.shell(CLIENT, ["synod-server kv --dir /var/lib/synod/client import"], lines)
        return site.status()

    site.expect(heading, "BUDGET FULL", status_after_writes)
    # A gateway that nobody calls looks at its budgets only once a minute, which is as long as the check waits.
    site.expect(heading, "NOSPACE", site.health)
    site.expect(heading, "budget of this gateway's key is full", log)
    site.follow(heading)


def alarm(site: Deployment) -> None:
    """The operators raise an alarm."""
    heading = "An alarm is raised"
    site.decide("alarm", "raise", "nospace")
    site.expect(heading, "ALARM RAISED")
    site.follow(heading)


def suspended(site: Deployment) -> None:
    """An operator suspends the gateway's client."""
    heading = "A key is refused"
    site.decide("client", "suspend", "gateway", voters=OPERATORS[:1])
    site.expect(heading, "SUSPENDED")
    site.follow(heading)
    # A later part needs this operator's suspension.
    site.decide("client", "renew-suspension", OPERATORS[0])


def diverges(site: Deployment) -> None:
    """Nothing from outside makes the store diverge, so the commands run on a healthy cluster."""
    site.follow("A replica diverges", ["0"])


def stalled(site: Deployment) -> None:
    """The procedure is for a stall without a known cause, so its commands run on a healthy cluster."""
    site.follow("Requests wait and none is executed", [site.primary()])


def view_changes(site: Deployment) -> None:
    """The primary freezes while a client writes."""
    heading, victim = "The primary keeps changing", site.primary()
    process = site.processes[site.name(victim)]
    process.send_signal(signal.SIGSTOP)
    try:
        site.write()
    finally:
        process.send_signal(signal.SIGCONT)
    site.follow(heading, [victim])


def keys_deleted(site: Deployment) -> None:
    """A client deletes a key by mistake, after the store was exported."""
    site.follow("Export and import", steps=[1])
    site.kv(f"del {next(iter(site.acknowledged))}")
    site.follow("Export and import", steps=[2])


def drill(site: Deployment) -> None:
    """The operator finds out whether the nightly snapshot can be restored."""
    site.follow("Save a snapshot")
    served = re.search(r"served all its (\d+) keys", " ".join(site.follow("Try a snapshot").split()))
    if not served or int(served[1]) < len(site.acknowledged):
        raise Bad("the cluster of the drill lacks keys")


def piped_backups(site: Deployment) -> None:
    """Nightly jobs compress a snapshot on its way, and fetch one with curl."""
    site.follow("Save only the current state")
    heading = "Compress or send a snapshot"
    if not shutil.which("zstd"):
        raise LeftOut("zstd is not installed", heading)
    site.follow(heading)
    heading = "Save a snapshot through a gateway"
    if not shutil.which("jq"):
        raise LeftOut("jq is not installed", heading)
    site.follow(heading)


def upgrades(site: Deployment) -> None:
    """The cluster is restarted as for an upgrade, in both ways."""
    heading = "Upgrade one replica at a time"
    for machine in EVERY_REPLICA:
        site.follow(heading, [machine], steps=[2])
        site.wait_until_healthy()
    site.follow(heading, steps=[4])
    site.verify()
    site.follow("Upgrade all replicas at once")


def accused(site: Deployment) -> None:
    """A replica signs contradictory votes, and is reinstalled at a new address. Then a backup is restored."""
    heading, victim = "A replica is accused", "3"
    site.stop([victim])
    log = site.log("0")
    site.start([victim], lie="double-commit")

    def status_after_write() -> str:
        site.write()
        # Two replicas suffice for the accusation, but the procedure reads the log of replica 0.
        return site.status() if "contradictory" in log() else log()

    site.expect(heading, "ACCUSED", status_after_write)
    site.follow(heading, [victim])
    reinstall(site, victim, free_ports(1))
    site.verify()
    if site.report()["proved_faulty"]:
        raise Bad("the reinstalled replica still counts as proved faulty")
    site.follow("Restore a snapshot", steps=[1])
    site.follow("Save a snapshot")
    site.stop(EVERY_REPLICA)
    # The tests of `synod apply` hold the ceremony for a restore. A development cluster stands in for it here.
    files = "/var/lib/synod/nightly.snapshot --descriptor /var/lib/synod/backup --out /var/lib/synod/first.state"
    site.shell(CLIENT, [f"synod-server snapshot restore {files}"]).check_returncode()
    with Cluster(site.run, genesis=["--from", site.home(CLIENT) / "first.state"]) as new:
        new.start_and_connect()
        shutil.copy(f"{new.clients[0]}/descriptor.toml", site.home(CLIENT) / "descriptor.new")
        joined = output(new.command("join", site.home(CLIENT) / "descriptor.new", "--json"))
        site.environment["DIGEST"] = json.loads(joined)["cluster"]
        site.follow("Restore a snapshot", steps=[3])
        site.verify()


# `accused` leaves no cluster behind, so it comes last, and verifies the outcome itself.
FAILURES: tuple[Failure, ...] = (
    *(down, cut_off, damaged, data_lost, machine_lost, older_copy, logs_lost, state_missing, rolled_back, runs_twice),
    *(disk_full, store_full, budget_full, alarm, suspended, diverges, view_changes, keys_deleted, drill),
    *(piped_backups, upgrades, stalled, wrong_answers, operator_stolen, accused),
)
