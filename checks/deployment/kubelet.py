"""A cluster of Kubernetes with one worker node, which is a guest.

The control plane is that of docs/etcd/kubernetes.md, so its store is another cluster of synod. It runs on a machine of
the site. The guest runs containerd, the kubelet and kube-proxy.
"""

import json
import os
import pathlib
import re

from deployment.guest import ADDRESS, GUEST_MAX, HOME, LOOK, Guest
from harness.cluster import wait_for
from harness.machines import sections
from harness.manual import Run
from harness.operated import Ended, NetworkSite, require
from programs.etcd_suites import build_kubernetes

CONTROL = "control"  # The machine of the control plane, and its folder.
NODE = "guest"
NODE_PROGRAMS = ("kubelet", "kube-proxy")
PODS = "10.88.0.0/24"
PAUSE = "localhost/pause:check"  # The image that holds the namespaces of each pod.
CONTAINERD = f"""
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{PAUSE}"
cni.bin_dir = "/usr/lib/cni"
containerd.runtimes.runc = {{ runtime_type = "io.containerd.runc.v2", options.SystemdCgroup = true }}
"""
NETWORK = {
    "cniVersion": "1.0.0",
    "name": "pods",
    "plugins": [
        {
            "type": "bridge",
            "isDefaultGateway": True,
            "ipMasq": True,
            "ipam": {"type": "host-local", "subnet": PODS},
        }
    ],
}
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "cgroupDriver": "systemd",
    "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
    # The API server has no certificate to show, and only the site reaches the guest.
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
    "resolvConf": "",
}


def node_programs(run: Run) -> dict[str, pathlib.Path]:
    """Builds all of Kubernetes, and returns the programs that the guest needs."""
    folder = build_kubernetes(run, *NODE_PROGRAMS)
    return {program: folder / program for program in NODE_PROGRAMS}


class Kubernetes:
    """Starts the control plane. A guest joins later."""

    def __init__(self, site: NetworkSite) -> None:
        self.site, self.folder = site, site.root / CONTROL
        self.folder.mkdir()
        page = sections((site.run.root / "docs/etcd/kubernetes.md").read_text(encoding="utf-8"))
        text = page["Start the store"] + page["Start the control plane"]
        script = "".join(re.findall(r"(?ms)^```sh\n(.*?)^```", text))
        script = re.sub(r"(address=|IP:|https://)127\.0\.0\.1", rf"\g<1>{site.address(CONTROL)}", script)
        script = script.replace("kube-apiserver ", "kube-apiserver --kubelet-preferred-address-types=InternalIP ")
        script += "kubectl config view --flatten > node.yaml\ntouch started\nwait\n"
        path = f"{site.run.program('synod').parent}:{os.environ['PATH']}"
        environment = {**os.environ, "PATH": path, "KUBECACHEDIR": str(self.folder / "cache")}
        site.spawn(CONTROL, [*site.enter(CONTROL), "bash", "-c", script], cwd=self.folder, env=environment)
        wait_for((self.folder / "started").exists, GUEST_MAX, "the control plane did not start", LOOK)

    def join(self, guest: Guest, archives: list[str]) -> None:
        """Makes the guest a node that has the images in these of its files."""
        guest.write("/etc/containerd/config.toml", CONTAINERD)
        guest.write("/etc/cni/net.d/pods.conflist", json.dumps(NETWORK))
        guest.write("kubelet.json", json.dumps(KUBELET))
        guest.write("kubeconfig", (self.folder / "node.yaml").read_text(encoding="utf-8"))
        guest.shell("modprobe --all nf_conntrack br_netfilter && systemctl restart containerd")
        for archive in archives:
            guest.shell(f"ctr --namespace k8s.io images import {archive}")
        common = f"--kubeconfig={HOME}/kubeconfig --hostname-override={NODE}"
        guest.shell(f"systemd-run -u kubelet {HOME}/kubelet {common} --config={HOME}/kubelet.json --node-ip={ADDRESS}")
        guest.shell(f"systemd-run -u kube-proxy {HOME}/kube-proxy {common} --cluster-cidr={PODS}")
        self.expect(f"get node {NODE} -o jsonpath='{{.status.conditions[?(@.type==\"Ready\")].status}}'", "True")

    def attempt(self, script: str) -> Ended:
        """Runs commands with kubectl in the site's folder, until one fails."""
        variables = [f"KUBECONFIG={self.folder}/kubeconfig", f"KUBECACHEDIR={self.folder}/cache"]
        command = ["env", *variables, "bash", "-e", "-o", "pipefail", "-c", script]
        return self.site.execute([*self.site.enter(CONTROL), *command], GUEST_MAX)

    def shell(self, script: str) -> str:
        """Standard output of commands that have to succeed."""
        ended = self.attempt(script)
        require(ended.returncode == 0, f"`{script}` ended with {ended.returncode}: {ended.stderr}")
        return ended.stdout

    def expect(self, arguments: str, words: str) -> None:
        """Waits until kubectl prints these words."""

        def is_so() -> bool:
            return words in " ".join(self.attempt(f"kubectl {arguments}").stdout.split())

        wait_for(is_so, GUEST_MAX, f"`kubectl {arguments}` did not print `{words}`; see commands.log", LOOK)
