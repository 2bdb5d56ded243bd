"""The comparison in the end finds what was lost and what is wrong, and replicas that differ are not taken for alike."""

import random
import unittest

from faults.endure import Faults
from harness.load import Book, judge, key, value


def line(position, number):
    return f"{key(position)}\t{value(position, number)}"


def book():
    """Three keys: two writes of the first acknowledged, one of the second and one more under way, none of the third."""
    book = Book(3)
    assert [book.issue() for _ in range(4)] == [(0, 1), (1, 1), (2, 1), None]
    assert (book.acknowledge(key(0)), book.issue()) == (1, (0, 2))
    assert (book.acknowledge(key(1)), book.acknowledge(key(0))) == (1, 2)
    assert book.issue() == (1, 2)
    return book


class Comparison(unittest.TestCase):
    def test_the_last_acknowledged_write_and_one_under_way_are_right(self):
        self.assertEqual(book().compare([line(0, 2), line(1, 1)]), (2, [], []))
        self.assertEqual(book().compare([line(0, 2), line(1, 2), line(2, 1)]), (2, [], []))

    def test_an_earlier_write_and_a_missing_key_are_lost(self):
        lost = ["load-0000000: write 2, it holds 1", "load-0000001: it is not there"]
        self.assertEqual(book().compare([line(0, 1)]), (0, lost, []))

    def test_what_was_never_written_is_wrong(self):
        wrong = [line(0, 3), f"{key(1)}\t{value(0, 1)}", line(3, 1), "else\tx", f"{key(2)}\t"]
        self.assertEqual(book().compare(wrong), (0, [], wrong))

    def test_only_what_is_under_way_can_be_acknowledged(self):
        for strange in (key(0), key(3), "load-1", ""):
            self.assertIsNone(book().acknowledge(strange))


class Convergence(unittest.TestCase):
    def judge(self, *states, size=4):
        names = ("sequence", "checkpoint", "digest")
        return judge({"replicas": [dict(zip(names, state)) for state in states]}, size)

    def test_equal_states_are_alike_and_whoever_is_behind_is_waited_for(self):
        same = [(130, 128, "ab")] * 4
        self.assertEqual(self.judge(*same), (128, "ab"))
        self.assertIsNone(self.judge(*same[1:], (129, 128, "ab")))
        self.assertIsNone(self.judge(*same[1:]))
        self.assertIsNone(self.judge(*same[1:], (127, 0, "00")))
        self.assertIsNone(self.judge(*[(5, 0, "00")] * 4), "no checkpoint, so nothing is compared")

    def test_two_states_at_one_checkpoint_are_never_waited_for(self):
        self.assertEqual(self.judge((130, 128, "ab"), (131, 128, "cd"), (1, 0, "00")), "apart")


class Victims(unittest.TestCase):
    def test_no_more_suffer_at_once_than_may_fail(self):
        for size, most in ((4, 1), (6, 1), (7, 2), (10, 3)):
            faults = Faults(random.Random(1), size, kill_all=False)
            self.assertEqual({len(faults.victims(0)) for _ in range(200)}, set(range(1, most + 1)))


if __name__ == "__main__":
    unittest.main()
