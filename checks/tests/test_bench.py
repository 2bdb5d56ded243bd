"""What the benchmarks calculate from their measurements."""

import pathlib
import unittest
from unittest.mock import Mock

from benchmarks.figures import HEADLINE, TITLES, Figures, gateway, headline, spread
from benchmarks.hosts import busiest, shares
from benchmarks.table import PROTOCOLS, ROWS, Comparison
from harness.cluster import Bad


def sample(*moments: list[tuple[int, str, int]]) -> str:
    """What a host prints about a process and its threads, at two moments that are two seconds apart."""
    lines = ["100"]
    for uptime, tasks in zip((7.5, 9.5), moments):
        lines += ["", f"{uptime} 1.0"]
        lines += [f"{number} ({name}) S {'9 ' * 10}{ticks - 1} 1 9 9" for number, name, ticks in tasks]
    return "\n".join(lines)


def measured(changed: dict[str, float]) -> Figures:
    """A comparison in which synod equals etcd, except by these factors in some rows."""
    comparison = Comparison(Mock(), pathlib.Path(), seconds=1, warmup=1, turns=1, value_size=1)
    for title, load, figure in ROWS:
        for store in (*PROTOCOLS, "etcd"):
            rounds = {0: [{"process": (80, store), "thread": (20, f"{store}/log")}]}
            turn = comparison.measured.setdefault((store, load), rounds)[0][0]
            turn[figure] = 1000 * (1 if store == "etcd" else changed.get(title, 1))
    return {"medians": comparison.table()}


class Bounds(unittest.TestCase):
    def test_only_the_time_between_the_samples_counts_and_a_thread_may_be_new(self) -> None:
        before = [(1, "synod", 900), (1, "synod", 800), (2, "gone", 100)]
        after = [(1, "synod", 1000), (1, "synod", 820), (3, "a) (b", 50)]
        self.assertEqual(shares(sample(before, after)), (0.5, 0.25, "a) (b"))

    def test_the_busiest_thread_need_not_be_in_the_busiest_process(self) -> None:
        wide = sample([(1, "a", 10)], [(1, "a", 110), (1, "worker", 50), (2, "worker", 50)])
        narrow = sample([(3, "b", 10)], [(3, "b", 90), (3, "executor", 80)])
        found = busiest({"wide": wide, "narrow": narrow}, 1000)
        self.assertEqual(found, {"process": (500, "wide"), "thread": (400, "narrow/executor")})

    def test_a_server_that_has_ended_is_noticed(self) -> None:
        self.assertRaises(Bad, shares, sample([(1, "a", 10), (1, "a", 10)], []))


class Tables(unittest.TestCase):
    def test_the_manual_has_every_row(self) -> None:
        self.assertEqual(set(TITLES), {title for title, _, _ in ROWS})

    def test_a_ratio_comes_with_its_range(self) -> None:
        text = gateway(measured({"gateway, 1 x 1 puts (1/s)": 0.5}))
        self.assertIn("| 1 × 1 puts | 1,000/s | 500/s | 0.50 (0.50 to 0.50) |", text)

    def test_a_spread_has_the_median_and_both_extremes(self) -> None:
        self.assertEqual(spread([1234, 0.5, 20.4], "ms"), "20 ms (0.5 to 1,200)")

    def test_the_headline_ends_with_the_longest_time_or_the_lowest_rate(self) -> None:
        time, rate = "one put (ms)", "63 x 1 puts (1/s)"
        for factor, worst in ((0.5, time), (0.25, rate), (9, time)):
            self.assertIn(TITLES[worst], headline(measured({time: 3, rate: factor})).splitlines()[-1])

    def test_the_headline_has_no_row_twice(self) -> None:
        text = headline(measured({"gateway, 1 x 1 puts (1/s)": 0.5}))
        self.assertEqual(len(text.splitlines()), 2 + len(HEADLINE))
        self.assertIn("(the worst row of this benchmark) | 1,000/s | 500/s", text)
