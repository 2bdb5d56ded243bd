"""The way in from real etcds and the way back, as docs/etcd/moving.md describes them."""

import base64
import hashlib
import http.client
import json
import os
import pathlib
import shutil
import ssl
import subprocess
from collections.abc import Mapping
from typing import Any

from harness.cluster import START_MAX, Bad, Cluster, Folder, free_ports, output, say, wait_for
from harness.operated import require
from programs.etcd_suites import ANSWERED_LIKE, build_etcd, build_release, need

Json = dict[str, Any]
PASSWORDS = {"root": "root's secret", "ann": "ann's secret"}
LONG_LEASE, EMPTY_LEASE, SHORT_LEASE = 7, 8, 9
SHORT_TTL = 30  # Seconds. The imports from one etcd have to be over by then.


def moving(run: Any, keys: int = 100_000, write: bool = False) -> None:
    """Move etcd 3.4, 3.5, 3.6 and 3.7 to synod, and back.

    Each etcd has TLS and users, and is imported both from a snapshot and while it runs. Each release also runs as
    two members with self-signed certificates, whose operators compare what they import. Then many keys are imported in
    both ways. It takes Go, openssl, and Debian's etcd-server and etcd-client, which are etcd 3.4. With --write, the
    snapshots replace those that the tests of the crate synod-import read."""
    for tool in ("etcd", "etcdctl", "openssl", "go"):
        need(tool, "on Debian, `apt-get install etcd-server etcd-client openssl golang` installs all that it takes")
    older = [build_release(run, "server", version) for version in ("3.5.37", ANSWERED_LIKE)]
    servers = [shutil.which("etcd"), *older, build_etcd(run)]
    run.report["moved"] = []
    for server in servers:
        with Folder(run) as folder:
            etcd = Etcd(folder, server, has_tls=True)
            fill(etcd.api)
            if write:
                write_fixture(run, etcd)
            move(run, etcd)
        with Folder(run) as folder:
            compare_members(run, folder, server)
    with Folder(run) as folder:
        import_many(run, Etcd(folder, servers[-1]), keys)


def text(data: bytes) -> str:
    """Bytes as etcd's JSON has them."""
    return base64.b64encode(data).decode()


class Api:
    """etcd's calls as JSON, which gateways answer too."""

    def __init__(self, address: str, tls: ssl.SSLContext | None = None) -> None:
        self.address, self.tls, self.token = address, tls, ""

    def ask(self, path: str, **request: object) -> Json:
        """An answer or an error."""
        connection = http.client.HTTPConnection(self.address, timeout=60)
        if self.tls:
            connection = http.client.HTTPSConnection(self.address, timeout=60, context=self.tls)
        try:
            connection.request(
                "POST", f"/v3/{path}", json.dumps(request), {"Authorization": self.token} if self.token else {}
            )
            return json.loads(connection.getresponse().read())
        except (OSError, ValueError, http.client.HTTPException) as error:
            return {"message": str(error)}
        finally:
            connection.close()

    def call(self, path: str, **request: object) -> Json:
        """An answer."""
        answer = self.ask(path, **request)
        if "message" in answer:
            raise Bad(f"{self.address} refused {path}: {answer['message']}")
        return answer

    def log_in(self, user: str, password: str) -> bool:
        """Whether the password is right. Further calls are those of this user, or of nobody."""
        self.token = ""
        self.token = self.ask("auth/authenticate", name=user, password=password).get("token", "")
        return bool(self.token)

    def put(self, key: bytes, value: bytes, lease: int = 0) -> None:
        """Writes a key."""
        self.call("kv/put", key=text(key), value=text(value), lease=lease)

    def keys(self) -> tuple[int, list[Json]]:
        """The revision, and all keys."""
        answer = self.call("kv/range", key=text(b"\0"), range_end=text(b"\0"))
        return int(answer["header"]["revision"]), answer.get("kvs", [])

    def contents(self) -> Json:
        """All that has to come along."""
        leases = [lease["ID"] for lease in self.call("lease/leases")["leases"]]
        return {
            "keys": self.keys(),
            "leases": {lease: self.call("lease/timetolive", ID=lease)["grantedTTL"] for lease in leases},
            "users": {
                it: self.call("auth/user/get", name=it).get("roles") for it in self.call("auth/user/list")["users"]
            },
            "roles": self.call("auth/role/list")["roles"],
            "permissions": self.call("auth/role/get", role="app")["perm"],
        }


class Etcd:
    """One member of etcd in a folder. With TLS, it lets in only clients that have a certificate."""

    def __init__(self, folder: Folder, server: object, has_tls: bool = False) -> None:
        self.folder, self.server, self.port = folder, server, free_ports(2)
        self.version = output([server, "--version"]).split()[2]
        self.url, self.peer = f"http{'s' * has_tls}://127.0.0.1:{self.port}", f"http://127.0.0.1:{self.port + 1}"
        self.member = ["--initial-advertise-peer-urls", self.peer, "--initial-cluster", f"default={self.peer}"]
        self.api, self.tls, self.server_tls = Api(f"127.0.0.1:{self.port}"), list[str](), list[str]()
        if has_tls:
            authority, own = self.certify("authority", "/CN=authority"), self.certify("own", "/O=synod")
            self.certify("root", "/CN=root")
            self.api.tls = ssl.create_default_context(cafile=authority)
            self.api.tls.load_cert_chain(own, f"{own}.key")
            self.tls = self.tls_of("own")
            self.server_tls = ["--client-cert-auth", "--trusted-ca-file", authority]
            self.server_tls += ["--cert-file", own, "--key-file", f"{own}.key"]
        self.start(f"{folder.path}/etcd")

    def certify(self, name: str, subject: str) -> str:
        """Makes a certificate and its key. That of the authority comes first."""
        path, authority = f"{self.folder.path}/{name}", f"{self.folder.path}/authority"
        command = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
        command += ["-subj", subject, "-out", path, "-keyout", f"{path}.key", "-addext"]
        if path == authority:
            output([*command, "keyUsage=keyCertSign"])
        else:
            command += ["subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=CA:FALSE"]
            output([*command, "-CA", authority, "-CAkey", f"{authority}.key"])
        return path

    def tls_of(self, name: str) -> list[str]:
        """The options of a client with this certificate."""
        path = self.folder.path
        return ["--cacert", f"{path}/authority", "--cert", f"{path}/{name}", "--key", f"{path}/{name}.key"]

    def start(self, data: str) -> None:
        """Starts the member with a folder for its data."""
        command = [self.server, "--data-dir", data, "--listen-peer-urls", self.peer, *self.member, *self.server_tls]
        self.folder.spawn("etcd", [*command, "--listen-client-urls", self.url, "--advertise-client-urls", self.url])
        wait_for(lambda: "header" in self.api.ask("kv/range", key=text(b"a")), START_MAX, "etcd did not answer", 0.1)

    def save(self, name: str) -> str:
        """Saves a snapshot, and returns where."""
        login = ["--user", f"root:{PASSWORDS['root']}"] if self.api.token else []
        output(
            ["etcdctl", "--endpoints", self.url, *self.tls, *login, "snapshot", "save", f"{self.folder.path}/{name}"]
        )
        return f"{self.folder.path}/{name}"


def fill(api: Api) -> None:
    """Writes enough for branch and overflow pages, with history, deletions, leases, users and roles."""
    api.call("lease/grant", ID=LONG_LEASE, TTL=3600)
    api.call("lease/grant", ID=EMPTY_LEASE, TTL=86400)
    for number in range(150):
        api.put(b"/app/%03d" % (number % 100), b"value %d" % number)
    api.call("kv/deleterange", key=text(b"/app/04"), range_end=text(b"/app/06"))
    api.call("kv/compaction", revision=120, physical=True)
    api.put(b"/app/050", b"again")
    api.put(b"/large", bytes(range(250)) * 40)
    api.put(b"/leased", b"", LONG_LEASE)
    api.call(
        "kv/txn", success=[{"request_put": {"key": text(key), "value": text(key)}} for key in (b"\xff\x1b", b"\0")]
    )
    api.call("kv/deleterange", key=text(b"/app/000"))
    for role in ("root", "app"):
        api.call("auth/role/add", name=role)
    api.call("auth/role/grant", name="app", perm={"permType": 2, "key": text(b"/app/"), "range_end": text(b"/app0")})
    api.call("auth/role/grant", name="app", perm={"permType": 0, "key": text(b"/large")})
    for user, role in (("root", "root"), ("ann", "app"), ("machine", "app")):
        api.call(
            "auth/user/add", name=user, password=PASSWORDS.get(user, ""), options={"no_password": user == "machine"}
        )
        api.call("auth/user/grant", user=user, role=role)
    api.call("auth/enable")
    api.log_in("root", PASSWORDS["root"])


def write_fixture(run: Any, etcd: Etcd) -> None:
    """Keeps a snapshot, and what etcd itself says of its keys, which is the same for all releases."""
    corpus, label = run.root / "fuzz/corpus/etcd_snapshot.txt", f"valid-{etcd.version[:3]}"
    inputs = [line for line in corpus.read_text(encoding="ascii").splitlines() if line.split()[0] != label]
    inputs.append(f"{label} {pathlib.Path(etcd.save('fixture.db')).read_bytes().hex()}")
    corpus.write_text("\n".join(sorted(inputs)) + "\n", encoding="ascii")
    revision, kvs = etcd.api.keys()
    lines = [f"revision {revision}"]
    for kv in kvs:
        value = hashlib.sha256(base64.b64decode(kv.get("value", ""))).hexdigest()[:16]
        numbers = (kv.get(field, "0") for field in ("create_revision", "mod_revision", "version", "lease"))
        lines.append(" ".join([base64.b64decode(kv["key"]).hex(), *numbers, value]))
    (run.root / "crates/server/import/tests/keys.txt").write_text("\n".join(lines) + "\n", encoding="ascii")


def imports(run: Any, *options: object, code: int = 0, says: str = "", typed: str = "") -> None:
    """Runs an import, which has to end with this code and say these words."""
    command = [str(word) for word in (run.program("synod"), "snapshot", "import", *options)]
    ended = subprocess.run(command, input=typed, capture_output=True, text=True, check=False)
    said = " ".join((ended.stdout + ended.stderr).split())
    require(ended.returncode == code and says in said, f"`{' '.join(command)}` ended with {ended.returncode}: {said}")


def move(run: Any, etcd: Etcd) -> None:
    """Imports an etcd in both ways, and starts a cluster from each state."""
    say(f"etcd {etcd.version} serves at {etcd.url}")
    path, running = etcd.folder.path, ["--endpoint", etcd.url, *etcd.tls]
    etcd.api.call("lease/grant", ID=SHORT_LEASE, TTL=SHORT_TTL)
    etcd.api.put(b"/short", b"", SHORT_LEASE)
    # The compaction removes the latest change, so only its own record has the revision.
    etcd.api.call("kv/deleterange", key=text(b"/app/001"))
    etcd.api.call("kv/compaction", revision=etcd.api.keys()[0], physical=True)
    contents, file = etcd.api.contents(), ["--file", etcd.save("snapshot.db")]
    as_root, password = [*running, "--user", "root"], PASSWORDS["root"] + "\n"
    imports(run, *file, "--out", f"{path}/file.state")
    imports(run, *as_root, "--out", f"{path}/running.state", typed=password)
    imports(run, *file, "--check", f"{path}/file.state")
    imports(run, *as_root, "--check", f"{path}/file.state", says="not compared", typed=password)
    imports(run, *as_root, "--check", f"{path}/running.state", typed=password)
    imports(run, "--endpoint", etcd.url, *etcd.tls_of("root"), "--check", f"{path}/running.state")
    imports(run, *file, "--check", f"{path}/running.state", code=1, says="other passwords")
    for login, typed in (([], ""), (["--user", "root"], "wrong"), (["--user", "ann"], PASSWORDS["ann"])):
        imports(run, *running, *login, "--out", f"{path}/none.state", code=78, says="the role root", typed=typed)
    imports(run, "--file", f"{path}/etcd/member/snap/db", "--out", f"{path}/none.state", code=78, says="is running")
    etcd.api.put(b"/app/002", b"later")
    imports(run, *as_root, "--check", f"{path}/file.state", code=1, says="/app/002", typed=password)
    etcd.api.put(b"k" * 1001, b"")
    imports(run, *as_root, "--out", f"{path}/none.state", code=1, says="at most 1000 bytes", typed=password)
    require(not os.path.exists(f"{path}/none.state"), "an import that failed has left a state")
    imports(run, *as_root, "--out", f"{path}/less.state", "--accept-losses", says="at most 1000 bytes", typed=password)
    etcd.folder.processes["etcd"].terminate()
    etcd.folder.processes.pop("etcd").wait()
    database = ["--file", f"{path}/etcd/member/snap/db", "--out", f"{path}/db.state"]
    imports(run, *database, code=1, says="is no snapshot")
    imports(run, *database, "--accept-losses")
    for source in ("running", "file"):
        with Cluster(run, genesis=["--from", f"{path}/{source}.state"]) as cluster:
            cluster.start_and_connect()
            gateway = Api(cluster.start_gateway())
            use(gateway, contents, has_passwords=source == "file")
            if source == "file":
                wait_for(
                    lambda api=gateway: "kvs" not in api.call("kv/range", key=text(b"/short")),
                    2 * SHORT_TTL,
                    "a lease did not end",
                    0.5,
                )
                go_back(run, gateway, etcd.server)
    run.report["moved"].append(
        {"etcd": etcd.version, "revision": contents["keys"][0], "keys": len(contents["keys"][1])}
    )


def start_members(folder: Folder, server: object) -> dict[str, list[str]]:
    """Starts two members. Returns the URL of each, with the options that trust its self-signed certificate."""
    port, path = free_ports(4), folder.path
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=etcd"]
    output([*command, "-addext", "subjectAltName=IP:127.0.0.1", "-out", f"{path}/cert", "-keyout", f"{path}/key"])
    members = [
        (["--cert-file", f"{path}/cert", "--key-file", f"{path}/key"], f"{path}/cert"),
        (["--auto-tls"], f"{path}/member-1/fixtures/client/cert.pem"),
    ]
    peers, trusted = [f"http://127.0.0.1:{port + 2 + member}" for member in range(2)], {}
    for member, (tls, certificate) in enumerate(members):
        name, url = f"member-{member}", f"https://127.0.0.1:{port + member}"
        options = ["--name", name, "--data-dir", f"{path}/{name}", *tls]
        options += ["--listen-client-urls", url, "--advertise-client-urls", url]
        options += ["--listen-peer-urls", peers[member], "--initial-advertise-peer-urls", peers[member]]
        folder.spawn(name, [server, *options, "--initial-cluster", f"member-0={peers[0]},member-1={peers[1]}"])
        trusted[url] = ["--cacert", certificate]
    return trusted


def compare_members(run: Any, folder: Folder, server: object) -> None:
    """Two operators each trust one member. The second checks the state that the first has made from its snapshot."""
    trusted, path = start_members(folder, server), folder.path
    (first, first_tls), (second, _) = trusted.items()
    etcdctl, login = ["etcdctl", "--endpoints", first, *first_tls], ["--user", f"root:{PASSWORDS['root']}"]

    def writes() -> bool:
        folder.check()
        return subprocess.run([*etcdctl, "put", "key", "value"], capture_output=True, check=False).returncode == 0

    wait_for(writes, START_MAX, "etcd took no write", 0.1)
    for user, password in PASSWORDS.items():
        output([*etcdctl, "user", "add", f"{user}:{password}"])
    for line in ("role add root", "user grant-role root root", "auth enable"):
        output([*etcdctl, *line.split()])
    for number, (url, tls) in enumerate(trusted.items()):
        # After a linearizable read the member has all changes.
        for words in (["get", "key"], ["snapshot", "save", f"{path}/{number}.db"]):
            output(["etcdctl", "--endpoints", url, *tls, *login, *words])
    imports(run, "--file", f"{path}/0.db", "--out", f"{path}/first.state")
    check = ["--check", f"{path}/first.state"]
    if "Version: 3.4." in output([server, "--version"]):
        imports(run, "--file", f"{path}/1.db", *check, code=1, says="ann, root. Each member of etcd 3.4")
    else:
        imports(run, "--file", f"{path}/1.db", *check)
    as_root, password = ["--user", "root", *check], PASSWORDS["root"] + "\n"
    for url, tls in trusted.items():
        imports(run, "--endpoint", url, *tls, *as_root, says="once the cluster runs: ann.", typed=password)
    imports(run, "--endpoint", second, *first_tls, *as_root, code=3, says="is not accepted", typed=password)


def use(gateway: Api, contents: Mapping[str, object], has_passwords: bool) -> None:
    """A gateway has what etcd had, and admits whom it should."""
    require("message" in gateway.ask("kv/range", key=text(b"/large")), "the gateway admits everybody")
    require(not any(gateway.log_in(user, "") for user in ("root", "ann", "machine")), "the empty password is right")
    require(gateway.log_in("ann", PASSWORDS["ann"]) == has_passwords, "the password of ann is not as it should be")
    require(gateway.log_in("root", PASSWORDS["root"]), "root cannot log in")
    found = gateway.contents()
    for part, expected in contents.items():
        require(found[part] == expected, f"etcd had the {part} {expected}, and the gateway has {found[part]}")
    gateway.call("auth/user/changepw", name="ann", password="new")
    require(gateway.log_in("ann", "new"), "ann cannot be given a password")
    gateway.put(b"/app/new", b"")
    require("message" in gateway.ask("kv/put", key=text(b"/large")), "ann may write what her role may only read")
    gateway.log_in("root", PASSWORDS["root"])


def go_back(run: Any, gateway: Api, server: object) -> None:
    """Copies the keys to an empty etcd whose revision is beyond the cluster's, and imports that etcd once more."""
    revision, kvs = gateway.keys()
    bump = revision + 3 * 10**12  # As far as that of a cluster that was restored from a backup.
    with Folder(run) as folder:
        etcd = Etcd(folder, server)
        is_newest = etcd.version.startswith("3.7.")
        etcdutl = build_release(run, "etcdutl", etcd.version if is_newest else ANSWERED_LIKE)
        etcdctl = build_release(run, "etcdctl", etcd.version) if is_newest else "etcdctl"
        restore = [etcdutl, "snapshot", "restore", etcd.save("empty.db"), *etcd.member]
        folder.kill(["etcd"])
        output([*restore, "--data-dir", f"{folder.path}/bumped", "--bump-revision", bump, "--mark-compacted"])
        etcd.start(f"{folder.path}/bumped")
        login = ["--user", f"root:{PASSWORDS['root']}"]
        folder.spawn("mirror", [etcdctl, "--endpoints", gateway.address, *login, "make-mirror", etcd.url])
        wait_for(lambda: folder.check() or len(etcd.api.keys()[1]) == len(kvs), START_MAX, "keys were missing", 0.2)
        folder.kill(["mirror"])
        copies = etcd.api.keys()[1]
        require(
            [(kv["key"], kv.get("value")) for kv in copies] == [(kv["key"], kv.get("value")) for kv in kvs],
            "keys differ",
        )
        require(all(int(kv["mod_revision"]) > bump for kv in copies), "a revision went back")
        old = etcd.api.ask("kv/range", key=text(b"/large"), revision=revision)
        require("compacted" in old.get("message", ""), f"etcd answers for a revision of the cluster: {old}")
        imports(run, "--file", etcd.save("back.db"), "--out", f"{folder.path}/back.state")
        imports(run, "--endpoint", etcd.url, "--check", f"{folder.path}/back.state")


def import_many(run: Any, etcd: Etcd, keys: int) -> None:
    """Imports many keys of 1 KiB, each of which was written three times."""
    for first in [*range(0, keys, 100)] * 3:
        names = (b"/registry/pods/default/pod-%08d" % number for number in range(first, min(first + 100, keys)))
        puts = [{"request_put": {"key": text(name), "value": text(run.random.randbytes(1024))}} for name in names]
        etcd.api.call("kv/txn", success=puts)
    from_file, from_endpoint = (pathlib.Path(etcd.folder.path, name) for name in ("file", "endpoint"))
    for source, state in ((("--file", etcd.save("many.db")), from_file), (("--endpoint", etcd.url), from_endpoint)):
        imports(run, *source, "--out", state)
        imports(run, *source, "--check", from_file)
    is_same = from_file.read_bytes() == from_endpoint.read_bytes()
    require(is_same, "the snapshot and the running etcd give different states")
