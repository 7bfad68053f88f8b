#!/usr/bin/env python3
"""Tests that the checks of a consumer group's history detect each kind of fault and accept correct input."""

import pathlib
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from harness import group_history
from harness.process import Failure

PARTITION = ("t", 0)
FIRST_OWNER = ["assigned 1000 t 0", "read 2000 t 0 0", "error 2500 any text", "revoked 3000 t 0"]
SECOND_OWNER = ["assigned 5000 t 0", "read 6000 t 0 1"]


def _events(first=FIRST_OWNER, second=SECOND_OWNER):
    return group_history.parse("b", second) + group_history.parse("a", first)


class GroupHistoryTest(unittest.TestCase):
    def test_accepts_a_handover(self):
        self.assertEqual({PARTITION: "b"}, group_history.owners(_events()))
        self.assertEqual([("a", "b", 2)], group_history.moves(_events()))
        group_history.check_reads(_events(), {PARTITION: 2}, allow_repeats=False)
        group_history.check_commits([(PARTITION, 1), (PARTITION, 1), (PARTITION, 2)], {PARTITION: 2})

    def test_detects_two_owners(self):
        self.assertRaisesRegex(Failure, "two owners", group_history.owners, _events(FIRST_OWNER[:2]))
        self.assertRaisesRegex(
            Failure, "whose owner is b", group_history.owners, _events([*FIRST_OWNER, "read 7000 t 0 1"])
        )

    def test_expelled_member_may_read_until_it_notices(self):
        expelled = [group_history.Event(3000, "a", group_history.EXPELLED)]
        lines = [*FIRST_OWNER[:2], "read 7000 t 0 1", "lost 8000 t 0"]
        self.assertEqual({PARTITION: "b"}, group_history.owners(_events(lines) + expelled))
        self.assertRaises(Failure, group_history.owners, _events([*lines, "read 9000 t 0 2"]) + expelled)

    def test_detects_skipped_repeated_and_unread_records(self):
        for offset, end, message in ((2, 3, "skipped"), (0, 1, "twice"), (1, 3, "has reached")):
            events = _events(second=[f"read 6000 t 0 {offset}"])
            self.assertRaisesRegex(
                Failure, message, group_history.check_reads, events, {PARTITION: end}, allow_repeats=False
            )

    def test_detects_commits_that_decrease_or_are_missing(self):
        self.assertRaisesRegex(
            Failure,
            "back to 1",
            group_history.check_commits,
            [(PARTITION, 2), (PARTITION, 1)],
            {PARTITION: 1},
        )
        self.assertRaisesRegex(Failure, "last committed", group_history.check_commits, [], {PARTITION: 1})


if __name__ == "__main__":
    unittest.main()
