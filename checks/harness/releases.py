"""The earlier releases: their commits, their archives and their programs."""

import os
import pathlib
import re
import subprocess
import tempfile

from harness.cluster import CannotTry, output, say
from harness.manual import Run

ARCHIVES = "crates/synod/tests/released"
PAGE = "docs/reference/releases.md"
VERSION = re.compile(r"\d+\.\d+\.\d+")
NEWEST_LEVEL = 4  # The level to which the replicas of this version raise a store.
ROLLING_SINCE = "1.1.0"  # The oldest release whose programs may run beside those of this version.

Version = tuple[int, ...]


def version_of(program: pathlib.Path) -> str:
    """The version that a program reports, such as 0.8.0 or 1.0.0-dev."""
    return str(output([program, "--version"]).split()[1])


def allowing_all(program: pathlib.Path | str) -> list[str]:
    """The options with which a snapshot or evidence verifies, whichever of our own clusters it is from."""
    # Releases up to 2.0.0 take these files unasked, and lack the option.
    has_option = "--allow" in output([program, "snapshot", "verify", "--help"])
    return ["--allow", "development,single-replica,ended-epoch"] if has_option else []


def numbers(version: str) -> Version:
    """The three numbers of a version, for comparisons. A suffix such as `-dev` does not count."""
    if not (found := VERSION.match(version)):
        raise CannotTry(f"`{version}` is not a version of synod")
    return tuple(map(int, found[0].split(".")))


def releases(run: Run) -> dict[str, str]:
    """The commit of each release that the manual lists, by its version."""
    page = (run.root / PAGE).read_text(encoding="utf-8")
    return dict(re.findall(r"(?m)^\| release \| .* \| (\S+) \| `(\w+)` \|$", page))


def last_release(run: Run) -> str:
    """The version of the latest release."""
    return max(releases(run), key=numbers)


def commit_of(run: Run, version: str) -> str:
    """The commit of a release, as the manual lists it."""
    commits = releases(run)
    if version not in commits:
        raise CannotTry(f"{PAGE} lists no release {version}, only {', '.join(commits)}")
    return commits[version]


def earlier_program(run: Run, earlier: str, profile: str = "dev") -> pathlib.Path:
    """The program at this path, or the server of the release with this version, which is built from the history."""
    if not VERSION.fullmatch(earlier):
        if not (os.path.isfile(earlier) and os.access(earlier, os.X_OK)):
            raise CannotTry(f"{earlier} is neither a program nor the version of a release")
        return pathlib.Path(earlier).resolve()
    commit = commit_of(run, earlier)
    target = pathlib.Path(run.root, os.environ.get("CARGO_TARGET_DIR", "target"), "releases")
    program = target / f"synod-server-{commit}-{profile}"
    if program.exists():
        return program
    say(f"building release {earlier} from the commit {commit}")
    sources = subprocess.run(["git", "archive", commit], cwd=run.root, capture_output=True, check=False)
    if sources.returncode != 0:
        raise CannotTry(f"this clone lacks the commit {commit}: {sources.stderr.decode(errors='replace').strip()}")
    with tempfile.TemporaryDirectory(prefix="synod-release-") as folder:
        subprocess.run(["tar", "-xC", folder], input=sources.stdout, check=True)
        command = ["cargo", "build", "--locked", "--package=synod-server", f"--target-dir={target}"]
        command += [f"--profile={profile}"]
        if subprocess.run(command, cwd=folder, check=False).returncode != 0:
            raise CannotTry(f"`{' '.join(command)}` failed for release {earlier}")
    return (target / ("debug" if profile == "dev" else profile) / "synod-server").rename(program)


def rolling_program(run: Run, earlier: str, profile: str = "dev") -> pathlib.Path:
    """The same for a check that runs the earlier program beside the present one."""
    version = earlier if VERSION.fullmatch(earlier) else version_of(earlier_program(run, earlier))
    if numbers(version) < numbers(ROLLING_SINCE):
        raise CannotTry(f"only releases from {ROLLING_SINCE} on run beside this version, and {version} is older")
    return earlier_program(run, earlier, profile)
