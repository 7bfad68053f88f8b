#!/usr/bin/env python3
"""Checks that the CRDs accept, with the same defaults, every resource that the CRDs in released/ accepted."""

import copy
import json
import re
import unittest

from crd_schemas import CURRENT, HERE, nodes, read_schemas

# The test cannot judge a new CEL rule or pattern. List it here once you have made sure that it refuses
# nothing that was valid, for example because it only concerns a new field.
REVIEWED = {
    "has(self.cluster) || !has(self.preserveKeyOrder)",
    # These are weaker forms of earlier rules, for an authentication that is disabled and has no type.
    "has(self.tls) || !has(self.authentication) || !has(self.authentication.type) || "
    "self.authentication.type != 'TLS'",
    "has(self.tls) || !has(self.authentication) || !has(self.authentication.type) || "
    "!(self.authentication.type in ['TLS', 'Plain'])",
    "!has(self.zones) || has(self.topologyKey)",
    "has(self.tcpRoutes) != has(self.tlsRoutes)",  # tcpRoutes was required.
    # These are earlier rules that now spell out the defaults of a listener.
    "self.all(l, self.exists_one(m, (has(m.port) ? m.port : 9092) == (has(l.port) ? l.port : 9092)))",
    "self.exists(l, !has(l.type) || l.type in ['Internal', 'internal'])",
    "!has(self.nodePort) || (has(self.type) && self.type == 'NodePort')",
}
# The operator now chooses these values. A stored resource keeps the earlier default.
REMOVED_DEFAULTS = {"spec.balance.maxMovesInFlight"}


def _add_defaults_in_lists(schema):
    """Adds the defaults that only the decoder supplies, as the generated reference states them."""
    reference = (HERE.parents[1] / "docs/crd-reference.md").read_text()
    stated = dict(re.findall(r"(?m)^\| `(\S+)` \|[^|]*\| `(.*?)` \|", reference))
    for path, field in nodes(schema):
        # The reference lists the fields of this shape only once.
        text = stated.get(path.replace("volumes[].autoGrow", "autoGrow"))
        if "[]" in path and text is not None:
            field["default"] = text if field.get("type") == "string" else json.loads(text)
    return schema


def _rules(validations):
    """Returns the rules without the exemption of a disabled protection, which only weakens a rule."""
    exempted = re.compile(r"^\(has\(self\.enabled\) && !self\.enabled\) \|\| \((.*)\)$")
    return {exempted.sub(r"\1", validation["rule"]) for validation in validations or []}


def _required_as_rules(schema):
    """Returns the rules that are equivalent to the keyword `required`, as a protection states it."""
    return [{"rule": f"has(self.{name})"} for name in schema.get("required", [])]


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
            if keyword == "default" and path in REMOVED_DEFAULTS and keyword not in new:
                continue
            before = old.get(keyword)
            if keyword == "x-kubernetes-validations":
                before = (before or []) + _required_as_rules(old)
            if not _is_compatible(keyword, before, new.get(keyword)):
                yield f"{keyword} of {path} changed from {old.get(keyword)} to {new.get(keyword)}"
        if old.get("x-kubernetes-preserve-unknown-fields"):
            for name in sorted(new.get("properties", {}).keys() - old.get("properties", {}).keys()):
                yield f"{path}.{name} could have any value, and now has a schema"


class CrdCompatibilityTest(unittest.TestCase):
    maxDiff = None

    def test_released_resources_stay_valid(self):
        current = {kind: _add_defaults_in_lists(schema) for kind, schema in read_schemas(CURRENT).items()}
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
