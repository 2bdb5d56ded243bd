"""The parts of the gate of a release and of the long searches, as lines of the shell."""

import hashlib
import pathlib
import shlex
import time
import tomllib
from collections.abc import Mapping
from dataclasses import dataclass, replace

from harness.cluster import CannotTry
from harness.releases import ROLLING_SINCE

# What every program is built from, besides its crates. No program depends on tests or on the manual.
WORKSPACE = ("Cargo.toml", "Cargo.lock", ".cargo", "spec", ":!crates/*/tests/*", ":!*/tests.rs", ":!*.md")
# The crates of the laboratory that no real cluster runs, and with which no check of real clusters examines one.
ONLY_SIMULATED = ("clusters", "epochs", "lab", "lessons", "wasm")
# The programs that checks build, in the same groups, so that no later part pays for a build.
BUILDS = ("--package=synod", "--package=synod --package=synod-server", "--package=synod --package=synod-hostile")
# The seeds of each campaign in the searches.
CAMPAIGNS = {
    "speculative-pbft": 3000,
    "speculative-pbft --service etcd": 1000,
    "pbft": 2000,
    "linear-pbft": 500,
    "byzantine-paxos": 500,
    "paxos": 500,
    "guarded-paxos": 500,
}
SHORT_SHARE = 10  # The gate takes one of so many seeds.
SLOW_MUTANTS = ("epochs", "stalls")  # The searches try these folders, and the gate tries all others.
# The gate's parts on real clusters: the arguments of checks/run, and the budget in minutes.
GATE = {
    "durability": ("durability", 1),
    "storm": ("storm", 4),
    "repair": ("repair", 2),
    "endure short": ("endure --minutes 2", 4),
    "hostile": ("hostile", 12),
    "small-disks": ("small-disks", 7),
    "leases": ("leases", 2),
    f"upgrade from {ROLLING_SINCE}": (f"changes --only upgrade --earlier {ROLLING_SINCE}", 9),
    "changes": ("changes", 8),
    "operators": ("operators", 1),
    "snapshots": ("snapshots", 9),
    "cache": ("cache", 2),
    "drill": ("drill", 3),
    "history": ("history", 3),
    "encryption": ("encryption", 1),
    "keyring-faults": ("keyring-faults", 5),
    "etcd-failures": ("etcd-failures", 2),
    "etcd-differential short": ("etcd-differential --requests 10000", 8),
    "kubernetes short": ("kubernetes --only control-plane", 2),
    "patroni short": ("patroni --quick", 3),
    "deploy": ("deploy", 2),
    "deploy-image": ("deploy-image", 3),
    "package": ("package", 5),
}
# What the checks leave out unless they are asked for it. The searches run these.
VARIANTS = {
    "large-calls of 0.8.0": "large-calls --earlier 0.8.0",
    "small-disks of 1.0.0": "small-disks --earlier 1.0.0",
    "changes large": "changes --only large --gib 1",
    "etcd-differential far": "etcd-differential --far --requests 10000",
    "etcd-differential encrypted": "etcd-differential --encrypted --requests 30000",
    "kubernetes encrypted": "kubernetes --encrypted --only control-plane",
    "patroni encrypted": "patroni --encrypted --quick",
    "kubernetes far": "kubernetes --far",
    "endure power cuts": "endure --kill-all",
}
NAMESPACES = {"lost-packets": "unshare -rn ", "small-disks": "unshare -rm "}
# The checks that are no parts, each with the reason.
NO_PARTS = {
    **dict.fromkeys(("release", "searches"), "it runs the parts"),
    "archive": "it writes the archives once the release is made",
    "bench-cache": "it only measures, and needs an idle machine",
    "bench-calls": "it only measures, and needs an idle machine",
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
    budget: int = 0  # The minutes that it should take on two cores. Only the parts of the gate have a budget.
    downloads: bool = False  # Whether it needs a network, at least for its first run.


@dataclass(frozen=True)
class Programs:
    """How the parts get at the optimised programs."""

    synod: str = "cargo run --quiet --release --locked --"  # The beginning of a line that runs synod.
    option: str = ""  # The end of a line that runs a check.

    @staticmethod
    def ready(folder: pathlib.Path) -> Programs:
        """The programs in a folder. The lines have a digest of synod, so that another build outdates their results."""
        try:
            digest = hashlib.sha256((folder / "synod").read_bytes()).hexdigest()[:16]
        except OSError as error:
            raise CannotTry(f"--bin names no folder with the program synod: {error}") from error
        path = shlex.quote(str(folder))
        return Programs(f"env SYNOD_DIGEST={digest} {path}/synod", f" --bin {path} # {digest}")


BUILD = Part("build", " && ".join(f"cargo build --release --locked {it}" for it in BUILDS), ("checks/hostile",))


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


def gate_parts(root: pathlib.Path, checks: Mapping[str, str], programs: Programs) -> list[Part]:
    """What every release has to pass, in its order. `checks` has the folder of every check of checks/run."""
    simulator = crates_of(root, "synod-lab", "synod-epochs")
    commands = (*simulator, "crates/laboratory/commands")
    short = " && ".join(campaign(programs, subject, seeds // SHORT_SHARE) for subject, seeds in CAMPAIGNS.items())
    quick_mutants = [folder.name for folder in sorted((root / "mutants").iterdir()) if folder.is_dir()]
    quick_mutants = [name for name in quick_mutants if name not in SLOW_MUTANTS]
    # New advisories appear without a change here, so the date in this line outdates its result.
    advisories = f"cargo deny --locked check advisories # {time.strftime('%F')}"
    return [
        Part("ci", "cargo xtask ci --strict", (".",), budget=41),
        Part("advisories", advisories, ("deny.toml",), budget=1, downloads=True),
        Part("exports", "cargo xtask api", ("xtask/src/steps.rs",), budget=3),
        Part("second solver", "cargo xtask prove --solver cvc5", crates=crates_of(root, "synod-spec"), budget=2),
        replace(BUILD, budget=10),
        Part("campaigns short", short, crates=commands, budget=5),
        Part("epochs short", f"{programs.synod} sim epochs --seeds 100", crates=commands, budget=3),
        Part("stalls short", search_for_stalls(programs, "3m"), crates=commands, budget=4),
        replace(mutants("mutants", quick_mutants, simulator), budget=12),
        *(
            replace(on_real_clusters(name, arguments, checks, programs), budget=budget)
            for name, (arguments, budget) in GATE.items()
        ),
    ]


def search_parts(root: pathlib.Path, checks: Mapping[str, str], programs: Programs) -> list[Part]:
    """The long searches in their order. They have every check that the gate does not run whole, so none is lost."""
    simulator = crates_of(root, "synod-lab", "synod-epochs")
    commands = (*simulator, "crates/laboratory/commands")
    in_gate = {arguments for arguments, _ in GATE.values()}
    others = [name for name in checks if name not in NO_PARTS and name not in in_gate]
    others.sort(key=lambda name: name in HOURS)
    return [
        BUILD,
        *(
            Part(f"campaign {subject.replace('--service ', '')}", campaign(programs, subject, seeds), crates=commands)
            for subject, seeds in CAMPAIGNS.items()
        ),
        Part("campaign epochs", f"{programs.synod} sim epochs --seeds 2000", crates=commands),
        Part("search for stalls", search_for_stalls(programs, "1h"), crates=commands),
        *(mutants(f"mutants {name}", [name], simulator) for name in SLOW_MUTANTS),
        Part("fuzz decoders", "cargo xtask fuzz", ("fuzz", "crates/*/tests/decoders/*")),
        Part("fuzz clusters", "cargo xtask fuzz --target lab_world --seconds 600", ("fuzz",), simulator),
        *(on_real_clusters(name, arguments, checks, programs) for name, arguments in VARIANTS.items()),
        *(on_real_clusters(name, name, checks, programs) for name in others),
    ]


def on_real_clusters(name: str, arguments: str, checks: Mapping[str, str], programs: Programs) -> Part:
    """The part that gives these arguments to checks/run."""
    check = arguments.split()[0]
    inputs: tuple[str, ...] = ("deploy", "checks/harness", "checks/hostile", f"checks/{checks[check]}")
    if check == "performance":
        inputs += ("checks/faults", "checks/limits", "checks/programs")  # It runs their checks.
    if check == "signs":
        inputs += ("docs/auditing/evidence.md",)  # It reads the promises of this page.
    if check == "bench-features":
        inputs += ("checks/programs",)  # It builds with their helpers.
    has_peers = checks[check] in ("programs", "benchmarks") or check in ("moving", "drill")
    if has_peers:
        # The peers and the clients that these checks build.
        inputs += ("checks/etcd", "checks/kubernetes", "clients/go")
    crates = ("crates", *(f":!crates/laboratory/{crate}" for crate in ONLY_SIMULATED))
    line = f"{NAMESPACES.get(check, '')}checks/run {arguments}{programs.option}"
    return Part(name, line, inputs, crates, downloads=has_peers or checks[check] == "deployment")


def campaign(programs: Programs, subject: str, seeds: int) -> str:
    """The line that simulates a protocol under all attacks."""
    return f"{programs.synod} sim --protocol {subject} --seeds {seeds} --attack any --failures target/campaign"


def search_for_stalls(programs: Programs, duration: str) -> str:
    """The line that searches for patterns of faults under which a client waits too long."""
    return f"{programs.synod} sim search --duration {duration} --scripts target/campaign"


def mutants(name: str, folders: list[str], crates: tuple[str, ...]) -> Part:
    """The part that tries these folders of mutants. It ends with a control run of the unchanged sources."""
    inputs = (*(f"mutants/{folder}" for folder in folders), "xtask/src/mutants*")
    return Part(name, f"cargo xtask mutants --only {','.join(folders)}", inputs, crates)
