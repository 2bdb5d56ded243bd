"""The manifests of deploy/kubernetes under a real kubelet, applied by the commands of the manual.

Alice's replica is a pod, and so is a program with a gateway as its sidecar. The other replicas are outside Kubernetes.
"""

import json
import pathlib
import shutil

from deployment.guest import ADDRESS, CONSOLE, GUEST_MAX, LOOK, SLOW_TERMS, Guest, guest_root, steps
from deployment.image import Image
from deployment.kubelet import NODE, PAUSE, Kubernetes, node_programs
from harness.cluster import busy, say, wait_for
from harness.json_client import encoded
from harness.manual import Run
from harness.operated import NetworkSite, require
from harness.traffic import PREFIX

POD = "synod-replica-0"
READINESS = f"get pod {POD} -o jsonpath='{{.status.containerStatuses[0].ready}} {{..restartCount}} restarts'"
FOLDER = "/mnt/volume"  # In the guest.
# What an operator adjusts in the manifests.
ADJUSTMENTS = {
    "image: application": f"image: {PAUSE}",
    "5Gi": "1Gi",
    'cpu: "2"': "cpu: 100m",
}
# What a provider of storage would make.
VOLUME = {
    "apiVersion": "v1",
    "kind": "PersistentVolume",
    "metadata": {"name": "folder"},
    "spec": {
        "capacity": {"storage": "120Gi"},
        "accessModes": ["ReadWriteOncePod"],
        "local": {"path": FOLDER},
        "nodeAffinity": {
            "required": {
                "nodeSelectorTerms": [
                    {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [NODE]}]}
                ]
            }
        },
    },
}


class KubernetesSite(NetworkSite):
    """Runs Alice's replica in a pod."""

    guest: Guest
    kubernetes: Kubernetes

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.written: list[str] = []

    def copy_manifests(self, image: str) -> None:
        """Copies the manifests, and adjusts them to the guest and to the image of this name."""
        adjustments = ADJUSTMENTS | {"image: synod-server": f"image: {image}"}
        for manifest in shutil.copytree(self.run.root / "deploy/kubernetes", self.root / "deploy/kubernetes").iterdir():
            text = manifest.read_text(encoding="utf-8")
            for shipped, adjusted in adjustments.items():
                text = text.replace(shipped, adjusted)
            manifest.write_text(text, encoding="utf-8")

    def address(self, machine: str) -> str:
        return ADDRESS if machine == "alice" else super().address(machine)

    def settle(self, replicas: int, seconds: float = GUEST_MAX) -> None:
        super().settle(replicas, seconds)

    def start(self, name: str, folder: str | None = None, program: pathlib.Path | None = None) -> None:
        if name != "alice":
            super().start(name, folder, program)
            return
        settings = self.root / "alice/replica/replica.toml"
        kept = [line for line in settings.read_text().splitlines() if not line.startswith(("listen", "admin"))]
        settings.write_text("\n".join(['listen = "0.0.0.0:7600"', 'admin = "0.0.0.0:7601"', *kept, ""]))
        self.guest.shell(f"mkdir {FOLDER}")
        self.kubernetes.shell(f"kubectl apply --filename - <<< '{json.dumps(VOLUME)}'")
        commands = steps(self.run, "deploying.md", "A replica in Kubernetes")
        self.kubernetes.shell(commands[3])
        # This is all that a provider of load balancers does to the Service. kube-proxy does the rest.
        balancer = json.dumps({"status": {"loadBalancer": {"ingress": [{"ip": ADDRESS}]}}})
        self.kubernetes.shell(f"kubectl patch service synod-replica --subresource=status --patch '{balancer}'")
        self.kubernetes.expect(f"logs {POD}", "exit code 78")
        self.kubernetes.shell(commands[4])
        shutil.rmtree(self.root / "alice/replica")

    def start_application(self) -> None:
        """Registers a client, and starts the pods that have it in a Secret."""
        shutil.move(self.root / self.register("shop", CONSOLE, "--write", PREFIX), self.root / "gateway")
        self.kubernetes.shell(steps(self.run, "deploying.md", "A gateway as a sidecar")[2])
        self.kubernetes.expect("get deployment application", "2/2")

    def call(self, path: str, body: dict[str, str]) -> str:
        """What the application is answered by its sidecar."""
        post = f"wget -q -O - --post-data '{json.dumps(body)}' http://127.0.0.1:2379{path}"
        return self.kubernetes.attempt(f"kubectl exec deployment/application -c application -- {post}").stdout

    def expect_service(self) -> None:
        """All other replicas form a quorum: the application writes while Carol's replica is stopped."""
        self.settle(4)
        self.stop("carol")
        put = {"key": encoded(f"{PREFIX}{len(self.written)}"), "value": encoded("yes")}
        wait_for(lambda: "revision" in self.call("/v3/kv/put", put), GUEST_MAX, "no write succeeded", LOOK)
        self.written.append(put["key"])
        self.start("carol")
        self.settle(4)

    def expect_writes(self) -> None:
        """The application reads every acknowledged write back."""
        answer = self.call("/v3/kv/range", {"key": encoded(PREFIX), "range_end": encoded(f"{PREFIX[:-1]}0")})
        require(all(key in answer for key in self.written), f"writes are lost: {answer}")


def crash(site: KubernetesSite) -> None:
    """The kubelet restarts the container of a replica that was killed."""
    site.kubernetes.expect(READINESS, "true 0 restarts")
    site.guest.shell("pkill -KILL --full '^synod-server start'")
    site.kubernetes.expect(READINESS, "true 1 restarts")
    site.expect_service()


def update(site: KubernetesSite) -> None:
    """The pod cannot be evicted. The operator deletes it, and the next pod finds the folder usable."""
    selector = "--pod-selector=app.kubernetes.io/name=synod-replica"
    drain = site.kubernetes.attempt(f"kubectl drain {NODE} {selector} --timeout=3s")
    require("disruption budget" in drain.stderr, f"the pod was evicted: {drain.stdout}{drain.stderr}")
    site.kubernetes.shell(f"kubectl uncordon {NODE} && kubectl delete pod {POD}")
    site.kubernetes.expect(READINESS, "true 0 restarts")
    site.expect_service()


def change(site: KubernetesSite) -> None:
    """The replica in the pod and the sidecars follow a change that replaces another replica."""
    site.operators.remove("dave")
    replacement = ["--replace", f"3={site.init('erin')}", "--remove-operator", "dave"]
    site.change(*replacement, newcomers=["erin"], seconds=GUEST_MAX)
    site.expect_retirement("dave")
    site.expect_service()


def removal(site: KubernetesSite) -> None:
    """A replica that was removed ends, and its container stays without being ready."""
    site.change("--replace", f"0={site.init('frank')}", newcomers=["frank"], seconds=GUEST_MAX)
    site.kubernetes.expect(f"logs {POD}", "exit code 0")
    site.kubernetes.expect(READINESS, "false 0 restarts")
    site.expect_service()


def deploy_kubernetes(run: Run) -> None:
    """Run the manifests in deploy/kubernetes under a kubelet in a Debian in qemu, with the image of deploy/release.

    The replica in the pod joins three others, and a program writes through its sidecar. The replica is killed, its pod
    is deleted, another replica is replaced, and it is removed. It needs root, debootstrap, podman, qemu, ssh and Go.
    """
    root, files = guest_root(run), node_programs(run)
    with KubernetesSite(run) as site:
        image = Image(site)
        site.copy_manifests(image.name)
        archives = {"synod.tar": image.archive, "pause.tar": image.idle_variant(PAUSE, "pause.tar")}
        site.kubernetes = Kubernetes(site)
        site.guest = guest = Guest(site, root, files | archives)
        guest.boot()
        try:
            site.kubernetes.join(guest, list(archives))
            run.report["kubelet"] = guest.shell("./kubelet --version").strip()
            site.found(*SLOW_TERMS)
            site.start_application()
            for step in (crash, update, change, removal):
                say(f"{step.__name__}: {step.__doc__}")
                step(site)
            site.expect_writes()
        finally:
            guest.save_journal()
        site.expect_no_panic()
    run.report["machine"] = busy()
