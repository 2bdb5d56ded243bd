"""A cluster whose replicas and gateway run in containers of the image, each in the network namespace of its machine."""

import os
import pathlib

from deployment.image import IMAGE, Images
from harness.cluster import busy, output, wait_for
from harness.manual import Run
from harness.operated import PATIENCE, POLL, NetworkSite, require
from harness.traffic import PREFIX, Gateway, Traffic, need_etcdctl
from programs.etcd_suites import need

USER = 7600


class ContainerSite(NetworkSite):
    """Runs each replica with the image's own user and command, on a read-only root and without capabilities."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.images = Images(self)
        self.podman = ["podman", *self.images.store, f"--tmpdir={self.path}/podman", "--events-backend=none"]
        self.podman += ["--runtime=runc", "--cgroup-manager=cgroupfs"]  # crun refuses a mixed hierarchy of cgroups.

    def __exit__(self, *details: object) -> None:
        # A container outlives the podman that has started it.
        self.execute([*self.podman, "rm", "--all", "--force", "--time=0"])
        super().__exit__(*details)

    def contain(self, name: str, folder: str, *arguments: str) -> None:
        """Starts a container on the machine of a folder, which it gets below /var/lib/synod."""
        machine, _, place = folder.partition("/")
        self.enter(machine)
        output(["chown", "-R", f"{USER}:{USER}", self.root / folder])
        options = ["--rm", f"--name={name}", "--pull=never", "--read-only", "--cap-drop=ALL"]
        options += [f"--network=ns:/proc/{self.holders[machine]}/ns/net"]
        # By default podman raises these limits, which not every machine allows.
        options += ["--ulimit=nofile=1024:1024", "--ulimit=nproc=4096:4096"]
        options += [f"--volume={self.root / folder}:/var/lib/synod/{place}"]
        self.spawn(name, [*self.podman, "run", *options, IMAGE, *arguments])

    def start(self, name: str, folder: str | None = None, program: pathlib.Path | None = None) -> None:
        self.contain(name, folder or f"{name}/replica")


class ContainerGateway(Gateway):
    """A gateway in a container, with its socket in its folder."""

    def __init__(self, site: ContainerSite) -> None:
        self.site, self.name, self.machine = site, "gateway", "shop"
        folder = site.register("writer", self.machine, "--write", PREFIX)
        self.socket, inside = site.root / folder / "socket", "/var/lib/synod/writer"
        site.contain(self.name, folder, "gateway", f"--dir={inside}", f"--listen=unix://{inside}/socket")
        wait_for(self.is_healthy, PATIENCE, "the gateway in the container was not healthy", POLL)


def deploy_image(run: Run) -> None:
    """Build the image of deploy/Containerfile with buildah, and run four replicas and a gateway from it with podman.

    While a client writes, a container is killed, one is stopped, and a change replaces a replica. No write may fail or
    be lost. With --bin, that folder's synod-server takes the place of the stage that compiles. It needs root,
    debootstrap, buildah, podman, runc and etcdctl.
    """
    need_etcdctl()
    for tool in ("podman", "runc"):
        need(tool, f"Debian has it in the package {tool}")
    with ContainerSite(run) as site:
        site.images.build()
        site.found()
        process = output([*site.podman, "inspect", "--format={{.State.Pid}}", "alice"]).strip()
        require(os.stat(f"/proc/{process}").st_uid == USER, f"the replica does not run as the user {USER}")
        watcher = Gateway(site, "watcher", site.register("watcher", "bob", "--read", PREFIX))
        with Traffic(ContainerGateway(site), watcher) as traffic:
            with traffic.during("a container is killed"):
                output([*site.podman, "kill", "alice"])
                site.processes.pop("alice").wait(PATIENCE)
                site.start("alice")
                site.settle(4)
            with traffic.during("a container is stopped"):
                site.stop("bob")  # podman passes SIGTERM on, and the exit code back.
                site.start("bob")
                site.settle(4)
            with traffic.during("a replica is replaced"):
                site.operators.remove("dave")
                site.change("--replace", f"3={site.init('erin')}", "--remove-operator", "dave", newcomers=["erin"])
                site.settle(4)
                site.expect_retirement("dave")
        site.expect_no_panic()
    run.report["machine"] = busy()
