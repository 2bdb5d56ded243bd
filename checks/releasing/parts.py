"""All that has to pass before a release, as lines of the shell."""

import pathlib
import time
import tomllib
from collections.abc import Mapping
from dataclasses import dataclass

# What every program is built from, besides its crates. No program depends on tests or on the manual.
WORKSPACE = ("Cargo.toml", "Cargo.lock", ".cargo", "spec", ":!crates/*/tests/*", ":!*/tests.rs", ":!*.md")
# The crates of the laboratory that no real cluster runs, and with which no check of real clusters examines one.
ONLY_SIMULATED = ("clusters", "epochs", "lab", "lessons", "wasm")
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
    "upgrade from 1.1.0": "changes --only upgrade --earlier 1.1.0",
    "large-calls of 0.8.0": "large-calls --earlier 0.8.0",
    "small-disks of 1.0.0": "small-disks --earlier 1.0.0",
    "changes large": "changes --only large --gib 1",
    "snapshots large": "snapshots --only large",
    "etcd-differential far": "etcd-differential --far --requests 10000",
    "etcd-differential encrypted": "etcd-differential --encrypted --requests 30000",
    "kubernetes encrypted": "kubernetes --encrypted --only control-plane",
    "patroni encrypted": "patroni --encrypted --quick",
    "kubernetes far": "kubernetes --far",
    "soak far": "soak --only busy --far",
    "endure power cuts": "endure --kill-all",
}
NAMESPACES = {"lost-packets": "unshare -rn ", "small-disks": "unshare -rm "}
# The checks that are no parts, each with the reason.
NO_PARTS = {
    "release": "it runs the parts",
    "archive": "it writes the archives once the release is made",
    "bench-gateway": "`performance` takes its rows, and `bench-namespaces` runs it",
    "manual": "CI runs it",
    "reference": "CI runs it",
    **dict.fromkeys(
        ("attacks", "bench-comparisons", "bench-etcd", "bench-encryption", "handover", "memory-limit", "old-cluster"),
        "`performance` runs it",
    ),
}
HOURS = ("soak", "peace", "performance")  # These come last, so that a quick failure is seen first.


@dataclass(frozen=True)
class Part:
    """A command that has to succeed."""

    name: str
    line: str
    inputs: tuple[str, ...] = ()  # What its result depends on besides programs, as paths for git.
    crates: tuple[str, ...] = ("crates",)  # The crates whose code it runs, as paths for git.


def crates_of(root: pathlib.Path, *packages: str) -> tuple[str, ...]:
    """The folders of these packages, and of all packages of the workspace that they are built from."""
    known = tomllib.loads((root / "Cargo.toml").read_text(encoding="utf-8"))["workspace"]["dependencies"]
    folders, pending = set(), list(packages)
    while pending:
        if (folder := known[pending.pop()]["path"]) not in folders:
            folders.add(folder)
            manifest = tomllib.loads((root / folder / "Cargo.toml").read_text(encoding="utf-8"))
            for table in (manifest, *manifest.get("target", {}).values()):
                names = [*table.get("dependencies", ()), *table.get("build-dependencies", ())]
                pending += [name for name in names if "path" in known[name]]
    return tuple(sorted(folders))


def parts(root: pathlib.Path, checks: Mapping[str, str]) -> list[Part]:
    """The parts in their order. `checks` has the folder of every check of checks/run, so that none is forgotten."""
    real = sorted((name for name in checks if name not in NO_PARTS), key=lambda name: name in HOURS)
    simulator = crates_of(root, "synod-lab", "synod-epochs")
    return [
        Part("ci", "cargo xtask ci --strict", (".",)),
        # New advisories appear without a change here, so the date in this line outdates its result.
        Part("advisories", f"cargo deny --locked check advisories # {time.strftime('%F')}", ("deny.toml",)),
        Part("second solver", "cargo xtask prove --solver cvc5", crates=crates_of(root, "synod-spec")),
        *campaigns((*simulator, "crates/laboratory/commands")),
        *mutants(root, simulator),
        Part("fuzz decoders", "cargo xtask fuzz", ("fuzz", "crates/*/tests/decoders/*")),
        Part("fuzz clusters", "cargo xtask fuzz --target lab_world --seconds 600", ("fuzz",), simulator),
        *(on_real_clusters(name, arguments, checks) for name, arguments in VARIANTS.items()),
        *(on_real_clusters(name, name, checks) for name in real),
    ]


def on_real_clusters(name: str, arguments: str, checks: Mapping[str, str]) -> Part:
    """The part that gives these arguments to checks/run."""
    check = arguments.split()[0]
    inputs: tuple[str, ...] = ("deploy", "checks/harness", "checks/hostile", f"checks/{checks[check]}")
    if check == "performance":
        inputs += ("checks/faults", "checks/limits", "checks/programs")  # It runs their checks.
    if check == "signs":
        inputs += ("docs/auditing/evidence.md",)  # It reads the promises of this page.
    if checks[check] in ("programs", "benchmarks") or check in ("moving", "drill"):
        inputs += ("checks/etcd", "checks/kubernetes")  # The peers and the clients that these checks build.
    crates = ("crates", *(f":!crates/laboratory/{crate}" for crate in ONLY_SIMULATED))
    return Part(name, f"{NAMESPACES.get(check, '')}checks/run {arguments}", inputs, crates)


def campaigns(crates: tuple[str, ...]) -> list[Part]:
    """A campaign of the simulator for each protocol, one for changes of a cluster, and the search for stalls."""
    options = "--attack any --failures target/campaign"
    of_protocols = [
        Part(
            f"campaign {subject.replace('--service ', '')}",
            f"{SIMULATE} --protocol {subject} --seeds {seeds} {options}",
            crates=crates,
        )
        for subject, seeds in CAMPAIGNS.items()
    ]
    return [
        *of_protocols,
        Part("campaign epochs", f"{SIMULATE} epochs --seeds 2000", crates=crates),
        Part("search for stalls", f"{SIMULATE} search --duration 1h --scripts target/campaign", crates=crates),
    ]


def mutants(root: pathlib.Path, crates: tuple[str, ...]) -> list[Part]:
    """A part for each folder of mutants. Each ends with a control run of the unchanged sources."""
    folders = sorted(folder.name for folder in (root / "mutants").iterdir() if folder.is_dir())
    return [
        Part(f"mutants {name}", f"cargo xtask mutants --only {name}", (f"mutants/{name}", "xtask/src/mutants*"), crates)
        for name in folders
    ]
