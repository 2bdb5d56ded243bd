"""The check of a release counts a part only if the part has passed for the present code."""

import collections
import contextlib
import io
import pathlib
import tempfile
import unittest

from harness.cluster import CannotTry, output
from releasing.parts import Part, parts
from releasing.release import FAILED, NOT_RUN, OUTDATED, PASSED, Progress, fingerprint, named, succeeds

ROOT = pathlib.Path(__file__).resolve().parents[2]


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
        by_name = {part.name: part for part in parts(ROOT, collections.defaultdict(lambda: "faults", storm="faults"))}
        for crate, expected in {
            "library/kernel": ["mutants pbft", "storm"],
            "server/stores": ["mutants pbft", "storm"],
            "server/gateway": ["storm"],
            "laboratory/epochs": ["mutants pbft"],
        }.items():
            before = {name: fingerprint(self.root, by_name[name]) for name in ("mutants pbft", "storm")}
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

    def test_a_new_check_and_every_mutant_are_parts(self):
        lines = [part.line for part in parts(ROOT, collections.defaultdict(str, new="faults"))]
        self.assertIn("checks/run new", lines)
        tried = [ROOT / "mutants" / line.split()[-1] for line in lines if " mutants " in line]
        patches = [patch for folder in tried for patch in folder.rglob("*.patch")]
        self.assertCountEqual(patches, (ROOT / "mutants").rglob("*.patch"))
