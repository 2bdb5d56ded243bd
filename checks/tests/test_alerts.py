"""The table of alerts in the manual."""

import pathlib
import unittest

from harness.cluster import Bad
from pages.reference import RULES, alerts

ROOT = pathlib.Path(__file__).resolve().parents[2]
RULE = """
      - alert: SynodExample
        expr: up == 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} is down.'
          description: >-
            Start
            it.
          runbook: docs/operating/failures.md#check-the-cluster
"""


class Alerts(unittest.TestCase):
    def test_a_row_has_the_severity_the_meaning_and_the_procedure(self) -> None:
        self.assertEqual(
            alerts(ROOT, RULE).splitlines()[2],
            "| `SynodExample` | critical | `INSTANCE` is down. Start it. "
            "| [Check the cluster](../operating/failures.md#check-the-cluster) |",
        )

    def test_an_incomplete_rule_is_refused_and_borrows_nothing_from_the_next(self) -> None:
        for word in ("severity", "summary", "runbook", "check-the-cluster"):
            with self.subTest(word), self.assertRaises(Bad):
                alerts(ROOT, RULE.replace(word, "other") + RULE)

    def test_the_page_has_the_shipped_rules(self) -> None:
        table = alerts(ROOT, (ROOT / RULES).read_text(encoding="utf-8"))
        self.assertIn(table, (ROOT / "docs/reference/alerts.md").read_text(encoding="utf-8"))
