"""What `checks/run manual` and `checks/run reference` decide without a cluster."""

import pathlib
import unittest

from harness.cluster import Bad
from harness.machines import PAGES, Block, blocks, localize, sections
from pages.reference import Regions, Table, fill, metric_table, variables
from pages.tutorial import examples, shows

DOCS = pathlib.Path(__file__).resolve().parents[2] / "docs"


class Tutorial(unittest.TestCase):
    def test_output_belongs_to_the_commands_directly_above_it(self) -> None:
        text = "# T\n```sh\ninstall\n```\n## One\n```sh\na\n```\n\ntext\n\n```sh\nb\n```\n\n```text\nc\n```\n"
        self.assertEqual(examples(text), [("a\n", ""), ("b\n", "c\n")])

    def test_only_dots_and_gaps_may_differ(self) -> None:
        self.assertTrue(shows("revision …\nred\n", "revision   12\nred\n"))
        for printed in ("revision 12\nblue\n", "error\nrevision 12\nred\n", ""):
            self.assertFalse(shows("revision …\nred\n", printed))


class Procedures(unittest.TestCase):
    def test_a_block_knows_its_step_and_its_machine(self) -> None:
        text = "1. Look.\n2. Act.\n\n   ```sh\n   # On a client's machine\n   a\n   b\n   ```\n"
        self.assertEqual(blocks("H", text), [Block("H", 2, "a client's machine", ("a", "b"))])
        self.assertRaises(Bad, blocks, "H", "```sh\na\n```\n")

    def test_a_command_stays_in_the_folder_of_its_machine(self) -> None:
        self.assertEqual(localize("sudo -u synod ls /var/lib/synod/replica", {}), "ls var/lib/synod/replica")
        for command in ("ls /etc", "ls >/etc/a", "ls ../a", "sudo ls", "a; systemctl status", "curl 127.0.0.1:1/"):
            self.assertRaises(Bad, localize, command, {})

    def test_the_pages_have_only_such_commands(self) -> None:
        for name in PAGES:
            for heading, text in sections((DOCS / "operating" / name).read_text(encoding="utf-8")).items():
                for command in (command for block in blocks(heading, text) for command in block.commands):
                    if not command.startswith("systemctl "):
                        localize(command, {2379: 20_000, 7601: 20_001})


class Reference(unittest.TestCase):
    PAGE = "prose\n<!-- generated: keys -->\n| `a` | 1 | this \\| that |\n| `gone` | 1 | old |\n<!-- end -->\n"

    def test_explanations_are_kept_and_new_rows_need_one(self) -> None:
        regions: Regions = {"keys": Table(["Key", "Default", "Meaning"], [["`a`", "2"], ["`new`", "3"]])}
        text, unexplained = fill(self.PAGE, regions)
        self.assertIn("| `a` | 2 | this \\| that |\n| `new` | 3 |  |\n", text)
        self.assertNotIn("gone", text)
        self.assertEqual(unexplained, ["`new`"])
        self.assertEqual(fill(text, regions), (text, unexplained))

    def test_a_page_must_have_each_region(self) -> None:
        self.assertRaises(Bad, fill, self.PAGE, {"keys": "", "other": ""})

    def test_metrics_are_listed_without_values(self) -> None:
        text = '# HELP b Bs.\n# TYPE b counter\nb_total{peer="x"} 7\n# HELP a As.\n# TYPE a histogram\na{le="1"} 7\n'
        rows = metric_table(f"{text}# EOF\n").splitlines()[2:]
        self.assertEqual(rows, ["| `a` | histogram |  | As. |", "| `b_total` | counter | `peer` | Bs. |"])

    def test_a_variable_belongs_to_the_option_above_it(self) -> None:
        text = "Options:\n      --a\n          A\n\n      --b <B>\n          [env: B=]\n          [default: 1]\n"
        self.assertEqual([(row[0], *row[2:]) for row in variables({"synod": text})], [("`B`", "`--b`", "1")])
