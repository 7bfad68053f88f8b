#!/usr/bin/env python3
"""Tests that the checker notices each kind of anomaly, and that the page of clients matches the results."""

import json
import math
import pathlib
import sys
import unittest

sys.dont_write_bytecode = True
sys.path[:0] = [str(pathlib.Path(__file__).resolve().parents[1] / path) for path in (".", "support")]
from clients import checker, expectations, libraries, operations, table  # noqa: E402

RECORDS = range(10, 20)  # The records 10 and 11 share a key, and so on. The lower ones belong to the warm-up.


def history(reads=RECORDS, **changes):
    """Returns a History in which record n is sent at the time n, and `reads` arrive a second later."""
    fields = {"sent": {n: n for n in RECORDS}, "acked": set(range(20)), "stored": set(range(20))}
    return checker.History(reads=[(n, n + 1) for n in reads], **fields | changes)


def without(number, numbers=RECORDS):
    return [n for n in numbers if n != number]


class ClientCheckerTest(unittest.TestCase):
    def assert_anomalies(self, expected, observed):
        self.assertEqual(expected, checker.excess(checker.count(observed)))

    def test_a_group_may_skip_the_warm_up(self):
        self.assert_anomalies({}, history())
        self.assert_anomalies({}, history(range(20)))

    def test_an_acknowledged_record_that_is_not_stored_is_lost_even_if_it_was_read(self):
        self.assert_anomalies({"lost": 1}, history(without(12), stored=set(without(12))))
        self.assert_anomalies({"lost": 1}, history(stored=set(without(12))))

    def test_a_stored_record_that_is_not_read_is_skipped(self):
        self.assert_anomalies({"skipped": 1}, history(without(12)))
        self.assert_anomalies({"skipped": 10}, history([]))

    def test_each_further_delivery_is_repeated_but_not_reordered(self):
        self.assert_anomalies({"repeated": 3}, history([*RECORDS, 12, 13, 12]))
        self.assert_anomalies({"repeated": 2}, history([8, 9, *RECORDS, 8, 9]))

    def test_only_records_of_one_key_can_be_reordered(self):
        self.assert_anomalies({"reordered": 1}, history([11, 10, *range(12, 20)]))
        self.assert_anomalies({}, history([12, 13, 10, 11, *range(14, 20)]))

    def test_a_send_without_an_acknowledgement_has_failed_whatever_became_of_its_record(self):
        acked = set(without(10))
        self.assert_anomalies({"failed": 1}, history(without(10), acked=acked, stored=acked))
        self.assert_anomalies({"failed": 1}, history([11, 10, *range(12, 20)], acked=acked))

    def test_the_second_group_is_checked_too(self):
        rereads = [(n, 1000) for n in (11, 10, 10, *range(12, 19))]
        self.assert_anomalies({"skipped": 1, "repeated": 1, "reordered": 1}, history(rereads=rereads))
        self.assert_anomalies({"skipped": 10}, history(rereads=[]))

    def test_exits_approvals_and_refusals_are_not_clean(self):
        for name in ("exits", "approvals", "refusals"):
            self.assert_anomalies({name: 1}, history(**{name: 1}))

    def test_the_pause_omits_only_the_downtime_that_it_overlaps(self):
        late = history(without(19))
        late.reads.append((19, 59))
        self.assert_anomalies({"pause_s": 40}, late)
        late.downtimes = [[0, 5], [15, 29], [100, math.inf]]
        self.assert_anomalies({"pause_s": 30}, late)

    def test_a_limit_excuses_only_its_own_figure(self):
        figures = {"lost": 1, "repeated": 5, "pause_s": 20}
        self.assertEqual({"lost": 1}, checker.excess(figures, {"repeated": 5, "pause_s": 20}))
        self.assertEqual({"repeated": 5}, checker.excess(figures, {"repeated": 4, "lost": 1}, patience=2))


class ClientTableTest(unittest.TestCase):
    def test_the_page_is_up_to_date(self):
        rendered = table.render(json.loads(table.RESULTS.read_text()))
        self.assertEqual(rendered, table.PAGE.read_text(), "Run tests/clients/table.py.")

    def test_each_published_cell_has_a_cause(self):
        self.assertFalse(table.UNEXPLAINED in table.PAGE.read_text(), "Fix the cell, or add an Expectation.")

    def test_expectations_name_existing_cells_and_figures(self):
        for each in expectations.ALL:
            self.assertLessEqual(set(each.operations.split()), set(operations.ALL))
            self.assertLessEqual(set(each.libraries.split()), {library.name for library in libraries.ALL})
            self.assertLessEqual(set(each.limits), set(checker.count(history())))


if __name__ == "__main__":
    unittest.main()
