#!/usr/bin/env python3
"""Tests compile.py with a real compiler: a batch must behave as if its sources had been compiled
separately.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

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
            units=2,
        )

    def test_an_error_is_reported_once(self):
        result = self.compile(source("", "First", "1"), source("", "Second", "undeclared"))
        self.assertEqual(1, result.returncode)
        self.assertEqual(1, result.stderr.count("error:"), result.stderr)
        self.assertIn("second.cc", result.stderr)


if __name__ == "__main__":
    unittest.main()
