#!/usr/bin/env python3
"""Checks that fields.txt names an existing scenario for every field of the CRDs. It runs no scenario."""

import ast
import unittest

from crd_schemas import CURRENT, HERE, ROOT, nodes, read_schemas


def needs_scenario(path, node):
    # The fields within Kubernetes' own types have no description. The schema names keys of spec.config only
    # to forbid them, and the template of the controllers has the same fields as that of the brokers.
    return (
        "description" in node
        and path.startswith(("spec.", "status."))
        and not path.startswith(("spec.config.", "spec.controllers.podTemplate."))
    )


def scenarios_of(suite):
    """Returns "SUITE:NAME" for every function test_NAME of a suite.

    It reads the source, so it does not need pytest.
    """
    trees = [ast.parse(source.read_text()) for source in (ROOT / "tests" / suite).rglob("test_*.py")]
    functions = {node.name for tree in trees for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)}
    return {f"{suite}:{name.removeprefix('test_')}" for name in functions if name.startswith("test_")}


def simulated_scenarios():
    """Returns "product:NAME" for every file NAME.txt of the simulated product."""
    return {f"product:{file.stem}" for file in (ROOT / "tests/product/scenarios").rglob("*.txt")}


def read_entries():
    """Returns a list of (kind, field, scenarios) from fields.txt."""
    entries, kind = [], None
    for line in (HERE / "fields.txt").read_text().splitlines():
        words = line.partition("#")[0].split()
        if words and words[0].startswith("["):
            kind = words[0].strip("[]")
        elif words:
            entries.append((kind, words[0], words[1:]))
    return entries


class CrdCoverageTest(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.fields = {
            (kind, path)
            for kind, schema in read_schemas(CURRENT).items()
            for path, node in nodes(schema)
            if needs_scenario(path, node)
        }
        self.entries = read_entries()

    def test_every_field_has_a_scenario(self):
        covered = {(kind, field) for kind, field, scenarios in self.entries if scenarios}
        self.assertEqual(
            [],
            sorted(self.fields - covered),
            "Write a scenario for these fields, and name it in tests/crd_coverage/fields.txt.",
        )

    def test_every_entry_names_a_field(self):
        listed = {(kind, field) for kind, field, _ in self.entries}
        self.assertEqual(
            [],
            sorted(listed - self.fields),
            "The CRDs do not have these fields. Remove them from tests/crd_coverage/fields.txt.",
        )

    def test_every_named_scenario_exists(self):
        existing = scenarios_of("local") | scenarios_of("e2e") | simulated_scenarios()
        named = {name for _, _, scenarios in self.entries for name in scenarios}
        self.assertEqual(
            [],
            sorted(named - existing),
            "These scenarios do not exist. Correct them in tests/crd_coverage/fields.txt.",
        )


if __name__ == "__main__":
    unittest.main()
