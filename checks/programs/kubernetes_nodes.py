"""Nodes without machines, which write to Kubernetes' API server as often and as much as kubelets do."""

import datetime
import itertools
import threading
import time

from programs.kubernetes_api import Api, Object

LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"
RENEWAL_INTERVAL = 10  # Seconds, as a kubelet has by default.
RENEWALS_PER_STATUS = 30  # A kubelet reports its status every five minutes.
THREADS = 10  # One alone would fall behind with distant replicas.
IMAGES = 50  # A kubelet lists at most so many images, which make up most of its status.


def now() -> str:
    """The time as Kubernetes writes it in a lease."""
    return datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def node(name: str) -> Object:
    """A node that is ready and takes no pods, with a status of about 10 KiB."""
    names = (
        [f"example.org/team/image-{it}@sha256:{it:064}", f"example.org/team/image-{it}:{it:040}"]
        for it in range(IMAGES)
    )
    ready = {"type": "Ready", "status": "True", "reason": "KubeletReady", "lastHeartbeatTime": now()}
    status = {"conditions": [ready], "images": [{"names": it, "sizeBytes": 1 << 27} for it in names]}
    return {"metadata": {"name": name}, "spec": {"unschedulable": True}, "status": status}


class Nodes:
    """Registers nodes, and then renews their leases and reports their status in threads."""

    def __init__(self, api: Api, count: int) -> None:
        self.api = api
        self.acknowledged = [0] * THREADS
        self.has_ended = threading.Event()
        self.leases: dict[str, Object] = {}
        for name in (f"node-{number}" for number in range(count)):
            uid = api.call("/api/v1/nodes", node(name))["metadata"]["uid"]
            owners = [{"apiVersion": "v1", "kind": "Node", "name": name, "uid": uid}]
            terms = {"holderIdentity": name, "leaseDurationSeconds": 40, "renewTime": now()}
            self.leases[name] = api.call(LEASES, {"metadata": {"name": name, "ownerReferences": owners}, "spec": terms})
        self.began = time.monotonic()
        self.threads = [
            threading.Thread(target=self.renew, args=(at,), daemon=True) for at in range(min(count, THREADS))
        ]
        for thread in self.threads:
            thread.start()

    def renew(self, thread: int) -> None:
        """Takes a thread's nodes in turn, spread over time. What an outage has held up is not made up for."""
        own = list(enumerate(self.leases.items()))[thread::THREADS]
        pause = RENEWAL_INTERVAL / len(own)
        due = time.monotonic() - pause * thread / THREADS
        for turn in itertools.count():
            for position, (name, lease) in own:
                due = max(due + pause, time.monotonic() - 1)
                if self.has_ended.wait(due - time.monotonic()):
                    return
                lease["metadata"].pop("resourceVersion", None)
                lease["spec"]["renewTime"] = now()
                self.acknowledged[thread] += self.api.attempt(f"{LEASES}/{name}", lease, "PATCH")[0] == 200
                if (turn + position) % RENEWALS_PER_STATUS == 0:
                    report = {"status": node(name)["status"]}
                    self.acknowledged[thread] += (
                        self.api.attempt(f"/api/v1/nodes/{name}/status", report, "PATCH")[0] == 200
                    )

    def stop(self) -> float:
        """Ends the threads, and returns the share of the writes that were due which were acknowledged."""
        self.has_ended.set()
        for thread in self.threads:
            thread.join()
        renewals = len(self.leases) * (time.monotonic() - self.began) / RENEWAL_INTERVAL
        return sum(self.acknowledged) / (renewals + renewals / RENEWALS_PER_STATUS)
