"""The check of a release counts a part only if the part has passed for the present code."""

import collections
import contextlib
import io
import pathlib
import tempfile
import unittest
from unittest import mock

from harness.cluster import CannotTry, output
from harness.releases import rolling_program
from releasing.parts import NO_PARTS, Part, Programs, gate_parts, search_parts
from releasing.release import FAILED, NOT_RUN, OUTDATED, PASSED, Progress, Result, fingerprint, named, succeeds

ROOT = pathlib.Path(__file__).resolve().parents[2]
CHECKS = collections.defaultdict(lambda: "faults", dict.fromkeys(("storm", "endure", "new", *NO_PARTS), "faults"))


class Resuming(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        output(["git", "init", self.root])
        self.commit("crates/a/src/lib.rs")

    def commit(self, name):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(name)
        git = ["git", "-C", self.root, "-c", "user.name=test", "-c", "user.email=test@localhost"]
        output([*git, "add", name])
        output([*git, "commit", "--no-gpg-sign", "-m", name])

    def progress(self):
        return Progress(self.root, self.root / "target")

    def test_only_what_has_failed_runs_again(self):
        good, bad = Part("good", "echo good $SYNOD_STRICT >> ran"), Part("bad", "echo bad >> ran; exit 2")
        for part in (good, bad, good, bad):
            self.progress().run(part)
        self.assertEqual((self.root / "ran").read_text(), "good 1\nbad\nbad\n")
        outcomes = map(self.progress().outcome, (good, bad, Part("new", "true"), Part("good", "true")))
        self.assertEqual(list(outcomes), [PASSED, FAILED, NOT_RUN, OUTDATED])

    def test_runs_that_overlap_keep_the_results_of_each_other(self):
        for name, progress in {"first": self.progress(), "second": self.progress()}.items():
            progress.run(Part(name, "true"))
        self.assertEqual(list(self.progress().results), ["first", "second"])

    def test_a_whole_name_chooses_one_part(self):
        every = [Part("memory", "true"), Part("memory-limit", "true")]
        self.assertEqual([named(every, name) for name in ("memory", "mem", "")], [every[:1], every, every])
        self.assertRaises(CannotTry, named, every, "disk")

    def test_a_change_outdates_the_parts_that_depend_on_it(self):
        part = Part("fuzz", "true", ("fuzz",))
        harmless = dict.fromkeys(
            ("docs/a.md", "crates/a/README.md", "crates/a/tests/a.rs", "crates/a/src/tests.rs"), PASSED
        )
        for name, outcome in (
            harmless | dict.fromkeys(("fuzz/a", "crates/a/src/b.rs", "Cargo.lock"), OUTDATED)
        ).items():
            self.progress().run(part)
            self.commit(name)
            self.assertEqual(self.progress().outcome(part), outcome, name)

    def test_simulations_and_real_clusters_are_outdated_by_the_crates_that_they_run(self):
        by_name = {part.name: part for part in gate_parts(ROOT, CHECKS.copy(), Programs())}
        for crate, expected in {
            "library/kernel": ["mutants", "storm"],
            "server/stores": ["mutants", "storm"],
            "server/gateway": ["storm"],
            "laboratory/epochs": ["mutants"],
        }.items():
            before = {name: fingerprint(self.root, by_name[name]) for name in ("mutants", "storm")}
            self.commit(f"crates/{crate}/src/lib.rs")
            self.assertEqual(
                [it for it in before if fingerprint(self.root, by_name[it]) != before[it]], expected, crate
            )

    def test_code_that_changes_meanwhile_has_not_passed(self):
        with self.assertRaisesRegex(CannotTry, "lib.rs"):
            self.progress().run(Part("edits", "echo >> crates/a/src/lib.rs"))
        self.assertEqual(self.progress().results, {})

    def test_a_part_that_hangs_fails(self):
        self.assertFalse(succeeds(self.root, "tail -f /dev/null", self.root / "log", seconds_max=0))

    def test_damaged_results_are_refused(self):
        file = self.progress().file
        for text in ("{", "[]", '{"ci": {"outcome": "passed"}}'):
            file.write_text(text)
            self.assertRaises(CannotTry, self.progress)

    def test_only_a_part_that_downloads_can_lack_a_network(self) -> None:
        offline = "printf 'Could not resolve %s' host; exit 1"
        for part, outcome in (
            (Part("offline", offline, downloads=True), NOT_RUN),
            (Part("local", offline), FAILED),
            (Part("vulnerable", "exit 1", downloads=True), FAILED),
        ):
            self.progress().run(part)
            row = self.progress().row(part)
            self.assertEqual((row["result"], row["note"] == "no network"), (outcome, outcome == NOT_RUN))

    def test_an_overrun_is_noted_and_fails_nothing(self) -> None:
        every, progress = [Part(name, "true", budget=2) for name in ("quick", "slow", "new")], self.progress()
        for part, seconds in zip(every, (120, 150)):
            progress.store(part, Result(PASSED, seconds, "", fingerprint(self.root, part)))
        rows = [*map(progress.row, every), progress.total(every)]
        self.assertEqual(
            [(row["result"], row["minutes"], row["budget"], row["note"]) for row in rows],
            [(PASSED, 2, 2, ""), (PASSED, 2.5, 2, "over budget"), (NOT_RUN, "", 2, ""), ("2 of 3 timed", 4.5, 6, "")],
        )

    def test_a_result_of_ready_programs_counts_for_no_other_build(self) -> None:
        builds = [Programs()]
        for content in ("one", "another"):
            (self.root / "synod").write_text(content)
            builds.append(Programs.ready(self.root))
        for name in ("storm", "campaigns short"):
            lines = {named(gate_parts(ROOT, CHECKS.copy(), programs), name)[0].line for programs in builds}
            self.assertEqual(len(lines), len(builds))
        self.assertRaises(CannotTry, Programs.ready, self.root / "absent")


class Parts(unittest.TestCase):
    def setUp(self) -> None:
        self.gate = gate_parts(ROOT, CHECKS.copy(), Programs())
        self.searches = search_parts(ROOT, CHECKS.copy(), Programs())

    def test_the_budgets_of_the_gate_fit_into_three_hours(self) -> None:
        self.assertEqual([part.name for part in self.gate if part.budget <= 0], [])
        self.assertLessEqual(sum(part.budget for part in self.gate), 180)

    def test_a_check_that_the_gate_shortens_or_lacks_is_in_the_searches(self) -> None:
        lines = {part.line for part in self.searches}
        whole = [name for name in CHECKS if f"checks/run {name}" in lines]
        self.assertEqual(whole, ["endure", "new"])
        self.assertIn("checks/run storm", [part.line for part in self.gate])

    def test_every_mutant_is_tried_once(self) -> None:
        lists = [part.line.split()[-1] for part in self.gate + self.searches if " mutants " in part.line]
        tried = [ROOT / "mutants" / name for name in ",".join(lists).split(",")]
        patches = [patch for folder in tried for patch in folder.rglob("*.patch")]
        self.assertCountEqual(patches, (ROOT / "mutants").rglob("*.patch"))

    def test_an_older_release_is_not_run_beside_this_one(self) -> None:
        with self.assertRaisesRegex(CannotTry, "1.0.0 is older"):
            rolling_program(mock.Mock(), "1.0.0")
