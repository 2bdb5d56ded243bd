"""Builds deploy/Containerfile with buildah, without a daemon and without a registry.

The images that the file begins with are made here: Debian by debootstrap, and Rust from Debian with a C compiler, this
machine's toolchain and vendored crates. All images lie in the check's folder.
"""

import os
import pathlib
import re
import shutil

from deployment.debian import SUITE, debian_root
from harness.cluster import Folder, output, say
from harness.operated import require
from programs.etcd_suites import fetch, need

IMAGE = "localhost/synod-server:check"
BUILD_MAX = 7200  # Seconds.
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


class Images:
    """A store of images in a folder."""

    def __init__(self, folder: Folder) -> None:
        need("buildah", "Debian has it in the package buildah")
        self.folder, self.run, self.path = folder, folder.run, pathlib.Path(folder.path)
        self.store = [f"--root={self.path}/images", f"--runroot={self.path}/run", "--storage-driver=vfs"]
        # The namespaces keep the builder from the network, and its mounts from the host.
        self.builder = ["unshare", "--net", "--mount", "buildah", *self.store]

    def buildah(self, *words: object) -> str:
        """Standard output of a command of buildah that has to succeed."""
        return output([*self.builder, *words]).strip()

    def make(self, name: str, root: pathlib.Path, *settings: str) -> None:
        """Makes an image of a root file system, with settings of `buildah config`."""
        container = self.buildah("from", "scratch")
        self.buildah("add", container, root, "/")
        self.buildah("config", f"--env=PATH={PATH}", *settings, container)
        self.buildah("commit", "--rm", container, name)

    def derive(self, name: str, base: str, *settings: str) -> None:
        """Makes an image that differs from another one in settings of `buildah config`."""
        container = self.buildah("from", "--pull-never", base)
        self.buildah("config", *settings, container)
        self.buildah("commit", "--rm", container, name)

    def build(self) -> None:
        """Builds IMAGE. A program from --bin takes the place of the stage that compiles."""
        text = (self.run.root / "deploy/Containerfile").read_text(encoding="utf-8")
        rust, debian = re.findall(r"(?m)^FROM (\S+)", text)
        require(SUITE in rust and SUITE in debian, f"{rust} and {debian} are not both Debian {SUITE}")
        self.make(debian, debian_root(self.run))
        options = self.built_stage() if self.run.folder else self.toolchain(rust)
        say(f"building the image; {self.path}/build.log shows how it goes")
        options += ["--isolation=chroot", "--pull-never", "--file=deploy/Containerfile", f"--tag={IMAGE}"]
        self.folder.spawn("build", [*self.builder, "build", *options, "."], cwd=self.run.root)
        self.folder.wait_for_end("build", BUILD_MAX)
        self.run.report["program"] = "from --bin" if self.run.folder else "compiled by the container file"

    def built_stage(self) -> list[str]:
        """Options that replace the stage `build` by its result."""
        products = self.path / "stage/source/target/dist"
        products.mkdir(parents=True)
        shutil.copy(self.run.program("synod-server"), products)
        return [f"--build-context=build={self.path}/stage"]

    def toolchain(self, name: str) -> list[str]:
        """Makes the image of Rust, and returns the options that mount the toolchain and the crates into it."""
        need("cargo", "it comes with Rust")
        version = fetch("rustc", "--version", cwd=self.run.root).split()[1]
        if not name.startswith(f"rust:{version.rpartition('.')[0]}-"):
            say(f"Rust {version} stands in for {name}")
        self.run.report["rust"] = version
        jobs = [f"--env=CARGO_BUILD_JOBS={os.environ['CARGO_BUILD_JOBS']}"] if "CARGO_BUILD_JOBS" in os.environ else []
        self.make(name, debian_root(self.run, ("gcc", "libc6-dev")), f"--env=PATH=/rust/bin:{PATH}", *jobs)
        cargo = self.path / "cargo"
        vendor = ["cargo", "vendor", "--locked", "--respect-source-config", cargo / "vendor"]
        settings = fetch(*vendor, cwd=self.run.root).replace(str(cargo), "/.cargo")
        (cargo / "config.toml").write_text(settings, encoding="utf-8")
        sysroot = fetch("rustc", "--print=sysroot", cwd=self.run.root).strip()
        return [f"--volume={sysroot}:/rust:ro", f"--volume={cargo}:/.cargo:ro"]

    def export(self, name: str, file: str) -> pathlib.Path:
        """Writes an image to an archive that a container runtime can import."""
        self.buildah("push", name, f"docker-archive:{self.path / file}:{name}")
        return self.path / file
