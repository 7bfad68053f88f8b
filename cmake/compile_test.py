#!/usr/bin/env python3
"""Tests the scripts of the build. Above all, a batch must behave as if its sources had been compiled
separately, which the tests check with a real compiler.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
import compile  # noqa: E402
import link  # noqa: E402
import progress  # noqa: E402

LAUNCHER = pathlib.Path(__file__).resolve().parent / "compile.py"
COMPILER = os.environ.get("CXX") or shutil.which("clang++-19") or "c++"


def source(private, function, expression):
    """Returns a formatted source with private declarations and one public function."""
    return (
        f"namespace app {{\nnamespace {{\n\n{private}\n\n}}  // namespace\n\n"
        f"int {function}() {{ return {expression}; }}\n\n}}  // namespace app\n"
    )


class BatchTest(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def compile(self, first, second):
        (self.top / "first.cc").write_text(first)
        (self.top / "second.cc").write_text(second)
        (self.top / "x.batch.cc").write_text('#include "first.cc"\n#include "second.cc"\n')
        return subprocess.run(
            [
                sys.executable,
                LAUNCHER,
                self.top,
                "--",
                COMPILER,
                "-I",
                self.top,
                "-Wshadow",
                "-MD",
                "-MT",
                "x.o",
                "-MF",
                "x.o.d",
                "-o",
                "x.o",
                "-c",
                "x.batch.cc",
            ],
            cwd=self.top,
            capture_output=True,
            text=True,
        )

    def assert_returns_1_and_2(self, first, second, units):
        result = self.compile(first, second)
        self.assertEqual((0, ""), (result.returncode, result.stderr))
        self.assertEqual(units, len(list(self.top.glob("x.o.*.cc"))))
        (self.top / "main.cc").write_text(
            "namespace app { int First(); int Second(); }\n"
            "int main() { return app::First() * 10 + app::Second(); }\n"
        )
        subprocess.run([COMPILER, "main.cc", "x.o", "-o", "program"], cwd=self.top, check=True)
        self.assertEqual(12, subprocess.call(self.top / "program"))
        target, _, prerequisites = (self.top / "x.o.d").read_text().partition(": ")
        self.assertEqual(
            ("x.o", {"first.cc", "second.cc"}),
            (target, {os.path.basename(path) for path in prerequisites.split() if path.endswith(".cc")}),
        )

    def test_unrelated_sources_are_one_unit(self):
        self.assert_returns_1_and_2(
            source("int One() { return 1; }", "First", "One()"),
            source("int Two() { return 2; }  // Unlike One.", "Second", "Two()"),
            units=1,
        )

    def test_sources_may_define_the_same_private_name(self):
        self.assert_returns_1_and_2(
            source("constexpr int kValue = 1;", "First", "kValue"),
            source("constexpr int kValue = 2;", "Second", "kValue"),
            units=2,
        )

    def test_an_overload_from_another_source_is_not_chosen(self):
        self.assert_returns_1_and_2(
            source("int Value(int) { return 1; }", "First", "Value(0)"),
            source("int Value(long) { return 2; }", "Second", "Value(0)"),
            units=2,
        )

    def test_a_private_name_does_not_hide_a_public_one(self):
        self.assert_returns_1_and_2(
            source("constexpr int kValue = 1;", "First", "kValue"),
            "enum { kValue = 2 };\n" + source("", "Second", "kValue"),
            units=1,
        )

    def test_a_using_declaration_does_not_add_an_overload(self):
        self.assert_returns_1_and_2(
            "namespace other {\ninline int Value(int) { return 1; }\n}  // namespace other\n"
            + source("using other::Value;", "First", "Value(0)"),
            "namespace app {\ninline int Value(long) { return 2; }\n}  // namespace app\n"
            + source("", "Second", "Value(0)"),
            units=1,
        )

    def test_an_operator_from_another_source_is_not_chosen(self):
        (self.top / "kind.h").write_text("#pragma once\nenum Kind { kLow, kHigh };\n")
        reverse = "bool operator<(Kind a, Kind b) { return +a > +b; }"
        self.assert_returns_1_and_2(
            '#include "kind.h"\n' + source(reverse, "First", "kHigh < kLow"),
            '#include "kind.h"\n' + source("", "Second", "1 + (kLow < kHigh)"),
            units=1,
        )

    def test_sources_in_separate_namespaces_share_a_unit_despite_equal_names(self):
        def nested(namespace, function, value):
            return (
                f"namespace app::{namespace} {{\nnamespace {{\n\nint Value() {{ return {value}; }}\n\n"
                f"}}  // namespace\n\nint Get() {{ return Value(); }}\n\n}}  // namespace app::{namespace}\n"
                f"namespace app {{\nint {function}() {{ return {namespace}::Get(); }}\n}}  // namespace app\n"
            )

        self.assert_returns_1_and_2(nested("one", "First", 1), nested("two", "Second", 2), units=1)

    def test_an_overload_from_an_enclosing_namespace_is_not_chosen(self):
        self.assert_returns_1_and_2(
            source("int Value(int) { return 1; }", "First", "Value(0)"),
            "inline int Value(long) { return 2; }\n"
            "namespace app::inner {\nint Get() { return Value(0); }\n}  // namespace app::inner\n"
            + source("", "Second", "inner::Get()"),
            units=1,
        )

    def test_a_macro_does_not_leak(self):
        self.assert_returns_1_and_2(
            "#define VALUE 1\n" + source("", "First", "VALUE"),
            "#ifndef VALUE\n#define VALUE 2\n#endif\n" + source("", "Second", "VALUE"),
            units=2,
        )

    def test_a_conflict_that_the_scan_misses_still_compiles(self):
        self.assert_returns_1_and_2(
            source("enum A { kValue = 1 };", "First", "kValue"),
            source("enum B { kValue = 2 };", "Second", "kValue"),
            units=3,  # The first attempt counts, too.
        )

    def test_an_error_is_reported_once(self):
        result = self.compile(source("", "First", "1"), source("", "Second", "undeclared"))
        self.assertEqual(1, result.returncode)
        self.assertEqual(1, result.stderr.count("error:"), result.stderr)
        self.assertIn("second.cc", result.stderr)


class EditedDirectoriesTest(unittest.TestCase):
    def setUp(self):
        self.texts = {f"{name}/source.cc": "" for name in "abcdefghijkl"}
        self.history = {}
        self.edit()

    def edit(self, *directories):
        """Changes a source in each of the directories, and returns the directories of each group."""
        for directory in directories:
            self.texts[f"{directory}/source.cc"] += ";"
        sources = [compile.Source(path, text.ljust(100)) for path, text in self.texts.items()]
        groups, self.history = compile.separate_edited(sources, self.history)
        return sorted("".join(source.directory for source in group) for group in groups)

    def test_the_first_build_is_one_group(self):
        self.history = {}
        self.assertEqual(["abcdefghijkl"], self.edit())

    def test_an_edited_directory_stays_apart_so_that_the_rest_is_cached(self):
        for edited in (["b"], ["b"], []):
            self.assertEqual(["acdefghijkl", "b"], self.edit(*edited))

    def test_a_large_change_joins_the_groups_again(self):
        self.assertEqual(["a", "b", "cdefghijkl"], self.edit("a", "b"))
        self.assertEqual(["abcdefghijkl"], self.edit("c", "d", "e"))


class LinkOrderTest(unittest.TestCase):
    def test_the_best_optimised_copy_of_a_template_comes_first(self):
        command = "c++ -pie main.o -o bin/x libcold-O0.a libsmall-Oz.a /usr/lib/libz.a libhot.a libsmall-Oz.a"
        self.assertEqual(
            "c++ libhot.a libsmall-Oz.a main.o libcold-O0.a -pie -o bin/x /usr/lib/libz.a",
            " ".join(link.reorder(command.split())),
        )


class ProgressTest(unittest.TestCase):
    def test_the_estimate_learns_the_speed_of_the_machine(self):
        estimate = progress.Estimate({step: 60 for step in range(20)}, jobs=1)
        self.assertEqual("Compiling: 0% done, about 20 minutes left", estimate.text(0))
        for step in range(10):
            estimate.finish(step, now=30 * (step + 1))
        self.assertEqual("Compiling: 48% done, about 5 minutes left", estimate.text(300))
        self.assertEqual("Compiling: 99% done, less than a minute left", estimate.text(900))

    def test_a_failure_keeps_its_message_and_its_exit_code(self):
        top = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (top / "build.ninja").write_text("rule fail\n  command = echo no such luck; false\nbuild x: fail\n")
        result = subprocess.run(
            [sys.executable, progress.__file__, "-j", "1", "-C", top], capture_output=True, text=True
        )
        self.assertEqual(1, result.returncode)
        self.assertIn("\nno such luck\n", result.stdout)


if __name__ == "__main__":
    unittest.main()
