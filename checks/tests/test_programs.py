"""What `checks/run kubernetes` and `checks/run patroni` decide without a cluster."""

import pathlib
import unittest

from harness.cluster import Bad
from harness.manual import BACKGROUND, PORT, commands
from programs.kubernetes_api import differences

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"
A, B, C = (2, "a"), (5, "b"), (6, "c")


class Differences(unittest.TestCase):
    def test_an_object_may_exist_without_an_acknowledgement(self) -> None:
        self.assertEqual(differences([A, B, C], [A, C], [(1, [A, B, C])]), [])

    def test_an_acknowledged_object_must_exist_with_its_revision(self) -> None:
        for stored in ([A], [A, (6, "b")]):
            self.assertIn("lost", differences(stored, [A, B], [])[0])

    def test_a_watch_must_have_each_event_once_and_in_order(self) -> None:
        for seen in ([A, C], [B, C], [A, B, B, C], [A, C, B], [A, (3, "x"), B, C]):
            self.assertIn("the watch from 1", differences([A, B, C], [], [(1, seen)])[0])

    def test_a_watch_that_begins_anew_owes_only_later_events(self) -> None:
        self.assertEqual(differences([A, B, C], [], [(1, [A]), (4, []), (5, [C])]), [])


class Pages(unittest.TestCase):
    def test_a_command_may_have_several_lines(self) -> None:
        text = "## One\n```sh\na \\\n  b\ncat <<EOF\nc\n\nEOF\n```\ntext\n```sh\nd\n```\n## Two\n```sh\ne\n```\n"
        self.assertEqual(commands(text, "One"), ["a \\\n  b", "cat <<EOF\nc\n\nEOF", "d"])

    def test_a_heading_must_have_commands(self) -> None:
        self.assertRaises(Bad, commands, "## One\ntext\n## Two\n```sh\ne\n```\n", "One")

    def test_the_checks_know_each_process_and_port_of_their_pages(self) -> None:
        for name, heading in (
            ("etcd/kubernetes.md", "Start the control plane"),
            ("etcd/patroni.md", "Start two nodes"),
        ):
            text = (DOCS / name).read_text(encoding="utf-8")
            self.assertLessEqual({"7700", "2379"}, set(PORT.findall(text)))
            for command in [*commands(text, "Start the store"), *commands(text, heading), *commands(text, "Use it")]:
                self.assertEqual(command.endswith("&"), bool(BACKGROUND.fullmatch(command)), command)
