#!/usr/bin/env python3
"""Tests the comparison with a release of Apache Kafka on small inputs, without its jars."""

import sys
import unittest

sys.dont_write_bytecode = True
import compare_release as release  # noqa: E402

schemas = release.compare_schemas
ID = {"name": "Id", "type": "int32", "versions": "0+"}
NAME = {"name": "Name", "type": "string", "versions": "0+"}


def messages(versions, *fields, kind="request"):
    spec = {"type": kind, "apiKey": 7, "name": "Ping", "validVersions": versions, "flexibleVersions": "0+"}
    return {"Ping": schemas.kafka_message({**spec, "fields": fields}, {}, "Ping.json")}


def differences(theirs, ours):
    return list(schemas.differences(theirs, ours))


class MessageComparisonTest(unittest.TestCase):
    def test_equal_messages_have_no_differences(self):
        self.assertEqual(differences(messages("0-1", ID), messages("0-1", ID)), [])

    def test_new_version_lists_only_what_changes(self):
        self.assertEqual(
            differences(messages("0-2", ID, {**NAME, "versions": "2+"}), messages("0-1", ID)),
            [
                "Ping: versions is 0-2 in Kafka, 0-1 in Dohle",
                'Ping.name: Dohle lacks it (type string, versions 2-2, default "")',
            ],
        )

    def test_field_that_ends_with_the_previous_version_is_listed(self):
        found = differences(messages("0-2", {**ID, "versions": "0-1"}), messages("0-1", ID))
        self.assertEqual([line.partition(":")[0] for line in found], ["Ping", "Ping.id"])

    def test_order_of_fields_is_compared(self):
        (line,) = differences(messages("0", ID, NAME), messages("0", NAME, ID))
        self.assertIn("the order of the fields", line)

    def test_new_record_is_listed_in_its_section(self):
        (line,) = release.message_differences(messages("0", ID, kind="group_value"), {})[
            "Coordinator records"
        ]
        self.assertIn("Ping: Dohle lacks it", line)


class TableComparisonTest(unittest.TestCase):
    ROWS = {
        "keys_topic": 'DOHLE_SETTING(a_ms, kLong, "1", kLow, kDynamic, Between("", "9"), kHonoured, kPlain,\n'
        ' "Text.", .synonyms = "log.a.ms")\n'
        'DOHLE_KEY(dohle_b, kInt, "1", kLow, kDynamic, Any(), kHonoured, kDohleOnly | kInternal, "Text.")\n',
        "keys_log": 'DOHLE_KEY(c, kString, kNull, kLow, kPerBroker, Any(), kHonoured, kStaticOnly, "C.")\n',
    }
    DUMP = (
        "TOPIC\ta.ms\tLONG\t2\tLOW\tdynamic\n"
        "BROKER\tlog.a.ms\tLONG\t1\tLOW\tread-only\n"
        "BROKER\tc\tSTRING\t<null>\tLOW\tper-broker\n"
        "GROUP\td\tINT\t0\tLOW\tdynamic\n"
    )

    def setUp(self):
        self.settings = release.parse_dumps(self.DUMP)[release.SETTINGS], release.parse_settings(self.ROWS)

    def test_lists_new_settings_defaults_and_modes(self):
        self.assertEqual(
            list(schemas.compare(*self.settings)),
            [
                "topic a.ms: default is 2 in Kafka, 1 in Dohle",
                "broker log.a.ms: mode is read-only in Kafka, cluster-wide in Dohle",
                "group d: Dohle lacks it (type INT, default 0, mode dynamic)",
            ],
        )

    def test_refused_change_is_known_only_if_the_page_names_it(self):
        for page, expected in {"It refuses `c`.": True, "It refuses `d`.": False}.items():
            self.assertEqual(
                [known for _, known in release.refused_changes(*self.settings, page)], [expected]
            )

    def test_unreadable_row_is_an_error(self):
        with self.assertRaises(release.Failure):
            release.parse_settings({"keys_log": "DOHLE_KEY(c, kString)\n"})

    def test_lists_new_levels_defaults_and_errors(self):
        theirs = release.parse_dumps(
            "FEATURE\tgroup.version\t0\t99\nDEFAULT\tgroup.version\t7\t99\n"
            "LEVEL\t99.0-IV0\t999\ttrue\nERROR\tNEW\t999\tfalse\nERROR\tNONE\t0\tfalse\n"
        )
        found = [
            line
            for title, ours in {
                release.LEVELS: release.dohle_levels(),
                release.ERRORS: release.dohle_errors(),
            }.items()
            for line in schemas.compare(theirs[title], ours)
            if not line.endswith("only Dohle has it")
        ]
        self.assertEqual(
            [line.partition(" in Kafka")[0] for line in found],
            [
                "group.version: range is 0-99",
                "group.version: default is 99 from metadata level 7",
                "99.0-IV0: Dohle lacks it (level 999, changes_metadata true)",
                "NEW: Dohle lacks it (code 999, retriable false)",
            ],
        )


if __name__ == "__main__":
    unittest.main()
