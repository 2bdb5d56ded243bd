"""Root file systems of Debian, which debootstrap makes once and the build folder keeps for later runs."""

import hashlib
import os
import pathlib
import shutil
from collections.abc import Sequence

from harness.cluster import Bad, CannotTry, output, say
from harness.manual import Run
from programs.etcd_suites import need

SUITE = "bookworm"
UNNEEDED = ("var/cache/apt", "var/lib/apt/lists", "usr/share/doc", "usr/share/locale", "usr/share/man")


def debian_root(run: Run, packages: Sequence[str]) -> pathlib.Path:
    """The folder of a minimal Debian with these packages. Callers only read it."""
    if os.geteuid() != 0:
        raise CannotTry("debootstrap and the files that it makes need root")
    name = f"{SUITE}-{hashlib.sha256(' '.join(packages).encode()).hexdigest()[:8]}"
    root = run.root / os.environ.get("CARGO_TARGET_DIR", "target") / "debian" / name
    if root.exists():
        return root
    need("debootstrap", "Debian has it in the package debootstrap")
    say(f"making {root}, which takes minutes")
    unfinished = root.with_suffix(".unfinished")
    shutil.rmtree(unfinished, ignore_errors=True)
    unfinished.mkdir(parents=True)
    include = f"--include={','.join(packages)}"
    try:
        # In a mount namespace of its own, an interrupted debootstrap leaves nothing mounted.
        output(["unshare", "--mount", "debootstrap", "--variant=minbase", include, SUITE, unfinished])
    except Bad as error:
        raise CannotTry(f"{error}; see {unfinished}/debootstrap/debootstrap.log") from None
    for folder in UNNEEDED:
        shutil.rmtree(unfinished / folder, ignore_errors=True)
    return unfinished.rename(root)
