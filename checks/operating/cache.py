"""A gateway whose cache is warm, while rights are taken away and the cluster is put back or restored."""

import base64
import contextlib
import pathlib
import shutil
import signal
import time
from collections.abc import Callable, Iterator

from harness.cluster import CannotTry, Cluster, Folder, fingerprint, free_ports, output, page, say, wait_for
from harness.json_client import Message, attempt, cache_hits, cache_metric, call, encoded, prefixed, revision
from harness.manual import Run
from harness.operated import PATIENCE, require
from operating.backups import Backup
from operating.cache_load import (
    BUSY_KEYS,
    CACHED,
    OTHER,
    QUIET,
    QUIET_LISTS,
    QUIET_NAMES,
    READERS,
    UNCACHED,
    Call,
    Load,
    check_linearizable,
    check_quiet,
)

ROOT, USER = "root", "reader"  # Each has a role and a password of its name.
EVERYTHING = prefixed("/cache/")
DENIED, BEHIND = "permission denied", "fallen behind"
MARGIN = 20  # Batches and revisions by which a new history outgrows the lost one.


class Trial(Folder):
    """Three gateways, and the cluster that they use at present.

    The two that are compared are never restarted. They have the same key, so that they lose their rights together. Each
    has a folder of its own, or one would learn of a rollback from the other."""

    def __init__(self, run: Run, cluster: Cluster, restored: contextlib.ExitStack) -> None:
        super().__init__(run)
        self.cluster = cluster
        self.restored = restored  # The later clusters. Unlike `helpers`, it keeps their folders after a failure.
        self.gateways = {name: f"127.0.0.1:{free_ports(1)}" for name in (CACHED, UNCACHED, OTHER)}
        self.key = fingerprint(cluster.synod, cluster.clients[0])  # A restore changes the name of the key.
        self.backups = 0

    def begin(self) -> None:
        """Starts the gateways, and writes the first keys."""
        for name, client in zip(self.gateways, (0, 0, 1)):
            shutil.copytree(self.cluster.clients[client], f"{self.path}/{name}")
            self.start_gateway(name)
        self.wait_for_health()
        for key in BUSY_KEYS:
            call(self.gateways[OTHER], "kv/put", key=key, value=encoded("first"))
        self.write_quiet(changed="first", deleted="first")

    def start_gateway(self, name: str) -> None:
        """Starts a gateway in the folder of its name."""
        options = ["--dir", f"{self.path}/{name}", "--listen", self.gateways[name]]
        options += [] if name == CACHED else ["--cache-size", "0"]
        self.spawn(name, [self.cluster.synod, "gateway", *options])

    def wait_for_health(self, *names: str) -> None:
        """Waits until these gateways can order a write; all by default."""

        def are_healthy() -> bool:
            self.check()
            return all('"health":"true"' in (page(self.gateways[it], "/health") or "") for it in names or self.gateways)

        wait_for(are_healthy, PATIENCE, "the gateways were not healthy", every=0.05)

    def write_quiet(self, **values: str) -> None:
        """Has the other client give some quiet keys these values, and delete the others."""
        for name in QUIET_NAMES:
            key = encoded(f"{QUIET}{name}")
            if name in values:
                call(self.gateways[OTHER], "kv/put", key=key, value=encoded(values[name]))
            else:
                call(self.gateways[OTHER], "kv/deleterange", key=key)

    def write_elsewhere(self) -> None:
        """Has the other client use up batches and revisions, with a key that nobody reads."""
        for _ in range(MARGIN):
            call(self.gateways[OTHER], "kv/put", key=encoded("/elsewhere"))

    def has_cached_quiet_keys(self) -> bool:
        """Reads the lists of the quiet keys, and tells whether the cache has answered all of them."""
        before = cache_hits(self.gateways[CACHED])
        for read in QUIET_LISTS:
            call(self.gateways[CACHED], "kv/range", **read)
        return cache_hits(self.gateways[CACHED]) == before + len(QUIET_LISTS) and self.cached_bytes() > 0

    def expect_quiet(self, **values: str) -> None:
        """The gateway without a cache has to find exactly these quiet keys, or the event was not what it should be."""
        pairs = call(self.gateways[UNCACHED], "kv/range", **prefixed(QUIET)).get("kvs", [])
        found = {base64.b64decode(it["key"]).decode(): base64.b64decode(it["value"]).decode() for it in pairs}
        require(found == {f"{QUIET}{name}": it for name, it in values.items()}, f"the store has {found}, not {values}")

    def note(self, event: str, calls: list[Call], refused: int = 0) -> None:
        """Adds an event that has passed to the report."""
        self.check()
        hits = cache_hits(self.gateways[CACHED])
        row = {"event": event, "calls": len(calls), "reads refused": refused, "hits so far": hits}
        self.run.report.setdefault("events", []).append(row)
        say(f"{event}: as without the cache")

    def cached_bytes(self) -> int:
        """The memory of the cached keys."""
        return cache_metric(self.gateways[CACHED], "bytes")

    def batch(self) -> int:
        """The last batch that any replica has executed."""
        return int(max(self.cluster.metric(replica, "synod_executed ") for replica in range(self.cluster.size)))

    def replica_folders(self) -> list[pathlib.Path]:
        """The folders of all replicas."""
        return [pathlib.Path(self.cluster.path, f"cluster/replica-{replica}") for replica in range(self.cluster.size)]

    def copy_replicas(self) -> None:
        """Backs up the whole cluster, which stands still meanwhile."""
        self.cluster.end()
        for folder in self.replica_folders():
            shutil.copytree(folder, f"{folder}.copy")
        self.cluster.start_and_connect()
        self.wait_for_health()

    def kill_replicas(self) -> float:
        """Kills all replicas, and returns a moment at which none of them runs any more."""
        self.cluster.kill_replicas(range(self.cluster.size))
        return time.monotonic()

    def put_back(self) -> None:
        """Starts the killed replicas from their copies."""
        for folder in self.replica_folders():
            shutil.rmtree(folder)
            pathlib.Path(f"{folder}.copy").rename(folder)
        self.cluster.start_and_connect()

    def back_up(self) -> Backup:
        """Saves a snapshot."""
        self.backups += 1
        backup = Backup(self, self.cluster.clients[0], name=f"backup-{self.backups}")
        backup.save()
        return backup

    def restore(self, backup: Backup) -> None:
        """Makes a new cluster from a snapshot, and moves the running gateways there. Their counters begin anew."""
        self.cluster = self.restored.enter_context(backup.restored())
        join = [self.cluster.synod, "join", f"{self.cluster.clients[0]}/descriptor.toml", "--restored"]
        for name in self.gateways:
            output([*join, "--name", self.cluster.name, "--dir", f"{self.path}/{name}"])
        self.wait_for_health()

    @contextlib.contextmanager
    def frozen(self) -> Iterator[None]:
        """Keeps the two gateways from running, as if the network had cut them off."""
        for name in READERS:
            self.processes[name].send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            for name in READERS:
                self.processes[name].send_signal(signal.SIGCONT)

    def tell(self, path: str, token: str | None = None, **request: object) -> Message:
        """The answer of the gateway without a cache to a call that has to succeed."""
        answer = attempt(self.gateways[UNCACHED], path, request, token)
        require("header" in answer, f"{path} is answered with {answer}")
        return answer

    def log_in(self, name: str) -> str:
        """The token of a user, which holds at both gateways."""
        return str(self.tell("auth/authenticate", name=name, password=name)["token"])

    def shut_out(self, event: str, reason: str, take: Callable[[], object], *tokens: str) -> None:
        """Takes a right from clients that the cache answers. Both gateways have to refuse them from then on."""
        with Load(self.gateways, *tokens) as load:
            load.warm()
            take()
            refused = load.expect_refusals(time.monotonic(), reason)
        check_linearizable(load.calls)
        self.note(event, load.calls, refused)

    def serve_again(self, earlier: list[Call], *tokens: str) -> list[Call]:
        """Runs a load until the cache is warm, and judges it together with earlier calls to the same history."""
        with Load(self.gateways, *tokens) as load:
            load.warm()
            load.serve_all()
        calls = earlier + load.calls
        check_linearizable(calls)
        check_quiet(calls)
        return calls


def take_rights_of_users(trial: Trial) -> None:
    """Requires logins, and then takes a user's permission, its role and its existence."""
    for name in (ROOT, USER):
        trial.tell("auth/user/add", name=name, password=name)
        trial.tell("auth/role/add", name=name)
        trial.tell("auth/user/grant", user=name, role=name)
    permission = {"name": USER, "perm": {"permType": "READ", **EVERYTHING}}
    trial.tell("auth/role/grant", None, **permission)
    trial.shut_out("logins are required", "user name is empty", lambda: trial.cluster.decide("auth", "enable"))

    user, root = trial.log_in(USER), trial.log_in(ROOT)

    def take(event: str, reason: str, path: str, **request: object) -> None:
        trial.shut_out(event, reason, lambda: trial.tell(path, root, **request), user, root)

    take("a role loses a permission", DENIED, "auth/role/revoke", role=USER, **EVERYTHING)
    trial.tell("auth/role/grant", root, **permission)
    take("a user loses a role", DENIED, "auth/user/revoke", name=USER, role=USER)
    trial.tell("auth/user/grant", root, user=USER, role=USER)
    take("a user is deleted", "invalid auth token", "auth/user/delete", name=USER)
    trial.cluster.decide("auth", "disable")


def suspend(trial: Trial) -> None:
    """Suspends the gateways' key, and resumes it after the quiet keys have changed."""
    suspension = [trial.cluster.synod, "client", "suspend", trial.key, "--dir", trial.cluster.operators[0]]
    trial.shut_out("the key is suspended", DENIED, lambda: output(suspension))
    trial.write_quiet(changed="suspended", created="suspended")
    trial.cluster.decide("client", "resume", trial.key)
    trial.note("the key is resumed", trial.serve_again([]))
    trial.expect_quiet(changed="suspended", created="suspended")


def roll_back_unnoticed(trial: Trial) -> None:
    """Puts all replicas back, and has another client write past all that the gateways remember.

    No gateway can notice that. The quiet keys get their new values below the revision of the cached keys, so the
    changes since that revision do not show them."""
    other = trial.gateways[OTHER]
    trial.copy_replicas()
    trial.write_quiet(changed="lost", created="lost")
    trial.write_elsewhere()
    # A round that fails would empty the cache by itself. So no load runs until the gateways have a quorum again.
    wait_for(trial.has_cached_quiet_keys, PATIENCE, "the quiet keys were not cached", every=0.05)
    with trial.frozen():
        lost_revision, lost_batch = revision(other), trial.batch()
        trial.kill([OTHER])
        trial.kill_replicas()
        trial.put_back()
        pathlib.Path(trial.path, OTHER, "newest").unlink()
        trial.start_gateway(OTHER)
        trial.wait_for_health(OTHER)
        trial.write_quiet(changed="new", deleted="new")
        require(revision(other) < lost_revision, "the quiet keys were written too late to show anything")

        def has_outgrown() -> bool:
            trial.write_elsewhere()
            return revision(other) > lost_revision + MARGIN and trial.batch() > lost_batch + MARGIN

        wait_for(has_outgrown, PATIENCE, "the new history did not outgrow the lost one")
    trial.wait_for_health()
    require(trial.cached_bytes() > 0, "the cache was empty before its first read, so the rollback shows nothing")
    trial.note("a rollback is written over", trial.serve_again([]))
    trial.expect_quiet(changed="new", deleted="new")


def restore(trial: Trial) -> None:
    """Replaces the cluster under load by one that is restored from an older snapshot."""
    trial.write_quiet(changed="saved", deleted="saved")
    backup = trial.back_up()
    trial.write_quiet(changed="lost", created="lost")
    with Load(trial.gateways) as load:
        load.warm()
        killed = trial.kill_replicas()
        trial.restore(backup)
    check_linearizable(load.until(killed))
    trial.note("a snapshot is restored", trial.serve_again(load.since(killed)))
    trial.expect_quiet(changed="saved", deleted="saved")


def roll_back(trial: Trial) -> None:
    """Puts all replicas back under load, which the gateways have to notice. A restore then brings them back."""
    backup = trial.back_up()
    trial.copy_replicas()
    trial.write_quiet(changed="lost", created="lost")
    trial.write_elsewhere()
    with Load(trial.gateways) as load:
        load.warm()
        killed = trial.kill_replicas()
        trial.put_back()
        refused = load.expect_refusals(killed, BEHIND)
    check_linearizable(load.until(killed))
    trial.note("a rollback is noticed", load.calls, refused)
    trial.kill_replicas()
    trial.restore(backup)


def revoke(trial: Trial) -> None:
    """Revokes the gateways' key."""
    trial.shut_out("the key is revoked", DENIED, lambda: trial.cluster.decide("client", "revoke", trial.key))


def cache(run: Run) -> None:
    """Take rights away, and roll back and restore the cluster, under a gateway whose cache is warm.

    The gateway keeps running, beside one without a cache. Clients read and write at both, and their calls have to be
    linearizable within each history of the store. After each event the first gateway must refuse what the second one
    refuses, and find the keys that the second one finds."""
    if run.encrypts:
        raise CannotTry("--encrypted does not go with this check; `checks/run encryption` reads through a cache")
    with Cluster(run, clients=2) as cluster, contextlib.ExitStack() as stack, Trial(run, cluster, stack) as trial:
        cluster.start_and_connect()
        trial.begin()
        for event in (take_rights_of_users, suspend, roll_back_unnoticed, restore, roll_back, revoke):
            event(trial)
        run.failures += [f"the {name} gateway has panicked" for name in READERS if "panicked at" in trial.said(name)]
        run.failures += cluster.panics()
