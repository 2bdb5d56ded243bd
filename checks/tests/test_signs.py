"""How `checks/run signs` reads and judges what an operator sees."""

import pathlib
import unittest

from faults import signs
from faults.signs import Kind, Outcome, Sign, complaints, promises, signs_in_metrics, signs_in_status

ROOT = pathlib.Path(__file__).resolve().parents[2]


class Reading(unittest.TestCase):
    def test_the_manual_has_promises_and_lists_every_attack_that_has_a_position(self) -> None:
        promised = promises((ROOT / signs.MANUAL).read_text(encoding="utf-8"))
        self.assertEqual(promised["double-commit"], Outcome.PROVED)
        self.assertEqual(promised["lying-replies"], Outcome.SUSPECTED)
        self.assertEqual(promised["schedule"], Outcome.NOTHING)
        self.assertLessEqual({*signs.AT_A_BACKUP, *signs.IN_A_VIEW_CHANGE}, set(promised))

    def test_a_counter_is_a_sign_only_if_it_blames_a_replica(self) -> None:
        metrics = (
            'synod_gateway_wrong_answers_total{replica="0"} 0\n'
            'synod_gateway_wrong_answers_total{replica="3"} 2\n'
            'synod_frames_refused_total{peer="replica-1",reason="foreign"} 1\n'
            'synod_frames_refused_total{peer="replica-2",reason="malformed"} 1\n'
            'synod_frames_refused_total{peer="clients",reason="malformed"} 1\n'
            'synod_frames_sent_total{peer="replica-0"} 9\n'
        )
        self.assertEqual(set(signs_in_metrics(metrics)), {Sign(3, Kind.LIES_TO_GATEWAY), Sign(2, Kind.BAD_FRAMES)})

    def test_neither_a_planned_handover_nor_a_single_accuser_is_a_sign(self) -> None:
        normal = {"state": "normal", "takes_part": True, "lag": 0, "wrong_answers": 0, "accused_by": [1]}
        status = {"view": 2, "proved_faulty": [], "replicas": [normal | {"replica": it} for it in range(4)]}
        self.assertEqual(set(signs_in_status(status, first_view=1)), {Sign(1, Kind.REPLACED)})


class Judging(unittest.TestCase):
    def test_a_correct_replica_may_lose_its_view_to_a_liar_but_is_never_shown_as_faulty(self) -> None:
        self.assertFalse(list(complaints({Sign(0, Kind.REPLACED)}, 3, Outcome.NOTHING)))
        for kind in (Kind.EVIDENCE, Kind.ACCUSED, Kind.LIES_TO_STATUS, Kind.LIES_TO_GATEWAY, Kind.BAD_FRAMES):
            self.assertTrue(list(complaints({Sign(0, kind)}, 3, Outcome.NOTHING)), kind)

    def test_a_cluster_without_an_attack_may_show_no_sign(self) -> None:
        for kind in Kind:
            self.assertTrue(list(complaints({Sign(0, kind)}, None, Outcome.NOTHING)), kind)

    def test_an_attack_may_show_more_than_is_promised_but_not_less(self) -> None:
        self.assertFalse(list(complaints({Sign(3, Kind.EVIDENCE)}, 3, Outcome.SUSPECTED)))
        self.assertTrue(list(complaints({Sign(3, Kind.REPLACED)}, 3, Outcome.PROVED)))
        self.assertTrue(list(complaints({Sign(0, Kind.REPLACED)}, 3, Outcome.SUSPECTED)))
