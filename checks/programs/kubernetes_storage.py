"""The storage tests of k8s.io/apiserver, unchanged, each on a new cluster in which one replica lies.

They expect an empty etcd in their own process. checks/kubernetes puts a package in the place of etcd's that asks us for
a gateway instead, over a Unix socket.
"""

import contextlib
import os
import pathlib
import select
import socket
import time

from harness.cluster import Bad, Cluster, Folder, output, say
from harness.delays import move_away
from harness.json_client import cache_hits
from harness.manual import Run
from programs.etcd_suites import go, need, target

MODULE = "k8s.io/apiserver"
PACKAGE = f"{MODULE}/pkg/storage/etcd3"
LISTS = "kubernetes-lists"
LIES = {3: "lying-replies"}
TEST_MAX = 600  # Seconds for one test with its subtests.
ATTEMPTS = 10  # For a test that fails only by one of these limits, which leave no time for a busy machine:
SHORT_LIMITS = {"No waiters": "100 ms", "cannot receive enough events within specific time": "150 ms"}
# The tests that assume a store on the same machine, as patterns for -test.skip. They are left out with `--far`.
NEED_A_NEAR_STORE = (
    # These wait for no longer than one round trip to a distant replica.
    "TestCompact",
    "TestWatch/RangeStream=.*/WatchSemantics.*",
    # This allows 12.5 s for 22 writes and their events, one after the other.
    "TestWatch/WatcherTimeout",
    # These count all reads of their client, and so have to end before its compactor reads its key after a second.
    "TestListContinuation",
    "TestListContinuationWithFilter",
    "TestWatchChanSync",
)


def install(run: Run) -> pathlib.Path:
    """Builds the program that has all tests, and the one that reads long lists."""
    need("go", "https://go.dev has it; `--only control-plane` does without")
    say("building the storage tests, which takes minutes the first time")
    program = target(run) / "kubernetes-storage"
    go(run.root / "checks/kubernetes", "test", "-c", "-vet=off", "-o", program, PACKAGE)
    go(run.root / "checks/kubernetes", "build", "-o", target(run) / LISTS, "./lists")
    return program


def exactly(patterns: tuple[str, ...]) -> str:
    """One pattern for these tests alone. Go matches each name between slashes by itself, and anywhere in a name."""
    return "|".join("/".join(f"^{name}$" for name in pattern.split("/")) for pattern in patterns)


class Tests(Folder):
    """Runs tests, and gives them the clusters that they ask for."""

    def __init__(self, run: Run, program: pathlib.Path, far: bool) -> None:
        super().__init__(run)
        self.program = program
        self.far = far
        self.left_out = NEED_A_NEAR_STORE if far else ()
        self.served: set[str] = set()  # The tests that have asked for a cluster.
        self.hits: list[int] = []  # How many reads the cache of each gateway has answered.
        self.listener = socket.create_server(f"{self.path}/stores", family=socket.AF_UNIX)
        self.stores: dict[socket.socket, contextlib.ExitStack] = {}

    def names(self) -> list[str]:
        """All tests of the package, except those that are left out as a whole."""
        self.spawn("list", [self.program, "-test.list=^Test"])
        self.wait_for_end("list", TEST_MAX)
        return [test for test in self.said("list").split() if test not in self.left_out]

    def attempt(self, test: str, name: str) -> str | None:
        """Runs a test, with a log of this name. Returns what it said, or nothing if it has passed."""
        command = [self.program, "-test.v", f"-test.run=^{test}$", f"-test.timeout={TEST_MAX}s"]
        command.append(f"-test.skip={exactly(self.left_out)}")
        process = self.spawn(name, command, env={**os.environ, "SYNOD_STORES": f"{self.path}/stores"}, cwd=self.path)
        try:
            while process.poll() is None:
                for ready in select.select([self.listener, *self.stores], [], [], 0.05)[0]:
                    if ready is self.listener:
                        self.open_store()
                        self.served.add(test)
                    else:
                        self.stores.pop(ready).close()
        finally:
            self.kill([name])
            while self.stores:
                self.stores.popitem()[1].close()
        said = self.said(name)
        return None if process.returncode == 0 and f"--- PASS: {test} " in said else said

    def list_many(self) -> None:
        """Has Kubernetes' storage layer read lists that are far longer than those of its tests."""
        with contextlib.ExitStack() as stack:
            output([target(self.run) / LISTS, f"http://{self.start_cluster(stack, [])}"])

    def open_store(self) -> None:
        """Starts a cluster for a test that asks for one."""
        with contextlib.ExitStack() as stack:
            connection = stack.enter_context(self.listener.accept()[0])
            with connection.makefile() as lines:
                options = lines.readline().split()
            connection.sendall(f"http://{self.start_cluster(stack, options)}\n".encode())
            self.stores[connection] = stack.pop_all()

    def start_cluster(self, stack: contextlib.ExitStack, options: list[str]) -> str:
        """Starts a development cluster and a gateway with these options, and returns the gateway's address."""
        cluster = stack.enter_context(Cluster(self.run, service="etcd"))
        cluster.lies = LIES
        if self.far:
            move_away(cluster)
        cluster.start_and_connect()
        stack.callback(cluster.check)
        stack.callback(lambda: self.run.failures.extend(cluster.panics()))
        gateway = str(cluster.start_gateway(*options))
        stack.callback(lambda: self.hits.append(cache_hits(gateway)))
        return gateway


def short_limit(said: str) -> str | None:
    """The time limit below 200 ms that a failed test has missed, if it says so."""
    return next((limit for complaint, limit in SHORT_LIMITS.items() if complaint in said), None)


def try_test(tests: Tests, test: str, repeated: list[str]) -> bool:
    """Whether a test passes. Notes each attempt that has missed a short limit."""
    for attempt in range(ATTEMPTS):
        failure = tests.attempt(test, f"{test}-{attempt}")
        if failure is None:
            return True
        said = failure
        if not (limit := short_limit(said)):
            break
        repeated.append(f"{test} ({limit})")
    say(f"{test} failed:\n{said[-2000:]}")
    return False


def storage_tests(run: Run, program: pathlib.Path, far: bool) -> tuple[str, str]:
    """Runs all tests. Returns their version, and what the table of programs may say if none has failed."""
    version = go(run.root / "checks/kubernetes", "list", "-m", "-f", "{{.Version}}", MODULE)
    begun = time.monotonic()
    repeated: list[str] = []
    with Tests(run, program, far) as tests, tests.listener:
        names = tests.names()
        failed = [test for test in names if not try_test(tests, test, repeated)]
        run.failures += [f"storage: {test}" for test in failed]
        if not tests.served:
            raise Bad(f"no test of {PACKAGE} has asked for a cluster")
        run.report["reads from the cache"] = f"{sum(tests.hits)}, at {sum(map(bool, tests.hits))} gateways"
        tests.list_many()
    passed = f"{len(names) - len(failed)} of {len(names)} tests, of which {len(tests.served)} use the store"
    run.report["storage tests"] = f"{passed}, in {time.monotonic() - begun:.0f} s"
    if far:
        run.report["left out, because they need a near store"] = list(tests.left_out)
    run.report["attempts that missed a limit below 200 ms"] = repeated
    return version, passed
