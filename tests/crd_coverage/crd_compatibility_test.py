#!/usr/bin/env python3
"""Checks that the CRDs accept, with the same defaults, every resource that the CRDs in released/ accepted."""

import copy
import unittest

from crd_schemas import CURRENT, HERE, nodes, read_schemas

# The test cannot judge a new CEL rule or pattern. List it here once you have made sure that it refuses
# nothing that was valid, for example because it only concerns a new field.
REVIEWED = set()


def _rules(validations):
    return {validation["rule"] for validation in validations or []}


def _is_compatible(keyword, old, new):
    """Judges the change of one keyword. None stands for an absent keyword."""
    if old == new or keyword in ("description", "properties", "items"):
        return True
    if keyword == "additionalProperties":
        return old is not None
    if keyword == "required":
        return set(new or []) <= set(old or [])
    if keyword == "x-kubernetes-validations":
        return _rules(new) <= _rules(old) | REVIEWED
    if keyword == "pattern":
        return new is None or new in REVIEWED
    if keyword == "enum":
        return new is None or (old is not None and set(old) <= set(new))
    if keyword.startswith(("min", "max")):
        return new is None or (old is not None and (new < old if keyword.startswith("min") else new > old))
    return False


def incompatibilities(released, current):
    """Yields a sentence for each incompatible change between two schemas."""
    present = dict(nodes(current))
    for path, old in nodes(released):
        new = present.get(path)
        if new is None:
            yield f"{path} was removed"
            continue
        for keyword in sorted(old.keys() | new.keys()):
            if not _is_compatible(keyword, old.get(keyword), new.get(keyword)):
                yield f"{keyword} of {path} changed from {old.get(keyword)} to {new.get(keyword)}"
        if old.get("x-kubernetes-preserve-unknown-fields"):
            for name in sorted(new.get("properties", {}).keys() - old.get("properties", {}).keys()):
                yield f"{path}.{name} could have any value, and now has a schema"


class CrdCompatibilityTest(unittest.TestCase):
    maxDiff = None

    def test_released_resources_stay_valid(self):
        current = read_schemas(CURRENT)
        released = [
            (version.name, *entry)
            for version in (HERE / "released").iterdir()
            for entry in read_schemas(version).items()
        ]
        self.assertTrue(released)
        for version, kind, schema in released:
            with self.subTest(version=version, kind=kind):
                self.assertEqual(
                    [], list(incompatibilities(schema, current[kind])), "Add an optional field instead."
                )

    def test_changes_are_judged(self):
        schema = read_schemas(CURRENT)["Cluster"]
        for path, keyword, value, compatible in (
            ("spec.brokers", "maximum", 100000, True),
            ("spec.brokers", "maximum", 2, False),
            ("spec.brokers", "minimum", 2, False),
            ("spec.brokers", "type", "string", False),
            ("spec.brokers", "description", "", True),
            ("spec.paused", "default", True, False),
            ("spec.healing.mode", "enum", ["Auto", "Report", "Other"], True),
            ("spec.healing.mode", "enum", ["Auto"], False),
            ("spec.rack", "properties", {}, False),
            ("spec.rack", "required", ["topologyKey"], False),
            ("spec.image", "pattern", "^a", False),
            ("spec.listeners", "x-kubernetes-list-type", "atomic", False),
            ("spec.listeners", "x-kubernetes-validations", [], True),
            ("spec", "x-kubernetes-validations", [{"rule": "false"}], False),
        ):
            with self.subTest(path=path, keyword=keyword, value=value):
                changed = copy.deepcopy(schema)
                dict(nodes(changed))[path][keyword] = value
                self.assertEqual(compatible, not list(incompatibilities(schema, changed)))


if __name__ == "__main__":
    unittest.main()
