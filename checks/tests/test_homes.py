"""We own no check that never runs: each belongs to CI, to the gate, to the searches or to the benchmarks."""

import pathlib
import re
import runpy
import unittest

from benchmarks import performance
from releasing.parts import BENCHMARK_TESTS, SEARCH_TESTS, Programs, benchmark_parts, gate_parts, search_parts

ROOT = pathlib.Path(__file__).resolve().parents[2]
RUNNERS = {"release", "searches", "benchmarks"}
# The attribute with its reason, and the name of the function below it.
IGNORED = re.compile(r'(?ms)^ *#\[(?:cfg_attr\([^\n]*)?ignore\b(?: = "([^"]*)")?.*?\bfn (\w+)')
# Functions with these reasons test nothing by themselves. CI runs the tests that start them or that read their files.
HELPERS = ("runs as the child process of another test", "writes the ")


def ignored_tests(source: str) -> list[str]:
    """The names of the tests in a file of Rust that `cargo test` leaves out."""
    return [name for reason, name in IGNORED.findall(source) if not reason.startswith(HELPERS)]


def checks_of_ci() -> set[str]:
    """The checks that the steps of CI name, as `check("NAME ...")` or as `["NAME", ...].map(check)`."""
    steps = (ROOT / "xtask/src/steps.rs").read_text(encoding="utf-8")
    calls = re.findall(r'\bcheck\("[^"]*"\)|\[[^][]*\]\.map\(check\)', steps)
    return {arguments.split()[0] for call in calls for arguments in re.findall(r'"([^"]*)"', call)}


class Homes(unittest.TestCase):
    def setUp(self) -> None:
        self.program = runpy.run_path(str(ROOT / "checks/run"))
        parts = (part for parts in (gate_parts, search_parts, benchmark_parts) for part in parts(Programs()))
        lines = (re.search(r"checks/run (.*)", part.line) for part in parts)
        self.commands = [found[1].split() for found in lines if found]

    def test_every_check_is_run(self) -> None:
        homes = RUNNERS | checks_of_ci() | {command[0] for command in self.commands}
        homes.add("bench-gateway")  # bench-namespaces runs it as a command.
        # The linter refuses an import that is not used, so `performance` calls the checks that it has imported.
        measured = vars(performance).values()
        names = {check.__name__.replace("_", "-") for check in self.program["CHECKS"] if check not in measured}
        self.assertEqual(names - homes, set(), "make these checks parts in checks/releasing/parts.py, or delete them")

    def test_every_part_names_a_check_and_options_that_exist(self) -> None:
        parser = self.program["command_line"]()
        for command in self.commands:
            with self.subTest(command):
                parser.parse_args(command)

    def test_every_ignored_test_is_run(self) -> None:
        files = [file for folder in ("crates", "xtask", "spec", "checks") for file in (ROOT / folder).rglob("*.rs")]
        sources = (file.read_text(encoding="utf-8") for file in files if "target" not in file.relative_to(ROOT).parts)
        found = [name for source in sources for name in ignored_tests(source)]
        self.assertCountEqual(found, [*SEARCH_TESTS, *BENCHMARK_TESTS], "see checks/releasing/parts.py")

    def test_a_test_counts_as_ignored_however_it_says_so(self) -> None:
        source = """
            #[ignore]
            #[test]
            fn bare() {}
            #[cfg_attr(debug_assertions, ignore = "slow")]
            async fn conditional() {}
            #[ignore = "writes the corpus"]
            fn helper() {}"""
        self.assertEqual(ignored_tests(source), ["bare", "conditional"])

    def test_the_gate_fits_into_three_hours_and_the_searches_into_six(self) -> None:
        for parts, hours in ((gate_parts(Programs()), 3), (search_parts(Programs()), 6)):
            self.assertEqual([part.name for part in parts if part.budget <= 0], [])
            self.assertLessEqual(sum(part.budget for part in parts if not part.in_background), 60 * hours)
            # The background has to end in time, too, if the parts beside it leave it one of the two cores.
            first = next(index for index, part in enumerate(parts) if part.in_background)
            background = sum(part.budget for part in parts if part.in_background)
            before = sum(part.budget for part in parts[:first])
            self.assertLessEqual(before + 2 * background, 60 * hours)
            self.assertEqual(len({part.name for part in parts}), len(parts))
