#!/usr/bin/env python3
"""Tests that the history and log checks detect each kind of fault and accept correct input."""

import pathlib
import struct
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from harness import history, log_files
from harness.process import Failure

GOOD = """acked 0 0 p-0 10 20
read 0 0 p-0
committed 0 1
acked 0 1 p-2 20 40
acked 1 0 p-1 15 900040
read 1 0 p-1
read 0 1 p-2
committed 0 2
refused p-3 timed out
drained 4
ended"""
LOGS = {0: [(0, "p-0"), (1, "p-2")], 1: [(0, "p-1")]}


class _Ended:
    def __init__(self, text):
        self.lines = text.splitlines()


def stream(text, idempotent=True):
    found = history.Stream.__new__(history.Stream)
    found.name, found.topic, found.partitions, found.group, found.idempotent = "p", "t", 2, "g", idempotent
    found.child = _Ended(text)
    return found


class HistoryTest(unittest.TestCase):
    def fails(self, why, text=GOOD, logs=None, **options):
        with self.assertRaisesRegex(Failure, why):
            history.check_history([stream(text, **options)], logs or LOGS)

    def test_good_history_is_accepted(self):
        history.check_history([stream(GOOD)], LOGS)
        history.check_history([stream(GOOD)], {**LOGS, 1: [(0, "p-1")]})

    def test_lost_record_is_detected(self):
        self.fails(
            "1 of 3 acknowledged records are missing from their offsets",
            logs={0: [(0, "p-0")], 1: [(0, "p-1")]},
        )

    def test_lost_without_an_offset(self):
        text = GOOD.replace("acked 0 1 p-2", "acked 0 -1 p-2")
        history.check_history([stream(text)], LOGS)
        self.fails(
            "1 of 3 acknowledged records are missing from their offsets",
            text,
            {0: [(0, "p-0"), (1, "p-3")], 1: [(0, "p-1")]},
        )

    def test_another_in_its_place(self):
        self.fails("acknowledged records are missing", logs={0: [(0, "p-0"), (1, "p-3")], 1: [(0, "p-1")]})

    def test_doubled_record_is_detected(self):
        doubled = {0: [(0, "p-0"), (1, "p-2"), (2, "p-2")], 1: [(0, "p-1")]}
        text = GOOD.replace("committed 0 2", "read 0 2 p-2\ncommitted 0 3")
        self.fails("2 at offset 2 of partition 0 comes after 2", text, doubled)
        history.check_history([stream(text, idempotent=False)], doubled)
        history.check_history([stream(text)], doubled, {"p"})

    def test_out_of_order_record_is_detected(self):
        self.fails(
            "0 at offset 1 of partition 0 comes after 2",
            GOOD.replace("acked 0 0 p-0 10 20\n", "").replace("acked 0 1 p-2 20 40\n", ""),
            {0: [(0, "p-2"), (1, "p-0")], 1: [(0, "p-1")]},
        )

    def test_unsent_record_is_detected(self):
        self.fails(
            "p-4 at .* was never sent",
            GOOD.replace("ended", "read 1 1 p-4\nended"),
            {**LOGS, 1: [(0, "p-1"), (1, "p-4")]},
        )
        self.fails(
            "q-0 at .* was never sent",
            GOOD.replace("ended", "read 1 1 q-0\nended"),
            {**LOGS, 1: [(0, "p-1"), (1, "q-0")]},
        )

    def test_hole_in_the_offsets(self):
        self.fails("offsets of partition 0", logs={**LOGS, 0: [(0, "p-0"), (2, "p-2")]})

    def test_read_what_is_not_there(self):
        self.fails("read p-3 in partition 1 at 1", GOOD.replace("ended", "read 1 1 p-3\nended"))

    def test_skipped_record_is_detected(self):
        self.fails("was read up to 0, then at 1", GOOD.replace("read 0 0 p-0\n", ""))
        self.fails("the offsets that the consumer reached", GOOD.replace("read 0 1 p-2\ncommitted 0 2\n", ""))

    def test_reset_of_a_consumer_is_detected(self):
        self.fails("was committed at 2, then read again at 0", GOOD.replace("ended", "read 0 0 p-0\nended"))
        self.fails("went from 2 back to 1", GOOD.replace("ended", "committed 0 1\nended"))

    def test_uncommitted_comes_again(self):
        history.check_history([stream(GOOD.replace("read 1 0 p-1", "read 1 0 p-1\nread 1 0 p-1"))], LOGS)

    def test_gap_between_acknowledgements_is_measured(self):
        acks = stream(GOOD).acks()
        self.assertEqual(900.0, history.longest_gap_ms(acks))
        self.assertEqual(0, history.longest_gap_ms(acks, 1_000_000))

    def test_counts_events_by_partition(self):
        found = stream(GOOD)
        found._seen, found._counts = 0, history.collections.Counter()
        self.assertEqual((3, 2, 1), (found.count("acked"), found.count("acked", 0), found.count("acked", 1)))


def batch(base, count, payload=b"x" * 20):
    header = struct.pack(">qiibIhi", base, 49 + len(payload), 0, 2, 0, 0, count - 1) + bytes(
        8 + 8 + 8 + 2 + 4 + 4
    )
    return header + payload


class LogFilesTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def replica(self, name, **segments):
        path = self.directory / name
        path.mkdir()
        for segment, data in segments.items():
            (path / f"{int(segment[1:]):020}.log").write_bytes(data)
        return path

    def test_equal_whatever_the_segments(self):
        one = self.replica("one", _0=batch(0, 3) + batch(3, 2), _5=batch(5, 1))
        two = self.replica("two", _0=batch(0, 3), _3=batch(3, 2) + batch(5, 1) + b"torn")
        self.assertEqual(3 * 81, log_files.check_equal_below({"one": one, "two": two}, 6, "t-0"))

    def test_above_the_high_watermark_they_may_differ(self):
        one = self.replica("one", _0=batch(0, 3) + batch(3, 2, b"a" * 20))
        two = self.replica("two", _0=batch(0, 3) + batch(3, 2, b"b" * 20))
        self.assertEqual(81, log_files.check_equal_below({"one": one, "two": two}, 3, "t-0"))
        with self.assertRaisesRegex(Failure, "the batch at offset 3 on one differs from that at 3 on two"):
            log_files.check_equal_below({"one": one, "two": two}, 5, "t-0")

    def test_short_replica_is_detected(self):
        one = self.replica("one", _0=batch(0, 3) + batch(3, 2))
        two = self.replica("two", _0=batch(0, 3))
        with self.assertRaisesRegex(Failure, "the log of two ends at 3, the high watermark is 5"):
            log_files.check_equal_below({"one": one, "two": two}, 5, "t-0")

    def test_replica_may_begin_later(self):
        one = self.replica("one", _0=batch(0, 3) + batch(3, 2))
        two = self.replica("two", _3=batch(3, 2))
        self.assertEqual(81, log_files.check_equal_below({"one": one, "two": two}, 5, "t-0"))


if __name__ == "__main__":
    unittest.main()
