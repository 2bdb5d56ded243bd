"""A cluster whose replicas and gateway run in containers of the image, each in the network namespace of its machine."""

import contextlib
import os
import pathlib
from collections.abc import Iterator

from deployment.image import Image
from harness.cluster import CannotTry, busy, output, wait_for
from harness.manual import Run
from harness.operated import PATIENCE, POLL, NetworkSite, require
from harness.traffic import PREFIX, Gateway, Traffic, need_etcdctl

USER = 7600
# By default podman raises these limits, which not every machine allows.
LIMITS = ("--ulimit=nofile=1024:1024", "--ulimit=nproc=4096:4096")


class ContainerSite(NetworkSite):
    """Runs each replica with the image's own user and command, on a read-only root and without capabilities."""

    image: Image

    @contextlib.contextmanager
    def containers(self) -> Iterator[None]:
        """Loads the image, and in the end removes its containers, which outlive the podman that has started them."""
        self.image = Image(self)
        try:
            yield
        finally:
            self.execute([*self.image.podman, "rm", "--all", "--force", "--time=0"])

    def contain(self, name: str, folder: str, *arguments: str) -> None:
        """Starts a container on the machine of a folder, which it gets below /var/lib/synod."""
        machine, _, place = folder.partition("/")
        self.enter(machine)
        output(["chown", "-R", f"{USER}:{USER}", self.root / folder])
        options = ["--rm", f"--name={name}", "--pull=never", "--read-only", "--cap-drop=ALL", *LIMITS]
        options += [f"--network=ns:/proc/{self.holders[machine]}/ns/net"]
        options += [f"--volume={self.root / folder}:/var/lib/synod/{place}"]
        self.spawn(name, [*self.image.podman, "run", *options, self.image.name, *arguments])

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


def manifest_tools(site: ContainerSite) -> None:
    """The image has what the manifest of a replica and its instructions use, and the program resolves host names."""
    script = """
        (cd /tmp; echo kept > file); tar -c -C /tmp file | tar -x -C /var/lib/synod; grep -q kept /var/lib/synod/file
        timeout 1 sleep infinity || test $? = 143
        synod-server genesis dev --address localhost:7700,localhost:7710,localhost:7720,localhost:7730 --dir cluster
        for replica in cluster/replica-*; do synod-server start --dir $replica & done
        synod-server kv --dir cluster/client --timeout 60s put key value
    """
    options = ["--rm", "--pull=never", "--network=none", "--entrypoint=sh", *LIMITS]
    ended = site.execute([*site.image.podman, "run", *options, site.image.name, "-exc", script])
    require(ended.returncode == 0, f"a script failed in the image: {ended.stderr}")


def deploy_image(run: Run) -> None:
    """Make the image with deploy/release, and run four replicas and a gateway from it with podman.

    While a client writes, a container is killed, one is stopped, and a change replaces a replica. No write may fail or
    be lost. The check needs root, podman, runc, etcdctl and the tools of deploy/release.
    """
    need_etcdctl()
    if os.geteuid() != 0:
        raise CannotTry("giving folders to the user of the image needs root")
    with ContainerSite(run) as site, site.containers():
        manifest_tools(site)
        site.found()
        process = output([*site.image.podman, "inspect", "--format={{.State.Pid}}", "alice"]).strip()
        require(os.stat(f"/proc/{process}").st_uid == USER, f"the replica does not run as the user {USER}")
        watcher = Gateway(site, "watcher", site.register("watcher", "bob", "--read", PREFIX))
        with Traffic(ContainerGateway(site), watcher) as traffic:
            with traffic.during("a container is killed"):
                output([*site.image.podman, "kill", "alice"])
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
