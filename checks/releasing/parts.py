"""The parts of the gate of a release, of the long searches and of the benchmarks, as lines of the shell.

Every check and every long test is a part of one of them, or of CI. checks/tests/test_homes.py sees to that.
"""

import hashlib
import pathlib
import shlex
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from harness.cluster import CannotTry

# The programs that checks build, in the same groups, so that no later part pays for a build.
BUILDS = ("--package=synod", "--package=synod --package=synod-server", "--package=synod --package=synod-hostile")
# The seeds of each campaign in the searches.
CAMPAIGNS = {
    "speculative-pbft": 1500,
    "speculative-pbft --service etcd": 500,
    "pbft": 1000,
    "linear-pbft": 250,
    "byzantine-paxos": 250,
    "paxos": 250,
    "guarded-paxos": 250,
}
SEEDS_PER_MINUTE = 160
SHORT_SHARE = 5  # The gate takes one of so many seeds.

# These tables have the arguments of checks/run, and the budget in minutes.
# No check of the gate or of the searches judges a rate or a short time, which other load on the machine would spoil.
# The exception is `kubernetes storage`, which repeats the tests that miss such a time.
GATE_CHECKS = {
    "durability": ("durability", 1),
    "storm": ("storm --rounds 25", 2),
    "repair": ("repair", 2),
    "endure": ("endure --minutes 2", 4),
    "hostile": ("hostile --quick", 4),
    "small-disks": ("small-disks", 8),
    "rollback": ("rollback", 10),
    "changes": ("changes", 7),
    "operators": ("operators", 1),
    "snapshots": ("snapshots", 7),
    "archive": ("archive --out target/trial-archives", 3),
    "cache": ("cache", 2),
    "drill": ("drill", 3),
    "history": ("history", 3),
    "keyring-faults": ("keyring-faults", 5),
    "etcd-failures": ("etcd-failures", 2),
    "etcd-differential": ("etcd-differential --requests 5000", 4),
    "kubernetes": ("kubernetes --only control-plane", 2),
    "patroni": ("patroni --quick", 4),
    "deploy": ("deploy", 2),
    "deploy-image": ("deploy-image", 3),
    "package": ("package", 5),
}
SEARCH_CHECKS = {
    "endure": ("endure --kill-all", 12),
    "signs": ("signs", 10),
    "upgrade from 1.1.0": ("changes --only upgrade --earlier 1.1.0", 8),
    "small-disks of 1.0.0": ("small-disks --earlier 1.0.0", 15),
    "moving": ("moving", 4),
    "generated-clients": ("generated-clients", 1),
    "etcd-clients": ("etcd-clients", 6),
    "etcd-differential encrypted": ("etcd-differential --encrypted --requests 10000", 8),
    "etcd-differential far": ("etcd-differential --far --requests 5000", 8),
    "kubernetes storage": ("kubernetes --only storage", 6),
    "kubernetes encrypted": ("kubernetes --encrypted --only control-plane", 2),
    "kubernetes far": ("kubernetes --far --only control-plane", 5),
    "patroni": ("patroni --encrypted", 6),
    "deploy-systemd": ("deploy-systemd", 6),
    "deploy-kubernetes": ("deploy-kubernetes", 12),
    "reproducible": ("reproducible", 20),
    "soak": ("soak --minutes 24", 38),
}
# The benchmarks have no budgets.
BENCHMARK_CHECKS = {
    "leases": "leases",
    "restarts": "restarts",
    "hostile": "hostile",
    "lost-packets": "lost-packets",
    "mixed-releases": "mixed-releases",
    "features": "bench-features",
    "watches": "bench-watches",
    "namespaces": "bench-namespaces",
    "editions": "editions",
    "memory": "memory",
    "transfer": "transfer",
    "etcd-sizes": "etcd-sizes",
    "large change": "changes --only large --gib 1",
    "large-state": "large-state",
    "large-calls": "large-calls",
    "large-calls of 0.8.0": "large-calls --earlier 0.8.0",
    "peace": "peace",
    "performance": "performance",
}
NAMESPACES = {"lost-packets": "unshare -rn ", "small-disks": "unshare -rm "}

# These tables have the ignored tests, each with its package and target, and its budget in minutes.
SEARCH_TESTS = {
    # The first of these pays for the build.
    "no_combination_of_lost_blocks_does_harm": ("synod-clusters --test clusters", 30),
    "nothing_worse_is_found_in_a_thousand_runs": ("synod-lab --test all", 5),
    "every_lesson_is_seen_to_its_end": ("synod-lessons --test all", 2),
    "the_highest_view_is_safe_in_larger_models": ("synod-lessons --test all", 2),
    "lies_do_to_each_variant_what_the_list_says_in_all_states": ("synod-lessons --test all", 1),
    "every_long_history_is_answered_as_the_model_answers_it": ("synod-etcd --lib", 3),
    "every_long_history_with_users_is_answered_as_the_model_answers_it": ("synod-etcd --lib", 1),
    "the_limits_of_large_operations_are_those_that_are_stated": ("synod-etcd --lib", 1),
    "ten_thousand_idle_watches_take_less_than_500_mib": ("synod-gateway --lib", 3),
}
BENCHMARK_TESTS = {
    "an_event_takes_less_than_twice_the_time_of_its_put": ("synod-gateway --lib", 0),
    "search_for_the_operations_that_take_longest_for_their_work": ("synod-etcd --test retention", 0),
    "the_rate_of_signed_requests": ("synod --test all", 0),
}


@dataclass(frozen=True)
class Part:
    """A command that has to succeed."""

    name: str
    line: str
    budget: int = 0  # The minutes that it should take on two cores.
    says: str = ""  # What its output has to contain, if it could also succeed by doing nothing.
    needs_network: bool = False  # Whether it has to reach a server on the internet in every run.
    in_background: bool = False  # Whether it only computes, and so can use the time in which later parts wait.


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


BUILD = Part("build", " && ".join(f"cargo build --release --locked {it}" for it in BUILDS), 17)


def gate_parts(programs: Programs) -> list[Part]:
    """What every release has to pass, in its order."""
    short = " && ".join(campaign(programs, subject, seeds // SHORT_SHARE) for subject, seeds in CAMPAIGNS.items())
    # New advisories appear without a change here, so the date in this line outdates its result.
    advisories = f"cargo deny --locked check advisories # {time.strftime('%F')}"
    return [
        Part("ci", "cargo xtask ci --strict", 70),
        Part("advisories", advisories, 1, needs_network=True),
        Part("second solver", "cargo xtask prove --solver cvc5", 2),
        BUILD,
        Part("campaigns", short, 5, in_background=True),
        Part("epochs", f"{programs.synod} sim epochs --seeds 100", 3, in_background=True),
        Part("exports", "cargo xtask api", 7, in_background=True),
        Part("stalls", search_for_stalls(programs, "3m"), 4),
        *(check(programs, name, *row) for name, row in GATE_CHECKS.items()),
    ]


def search_parts(programs: Programs) -> list[Part]:
    """The long searches, in their order."""
    campaigns = []
    for subject, seeds in CAMPAIGNS.items():
        name = f"campaign {subject.replace('--service ', '')}"
        budget = round(seeds / SEEDS_PER_MINUTE)
        campaigns.append(Part(name, campaign(programs, subject, seeds), budget, in_background=True))
    return [
        BUILD,
        *campaigns,
        Part("campaign epochs", f"{programs.synod} sim epochs --seeds 400", 12, in_background=True),
        Part("mutants", "cargo xtask mutants --search", 90, in_background=True),
        Part("stalls", search_for_stalls(programs, "10m"), 11),
        Part("fuzz decoders", "cargo xtask fuzz --seconds 15", 18),
        Part("fuzz clusters", "cargo xtask fuzz --target lab_world --seconds 240", 4),
        *ignored_tests(SEARCH_TESTS),
        *(check(programs, name, *row) for name, row in SEARCH_CHECKS.items()),
        # CI only lints this workspace. By now `etcd-differential` has built its dependencies.
        Part("peer", "cargo test --release --locked --manifest-path checks/etcd/peer/Cargo.toml", 2),
    ]


def benchmark_parts(programs: Programs) -> list[Part]:
    """What measures rates, times or large states, and needs a machine to itself."""
    checks = (check(programs, name, arguments) for name, arguments in BENCHMARK_CHECKS.items())
    return [BUILD, *ignored_tests(BENCHMARK_TESTS), *checks]


def check(programs: Programs, name: str, arguments: str, budget: int = 0) -> Part:
    """The part that gives these arguments to checks/run."""
    return Part(name, f"{NAMESPACES.get(arguments.split()[0], '')}checks/run {arguments}{programs.option}", budget)


def ignored_tests(tests: Mapping[str, tuple[str, int]]) -> Iterator[Part]:
    """A part for each test, because some measure their whole process."""
    for test, (target, budget) in tests.items():
        line = f"cargo test --release --locked -p test-features -p {target} -- --ignored --nocapture {test}"
        yield Part(f"test {test}", line, budget, says="test result: ok. 1 passed")


def campaign(programs: Programs, subject: str, seeds: int) -> str:
    """The line that simulates a protocol under all attacks."""
    return f"{programs.synod} sim --protocol {subject} --seeds {seeds} --attack any --failures target/campaign"


def search_for_stalls(programs: Programs, duration: str) -> str:
    """The line that searches for patterns of faults under which a client waits too long."""
    return f"{programs.synod} sim search --duration {duration} --scripts target/campaign"
