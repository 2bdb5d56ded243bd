"""What `checks/run bench-features` decides without a cluster."""

import itertools
import unittest
from unittest.mock import Mock

from benchmarks.features import CELL_SECONDS, SAMPLES_MAX, SAMPLES_MIN, Cell, Column, Side, cells, medians, tables
from benchmarks.trials import FEATURES, Trial
from harness.cluster import Bad

SIZES = {"bytes": (1, 1000), "keys": (2,), "puts": (3,), "": (0,)}


def side(*operations: str) -> Side:
    """An interface that has these operations."""
    return Side(Mock(), Mock(has=operations.__contains__))


class Matrix(unittest.TestCase):
    def test_an_interface_has_only_the_cells_of_its_operations(self) -> None:
        columns = [Column("a", side("put", "login")), Column("b", side("put"), encrypts=True)]
        titles = [cell.title() for cell in cells(columns, SIZES | {"bytes": (1,)}, "")]
        self.assertEqual(titles, ["put 1 bytes a", "put 1 bytes b", "encrypted put 1 bytes b", "login a"])

    def test_the_filter_reaches_across_the_columns(self) -> None:
        titles = [cell.title() for cell in cells([Column("a", side("get"))], SIZES, "again 1,000 bytes a")]
        self.assertEqual(titles, ["get again 1,000 bytes a"])

    def test_etcd_is_timed_only_where_it_has_the_feature(self) -> None:
        column = Column("a", side("put", "prove"), side("put"), encrypts=True)
        sides = {cell.feature.name: len(cell.sides()) for cell in cells([column], SIZES, "")}
        self.assertEqual(sides, {"put": 2, "proof, make": 1, "encrypted put": 1})

    def test_the_worst_ratio_and_the_longest_time_come_first(self) -> None:
        times = {"slow": [8.0, 4.0], "brief": [0.001], "behind": [0.003, 0.001], "long": [9.0]}
        report = tables([(Cell(FEATURES[0], 1, Column(name, side())), seconds) for name, seconds in times.items()])
        self.assertEqual([(it["interface"], it["ratio"]) for it in report["beside etcd"]], [("behind", 3), ("slow", 2)])
        self.assertEqual([it["interface"] for it in report["synod alone"]], ["long", "brief"])


class Samples(unittest.TestCase):
    def test_the_trials_take_turns_and_the_first_turn_does_not_count(self) -> None:
        trial = Mock(side_effect=[99, 99, 1, 10, 3, 30, 2, 20])
        self.assertEqual(medians([trial, trial], itertools.count(step=CELL_SECONDS).__next__), [2, 20])
        self.assertEqual(trial.call_count, 2 * (1 + SAMPLES_MIN))

    def test_a_fast_trial_has_a_bounded_number_of_samples(self) -> None:
        trial = Mock(return_value=1)
        medians([trial], lambda: 0)
        self.assertEqual(trial.call_count, 1 + SAMPLES_MAX)

    def test_a_call_with_another_amount_has_no_time(self) -> None:
        trial = Trial(Mock(), Mock(time=lambda _: (0.5, 7)), "list", size=7)
        self.assertEqual(trial.time(7), 0.5)
        self.assertEqual(trial.time(range(5, 9)), 0.5)
        for expected in (6, 8, range(8, 9)):
            self.assertRaises(Bad, trial.time, expected)
