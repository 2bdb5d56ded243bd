"""Backups of clusters on loopback: of each protocol, under faults, and with the users of etcd."""

import json
import pathlib
import subprocess
import time
from functools import partial

from faults.pace import lies
from harness.cluster import MIB, Cluster, output, say
from harness.load import Load, read_all
from harness.manual import Run
from harness.operated import FOUNDERS, PATIENCE, Report, flowed, require
from harness.releases import allowing_all
from harness.traffic import need_etcdctl
from operating.backups import Backup, running
from operating.changes import contents, run_parts, serving

PROTOCOLS = ("pbft", "speculative-pbft", "linear-pbft", "byzantine-paxos", "paxos", "guarded-paxos")
OFTEN = ("--checkpoint-interval", "16")  # So that old checkpoints are at hand, and a new one is soon there.
STATE = 64 * MIB  # Enough to interrupt a backup.
VALUE_BYTES = 8 << 10
WRITES = 500  # Before a backup, to half as many keys.
EXIT_SYSTEM, EXIT_UNVERIFIED = 74, 4


def entries(cluster: Cluster) -> list[Report]:
    """All keys with their values, revisions and versions."""
    return json.loads(output(cluster.command("kv", "--timeout", "60s", "--json", "range", "")))["entries"]


def put(cluster: Cluster) -> int:
    """Writes a key, and returns its revision."""
    return int(output(cluster.command("kv", "--timeout", "60s", "put", "latest", "yes")).split()[-1])


def fill(cluster: Cluster, size: int = STATE) -> Backup:
    """Writes new values of this size together, and returns the cluster's backup, which is not saved yet."""
    cluster.fill(range(size // VALUE_BYTES), VALUE_BYTES)
    return Backup(cluster, cluster.clients[0])


def under_load(run: Run, protocol: str, down: int | None = None) -> None:
    """A backup has each write that was acknowledged before it began, while a client goes on overwriting keys."""
    with running(run, "--protocol", protocol) as cluster:
        backup, load = Backup(cluster, cluster.clients[0]), Load(cluster, 200, WRITES // 2)
        backup.save()  # From now on there is an older state that could be passed off as new.
        cluster.kill_replicas([] if down is None else [down])
        load.wait_for(load.acknowledged + WRITES, PATIENCE)
        with load.lock:
            before = dict(load.book.acknowledged)
        backup.save()
        book, last = load.finish(), put(cluster)
        cluster.kill(list(cluster.processes))
        # Guarded Paxos cannot start from a state.
        with backup.restored("--protocol", protocol.removeprefix("guarded-")) as restored:
            book.acknowledged = before
            right, lost, wrong = book.compare(read_all(restored))
            require(
                right == len(before) and not wrong, f"{right} of {len(before)} keys are right: {(lost + wrong)[:3]}"
            )
            require(put(restored) > last, "the restored cluster gives a revision that the old one has given")


def lying(run: Run, lie: str) -> None:
    """The first primary lies. Each backup has the write that was acknowledged just before it."""
    with running(run, *OFTEN, lies={0: lie}) as cluster:
        backup = fill(cluster, 4 * MIB)
        for _ in range(2):
            revision, saved = put(cluster), backup.save()
            require(saved["revision"] == revision, f"the backup after the revision {revision} is {saved}")


def sent(cluster: Cluster) -> list[int]:
    """How many bytes each replica has written to its sockets and files."""
    files = [pathlib.Path(f"/proc/{cluster.process(replica).pid}/io") for replica in range(cluster.size)]
    return [int(file.read_text(encoding="ascii").partition("wchar:")[2].split()[0]) for file in files]


def frozen(run: Run) -> None:
    """The replica that has sent most of a backup so far freezes."""
    with running(run, *OFTEN) as cluster:
        backup, revision = fill(cluster), put(cluster)
        backup.save()
        for _ in range(3):
            before = sent(cluster)
            backup.catch(STATE // 4)
            amount, source = max(
                (now - then, replica) for replica, (then, now) in enumerate(zip(before, sent(cluster)))
            )
            require(amount > STATE // 32, "the system does not show which replica sends the backup")
            cluster.pause(source, True)
            began = time.monotonic()
            backup.resume()
            say(f"replica {source} froze, and the backup was whole {time.monotonic() - began:.1f} s later")
            cluster.pause(source, False)
            saved = backup.verify()
            require(saved["revision"] == revision, f"the backup after the revision {revision} is {saved}")


def epochs(run: Run) -> None:
    """Backups are made one after the other while the cluster changes, and verify with the first descriptor."""
    with serving(run, *OFTEN) as (site, traffic):
        backup = Backup(site, site.register("backup", "bob", "--snapshots"))
        sleeper = Backup(site, site.register("sleeper", "bob", "--snapshots"), name="sleeper")
        site.synod("carol/replica", "rotate")
        for step, options in {
            "a replica is replaced": ["--replace", f"3={site.init('erin')}"],
            "keys are rotated": ["--rotate", *site.files("carol/replica/*-next.card")],
            "the protocol changes": ["--protocol", "byzantine-paxos"],
        }.items():
            change = site.propose(*options)
            if "--replace" in options:
                site.synod("erin", "join", change)
                site.start("erin")
            site.approve(change)
            with traffic.during(f"backups while {step}"):
                site.spawn("apply", site.command(site.client, *site.application(change)), cwd=site.root)
                site.epoch, until, epoch = site.epoch + 1, time.monotonic() + PATIENCE, None
                while epoch != site.epoch:
                    require(time.monotonic() < until, f"no backup was of epoch {site.epoch}: {site.said('apply')}")
                    revision, saved = traffic.acknowledged[-1].revision, backup.save()
                    require(saved["revision"] >= revision, f"the backup after the revision {revision} is {saved}")
                    epoch = saved["epoch"]
                site.wait_for_end("apply", PATIENCE)
                site.settle(4)
            if "--replace" in options:
                site.expect_retirement("dave")
                site.operators = [*FOUNDERS[:3], "erin"]
        saved = sleeper.save()
        require(saved["epoch"] == site.epoch, f"a client that knew only the first epoch has saved {saved}")
        traffic.flow()
        expected = [entry for entry in contents(site) if entry["mod_revision"] <= saved["revision"]]
        with sleeper.restored() as restored:
            require(entries(restored) == expected, "the restored cluster has other keys than the old one had")


def interrupted(run: Run) -> None:
    """A backup is killed, and leaves nothing that verifies. The next one fetches what is missing or has changed."""
    with running(run, *OFTEN) as cluster:
        backup = fill(cluster)
        backup.catch(STATE * 3 // 4)
        cluster.kill(["save"])
        kept = backup.written()
        require(not backup.file.exists(), "the backup that was killed has its name")
        verifying: list[str | pathlib.Path] = [backup.synod, "snapshot", "verify", backup.partial]
        verifying += ["--descriptor", backup.descriptor, *allowing_all(backup.synod)]
        code = subprocess.run(verifying, capture_output=True, check=False).returncode
        require(code == EXIT_UNVERIFIED or kept > STATE, f"verifying the unfinished file ended with {code}")
        changed = run.random.sample(range(STATE // VALUE_BYTES), 10)
        cluster.fill(changed, VALUE_BYTES)
        revision, saved = put(cluster), backup.save()
        require(saved["revision"] == revision, f"the backup after the revision {revision} is {saved}")
        run.report["interrupted"] = f"{kept} bytes were kept, and {saved['received_bytes']} received afterwards"
        due = saved["bytes"] - kept + len(changed) * VALUE_BYTES
        require(saved["received_bytes"] < due + STATE // 16, f"too much was fetched: {run.report['interrupted']}")
        left = list(backup.file.parent.glob(f"{backup.file.name}.*"))
        require(not left, f"the backup is whole, and has left {left}")


def full(run: Run) -> None:
    """Commands that cannot write their files say so, leave nothing behind, and keep the backup that was there."""
    with running(run, *OFTEN) as cluster:
        backup, folder = fill(cluster, 4 * MIB), pathlib.Path(cluster.path)

        def fail(*command: object) -> None:
            before = set(folder.iterdir())
            # With the signal ignored, a write beyond the limit fails as it does on a full disk.
            limited = ["sh", "-c", 'trap "" XFSZ; ulimit -f 2048; exec "$@"', "sh", *map(str, command)]
            ended = subprocess.run(limited, capture_output=True, text=True, check=False)
            what = f"`{' '.join(limited[5:7])}` on a full disk"
            is_told = ended.returncode == EXIT_SYSTEM and "too large" in flowed(ended)
            require(is_told, f"{what} ended with {ended.returncode}: {flowed(ended)}")
            left = sorted(path.name for path in set(folder.iterdir()) - before)
            require(not left, f"{what} has left {left}")

        fail(*backup.saving)
        saved = backup.save()
        put(cluster)
        fail(*backup.saving)
        require(backup.verify()["state"] == saved["state"], "a backup that failed has replaced the one before")
        fail(*backup.command("restore", "--out", backup.first))
        backup.restore()
        fail(backup.synod, "genesis", "dev", "--from", backup.first, "--dir", folder / "restored")


def expect(gateway: str, said: str, line: str) -> None:
    """Runs a command of etcdctl, which has to say this."""
    options = [f"--endpoints={gateway}", f"--dial-timeout={PATIENCE}s", f"--command-timeout={PATIENCE}s"]
    command = ["etcdctl", *options, *line.split()]
    answer = flowed(subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False))
    require(said in answer, f"`etcdctl {line}` did not say `{said}`, but: {answer}")


def users(run: Run) -> None:
    """etcdctl saves a backup for root alone. The restored cluster has the users with their passwords and roles."""
    with running(run, *OFTEN) as cluster:
        gateway, backup = cluster.start_gateway(), Backup(cluster, cluster.clients[0])
        for said, line in (
            ("OK", "put /shop/key first"),
            ("created", "user add root:secret"),
            ("granted", "user grant-role root root"),
            ("created", "user add reader:word"),
            ("created", "role add readers"),
            ("updated", "role grant-permission readers --prefix read /shop/"),
            ("granted", "user grant-role reader readers"),
        ):
            expect(gateway, said, line)
        cluster.decide("auth", "enable")
        expect(gateway, "permission denied", f"--user reader:word snapshot save {backup.file}")
        expect(gateway, "Snapshot saved", f"--user root:secret snapshot save {backup.file}")
        cluster.kill(list(cluster.processes))
        with backup.restored() as restored:
            gateway = restored.start_gateway()
            expect(gateway, "user name is empty", "get /shop/key")
            expect(gateway, "authentication failed", "--user reader:secret get /shop/key")
            expect(gateway, "first", "--user reader:word get /shop/key")
            expect(gateway, "permission denied", "--user reader:word put /shop/key second")


def snapshots(run: Run, only: str | None = None) -> None:
    """Back up clusters on loopback under load and faults, and restore them.

    The parts are protocols, down, lying, frozen, epochs, interrupted, full and users. A name such as protocols/paxos
    or lying/poison-state chooses one case. The check needs etcdctl.
    """
    need_etcdctl()
    parts = {f"protocols/{protocol}": partial(under_load, protocol=protocol) for protocol in PROTOCOLS}
    parts |= {"down": partial(under_load, protocol=run.protocol, down=0)}
    parts |= {part.__name__: partial(part) for part in (frozen, epochs, interrupted, full, users)}
    parts |= {f"lying/{lie}": partial(lying, lie=lie) for lie in lies(run)}
    run_parts(run, parts, only)
