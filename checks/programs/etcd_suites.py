"""What each client of etcd is tried with: the tests that it comes with, or else programs in checks/etcd that use it."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import xml.etree.ElementTree
from functools import partial
from typing import Any

from harness.cluster import Bad, CannotTry, say, wait_for
from harness.json_client import call

TESTS_MAX = 900  # Seconds for all tests of a suite, and to build them.
LINE_MAX = 60  # Seconds for a line of etcdctl's.
MEMBERS = "changes of members"


def need(tool, how):
    """Says that a tool is missing, if it is."""
    if not shutil.which(tool):
        raise CannotTry(f"{tool} is not installed; {how}")


def fetch(*command, **options):
    """Standard output of a package manager, which may have no network."""
    command = list(map(str, command))
    ended = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False, **options)
    if ended.returncode != 0:
        raise CannotTry(f"`{' '.join(command)}` failed: {ended.stderr.strip()[-1000:]}")
    return ended.stdout


def target(run):
    """Where what is installed for clients of etcd is kept."""
    return pathlib.Path(run.root, os.environ.get("CARGO_TARGET_DIR", "target"), "etcd-clients")


GO = {"GOTOOLCHAIN": "local", "GOFLAGS": "-mod=readonly"}


def go(folder, *arguments):
    """What a command of Go says about one of our modules."""
    return fetch("go", *arguments, cwd=folder, env={**os.environ, **GO}).strip()


ANSWERED_LIKE = "3.6.11"  # The release of etcd that the gateway names as its version.


def etcd_version(run: Any) -> str:
    """The release of etcd that synod is measured against, which is that of the client in checks/etcd/go.mod."""
    return str(go(run.root / "checks/etcd", "list", "-m", "-f", "{{.Version}}", "go.etcd.io/etcd/client/v3"))[1:]


def build_etcd(run: Any) -> pathlib.Path:
    """Builds etcd itself, of that release."""
    return build_release(run, "server", etcd_version(run))


def build_release(run: Any, module: str, version: str) -> pathlib.Path:
    """Builds a program of any release of etcd, whose own module cannot be given to `go install`."""
    folder, path = target(run) / f"{module}-{version}", f"go.etcd.io/etcd/{module}/v3"
    if not (folder / module).exists():
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        for words in (["mod", "init", "tool"], ["get", f"{path}@v{version}"], ["build", "-o", module, path]):
            fetch("go", *words, cwd=folder, env={**os.environ, **GO, "GOFLAGS": "-mod=mod"})
    return folder / module


CONTROL_PLANE = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl")


def build_kubernetes(run: Any, *further: str) -> pathlib.Path:
    """Builds Kubernetes' control plane and these further programs, puts their folder first in PATH, and returns it.

    The release is that of the storage tests in checks/kubernetes/go.mod."""
    need("go", "https://go.dev has it")
    need("openssl", "on Debian, `apt-get install openssl` installs it")
    libraries = go(run.root / "checks/kubernetes", "list", "-m", "-f", "{{.Version}}", "k8s.io/apiserver")
    version = libraries.replace("v0.", "v1.")
    folder = target(run) / f"kubernetes-{version[1:]}"
    if missing := [name for name in (*CONTROL_PLANE, *further) if not (folder / "bin" / name).exists()]:
        say(f"building {', '.join(missing)} {version}, which takes up to half an hour the first time")
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "go.mod").write_text("module tool\n", encoding="utf-8")
        run_go = partial(fetch, "go", cwd=folder, env={**os.environ, **GO, "GOFLAGS": "-mod=mod"})
        module = f"k8s.io/kubernetes@{version}"
        # Kubernetes takes its libraries from folders that its published module lacks.
        manifest = pathlib.Path(run_go("list", "-m", "-f", "{{.GoMod}}", module).strip()).read_text(encoding="utf-8")
        replaced = [f"-replace={name}={name}@{libraries}" for name in re.findall(r"(\S+) => \./staging/", manifest)]
        run_go("mod", "edit", f"-require={module}", *replaced)
        packages = [f"k8s.io/kubernetes/cmd/{name}" for name in missing]
        run_go("build", f"-ldflags=-s -X k8s.io/component-base/version.gitVersion={version}", "-o", "bin/", *packages)
    os.environ["PATH"] = f"{folder / 'bin'}{os.pathsep}{os.environ['PATH']}"
    return folder / "bin"


class Suite:
    """A client, and its tests."""

    name = ""
    title = ""
    version = ""
    is_quick = True  # Whether it is installed and done in less than a minute.
    genesis: tuple[str, ...] = ()  # Terms in which the cluster differs from the edition.
    gateway_options: tuple[str, ...] = ()
    left_out: tuple[tuple[str, tuple[str, ...]], ...] = ()  # Why tests cannot pass, and which.
    exit_code = 0  # That of the program that ran the tests.

    def __init__(self, run):
        self.sources = run.root / "checks/etcd"
        self.folder = target(run) / f"{self.name}-{self.version}"

    def install(self):
        """Gets what the tests need."""

    def test(self, cluster, address):
        """Runs the tests against a gateway, and returns whether each passed."""
        raise NotImplementedError

    def once(self, install):
        """Installs something into an empty folder, unless that was done before."""
        if not (self.folder / "installed").exists():
            shutil.rmtree(self.folder, ignore_errors=True)
            self.folder.mkdir(parents=True)
            install()
            (self.folder / "installed").touch()

    def follow(self, cluster, *command, environment=(), **options):
        """Runs tests to their end, and returns what they said."""
        environment = {**os.environ, **dict(environment)}
        process = cluster.spawn("tests", command, env=environment, **options)
        wait_for(lambda: process.poll() is not None, TESTS_MAX, "the tests did not end", every=0.1)
        del cluster.processes["tests"]
        self.exit_code = process.returncode
        return cluster.said("tests")


class Etcdctl(Suite):
    """Debian's command, as a newcomer types it."""

    name, title = "etcdctl", "etcdctl"

    def install(self):
        need("etcdctl", "on Debian, `apt-get install etcd-client` installs it")
        self.version = fetch("etcdctl", "version", env={**os.environ, "ETCDCTL_API": "3"}).split()[2]

    def test(self, cluster, address):
        environment = {**os.environ, "ETCDCTL_API": "3", "ETCDCTL_ENDPOINTS": address}
        environment.update(ETCDCTL_DIAL_TIMEOUT=f"{LINE_MAX}s", ETCDCTL_COMMAND_TIMEOUT=f"{LINE_MAX}s")
        text = re.sub(r"(?m)^#.*\n", "", (self.sources / "etcdctl.txt").read_text(encoding="utf-8"))
        results = {}
        for number, entry in enumerate(re.split(r"(?m)^(?=[$\\] ?\w)", text)[1:], 1):
            line, _, expected = entry.partition("\n")
            if line.startswith("\\"):
                self.turn(cluster, address, *line[1:].split())
                continue
            name, expected = f"{number}. {line[2:]}", expected.strip()
            shell = {"shell": True, "env": environment, "stdin": subprocess.DEVNULL, "stderr": subprocess.STDOUT}
            ended = subprocess.run(line[2:], stdout=subprocess.PIPE, text=True, check=False, **shell)
            said = ended.stdout.strip()
            results[name] = re.fullmatch(re.escape(expected).replace(re.escape("..."), ".*"), said) is not None
            if not results[name]:
                say(f"{line}\nshould say\n{expected}\nand said\n{said}")
        return results

    @staticmethod
    def turn(cluster, address, what, replica=None, lie=None):
        """Has a replica die or lie, or all of them behave."""
        cluster.kill_replicas(list(cluster.lies) if replica is None else [int(replica)])
        cluster.lies = {} if lie is None else {int(replica): lie}
        if what != "kill":
            cluster.start()
        if sum(cluster.process(replica) is not None for replica in range(cluster.size)) >= 3:
            cluster.wait_for_gateway(address)


class Go(Suite):
    """The official client, with its package `concurrency`."""

    name, title, is_quick = "go", "Go: client/v3", False

    def install(self):
        need("go", "https://go.dev has it")
        go(self.sources, "list", "-deps", "-test", ".")
        self.version = go(self.sources, "list", "-m", "-f", "{{.Version}}", "go.etcd.io/etcd/client/v3")

    def test(self, cluster, address):
        command = ["go", "test", "-json", "-count=1", "."]
        said = self.follow(cluster, *command, environment={**GO, "ETCD": address}, cwd=self.sources)
        events = [json.loads(line) for line in said.splitlines() if line.startswith("{")]
        ends = [event for event in events if "Test" in event and event["Action"] in ("pass", "fail")]
        return {event["Test"]: event["Action"] == "pass" for event in ends}


class Node(Suite):
    """The package that programs in JavaScript use."""

    name, title, version = "node", "JavaScript: etcd3", "1.1.2"

    def install(self):
        need("npm", "it comes with Node.js")
        package = f"etcd3@{self.version}"
        self.once(lambda: fetch("npm", "install", "--no-audit", "--no-fund", "--prefix", self.folder, package))

    def test(self, cluster, address):
        environment = {"ETCD": f"http://{address}", "NODE_PATH": self.folder / "node_modules"}
        command = ["node", "--test-reporter=tap", self.sources / "client.js"]
        said = self.follow(cluster, *command, environment=environment)
        return {test: not is_bad for is_bad, test in re.findall(r"(?m)^(not )?ok \d+ - (.*)$", said)}


class PythonEtcd3(Suite):
    """The tests of the package that programs in Python use."""

    name, title, version, is_quick = "python", "Python: etcd3", "0.12.0", False
    genesis = ("--governance", "individual")  # The tests raise alarms without a vote.
    left_out = (
        ("etcd's format of snapshots", ("snapshot",)),
        ("reads without a quorum", ("get_key_serializable", "get_prefix_serializable")),
        ("a cluster of its own", ("member_list", "user_pwd_auth")),
    )
    packages = ("protobuf==3.20.3", "tenacity==6.3.1", "pytest==9.2.0", "hypothesis==6.187.2", "mock==5.1.0")

    def install(self):
        # Its tests compare what both see.
        need("etcdctl", "on Debian, `apt-get install etcd-client` installs it")
        self.python = self.folder / "venv/bin/python"
        self.once(self.install_packages)

    def install_packages(self):
        """Installs the package, and unpacks its tests."""
        package = f"etcd3=={self.version}"
        fetch(sys.executable, "-m", "venv", self.folder / "venv")
        fetch(self.python, "-m", "pip", "install", package, *self.packages)
        fetch(self.python, "-m", "pip", "download", "--no-deps", "--no-binary=:all:", package, cwd=self.folder)
        shutil.unpack_archive(self.folder / f"etcd3-{self.version}.tar.gz", self.folder)

    def test(self, cluster, address):
        environment = {"PYTHON_ETCD_HTTP_URL": f"http://{address}", "TEST_ETCD_VERSION": f"v{ANSWERED_LIKE}"}
        report = f"{cluster.path}/report.xml"
        unwanted = [f"not test_{test}" for _, tests in self.left_out for test in tests]
        options = ["-p", "no:cacheprovider", f"--junitxml={report}", "-k", " and ".join(unwanted)]
        # The tests share a fixture between their examples, which this plugin would refuse.
        options += ["-p", "no:hypothesispytest"]
        command = [self.python, "-m", "pytest", *options, "tests/test_etcd3.py"]
        sources = self.folder / f"etcd3-{self.version}"
        replace(sources / "etcd3/client.py", r"port=\d+", f"port={address.rpartition(':')[2]}")
        self.follow(cluster, *command, environment=environment, cwd=sources)
        cases = xml.etree.ElementTree.parse(report).iter("testcase") if os.path.exists(report) else []
        outcomes = {case.get("name"): {outcome.tag for outcome in case} for case in cases}
        return {test: not tags & {"failure", "error"} for test, tags in outcomes.items() if "skipped" not in tags}


class EtcdClient(Suite):
    """The tests of the crate that programs in Rust use."""

    name, title, version, is_quick = "rust", "Rust: etcd-client", "0.21.1", False
    genesis = ("--governance", "individual")  # The tests switch authentication and raise alarms, without a vote.
    # They wait four seconds for a login to end.
    gateway_options = ("--auth-token-ttl", "3")
    left_out = ((MEMBERS, ("cluster",)),)

    def install(self):
        need("cargo", "https://rustup.rs has it")
        self.once(self.install_sources)

    def install_sources(self):
        """Has cargo fetch the crate, and copies its sources, which are the workspace that its tests run in."""
        (self.folder / "src").mkdir()
        (self.folder / "src/lib.rs").touch()
        manifest = '[package]\nname = "tests"\nedition = "2024"\n[workspace]\n[dependencies]\n'
        (self.folder / "Cargo.toml").write_text(f'{manifest}etcd-client = "={self.version}"\n', encoding="utf-8")
        packages = json.loads(fetch("cargo", "metadata", "--format-version=1", cwd=self.folder))["packages"]
        manifest = next(package["manifest_path"] for package in packages if package["name"] == "etcd-client")
        shutil.copytree(pathlib.Path(manifest).parent, self.folder / "sources")
        with open(self.folder / "sources/Cargo.toml", "a", encoding="utf-8") as manifest:
            manifest.write("\n[workspace]\n")
        if not shutil.which("protoc"):
            # Its messages are compiled when it is built.
            python = self.folder / "venv/bin/python"
            fetch(sys.executable, "-m", "venv", self.folder / "venv")
            fetch(python, "-m", "pip", "install", "grpcio-tools")
            (self.folder / "protoc").write_text(
                f'#!/bin/sh\nexec {python} -m grpc_tools.protoc "$@"\n', encoding="utf-8"
            )
            (self.folder / "protoc").chmod(0o755)

    def test(self, cluster, address):
        endpoint = f'DEFAULT_TEST_ENDPOINT: &str = "{address}"'
        replace(self.folder / "sources/tests/testing.rs", 'DEFAULT_TEST_ENDPOINT: &str = ".*"', endpoint)
        # They expect this user.
        call(address, "auth/user/add", name="root", password="rootpwd")
        call(address, "auth/user/grant", user="root", role="root")
        unwanted = [f"--skip=test_{test}" for _, tests in self.left_out for test in tests]
        command = ["cargo", "test", "--locked", "--no-fail-fast", "--tests", f"--target-dir={self.folder / 'target'}"]
        command += ["--", "--include-ignored", *unwanted]
        protoc = self.folder / "protoc"
        environment = {"PROTOC": protoc} if protoc.exists() else {}
        said = self.follow(cluster, *command, environment=environment, cwd=self.folder / "sources")
        return {test: end == "ok" for test, end in re.findall(r"(?m)^test (\S+) \.\.\. (ok|FAILED)$", said)}


def replace(path, pattern, text):
    """Changes the one thing that has to be changed in tests: where their server is."""
    before = path.read_text(encoding="utf-8")
    after, count = re.subn(pattern, text, before)
    if count == 0:
        raise Bad(f"{path} names no server")
    path.write_text(after, encoding="utf-8")


SUITES = [Etcdctl, Go, Node, PythonEtcd3, EtcdClient]
