"""Kubernetes' control plane, started by the commands of docs/etcd/kubernetes.md, while its store suffers faults."""

import base64
import hashlib
import os
import re
import signal
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from harness.cluster import Bad, CannotTry, busy, chosen, say, wait_for
from harness.delays import move_away
from harness.json_client import Watches
from harness.manual import Manual, Run, write_program
from programs import kubernetes_storage
from programs.etcd_suites import build_kubernetes, fetch
from programs.kubernetes_api import NAMESPACE, Api, Witness

PARTS = ("control-plane", "storage")
CONTROLLERS = ("controller-manager", "scheduler")
RECOVERY_MAX = 120  # Seconds from a fault until everything works again.
READY_MAX = 300  # Seconds until an API server that was started again is ready.
WATCHES = 300  # Of other clients, which resume together with those of the API server.
LISTS = 10
OUTAGE = 6  # Seconds without replicas.


def has_created_more(witness: Witness, count: int) -> bool:
    """Whether more than so many of its objects were acknowledged."""
    return len(witness.acknowledged) > count


def has_seen(witness: Witness, revision: int) -> bool:
    """Whether its watch has reached a revision."""
    return witness.seen() >= revision


def has_seen_all(witness: Witness) -> bool:
    """Whether its watch has reached the last object that was acknowledged by now."""
    return witness.seen() >= witness.acknowledged[-1][0]


class ControlPlane(Manual):
    """The processes of the page, and clients that write and watch all the time."""

    creation_interval = 0.04  # Seconds between two objects of a kind.
    creations = 50  # Of each kind, which have to be acknowledged after each fault.

    def __init__(self, run: Run, far: bool = False) -> None:
        super().__init__(run, "etcd/kubernetes.md")
        # One replica lies here, and the status ends with code 1 once it has noticed that.
        self.text = re.sub(r"(?m)^synod status .*", r"\g<0> || test $? = 1", self.text)
        self.environment["KUBECACHEDIR"] = f"{self.path}/kubectl"
        self.pods = 3  # As many as the page asks for.
        self.may_end: tuple[str, ...] = ()
        self.witnesses: list[Witness] = []
        self.must_move_away = far

    def start(self, name: str, **options: Any) -> None:
        if self.must_move_away:
            # The page has made the cluster by the time at which it starts its first process.
            self.must_move_away = False
            move_away(self)
        super().start(name, **options)

    def counted(self, name: str, *labels: str) -> float:
        """The sum of those series of a metric of the API server that have all these labels."""
        series = re.findall(rf"(?m)^{name}{{(.*)}} (\S+)", self.api.attempt("/metrics")[1].decode())
        if not series:
            raise Bad(f"the API server has no metric {name}")
        return sum(float(value) for found, value in series if all(label in found for label in labels))

    def set_up(self) -> None:
        """Follows the page, and starts the clients."""
        for heading in ("Start the store", "Start the control plane", "Use it"):
            self.follow(heading)
        self.api = Api(self.address(6443), self.path)
        self.api.call("/api/v1/namespaces", {"metadata": {"name": "check"}})
        # The API server answers watches of ConfigMaps from its cache, and passes those of Events on to the gateway.
        self.witnesses = [Witness(self.api, kind, self.creation_interval) for kind in ("configmaps", "events")]

    def wait(self, condition: Callable[[], object], complaint: str, seconds: int = RECOVERY_MAX) -> None:
        """Waits for a condition. Controllers that may end are started again, as their supervisor would do."""

        def holds() -> object:
            for name in self.may_end:
                if self.processes[name].poll() is not None:
                    say(f"{name} has ended, and is started again")
                    self.start(name)
            self.check(self.processes.keys() - set(self.may_end))
            return condition()

        wait_for(holds, seconds, complaint, every=0.2)

    def serves(self) -> None:
        """Waits until new objects are acknowledged and seen by the watches, and the controllers have done new work."""
        for witness, count in [(witness, len(witness.acknowledged) + self.creations) for witness in self.witnesses]:
            self.wait(partial(has_created_more, witness, count), f"no {witness.kind} were created")
            revision = witness.acknowledged[-1][0]
            self.wait(partial(has_seen, witness, revision), f"the watch of {witness.kind} stood still")
        self.pods += 1
        deployment = "/apis/apps/v1/namespaces/default/deployments/web/scale"
        scale = {"metadata": {"name": "web"}, "spec": {"replicas": self.pods}}
        self.wait(lambda: self.api.attempt(deployment, scale, "PUT")[0] == 200, "the deployment could not be scaled")
        self.wait(lambda: self.judged_pods() == [True] * self.pods, f"there were not {self.pods} pods with a verdict")

    def judged_pods(self) -> list[bool] | None:
        """For each pod whether the scheduler has looked for a node for it; nothing if there is no answer."""
        try:
            return [bool(pod["status"].get("conditions")) for pod in self.api.items("/api/v1/namespaces/default/pods")]
        except Bad:
            return None

    def restart(self, *names: str, pause: float = 0) -> None:
        """Kills processes at once, and starts them again."""
        self.kill(names)
        time.sleep(pause)
        for name in names:
            self.start(name)


def kill_the_primary(plane: ControlPlane) -> None:
    """the primary is killed"""
    plane.kill([primary := plane.leading_replica()])
    plane.serves()
    plane.start(primary)


def kill_the_gateway(plane: ControlPlane) -> None:
    """the gateway is killed"""
    fillings = plane.counted("apiserver_watch_cache_initializations_total")
    with Watches(plane.address(2379), f"crowd-{plane.pods}", WATCHES) as watches:
        watches.verify()
        plane.restart("gateway")
        plane.wait(lambda: plane.is_healthy(2379), "the gateway was not healthy")
        watches.verify()
    plane.serves()
    relists = plane.counted("apiserver_watch_cache_initializations_total") - fillings
    if relists:
        plane.run.failures.append(f"after a restart of the gateway, the API server listed {relists:.0f} kinds again")


def freeze_the_primary(plane: ControlPlane) -> None:
    """the primary freezes"""
    primary = plane.processes[plane.leading_replica()]
    primary.send_signal(signal.SIGSTOP)
    plane.serves()
    primary.send_signal(signal.SIGCONT)


def corrupt_the_primary(plane: ControlPlane) -> None:
    """the primary equivocates in place of the liar"""
    # From now on the others need each other, so no later fault may keep a single replica away.
    liar, primary = plane.liar(), plane.leading_replica()
    plane.lines[liar] = re.sub(r" --attack \S+", "", plane.lines[liar])
    plane.lines[primary] += " --attack equivocate"
    plane.restart(liar, primary)


def kill_all_replicas(plane: ControlPlane) -> None:
    """all replicas are killed"""
    # Controllers end when they cannot renew their leadership for 10 s. No fault before this one may do that to them.
    plane.may_end = CONTROLLERS
    plane.restart(*plane.replicas(), pause=OUTAGE)


FAULTS = (kill_the_primary, kill_the_gateway, freeze_the_primary, corrupt_the_primary, kill_all_replicas)
Fault = Callable[[ControlPlane], None]


def stop_witnesses(plane: ControlPlane) -> None:
    """Ends the creations, and waits until the watches have seen the last."""
    for witness in plane.witnesses:
        witness.stop_writing()
        plane.wait(partial(has_seen_all, witness), f"the watch of {witness.kind} stood still")
        witness.has_ended.set()


def suffer(plane: ControlPlane) -> None:
    """Lets the faults happen in turn, and compares what the clients were told with what there is."""
    plane.serves()
    plane.run.report["faults"] = rows = []
    for fault in FAULTS:
        say(fault.__doc__)
        begun = time.monotonic()
        fault(plane)
        plane.serves()
        seconds = round(time.monotonic() - begun, 1)
        rows.append({"fault": fault.__doc__, "all work done after s": seconds, "view": plane.view()})
    stop_witnesses(plane)
    plane.wait(lambda: plane.api.attempt("/readyz")[0] == 200, "the API server was not ready")
    plane.shell("kubectl delete deployment web")
    plane.wait(lambda: plane.judged_pods() == [], "the pods of a deleted deployment were not collected")


def list_from_the_cache(plane: ControlPlane) -> None:
    """Lists a kind that nobody writes. The cache can serve that only if the gateway answers requests for progress."""
    from_cache = ("apiserver_watch_cache_consistent_read_total", 'resource="secrets"', 'fallback="false"')
    begun = time.monotonic()
    for _ in range(LISTS):
        plane.api.call(f"{NAMESPACE}/secrets")
    plane.run.report["seconds for a consistent list"] = round((time.monotonic() - begun) / LISTS, 2)
    if plane.counted(*from_cache) < LISTS:
        plane.run.failures.append("consistent lists were not served from the cache")
    streamed = "watch=true&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan"
    _, answer = plane.api.attempt(f"{NAMESPACE}/secrets?{streamed}&timeoutSeconds=5")
    if b"k8s.io/initial-events-end" not in answer:
        plane.run.failures.append(f"a streamed list did not end: {answer[:300]!r}")


def restart_with_secrets(plane: ControlPlane, mebibytes: int) -> None:
    """Fills the store with Secrets, and has a new API server read them through a new gateway."""
    say(f"the API server is killed, with {mebibytes} MiB of Secrets")
    plane.may_end = ()
    plane.kill(CONTROLLERS)
    written = {}
    for number in range(mebibytes):
        name, value = f"secret-{number}", base64.b64encode(os.urandom(1 << 20)).decode()
        plane.api.call(f"{NAMESPACE}/secrets", {"metadata": {"name": name}, "data": {"value": value}})
        written[name] = hashlib.sha256(value.encode()).digest()
    plane.restart("apiserver", "gateway")
    begun = time.monotonic()
    plane.wait(lambda: plane.api.attempt("/readyz")[0] == 200, "the API server did not become ready", READY_MAX)
    plane.run.report["restart"] = f"ready after {time.monotonic() - begun:.1f} s with {mebibytes} MiB, {busy()}"
    say(plane.run.report["restart"])
    secrets = plane.api.items(f"{NAMESPACE}/secrets")
    read = {item["metadata"]["name"]: hashlib.sha256(item["data"]["value"].encode()).digest() for item in secrets}
    # An API server that is refused this call falls back to pages, and says nothing.
    plane.run.report["calls of RangeStream"] = streams = plane.counted("etcd_requests_total", 'operation="listStream"')
    if not streams:
        plane.run.failures.append("the API server has not filled its cache with RangeStream")
    if read != written:
        plane.run.failures.append(f"{len(written.items() - read.items())} Secrets are lost or have changed")


def judge(plane: ControlPlane) -> None:
    """Compares what the clients were told with what an API server has that knows only the store."""
    plane.run.report["clients"] = rows = []
    for witness in plane.witnesses:
        plane.run.failures += witness.complaints()
        events, gaps = sum(len(seen) for _, seen in witness.stretches), len(witness.stretches) - 1
        rows.append({"kind": witness.kind, "acknowledged": len(witness.acknowledged), "seen": events, "relists": gaps})
        if gaps and witness.kind == "events":
            plane.run.failures.append("a watch that the gateway serves could not be resumed")
    plane.run.failures += plane.panics()


def control_plane(run: Run, mebibytes: int, far: bool) -> tuple[str, str]:
    """Returns the version of Kubernetes, and what the table of programs may say if nothing has failed."""
    with ControlPlane(run, far) as plane:
        plane.set_up()
        list_from_the_cache(plane)
        suffer(plane)
        restart_with_secrets(plane, mebibytes)
        judge(plane)
    outcome = f"API server, controller manager and scheduler under {len(FAULTS)} kinds of faults; a restart"
    return fetch("kube-apiserver", "--version").split()[-1], f"{outcome} with {mebibytes:,} MiB of Secrets"


def kubernetes(run: Run, only: str | None = None, mebibytes: int = 16, write: bool = False, far: bool = False) -> None:
    """Run Kubernetes' control plane and its storage tests on a cluster in which one replica lies.

    The part `control-plane` follows docs/etcd/kubernetes.md, and kills replicas, the gateway and the API server while
    clients write and watch. The part `storage` runs the tests. The check needs Go, to build Kubernetes."""
    if write and far:
        raise CannotTry("--write tells of the whole check, so it does not go with --far")
    parts = chosen(PARTS, only)
    if only != "storage":
        build_kubernetes(run)
    tests = kubernetes_storage.install(run) if "storage" in parts else None
    rows = {}
    if "control-plane" in parts:
        rows["Kubernetes"] = control_plane(run, mebibytes, far)
    if tests:
        rows["Kubernetes' storage tests"] = kubernetes_storage.storage_tests(run, tests, far)
    if write and not run.failures:
        for program, (version, outcome) in rows.items():
            write_program(run, program, version, outcome)
