#!/usr/bin/env python3
"""Checks that fields.txt names an existing scenario for every field of the CRDs. It runs no scenario."""

import ast
import pathlib
import unittest

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
CRD_FILES = {"Cluster": "clusters.dohle.dev.yaml", "Topic": "topics.dohle.dev.yaml", "User": "users.dohle.dev.yaml"}


def crd_fields(kind):
    """Returns the paths of all fields below spec and status, such as "spec.listeners[].port".

    The function follows the indentation of dohle-crd's output, so that the test needs no YAML library.
    """
    fields, open_keys = set(), []
    for line in (ROOT / "manifests/crds" / CRD_FILES[kind]).read_text().splitlines():
        indent = len(line) - len(line.lstrip())
        open_keys = [(depth, key) for depth, key in open_keys if depth < indent] + [(indent, line.strip().partition(":")[0])]
        keys = [key for _, key in open_keys]
        if "openAPIV3Schema" in keys:
            path = _field_path(keys[keys.index("openAPIV3Schema") + 1:])
            # The schema names keys of spec.config only to forbid them.
            if path.startswith(("spec.", "status.")) and not path.startswith("spec.config."):
                fields.add(path)
    return fields


def _field_path(keys):
    """Turns the keys that lead to a schema node into the path of its field. Returns "" if the node is not a field."""
    path, is_field, keys = "", False, iter(keys)
    for key in keys:
        name = next(keys, None) if key == "properties" else None
        if name is None and key != "items":
            return ""
        is_field = name is not None
        path += f".{name}" if is_field else "[]"
    return path.lstrip(".") if is_field else ""


def scenarios_of(suite):
    """Returns "SUITE:NAME" for every function test_NAME of a suite. It reads the source, so it does not need pytest."""
    trees = [ast.parse(source.read_text()) for source in (ROOT / "tests" / suite).rglob("test_*.py")]
    functions = {node.name for tree in trees for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)}
    return {f"{suite}:{name.removeprefix('test_')}" for name in functions if name.startswith("test_")}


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
        self.fields = {(kind, field) for kind in CRD_FILES for field in crd_fields(kind)}
        self.entries = read_entries()

    def test_every_field_has_a_scenario(self):
        covered = {(kind, field) for kind, field, scenarios in self.entries if scenarios}
        self.assertEqual([], sorted(self.fields - covered), "Write a scenario for these fields, and name it in tests/crd_coverage/fields.txt.")

    def test_every_entry_names_a_field(self):
        listed = {(kind, field) for kind, field, _ in self.entries}
        self.assertEqual([], sorted(listed - self.fields), "The CRDs do not have these fields. Remove them from tests/crd_coverage/fields.txt.")

    def test_every_named_scenario_exists(self):
        existing = scenarios_of("local") | scenarios_of("e2e")
        named = {name for _, _, scenarios in self.entries for name in scenarios}
        self.assertEqual([], sorted(named - existing), "These scenarios do not exist. Correct them in tests/crd_coverage/fields.txt.")


if __name__ == "__main__":
    unittest.main()
