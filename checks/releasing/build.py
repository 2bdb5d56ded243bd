"""The files that deploy/release makes from the latest commit, and the check that they are reproducible."""

import hashlib
import os
import pathlib
import shutil
from typing import NamedTuple

from harness.cluster import CannotTry, Folder, output, say, wait_for
from harness.manual import Run
from harness.operated import require

BUILD_MAX = 7200  # Seconds.
TOOL_MISSING = 69  # An exit code of deploy/release.
# Each of these would change a file of the release, or break the build, if it reached the tools.
ODD_VARIABLES = {
    "RUSTFLAGS": "-C target-cpu=native",
    "CARGO_PROFILE_DIST_OPT_LEVEL": "1",
    "CFLAGS": "-fstack-protector-all",
    "SOURCE_DATE_EPOCH": "1",
    "TZ": "ODD-13",
    "LC_ALL": "C.UTF-8",
    "TAR_OPTIONS": "--blocking-factor=7",
    "DPKG_DEB_COMPRESSOR_LEVEL": "1",
    "ETCD_LISTEN_CLIENT_URLS": "http://127.0.0.1:1",
}
ODD_SETTINGS = "[profile.dist]\noverflow-checks = true\n"


class Release(NamedTuple):
    """The files that operators install."""

    package: pathlib.Path
    tarball: pathlib.Path
    image: pathlib.Path


def wait_for_release(folder: Folder, name: str) -> None:
    """Waits until the process of this name, which runs deploy/release, has succeeded."""
    process = folder.processes[name]
    wait_for(lambda: process.poll() is not None, BUILD_MAX, f"{name} did not end", 1)
    if process.returncode == TOOL_MISSING:
        raise CannotTry(folder.said(name))
    folder.wait_for_end(name, 0)


def packaged(folder: Folder) -> Release:
    """Packages the run's synod-server, with the files that deploy/ has in the latest commit."""
    run, out = folder.run, pathlib.Path(folder.path, "release")
    program = run.program("synod-server", packages=("synod", "synod-server"))
    if changed := output(["git", "-C", run.root, "status", "--short", "deploy"]).rstrip():
        say(f"these changes are not committed, so they are not packaged:\n{changed}")
    command = [run.root / "deploy/release", "--program", program, "--out", out]
    folder.spawn("release", command, env=os.environ | {"TMPDIR": folder.path})
    wait_for_release(folder, "release")
    (package,), (tarball,), (image,) = out.glob("*.deb"), out.glob("*.tar.gz"), out.glob("*-image-*.tar")
    return Release(package, tarball, image)


def disturb(clone: pathlib.Path) -> dict[str, str]:
    """Gives a clone and the folder above it settings that must not matter, and returns variables of the same kind."""
    (clone / "CHANGELOG.md").write_text("This change is not committed.\n", encoding="utf-8")
    output(["git", "-C", clone, "config", "core.autocrlf", "true"])
    clone.parent.chmod(0o2700)
    # Cargo finds this folder as its home, and also above the folder of the build.
    home, usual = clone.parent / ".cargo", pathlib.Path(os.environ.get("CARGO_HOME", "~/.cargo")).expanduser()
    home.mkdir()
    for part in ("registry/index", "registry/cache"):
        if (usual / part).exists():
            shutil.copytree(usual / part, home / part)
    mirrors = "".join(path.read_text(encoding="utf-8") for path in usual.glob("config.toml"))
    (home / "config.toml").write_text(f"{mirrors}\n{ODD_SETTINGS}", encoding="utf-8")
    return ODD_VARIABLES | {"CARGO_HOME": str(home)}


def checksums(release: pathlib.Path) -> dict[str, str]:
    """The checksum of each file of a release. Its SHA256SUMS has to list exactly the other files."""
    found = {path.name: hashlib.sha256(path.read_bytes()).hexdigest() for path in sorted(release.iterdir())}
    lines = "".join(f"{checksum}  {name}\n" for name, checksum in found.items() if name != "SHA256SUMS")
    require((release / "SHA256SUMS").read_text(encoding="utf-8") == lines, f"{release}/SHA256SUMS is wrong")
    return found


def reproducible(run: Run, out: str | None = None) -> None:
    """Build the release of the latest commit in two clones, and compare the bytes of all its files.

    The clones differ in their paths, in Cargo's home and settings, in git's settings, and in the umask, the locale, the
    time zone and the compilers' flags. Both programs are compiled even with --bin. The folder of --out can serve other
    checks as their --bin.
    """
    if out and os.path.exists(out):
        raise CannotTry(f"{out} exists already")
    run.report["commit"] = commit = output(["git", "-C", run.root, "rev-parse", "HEAD"]).strip()
    with Folder(run) as folder:
        root = pathlib.Path(folder.path)
        clones = {"plain": root / "a/synod", "odd": root / "somewhere/else/another clone"}
        for name, clone in clones.items():
            output(["git", "clone", "--quiet", run.root, clone])
            variables, umask = (disturb(clone), 0o077) if name == "odd" else ({"LC_ALL": "C"}, 0o022)
            environment = os.environ | variables | {"TMPDIR": str(clone.parent)}
            command = ["deploy/release", "--commit", commit, "--out", root / name]
            # Linux shares the processors among sessions, so a new session would escape the caller's low priority.
            session = {"start_new_session": False, "process_group": 0}
            folder.spawn(name, command, cwd=clone, env=environment, umask=umask, **session)
            say(f"building in {clone}; {root}/{name}.log shows how it goes")
        for name in clones:
            wait_for_release(folder, name)
        plain, odd = checksums(root / "plain"), checksums(root / "odd")
        different = sorted({name for name, _ in plain.items() ^ odd.items()})
        require(not different, f"these files differ between {root}/plain and {root}/odd: {', '.join(different)}")
        # Both builds have used the same Rust, so the comparison would not show its path.
        sysroot = output(["rustc", "--print", "sysroot"]).strip()
        program = (root / "plain/synod-server").read_bytes()
        require(f"{sysroot}/lib/rustlib".encode() not in program, f"the program contains the path {sysroot}")
        run.report["files"] = [
            {"file": name, "bytes": (root / "plain" / name).stat().st_size, "sha256": checksum}
            for name, checksum in plain.items()
        ]
        if out:
            shutil.copytree(root / "plain", out)
