"""Writes the clusters and files of a release, which the tests of every later version have to read.

Each cluster is killed just after a write, so its logs have a tail that must be replayed. The tests run at the same
time, so each cluster has ports of its own.
"""

import contextlib
import itertools
import json
import pathlib
import shutil
from collections.abc import Callable, Iterator, Sequence
from functools import partial

from harness.cluster import fingerprint, output, say, wait_for
from harness.manual import Run
from harness.operated import FOUNDERS, PATIENCE, POLL, Report, Site, flowed, require, server_program
from harness.releases import ARCHIVES, NEWEST_LEVEL, Version, allowing_all, commit_of, numbers, releases, version_of
from harness.traffic import Gateway, need_etcdctl

PORTS = range(30_100, 32_768)  # Linux takes the higher ports for outgoing connections.
PORTS_OF_RELEASE, PORTS_OF_EARLY_RELEASE, PORTS_OF_CLUSTER = 200, 100, 12  # The early releases are those before 0.8.0.
CLUSTERS = (
    "etcd-pbft",
    "etcd-changed",
    "etcd-restored",
    "etcd-speculative",
    "linear",
    "etcd-on-disk",
    "parking",
    "etcd-joint",  # Only releases up to 1.1.0 have it. Its place keeps the ports of the later names.
    "etcd-edition",
    "etcd-encrypted",
    "etcd-one-file",
    "guests",
)
OFTEN = ("--checkpoint-interval", 16, "--window", 32)
SELDOM = ("--checkpoint-interval", 128, "--window", 256)
LONGEST = ("--retention", "3650days")  # The tests read old revisions for years.
CENTURY = 100 * 365 * 86_400
LEASE_SECONDS = CENTURY // 10


def releases_until(run: Run, version: Version) -> list[Version]:
    """The releases that are not later than a version, the oldest first."""
    return sorted(release for release in map(numbers, releases(run)) if release <= version)


def first_port(run: Run, version: Version, name: str) -> int:
    """Where the ports of a cluster begin. A main between two releases takes spare ports of the earlier release."""
    earlier = releases_until(run, version)[:-1]
    taken = sum(PORTS_OF_EARLY_RELEASE if release < (0, 8, 0) else PORTS_OF_RELEASE for release in earlier)
    position = CLUSTERS.index(name)
    ports = PORTS[taken : taken + PORTS_OF_RELEASE][PORTS_OF_CLUSTER * position :]
    require(len(ports) >= PORTS_OF_CLUSTER, f"no ports are left for {name}")
    return ports[0]


class Writer(Site):
    """A cluster that becomes an archive."""

    def __init__(self, run: Run, name: str, destination: pathlib.Path) -> None:
        super().__init__(run)
        self.name, self.destination, self.client = name, destination, "client"
        self.gateway_client = ""  # The folder for gateways, where `client` is an administrator's.
        self.port = first_port(run, numbers(version_of(self.program)), name)
        self.ports = itertools.count(self.port, 2)
        self.replicas = [f"replica-{number}" for number in range(4)]

    def address(self, machine: str) -> str:
        return f"127.0.0.1:{next(self.ports)}"

    def genesis(self, *options: object) -> None:
        """Makes the folders of a development cluster."""
        self.synod("made", "genesis", "dev", "--base-port", self.port, *options)
        for folder in list((self.root / "made").iterdir()):
            folder.rename(self.root / folder.name)
        (self.root / "made").rmdir()
        self.operators = list(FOUNDERS)

    def start_all(self, names: Sequence[str] = ()) -> None:
        """Starts these replicas of a development cluster; all by default."""
        for name in names or self.replicas:
            self.start(name, name)

    def kv(self, *words: object, client: str = "") -> str:
        """Runs `synod kv`."""
        return self.synod(client or self.client, "kv", "--timeout", "60s", *words)

    def write_keys(self, prefix: str, count: int) -> None:
        """Writes, overwrites and deletes keys, each in a batch of its own."""
        for number in range(count):
            self.kv("put", f"{prefix}{number % 7}", f"value {number} " * (number % 4))
        self.kv("del", f"{prefix}1")

    def keep(self, name: str, report: object) -> None:
        """Writes what the release has reported, for the tests to compare."""
        (self.root / name).write_text(f"{json.dumps(report, indent=1)}\n", encoding="utf-8")

    def keep_verdict(self, kind: str, file: str, descriptor: str = "first-descriptor.toml") -> None:
        """Verifies a file, and keeps the report beside it."""
        verify = [str(self.program), kind, "verify"]
        # Releases up to 2.0.0 take a snapshot without its history unasked, and lack this option.
        is_current = file == "current.snapshot" and "--current" in output([*verify, "--help"])
        options = ["--current"] if is_current else []
        options += allowing_all(self.program) if kind in ("snapshot", "evidence") else []
        ended = self.execute([*verify, file, *options, "--descriptor", descriptor, "--json"])
        require(ended.returncode == 0, f"{file} does not verify: {flowed(ended)}")
        self.keep(f"{file}.json", json.loads(ended.stdout))

    def keep_descriptor(self) -> None:
        """Keeps the descriptor of the first epoch, against which the files are verified."""
        shutil.copy(self.root / self.client / "descriptor.toml", self.root / "first-descriptor.toml")

    def write_last(self) -> None:
        """Keeps what the store holds, and writes the key that is acknowledged just before the kill."""
        self.keep("expected.json", json.loads(self.kv("--json", "range", "")))
        self.kv("put", "after-a-kill", "yes")

    def pack(self) -> None:
        """Kills all processes, and archives their folders. Blocks of zeros become holes, which take no room."""
        self.expect_no_panic()
        self.kill(list(self.processes))
        kept = [path for path in self.root.iterdir() if path.suffix != ".log" and not path.is_socket()]
        (self.root / self.name).mkdir()
        output(["cp", "--archive", "--sparse=always", *kept, self.root / self.name])
        options = ["--sparse", "--sort=name", "--owner=0", "--group=0", "--numeric-owner", "--xz"]
        output(["tar", *options, "-cf", self.destination / f"{self.name}.tar.xz", "-C", self.root, self.name])


@contextlib.contextmanager
def etcd_served(site: Writer) -> Iterator[Gateway]:
    """A gateway with the key of the site's client, or with the one that the site has for gateways."""
    gateway = Gateway(site, "etcd", site.gateway_client or site.client)
    yield gateway
    site.kill([gateway.name])


def etcdctl(gateway: Gateway, line: str) -> Report:
    """What a command of etcdctl that has to succeed shows, without the header."""
    ended = gateway.etcdctl("-w", "json", *line.split())
    require(ended.returncode == 0, f"`etcdctl {line}` has failed: {flowed(ended)}")
    shown: Report = json.loads(ended.stdout)
    return shown


def write_etcd(site: Writer, alarms: Sequence[str] = ("ACTIVATE", "DEACTIVATE")) -> None:
    """Writes history, a compaction, a lease, users and roles, and raises and clears an alarm."""
    with etcd_served(site) as gateway:
        revisions = [etcdctl(gateway, f"put e/history v{number}")["header"]["revision"] for number in range(4)]
        require(gateway.etcdctl("compact", str(revisions[1])).returncode == 0, "the compaction has failed")
        lease = etcdctl(gateway, f"lease grant {LEASE_SECONDS}")["ID"]
        etcdctl(gateway, f"put e/leased yes --lease {lease:x}")
        for line in ("user add root:secret", "role add root", "user grant-role root root", "user add ann:secret"):
            etcdctl(gateway, line)
        for line in ("role add reader", "role grant-permission reader read e/ --prefix", "user grant-role ann reader"):
            etcdctl(gateway, line)
        for action in alarms:
            answer = gateway.call("/v3/maintenance/alarm", {"action": action, "alarm": "NOSPACE", "memberID": "1"})
            require("header" in answer, f"the alarm has yielded {answer}")


def keep_etcd(site: Writer) -> None:
    """Keeps what etcdctl shows of the things that `write_etcd` has written."""
    with etcd_served(site) as gateway:
        latest = etcdctl(gateway, "get e/history")["kvs"][0]["mod_revision"]
        lease = etcdctl(gateway, "lease list")["leases"][0]["id"]
        lines = ["get e/ --prefix", *(f"get e/ --prefix --rev={latest - back}" for back in (1, 3)), "lease list"]
        lines += [f"lease timetolive {lease:x} --keys", "user list", "role list"]
        checks = []
        for line in (*lines, "user get root", "user get ann", "role get reader"):
            ended = gateway.etcdctl("-w", "json", *line.split())
            shown = {"error": ended.stderr.splitlines()[-1]} if ended.returncode else json.loads(ended.stdout)
            varying = ("header", "cluster_id", "member_id", "revision", "raft_term", "ttl")
            checks.append({"args": line.split(), "shows": {key: shown[key] for key in shown if key not in varying}})
        site.keep("expected-etcd.json", {"checks": checks})


def catch_liar(site: Writer) -> None:
    """Has the first primary lie until all other replicas hold evidence, and exports the evidence."""
    site.spawn("replica-0", site.command("replica-0", "start", "--attack", "equivocate"), cwd=site.root)
    site.start_all(site.replicas[1:])

    def is_held() -> bool:
        site.kv("put", "lie", "told")
        return len(site.files("replica-[123]/evidence/e0-r0.evidence")) == 3

    wait_for(is_held, PATIENCE, "the liar was not caught", POLL)
    site.kill(["replica-0"])
    site.keep_descriptor()
    site.synod(site.client, "evidence", "export", "e0-r0", "--out", "liar.evidence")
    site.keep_verdict("evidence", "liar.evidence")


def development(site: Writer, protocol: str) -> None:
    """A development cluster with several checkpoints, whose primary was killed and started again."""
    site.genesis("--protocol", protocol, "--clients", 2, *OFTEN, *LONGEST)
    if protocol == "pbft":
        catch_liar(site)
    else:
        site.start_all()
        site.write_keys("first/", 12)
        site.kill(["replica-0"])
    site.write_keys("key/", 12)
    site.start_all(["replica-0"])
    site.wait_for_status(lambda status: status["replicas"][0].get("lag") == 0, "replica 0 did not come back")
    site.write_keys("key/", 12)
    site.kv("put", "by-client-2", "yes", client="client-2")
    write_etcd(site, alarms=())
    keep_etcd(site)
    site.write_last()


def on_disk(site: Writer) -> None:
    """A development cluster whose state has outgrown the smallest budget of memory, and has shrunk again."""
    site.genesis("--retention", "none", *OFTEN)  # A retention would keep the deleted values.
    for replica in site.replicas:
        with (site.root / replica / "replica.toml").open("a", encoding="utf-8") as settings:
            settings.write('memory = "16MiB"\n')
    site.start_all()
    for number in range(100):
        site.kv("put", f"small/{number:02}", f"value {number} " * 20)
        site.kv("put", f"large/{number:02}", "x" * 100_000)
    for number in range(100):
        site.kv("del", f"large/{number:02}")
    write_etcd(site, alarms=())
    site.write_keys("key/", 40)
    keep_etcd(site)
    require(len(site.files("*/data/records-parity-*")) >= len(site.replicas), "the state has not moved to the disk")
    site.write_last()


def changed(site: Writer) -> None:
    """A cluster of a ceremony after two changes, with cards that are not used yet and a change that is not applied.

    Each operator decides alone. The last epoch has no checkpoint, so all that they have done is replayed from the log.
    """
    site.client = "alice/client"
    site.hold_ceremony(*map(site.init, FOUNDERS), "--governance", "individual", "--retention", "none", *OFTEN)
    site.settle(len(FOUNDERS))
    site.keep_descriptor()
    site.gateway_client = site.register("gateway", "alice", "--write", "")
    site.write_keys("key/", 20)
    shop = site.register("shop", "bob", "--write", "shop/", "--read", "key/")
    site.kv("put", "shop/order-1", "tea", client=shop)
    site.synod("bob/replica", "rotate")
    site.synod("carol/operator", "rotate")
    options = [word for card in site.files("*/*/*-next.card") for word in ("--rotate", card)]
    site.change("--replace", f"3={site.init('erin')}", "--remove-operator", "dave", *options, newcomers=["erin"])
    site.operators.remove("dave")
    site.settle(len(FOUNDERS))
    site.expect_retirement("dave")
    site.synod("carol", "join", f"{site.client}/descriptor.toml")
    write_etcd(site)
    site.synod(site.client, "snapshot", "save", "backup.snapshot")
    site.keep_verdict("snapshot", "backup.snapshot")
    site.change("--quota", "1GiB", *SELDOM)
    site.settle(len(FOUNDERS))

    former = site.register("former", "carol", "--write", "")
    site.kv("put", "by-former", "yes", client=former)
    site.synod(site.client, "client", "revoke", "former")
    site.synod("erin/client", "client", "grant", "shop", "--replace", "--write", "shop/order-")
    site.kv("put", "shop/order-2", "more tea", client=shop)
    site.refused("", shop, "kv", "put", "shop/forbidden", "yes")
    site.kv("put", "by-erin", "yes", client="erin/client")
    with etcd_served(site) as gateway:
        etcdctl(gateway, "user add late:secret")
    site.synod(site.client, "proof", "make", "--prefix", "shop/", "--out", "shop.proof")
    site.keep_verdict("proof", "shop.proof")
    keep_etcd(site)
    site.keep("expected-clients.json", json.loads(site.synod(site.client, "client", "list", "--json")))
    site.init("frank")
    site.synod("alice/replica", "rotate")
    site.synod("late", "client", "init", "--name", "late", "--descriptor", f"{site.client}/descriptor.toml")
    change = site.propose("--quota", "3GiB")
    # `--valid-for` takes a year at most, and the tests apply this change for longer than that.
    before, field, after = (site.root / change).read_text(encoding="utf-8").rpartition("expires_ms = ")
    expiry, rest = after.split("\n", 1)
    (site.root / change).write_text(f"{before}{field}{int(expiry) + 1000 * CENTURY}\n{rest}", encoding="utf-8")
    site.approve(change)
    site.write_last()


def write_history(site: Writer) -> None:
    """Has a leaked value undone and erased, and keeps the history of its key and the file of a witness."""
    site.kv("put", "password", "unknown")
    revision = json.loads(site.kv("--json", "put", "password", "leaked"))["revision"]
    site.decide("undo", "--to", revision - 1, "--client", "app")
    site.decide("erase", "password", "--revision", revision)
    site.synod(site.client, "audit", "witness", "cluster.witness", "--timeout", "60s")
    log = site.synod(site.client, "audit", "log", "--key", "password", "--values", "--json")
    site.keep("expected-audit.json", json.loads(log))


def write_edition(site: Writer, budget: str) -> None:
    """Writes what only the edition has: a vote on a budget, displaced bytes, a padded put and the end of a lease."""
    site.decide("client", "budget", "shop", "--history-budget", budget)
    site.kv("put", "shop/claimed", "x" * 2000, client="shop")
    with etcd_served(site) as gateway:
        lease = etcdctl(gateway, f"lease grant {LEASE_SECONDS}")["ID"]
        # This put displaces the value of another client, and keeps so much that the gateway has to pad it.
        etcdctl(gateway, f"put shop/claimed --ignore-value --lease {lease:x}")
        etcdctl(gateway, f"lease revoke {lease:x}")


def write_history_of_edition(site: Writer) -> None:
    """Writes the edition's formats before an erasure, whose purge puts them into a checkpoint, and again after it."""
    write_edition(site, "1GiB")
    write_history(site)
    markers = [f"{name}/replica/data/purged-*" for name in site.processes]
    wait_for(lambda: all(map(site.files, markers)), 2 * PATIENCE, "the replicas did not purge their files", POLL)
    write_edition(site, "2GiB")
    site.synod(site.client, "audit", "witness", "cluster.witness", "--timeout", "60s")
    log = site.synod(site.client, "audit", "log", "--key", "shop/claimed", "--values", "--json")
    site.keep("expected-history.json", json.loads(log))


def joint(site: Writer) -> None:
    """A jointly governed cluster that has replaced an operator, with a suspended client and an open proposal.

    Its history has an undo and an erasure, and a witness has seen it.
    """
    site.synod("client", "client", "init", "--name", "app", "--write", "", "--users", "--snapshots")
    site.client = "alice/client"
    site.hold_ceremony(*map(site.init, FOUNDERS), "client/app.card", *OFTEN, *LONGEST)
    site.settle(len(FOUNDERS))
    site.keep_descriptor()
    site.synod("client", "join", "first-descriptor.toml")
    site.synod("shop", "client", "init", "--name", "shop", "--descriptor", "first-descriptor.toml")
    site.decide("client", "add", "shop/shop.card", "--write", "shop/")
    site.kv("put", "shop/order-1", "tea", client="shop")
    site.synod("carol", "client", "suspend", "shop")
    site.decide("client", "resume", "shop")
    site.change("--replace", f"3={site.init('erin')}", "--remove-operator", "dave", *SELDOM, newcomers=["erin"])
    site.settle(len(FOUNDERS))
    site.expect_retirement("dave")

    site.client = "client"
    site.write_keys("key/", 20)
    site.synod(site.client, "snapshot", "save", "backup.snapshot")
    site.keep_verdict("snapshot", "backup.snapshot")
    write_etcd(site, alarms=())
    write_history_of_edition(site)
    site.decide("alarm", "raise", "nospace")
    site.decide("alarm", "disarm")
    site.synod("erin", "client", "suspend", "shop")
    site.synod("erin", "client", "revoke", "shop", "--valid-for", "1year")
    site.synod(site.client, "proof", "make", "--prefix", "shop/", "--out", "shop.proof")
    site.keep_verdict("proof", "shop.proof")
    keep_etcd(site)
    site.keep("expected-clients.json", json.loads(site.synod("alice", "client", "list", "--json")))
    site.keep("expected-agenda.json", json.loads(site.synod("alice", "vote", "--json")))
    site.write_last()


def encrypted(site: Writer) -> None:
    """A cluster at the newest level with values of two generations, an owner's shares, and a backup of its state.

    The third client is a reader, and the second has no secret. The tail of the logs has deletions and an undo by the
    rules of that level.
    """
    site.genesis("--clients", 3, *OFTEN, *LONGEST)
    site.start_all()
    site.wait_for_status(lambda status: status.get("level") == NEWEST_LEVEL, "the level was not raised")
    site.keep_descriptor()
    owner, reader = (fingerprint(site.program, f"{site.path}/{name}") for name in (site.client, "client-3"))
    shares = ("--shares", 3, "--threshold", 2, "--out", "shares")
    site.synod(site.client, "keyring", "add", "secret/", "--reader", reader, *shares)
    site.synod("client-3", "keyring", "trust", owner)
    site.kv("put", "secret/first", "of the first generation")
    site.synod(site.client, "keyring", "rotate")
    site.write_keys("secret/", 20)
    write_etcd(site, alarms=())
    keep_etcd(site)
    site.synod(site.client, "snapshot", "save", "current.snapshot", "--current")
    site.keep_verdict("snapshot", "current.snapshot")

    revision = json.loads(site.kv("--json", "put", "hidden", "good"))["revision"]
    for client in ("client-2", "client", "client-2"):
        site.kv("put", "hidden", f"by {client}", client=client)
    thief = json.loads(site.synod(site.client, "audit", "log", "--key", "hidden", "--json"))["changes"][0]["client"]
    site.decide("undo", "--to", revision, "--client", thief, "--overwrite")
    require(site.kv("--raw", "get", "hidden") == "good", "the undo has not reached the thief's first write")
    site.kv("del", "secret/2")
    site.write_last()


def restored(site: Writer) -> None:
    """A development cluster that has started from the snapshot of the changed cluster."""
    backup, descriptor = "backup.snapshot", "first-descriptor.toml"
    members = [f"etcd-changed/{name}" for name in (backup, descriptor)]
    output(["tar", "--strip-components=1", "-xf", site.destination / "etcd-changed.tar.xz", "-C", site.root, *members])
    restore = [str(site.program), "snapshot", "restore", backup, "--descriptor", descriptor, "--out", "first.state"]
    require(site.execute(restore).returncode == 0, "the snapshot was not restored")
    site.genesis("--from", "first.state", "--clients", 2, *OFTEN, *LONGEST)
    site.start_all()
    site.write_keys("restored/", 20)
    site.kv("put", "by-client-2", "yes", client="client-2")
    keep_etcd(site)
    site.keep("expected-clients.json", json.loads(site.synod("alice", "client", "list", "--json")))
    site.write_last()


def apply_file(site: Writer, parties: Sequence[str], *planner: str) -> str:
    """Has these parties apply the cluster's file, and returns the digest of its plan."""
    digest: str = json.loads(site.execute([str(site.program), "plan", "cluster.toml", "--json", *planner]).stdout)[
        "digest"
    ]
    for party in parties:
        site.synod(party, "apply", "cluster.toml", "--expect", digest)
    return digest


def one_file(site: Writer) -> None:
    """A cluster that is kept in its file, with a plan that one operator has applied.

    Two clients share an account. Their updates of one value are deltas, both in a checkpoint and in the logs' tails.
    """
    file, shops = site.root / "cluster.toml", ("shop-1", "shop-2")
    text = '[terms]\nretention = "3650days"\ncheckpoint_interval = 16\nwindow = 32\n'
    text += "".join(f'[operators.{name}]\ncard = "{site.init(name)}"\n' for name in FOUNDERS)
    for name in ("client", *shops, "late"):
        site.synod(name, "client", "init", "--name", name)
    text += '[clients.client]\ncard = "client/client.card"\nwrite = [""]\nusers = true\nsnapshots = true\n'
    file.write_text(text, encoding="utf-8")
    apply_file(site, (*FOUNDERS, *FOUNDERS, "client"))
    site.operators = list(FOUNDERS)
    for name in FOUNDERS:
        site.start(name)
    site.settle(len(FOUNDERS))
    site.keep_descriptor()

    text += "".join(f'[clients.{it}]\ncard = "{it}/{it}.card"\nwrite = ["shop/"]\naccount = "shop"\n' for it in shops)
    file.write_text(text, encoding="utf-8")
    apply_file(site, ("alice", "bob", *shops), "--dir", "alice")
    write_etcd(site, alarms=())
    keep_etcd(site)
    file.write_text(f'{text}[clients.late]\ncard = "late/late.card"\nread = ["shop/"]\n', encoding="utf-8")
    site.keep("expected-plan.json", {"digest": apply_file(site, ["alice"], "--dir", "alice")})
    for number in range(45):
        site.kv("put", "shop/stock", f"{'tea, ' * 50}{number}{', milk' * 50}", client=shops[number % 2])
    log = site.synod(site.client, "audit", "log", "--key", "shop/stock", "--values", "--json")
    site.keep("expected-history.json", json.loads(log))
    site.keep("expected-clients.json", json.loads(site.synod("alice", "client", "list", "--json")))
    site.write_last()


def program_of(site: Writer, name: str) -> str:
    """A program on the library."""
    return str(site.run.program(name, packages=("synod", name)))


def start_service(site: Writer, program: str, *options: object) -> None:
    """Starts a development cluster of a program on the library, with these options of `genesis dev`."""
    site.genesis(*options, "--clients", 2, *OFTEN, *LONGEST)
    for replica in site.replicas:
        site.spawn(replica, [program, "replica", replica], cwd=site.root)
    site.wait_for_status(lambda status: status.get("taking_part") == 4, f"the replicas of {program} did not start")


def ask(site: Writer, program: str, line: str) -> str:
    """The output of a command of a program on the library, which must not be refused."""
    ended = site.execute([program, *line.split()])
    require(ended.returncode == 0 and not {"Refused", "Forbidden"} & {ended.stdout.strip()}, f"{line}: {flowed(ended)}")
    return ended.stdout


def parking(site: Writer) -> None:
    """A service on the library in its second version, with events, and timers that have fired or are about to."""
    program = program_of(site, "parking")
    start_service(site, program, "--service", "parking/1")
    site.keep_descriptor()
    for line in (f"park client bus {CENTURY}", "park client-2 van 0", "follow client 3", "prove client first.receipt"):
        ask(site, program, line)
    site.synod(site.client, "snapshot", "save", "backup.snapshot")
    site.keep_verdict("snapshot", "backup.snapshot")
    site.change("--service", "parking/2", *SELDOM)
    site.settle(4)
    lines = ["park client-2 cab 0", "follow client 5", f"park client-2 jeep {CENTURY}", "leave client-2 jeep"]
    for line in (*lines, "park client-2 after-a-kill 3"):
        ask(site, program, line)


def guests(site: Writer) -> None:
    """A service with a first state, a user and the agreed time, and the files of that user and of a verifier."""
    program = program_of(site, "guests")
    ask(site, program, "first first.state")
    start_service(site, program, "--from", "first.state")
    site.keep_descriptor()

    def has_time() -> bool:
        return "time: Some" in ask(site, program, "sign client early early.request")

    wait_for(has_time, 2 * PATIENCE, "the replicas have agreed on no time", 1)
    site.synod(site.client, "snapshot", "save", "backup.snapshot")
    site.keep_verdict("snapshot", "backup.snapshot")
    ask(site, program, "trust first-descriptor.toml guests.trust")
    ask(site, program, "prove client early.receipt")
    ask(site, program, "sign client-2 after-a-kill last.request")


WRITERS: dict[str, Callable[[Writer], None]] = {
    "etcd-pbft": partial(development, protocol="pbft"),
    "etcd-changed": changed,
    "etcd-restored": restored,
    "etcd-speculative": partial(development, protocol="speculative-pbft"),
    "linear": partial(development, protocol="linear-pbft"),
    "etcd-on-disk": on_disk,
    "parking": parking,
    "etcd-edition": joint,
    "etcd-encrypted": encrypted,
    "etcd-one-file": one_file,
    "guests": guests,
}


def archive(run: Run, commit: str = "", out: str = "") -> None:
    """Writes the archives of a release into the repository: clusters, and the files that their operators have made.

    docs/reference/releases.md has to list the program's version, because the folder is named after the commit of the
    release. An archive that exists is never written again. The check needs etcdctl, GNU tar and xz.

    With the commit of a main between two releases, it writes only the clusters that the last release's archives lack.
    The check fails if there is nothing to write. With --out it writes all archives to that folder instead, which shows
    that it still can.
    """
    need_etcdctl()
    version = version_of(server_program(run))
    destination = pathlib.Path(out).resolve() if out else run.root / ARCHIVES / (commit or commit_of(run, version))
    last_release = ".".join(map(str, releases_until(run, numbers(version))[-1]))
    folders = () if out else (destination, run.root / ARCHIVES / commit_of(run, last_release))
    missing = {
        name: write
        for name, write in WRITERS.items()
        if not any((folder / f"{name}.tar.xz").exists() for folder in folders)
    }
    require(missing, f"nothing was written to {destination}: every cluster of version {version} has an archive already")
    destination.mkdir(parents=True, exist_ok=True)
    for name, write in missing.items():
        say(f"{name}:")
        with Writer(run, name, destination) as writer:
            write(writer)
            require(not run.failures, f"{name} is not archived")
            writer.pack()
