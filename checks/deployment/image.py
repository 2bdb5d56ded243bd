"""The image of a release, in a store of podman that lies in the check's folder. No daemon or registry takes part."""

import pathlib

from harness.cluster import Folder, output
from programs.etcd_suites import need
from releasing.build import packaged


class Image:
    """The image that deploy/release makes of the run's synod-server."""

    def __init__(self, folder: Folder) -> None:
        for tool in ("podman", "runc"):
            need(tool, f"Debian has it in the package {tool}")
        self.path, self.archive = pathlib.Path(folder.path), packaged(folder).image
        self.podman = ["podman", f"--root={self.path}/images", f"--runroot={self.path}/run", "--storage-driver=vfs"]
        self.podman += [f"--tmpdir={self.path}/podman", "--events-backend=none"]
        self.podman += ["--runtime=runc", "--cgroup-manager=cgroupfs"]  # crun refuses a mixed hierarchy of cgroups.
        self.name = output([*self.podman, "load", "--input", self.archive]).split()[-1]

    def idle_variant(self, name: str, file: str) -> pathlib.Path:
        """Writes the archive of an image with the same files, whose containers only wait."""
        container = output([*self.podman, "create", "--pull=never", "--network=none", self.name]).strip()
        changes = ['--change=ENTRYPOINT ["sleep"]', '--change=CMD ["infinity"]']
        output([*self.podman, "commit", *changes, container, name])
        output([*self.podman, "rm", container])
        output([*self.podman, "save", "--output", self.path / file, name])
        return self.path / file
