"""What `checks/run deploy` decides without a tool."""

import pathlib
import subprocess
import types
import unittest

from deployment.files import known_metrics, names, unknown_names
from deployment.guest import steps

ROOT = pathlib.Path(__file__).resolve().parents[2]
KNOWN = known_metrics((ROOT / "docs/reference/metrics.md").read_text(encoding="utf-8"))


class Names(unittest.TestCase):
    def test_the_rules_and_the_dashboard_name_what_exists(self) -> None:
        names(types.SimpleNamespace(root=ROOT))

    def test_the_word_of_one_replica_leads_to_no_procedure_that_gives_up_data_or_blames_another(self) -> None:
        rules = (ROOT / "deploy/monitoring/alerts.yml").read_text(encoding="utf-8")
        of_replicas = rules.split("- name: synod-gateway")[0]
        for procedure in (
            "the-cluster-has-fallen-behind",
            "no-replica-has-the-state",
            "too-many-replicas-have-lost-their-logs",
            "a-replica-is-accused",
            "a-replica-gives-wrong-answers",
            "the-store-is-full",
        ):
            self.assertNotIn(f"#{procedure}", of_replicas)

    def test_a_query_must_name_a_metric_of_its_job_and_labels_of_that_metric(self) -> None:
        for query, complaint in (
            ('rate(synod_absent_total{job="synod-replica"}[5m])', "no metric"),
            ('synod_view{job="synod-gateway"}', "no metric"),
            ('synod_log_sync_seconds{job="synod-replica"}', "no metric"),
            ('synod_view{job="synod-replica", peer="clients"}', "no label peer"),
            ("1 + synod_view", "not selected"),
        ):
            self.assertIn(complaint, "".join(unknown_names(query, KNOWN)), query)


class Manual(unittest.TestCase):
    def test_the_switch_to_the_package_deletes_every_unit_that_was_installed_by_hand(self) -> None:
        commands = steps(types.SimpleNamespace(root=ROOT), "deploying.md", "Switch to the package")[2]
        # The shell only expands the names.
        removals = [line.replace("rm -f", "echo") for line in commands.splitlines() if line.startswith("rm -f ")]
        deleted = subprocess.check_output(["bash", "-c", "\n".join(removals)], text=True).split()
        for unit in (ROOT / "deploy").glob("synod-*"):
            for folder in ("/etc", "/usr/local/lib"):
                self.assertIn(f"{folder}/systemd/system/{unit.name}", deleted)
