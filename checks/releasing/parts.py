"""All that has to pass before a release, as lines of the shell."""

import pathlib
import time
from collections.abc import Mapping
from dataclasses import dataclass

# What the programs are built from. A change of it outdates the result of every part.
PRODUCT = ("Cargo.toml", "Cargo.lock", ".cargo", "spec", "crates", ":!crates/*/tests/*", ":!*.md")
SIMULATE = "cargo run --quiet --release --locked -- sim"
CAMPAIGNS = {
    "speculative-pbft": 3000,
    "speculative-pbft --service etcd": 1000,
    "pbft": 2000,
    "linear-pbft": 500,
    "byzantine-paxos": 500,
    "paxos": 500,
    "guarded-paxos": 500,
}
# Parts that the checks leave out unless they are asked for.
VARIANTS = {
    "upgrade from 0.6.0": "changes --only upgrade --earlier 0.6.0",
    "upgrade from 0.8.0": "changes --only upgrade --earlier 0.8.0",
    "large-calls of 0.8.0": "large-calls --earlier 0.8.0",
    "changes large": "changes --only large --gib 1",
    "snapshots large": "snapshots --only large",
    "endure power cuts": "endure --kill-all",
    "small-disks no edition": "small-disks --no-edition",
}
NAMESPACES = {"lost-packets": "unshare -rn ", "small-disks": "unshare -rm "}
# The checks that are no parts, each with the reason.
NO_PARTS = {
    "release": "it runs the parts",
    "archive": "it writes the archives once the release is made",
    "manual": "CI runs it",
    "reference": "CI runs it",
    "bench-etcd": "`performance` runs it",
}
HOURS = ("soak", "peace", "performance")  # These come last, so that a quick failure is seen first.


@dataclass(frozen=True)
class Part:
    """A command that has to succeed."""

    name: str
    line: str
    inputs: tuple[str, ...] = ()  # What its result depends on besides the product, as paths for git.


def parts(root: pathlib.Path, checks: Mapping[str, str]) -> list[Part]:
    """The parts in their order. `checks` has the folder of every check of checks/run, so that none is forgotten."""
    real = sorted((name for name in checks if name not in NO_PARTS), key=lambda name: name in HOURS)
    return [
        Part("ci", "cargo xtask ci --strict", (".",)),
        # New advisories appear without a change here, so the date in this line outdates its result.
        Part("advisories", f"cargo deny --locked check advisories # {time.strftime('%F')}", ("deny.toml",)),
        Part("second solver", "cargo xtask prove --solver cvc5"),
        *campaigns(),
        *mutants(root),
        Part("fuzz decoders", "cargo xtask fuzz", ("fuzz",)),
        Part("fuzz clusters", "cargo xtask fuzz --target lab_world --seconds 600", ("fuzz",)),
        *(on_real_clusters(name, arguments, checks) for name, arguments in VARIANTS.items()),
        *(on_real_clusters(name, name, checks) for name in real),
    ]


def on_real_clusters(name: str, arguments: str, checks: Mapping[str, str]) -> Part:
    """The part that gives these arguments to checks/run."""
    check = arguments.split()[0]
    inputs = ("deploy", "checks/harness", f"checks/{checks[check]}")
    return Part(name, f"{NAMESPACES.get(check, '')}checks/run {arguments}", inputs)


def campaigns() -> list[Part]:
    """A campaign of the simulator for each protocol, and one for changes of a cluster."""
    options = "--attack any --failures target/campaign"
    of_protocols = [
        Part(
            f"campaign {subject.replace('--service ', '')}",
            f"{SIMULATE} --protocol {subject} --seeds {seeds} {options}",
        )
        for subject, seeds in CAMPAIGNS.items()
    ]
    return [*of_protocols, Part("campaign epochs", f"{SIMULATE} epochs --seeds 2000")]


def mutants(root: pathlib.Path) -> list[Part]:
    """A part for each family of mutants. Each ends with a control run of the unchanged sources."""
    families: dict[str, list[str]] = {}
    for patch in sorted((root / "mutants").glob("*.patch")):
        families.setdefault(patch.stem.partition("-")[0], []).append(patch.stem)
    return [
        Part(f"mutants {family}", f"cargo xtask mutants --only {','.join(ids)}", (f"mutants/{family}-*", "xtask/src"))
        for family, ids in families.items()
    ]
