"""The gate counts a part only if the part has passed with the present commit."""

import contextlib
import io
import os
import pathlib
import signal
import tempfile
import unittest
from unittest import mock

from harness.cluster import CannotTry, output
from harness.releases import rolling_program
from releasing.parts import Part, Programs, gate_parts
from releasing.release import FAILED, NOT_RUN, PASSED, PENDING, Progress, Result, named, run_all, succeeds


class Resuming(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        output(["git", "init", self.root])
        (self.root / ".git/info").mkdir(exist_ok=True)
        (self.root / ".git/info/exclude").write_text("ran\ntarget\n")
        self.commit("crates/a/src/lib.rs")

    def commit(self, name, text="text"):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)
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
        self.assertEqual(list(outcomes), [PASSED, FAILED, PENDING, PENDING])

    def test_runs_that_overlap_keep_the_results_of_each_other(self):
        for name, progress in {"first": self.progress(), "second": self.progress()}.items():
            progress.run(Part(name, "true"))
        self.assertEqual(list(self.progress().results), ["first", "second"])

    def test_the_background_begins_after_the_earlier_parts_and_runs_beside_the_later_ones(self):
        # Either end of a pipe waits for the other, so these parts pass only if they run at the same time.
        every = [
            Part("first", "mkfifo target/pipe"),
            Part("reads", "timeout 60 cp target/pipe ran && nice >> ran", in_background=True),
            Part("fails", "false", in_background=True),
            Part("writes", "timeout 60 sh -c 'echo met > target/pipe'"),
        ]
        progress = self.progress()
        progress.run_in_lanes(every)
        self.assertEqual(list(map(progress.outcome, every)), [PASSED, PASSED, FAILED, PASSED])
        self.assertEqual((self.root / "ran").read_text(), f"met\n{min(19, os.nice(0) + 19)}\n")

    def test_an_error_in_the_foreground_ends_the_part_in_the_background(self):
        self.addCleanup(signal.signal, signal.SIGTERM, signal.signal(signal.SIGTERM, signal.default_int_handler))
        every = [
            Part("first", "mkfifo target/pipe"),
            Part("endless", "echo $$ > target/pipe; exec timeout 60 tail -f /dev/null", in_background=True),
            Part("edits", "timeout 60 cp target/pipe ran; echo >> crates/a/src/lib.rs"),
        ]
        progress = self.progress()
        self.assertRaises(CannotTry, progress.run_in_lanes, every)
        self.assertRaises(ProcessLookupError, os.kill, int((self.root / "ran").read_text()), 0)
        self.assertEqual(progress.outcome(every[1]), PENDING)

    def test_a_whole_name_chooses_one_part(self):
        every = [Part("memory", "true"), Part("memory-limit", "true")]
        self.assertEqual([named(every, name) for name in ("memory", "mem")], [every[:1], every])
        self.assertRaises(CannotTry, named, every, "disk")
        self.assertRaises(CannotTry, named, every, "")

    def test_a_result_counts_for_no_other_commit(self):
        part = Part("fuzz", "true")
        self.progress().run(part)
        self.commit("README.md")
        self.assertEqual(self.progress().outcome(part), PENDING)

    def test_a_part_that_has_done_nothing_fails(self):
        for line, outcome in (("echo 1 passed", PASSED), ("echo 0 passed # 1 passed", FAILED)):
            part = Part("test", line, says="1 passed")
            self.progress().run(part)
            self.assertEqual(self.progress().outcome(part), outcome)

    def test_code_that_changes_meanwhile_has_not_passed(self):
        progress = self.progress()
        with self.assertRaisesRegex(CannotTry, "lib.rs"):
            progress.run(Part("edits", "echo >> crates/a/src/lib.rs"))
        self.commit("crates/a/src/lib.rs", "another text")
        with self.assertRaisesRegex(CannotTry, "the commit has changed"):
            progress.run(Part("late", "true"))
        self.assertEqual(self.progress().results, {})

    def test_a_part_that_hangs_fails(self):
        self.assertFalse(succeeds(self.root, "tail -f /dev/null", self.root / "log", seconds_max=0))

    def test_damaged_results_are_refused(self):
        file = self.progress().file
        for text in ("{", "[]", '{"ci": {"outcome": "passed"}}'):
            file.write_text(text)
            self.assertRaises(CannotTry, self.progress)

    def test_the_named_parts_have_to_pass_unless_they_need_a_network_and_lack_it(self) -> None:
        offline = "echo Could not resolve host; exit 1"
        every = [
            Part("offline", offline, needs_network=True),
            Part("local", offline),
            Part("vulnerable", "exit 1", needs_network=True),
            Part("good", "true"),
        ]
        for only, fails in {"offline,good": False, "local": True, "vulnerable": True, None: True}.items():
            run = mock.Mock(root=self.root, protocol="speculative-pbft", encrypts=False, folder=None)
            run.report, run.failures = {}, []
            run_all(run, lambda programs: every, only, "target", table=False)
            self.assertEqual(bool(run.failures), fails, only)
        self.assertEqual(
            [row["result"] for row in run.report["parts"]], [NOT_RUN, FAILED, FAILED, PASSED, "1 of 4 passed"]
        )
        self.assertEqual(run.report["still to run with a network"], ["offline"])

    def test_an_overrun_is_noted_and_fails_nothing(self) -> None:
        every, progress = [Part(name, "true", budget=2) for name in ("quick", "slow", "new")], self.progress()
        for part, seconds in zip(every, (120, 150)):
            progress.store(part, Result(PASSED, seconds, progress.commit, part.line))
        rows = [*map(progress.row, every), progress.total(every)]
        self.assertEqual(
            [(row["result"], row["minutes"], row["budget"], row["note"]) for row in rows],
            [(PASSED, 2, 2, ""), (PASSED, 2.5, 2, "over budget"), (PENDING, "", 2, ""), ("2 of 3 passed", 4.5, 6, "")],
        )

    def test_a_result_of_ready_programs_counts_for_no_other_build(self) -> None:
        builds = [Programs()]
        for content in ("one", "another"):
            (self.root / "synod").write_text(content)
            builds.append(Programs.ready(self.root))
        for name in ("storm", "campaigns"):
            lines = {named(gate_parts(programs), name)[0].line for programs in builds}
            self.assertEqual(len(lines), len(builds))
        self.assertRaises(CannotTry, Programs.ready, self.root / "absent")

    def test_an_older_release_is_not_run_beside_this_one(self) -> None:
        with self.assertRaisesRegex(CannotTry, "1.0.0 is older"):
            rolling_program(mock.Mock(), "1.0.0")
