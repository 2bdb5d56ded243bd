"""Traces of a log that keeps the order are good, and each way of breaking it is found."""

import unittest

from faults.durability import Checker
from harness.cluster import Bad

SEGMENT, NEXT = "/c/data/log-00000000000000000001", "/c/data/log-00000000000000000002"
SPARE = "/c/data/log-spare-00000000000000000000"
SYNC_FOLDER = "7 1.1 fsync(4</c/data>) = 0"
SEND = r'1 1.1 sendto(12<socket:[33]>, "\27\3"..., 100, MSG_NOSIGNAL, NULL, 0) = 100'


def mark(thread, kind, position):
    return rf'{thread} 1.1 write(2</c/replica-0.log>, "2026 TRACE {kind} position={position}\n", 50) = 50'


def append(position):
    return mark(7, "append", position)


def leaves(position):
    return mark(1, "leaves", position)


def write(path, offset=4096):
    return rf'7 1.1 pwrite64(9<{path}>, "\1, 4) = 7\2"..., 4096, {offset}) = 4096'


def sync(path):
    return f"7 1.1 fdatasync(9<{path}>) = 0"


def rename(old, new):
    return f'7 1.1 rename("{old}", "{new}") = 0'


# A group of two commands, then one alone, and what each allows to leave.
GOOD = [
    leaves(0),
    append(1),
    append(2),
    write(SEGMENT),
    sync(SEGMENT),
    mark(7, "durable", 2),
    leaves(1),
    leaves(2),
    SEND,
]
GOOD += [append(3), write(SEGMENT, 8192), sync(SEGMENT), leaves(3)]
# The log goes on in a segment made of a spare.
NEXT_SEGMENT = [append(1), write(SPARE, 0), sync(SPARE), rename(SPARE, NEXT), SYNC_FOLDER, write(NEXT), sync(NEXT)]
NEXT_SEGMENT += [leaves(1), SEND]
# The log is replaced, which leaves a spare; then another one is made.
REPLACED = [
    append(1),
    mark(7, "replace", 2),
    write(SPARE, 0),
    write(SPARE),
    sync(SPARE),
    rename(SPARE, NEXT),
    SYNC_FOLDER,
]
REPLACED += [rename(SEGMENT, SPARE), leaves(2), write("/c/data/log-spare-01"), leaves(2), SEND]


def changed(lines, index, *others):
    """The lines with one of them replaced."""
    return [*lines[:index], *others, *lines[index + 1 :]]


class Durability(unittest.TestCase):
    def assert_violation(self, lines, why):
        checker = Checker(lines)
        self.assertGreater(len(checker.violations), 0)
        self.assertIn(why, checker.violations[0])

    def test_what_is_synced_before_it_leaves_is_good(self):
        for lines in (GOOD, NEXT_SEGMENT, REPLACED):
            checker = Checker(lines)
            self.assertTrue(checker.is_good(), checker.violations)
        checker = Checker(GOOD)
        self.assertEqual((checker.commands, checker.syncs, checker.left, checker.sends), (3, 2, 3, 1))

    def test_a_message_that_leaves_before_its_sync_is_a_violation(self):
        self.assert_violation(
            changed(GOOD, 4), "position 2 is said to be durable, but what was written to /c/data/log-"
        )
        self.assert_violation(changed(GOOD, 11), "position 3 is needed by something that leaves")
        begin, end = f"7 1.1 fdatasync(9<{SEGMENT}> <unfinished ...>", "7 1.1 <... fdatasync resumed>) = 0"
        self.assert_violation([append(1), write(SEGMENT), begin, leaves(1), end, SEND], "was not synced")
        self.assertTrue(Checker([append(1), write(SEGMENT), begin, end, leaves(1), SEND]).is_good())

    def test_a_sync_that_covers_something_else_is_none(self):
        self.assert_violation(changed(GOOD, 11, sync(SPARE)), "was not synced")
        self.assert_violation(
            changed(GOOD, 11, sync(SEGMENT).replace("= 0", "= -1 EIO (Input/output error)")), "was not synced"
        )
        begin, end = f"8 1.1 fdatasync(9<{SEGMENT}> <unfinished ...>", "8 1.1 <... fdatasync resumed>) = 0"
        self.assert_violation([append(1), begin, write(SEGMENT), end, leaves(1)], "was not synced")
        earlier = [append(1), write(SEGMENT), append(2), write(NEXT), sync(NEXT), leaves(2)]
        self.assert_violation(earlier, "what was written to /c/data/log-00000000000000000001 was not synced")

    def test_what_was_not_written_is_a_violation(self):
        nothing = "the log file has no record for position 3"
        self.assert_violation(changed(GOOD, 10), nothing)
        self.assert_violation(changed(GOOD, 10, write(SEGMENT, 0)), nothing)
        self.assert_violation(changed(GOOD, 10, write(SEGMENT).replace("= 4096", "= 512")), nothing)
        self.assert_violation([append(1), leaves(2)], "the log was never given it")

    def test_a_segment_needs_its_name_and_its_records_synced(self):
        self.assert_violation(changed(NEXT_SEGMENT, 4), "a new name in /c/data was not synced since")
        self.assert_violation(changed(NEXT_SEGMENT, 5), "the log file has no record for position 1")
        self.assert_violation(changed(NEXT_SEGMENT, 6), "was not synced since")
        self.assert_violation(changed(REPLACED, 3), "the log file has no record for position 1")
        self.assert_violation(changed(REPLACED, 4), "was not synced since")
        self.assert_violation(changed(REPLACED, 5), "the log file has no record for position 1")
        self.assert_violation(changed(REPLACED, 6), "a new name in /c/data was not synced since")

    def test_a_trace_that_shows_nothing_or_is_not_understood_is_not_good(self):
        self.assertFalse(Checker([]).is_good())
        self.assertFalse(Checker(line for line in GOOD if "leaves" not in line).is_good())
        self.assertFalse(Checker(line for line in GOOD if "sendto" not in line).is_good())
        strange = [[append(2)], [append(1), mark(8, "append", 2)], ["7 1.1 fdatasync(9) = 0"], ["7 1.1 fsync(9</x>)"]]
        strange += [
            ['7 1.1 pwrite64(9</x>, "", many, 0) = 4'],
            [leaves("x")],
            [leaves(r"1\n2026 TRACE leaves position=2")],
        ]
        for lines in strange:
            with self.assertRaises(Bad, msg=lines):
                Checker(lines)


if __name__ == "__main__":
    unittest.main()
