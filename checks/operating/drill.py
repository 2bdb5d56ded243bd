"""The drill of a disaster: Kubernetes' API server is moved from etcd to synod, loses all replicas, and is restored."""

import copy
import json
import pathlib
import shutil
import subprocess
import time
from collections.abc import Callable, Iterable
from functools import partial

from harness.cluster import Bad, busy, say, wait_for
from harness.json_client import encoded
from harness.manual import Manual, Run
from harness.operated import require
from harness.releases import allowing_all
from harness.traffic import need_etcdctl
from programs.etcd_differential import start_etcd
from programs.etcd_suites import build_etcd, build_kubernetes, fetch, go, target
from programs.kubernetes import CONTROLLERS, READY_MAX, RECOVERY_MAX
from programs.kubernetes_api import Api, Object

EACH = 50  # Objects of each kind in etcd.
POD = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [{"name": "web", "image": "nginx"}]}}
# The API server answers watches of Events, which have leases, through the gateway, and all others from its cache.
KINDS: dict[str, Object] = {
    "v1/configmaps": {"data": {"color": "blue"}},
    "v1/secrets": {"data": {"word": encoded("secret")}},
    "v1/events": {"involvedObject": {"namespace": "check"}},
    "apps/v1/deployments": {"spec": {"selector": {"matchLabels": {"app": "web"}}, "template": POD}},
    "coordination.k8s.io/v1/leases": {"spec": {"holderIdentity": "us"}},
    "example.com/v1/widgets": {"apiVersion": "example.com/v1", "kind": "Widget"},
}
WIDGETS = {
    "metadata": {"name": "widgets.example.com"},
    "spec": {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"plural": "widgets", "kind": "Widget"},
        "versions": [
            {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}
        ],
    },
}
ENDS = ("compacted", "too old", "no leader")  # What a watch may be told when it ends.

Objects = dict[str, Object]  # By their names.
World = dict[str, Objects]  # By their kinds.


def path(kind: str) -> str:
    """Where the API server has our objects of a kind."""
    version, _, resource = kind.rpartition("/")
    return f"/{'api' if version == 'v1' else 'apis'}/{version}/namespaces/check/{resource}"


def named(items: list[Object]) -> Objects:
    """Objects by their names, without the two fields that only some answers have."""
    return {item["metadata"]["name"]: {**item, "kind": None, "apiVersion": None} for item in items}


def has_ended(process: subprocess.Popen[bytes]) -> bool:
    """Whether a process runs no more."""
    return process.poll() is not None


class Drill(Manual):
    """The processes of docs/etcd/kubernetes.md, and a controller that is never restarted."""

    def __init__(self, run: Run) -> None:
        super().__init__(run, "etcd/kubernetes.md")
        self.environment["KUBECACHEDIR"] = f"{self.path}/kubectl"
        self.root = pathlib.Path(self.path)
        self.world: World = {kind: {} for kind in KINDS}  # What the API server has acknowledged.
        self.watches: dict[str, subprocess.Popen[bytes]] = {}
        self.generation = 0

    def check(self, names: Iterable[str] | None = None) -> None:
        """Fails if one of these processes has ended, unless it is a watch."""
        for name in set(names or self.processes) - self.watches.keys():
            super().check([name])

    def wait(self, condition: Callable[[], object], complaint: str, seconds: int = RECOVERY_MAX) -> None:
        """Waits for a condition, while all processes go on."""

        def holds() -> object:
            self.check()
            return condition()

        wait_for(holds, seconds, complaint, every=0.2)

    def start_on_etcd(self, etcd: pathlib.Path, controller: pathlib.Path) -> None:
        """Starts etcd, the API server and the controller."""
        self.etcd = start_etcd(self, etcd)
        self.text = self.text.replace(f"--etcd-servers=http://{self.address(2379)}", "--etcd-servers=http://$STORE")
        self.environment["STORE"] = self.etcd
        self.follow("Start the control plane")
        self.kill(CONTROLLERS)  # They would change our objects, and they end when the store is away.
        self.api = Api(self.address(6443), self.path)
        self.api.call("/api/v1/namespaces", {"metadata": {"name": "check"}})
        self.api.call("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", WIDGETS)
        self.wait(lambda: self.api.attempt(path("example.com/v1/widgets"))[0] == 200, "there were no widgets")
        self.spawn("controller", [controller, *KINDS], env=self.environment, stdout=subprocess.PIPE)

    def send(self, kind: str, method: str, name: str, body: Object) -> None:
        """Creates, replaces or deletes an object, and notes what was acknowledged."""
        status, answer = self.api.attempt(path(kind) + ("" if method == "POST" else f"/{name}"), body, method)
        require(status in (200, 201), f"{method} of {name} in {kind} was answered with {status}: {answer[:500]!r}")
        if method == "DELETE":
            del self.world[kind][name]
        else:
            self.world[kind] |= named([json.loads(answer)])

    def write(self, count: int) -> None:
        """Creates so many objects of each kind, changes two old ones at their resourceVersion, and deletes two."""
        self.generation += 1
        for kind, fields in KINDS.items():
            for name in (f"object-{self.generation}-{number}" for number in range(count)):
                self.send(kind, "POST", name, {"metadata": {"name": name}, **fields})
            chosen = self.run.random.sample(sorted(self.world[kind]), 4)
            for name in chosen[:2]:
                old = {field: value for field, value in self.world[kind][name].items() if value is not None}
                metadata = {**old["metadata"], "labels": {"generation": str(self.generation)}}
                self.send(kind, "PUT", name, {**fields, **old, "metadata": metadata})
            for name in chosen[2:]:
                self.send(kind, "DELETE", name, {"gracePeriodSeconds": 0})

    def cache(self) -> dict[str, Object]:
        """For each kind the controller's objects, and how often it has listed them."""
        controller = self.processes["controller"]
        controller.stdin.write(b"\n")
        controller.stdin.flush()
        return json.loads(controller.stdout.readline())

    def agree(self, step: str) -> None:
        """Waits until the API server and the controller have exactly what was acknowledged, and writes succeed."""
        began, row = time.monotonic(), {"step": step, "objects": sum(map(len, self.world.values()))}
        conditions = {
            "API server": lambda: {kind: self.listed(path(kind)) for kind in KINDS} == self.world,
            "its cache": lambda: {kind: self.listed(f"{path(kind)}?resourceVersion=0") for kind in KINDS} == self.world,
            "controller": lambda: {kind: named(has["items"]) for kind, has in self.cache().items()} == self.world,
            "new Events": self.takes_events,
        }
        seconds: dict[str, float] = {}

        def all_hold() -> bool:
            for name, holds in conditions.items():
                if name not in seconds and holds():
                    seconds[name] = round(time.monotonic() - began, 1)
            return len(seconds) == len(conditions)

        try:
            self.wait(all_hold, "not all was right")
        except Bad as error:
            wrong = ", ".join(name for name in conditions if name not in seconds)
            raise Bad(f"{step}: {error}; still wrong: {wrong}") from None
        row |= {f"{name}, s": seconds[name] for name in conditions}
        row["lists so far"] = sum(has["lists"] for has in self.cache().values())
        self.run.report.setdefault("right after", []).append(row)
        say(str(row))

    def listed(self, at: str) -> Objects | None:
        """The objects at a path; nothing if the API server refuses, as it does while it fills its cache."""
        status, answer = self.api.attempt(at)
        return named(json.loads(answer)["items"]) if status == 200 else None

    def keys(self, address: str) -> list[Object]:
        """All keys of a store with their values, revisions, versions and leases."""
        listed = self.shell(f"etcdctl --endpoints={address} --command-timeout=1m get '' --prefix -w json")
        return json.loads(listed)["kvs"]

    def move(self) -> None:
        """Stops the API server, imports etcd, and starts the API server on synod."""
        self.kill(["apiserver"])
        keys = self.keys(self.etcd)
        self.shell(f"synod snapshot import --endpoint http://{self.etcd} --out first.state")
        self.kill(["etcd"])
        self.text = self.text.replace("genesis dev ", "genesis dev --from first.state ")
        self.follow("Start the store")
        # The gateway's keys outlast the cluster in a folder of their own.
        self.kill(["gateway"])
        self.shell("mv cluster/client gateway && cp gateway/descriptor.toml .")
        self.lines["gateway"] = self.lines["gateway"].replace("cluster/client", "gateway")
        self.start("gateway")
        self.wait(lambda: self.is_healthy(2379), "the gateway was not healthy")
        moved = self.keys(self.address(2379))
        differences = [(old, new) for old, new in zip(keys, moved) if old != new]
        require(moved == keys, f"synod has {len(moved)} keys, and etcd had {len(keys)}: {str(differences)[:500]}")
        self.run.report["keys moved"] = len(keys)
        self.environment["STORE"] = self.address(2379)
        self.start("apiserver")
        self.wait(lambda: self.api.attempt("/readyz")[0] == 200, "the API server was not ready", READY_MAX)

    def revision(self) -> str:
        """That of the present."""
        return self.api.call(f"{path('v1/events')}?limit=1")["metadata"]["resourceVersion"]

    def watch(self) -> dict[str, str]:
        """Opens a watch of each kind and one at the gateway, and writes until each has seen something.

        Returns the paths at which those of the API server would be resumed.
        """
        revision = self.revision()
        paths = {f"watch-{kind.rpartition('/')[2]}": f"{path(kind)}?watch=true&resourceVersion=" for kind in KINDS}
        commands = {name: ["kubectl", "get", "--raw", watched + revision] for name, watched in paths.items()}
        commands["watch-etcdctl"] = ["etcdctl", f"--endpoints={self.address(2379)}", "watch", "--prefix", "/registry/"]
        commands["watch-etcdctl"].append(f"--rev={revision}")
        for name, command in commands.items():
            (self.root / f"{name}.log").unlink(missing_ok=True)
            self.watches[name] = self.spawn(name, command, env=self.environment)
        self.write(5)
        for name, process in self.watches.items():
            self.wait(partial(self.has_seen_generation, name), f"{name} saw nothing")
            require(process.poll() is None, f"{name} has ended: {self.said(name)[-500:]}")
        return {name: watched + self.revision() for name, watched in paths.items()}

    def has_seen_generation(self, watch: str) -> bool:
        """Whether a watch has printed an object of the current generation."""
        return f"object-{self.generation}-" in self.said(watch)

    def restore(self, lost: list[str]) -> None:
        """Kills these processes, deletes the replicas' folders, and restores the cluster at the same addresses."""
        self.kill(lost)
        shutil.rmtree(self.root / "cluster")
        allowed = " ".join(allowing_all(self.run.program("synod")))
        self.shell(f"synod snapshot verify nightly.snapshot --descriptor descriptor.toml {allowed}")
        self.shell("rm first.state")
        self.shell("synod snapshot restore nightly.snapshot --descriptor descriptor.toml --out first.state")
        options = f"--base-port {self.base_port} --protocol {self.run.protocol}"
        self.shell(f"synod genesis dev --from first.state --dir cluster {options}")
        for name in self.replicas():
            self.start(name)
        if "gateway" not in lost:
            self.wait(lambda: not self.is_healthy(2379), "the gateway did not miss its cluster")
            self.kill(["gateway"])
        self.shell("cp cluster/client/descriptor.toml gateway/")
        self.start("gateway")

    def judge_watches(self, paths: dict[str, str], disaster: str) -> None:
        """Each watch from before has ended, and whoever resumes one is told to list again."""
        row = {"watches": disaster}
        for name, process in self.watches.items():
            self.wait(partial(has_ended, process), f"{name} stayed open in silence")
            row[name.removeprefix("watch-")] = next((end for end in ENDS if end in self.said(name)[-500:]), "closed")
            if name in paths:
                _, answer = self.api.attempt(f"{paths[name]}&timeoutSeconds=10")
                require(b'"code":410' in answer, f"{name} was resumed, and not told to list again: {answer[:300]!r}")
        self.run.report.setdefault("ends", []).append(row)
        self.kill(list(self.watches))
        self.watches.clear()

    def takes_events(self) -> bool:
        """Whether an Event can be written. The API server gives new Events the same lease for up to a minute."""
        event = {"metadata": {"generateName": "probe-"}, "involvedObject": {"namespace": "default"}}
        status, answer = self.api.attempt("/api/v1/namespaces/default/events", event)
        if b"lease not found" in answer:
            self.run.report["Events"] = "some were refused, because their lease was granted after the backup"
        return status == 201

    def recover(self, disaster: str, lost: list[str], saved: World) -> None:
        """Writes what the backup does not have, loses the cluster, and restores it under the running API server."""
        paths = self.watch()
        self.agree("after writes that will be lost")
        self.restore(lost)
        self.world = copy.deepcopy(saved)
        self.agree(f"{disaster}, and restored")
        self.judge_watches(paths, disaster)
        self.write(5)
        self.agree("after new writes")
        self.wait(lambda: self.api.attempt("/readyz")[0] == 200, "the API server was not ready")


def drill(run: Run) -> None:
    """Move Kubernetes' API server from etcd to synod, back it up while a replica lies, lose all replicas, and restore.

    A controller with client-go's reflector runs all the while, and its cache has to be right after each step. The API
    server is restarted for the move, but not for the restore. It needs Go and etcdctl.
    """
    need_etcdctl()
    build_kubernetes(run)
    say("building etcd and the controller, which takes minutes the first time")
    etcd, controller = build_etcd(run), target(run) / "kubernetes-controller"
    go(run.root / "checks/kubernetes", "build", "-o", controller, "./controller")
    run.report["versions"] = (
        f"{fetch('kube-apiserver', '--version').strip()}, {fetch(etcd, '--version').splitlines()[0]}"
    )
    with Drill(run) as plane:
        plane.start_on_etcd(etcd, controller)
        plane.write(EACH)
        plane.agree("on etcd")
        plane.move()
        plane.agree("after the move")
        plane.write(5)
        plane.agree("after writes to synod")

        say(f"the backup is saved while {plane.liar()} lies")
        plane.shell("synod snapshot save nightly.snapshot --dir gateway")
        saved = copy.deepcopy(plane.world)
        # A gateway that stays ends its watches when it has no quorum. Without it, its clients resume them later.
        plane.recover("replicas lost", plane.replicas(), saved)
        plane.recover("replicas and gateway lost", [*plane.replicas(), "gateway"], saved)
        run.failures += plane.panics()
    run.report["machine"] = busy()
