#!/usr/bin/env python3
"""Tests how tests/run finds tests by name."""

import pathlib
import sys
import tempfile
import unittest

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from harness import catalog  # noqa: E402

FILES = {
    "store/log_test.cc": (
        "TEST(LogTest, Appends) {}\nTEST_F(LogTest,\n       AppendsTwice) {}\n// TEST(Old, Removed)\n"
    ),
    "store/codec_test.cc": "TEST_P(CodecTest, RoundTrips) {}\n"
    'INSTANTIATE_TEST_SUITE_P(\n    All, CodecTest, Values(Codec{"gzip"}));\n',
    "store/crash_test.cc": "TEST(CrashTest, LosesNothing) {}\n",
    "store/index/index_test.cc": "TEST(IndexTest, Appends) {}\n",
    "tests/sim/sim_test.cc": "TEST(SimTest, Runs) {}\n",
    "tests/local/test_topics.py": "",
    "tests/tidy/rules_test.py": "class Rules(unittest.TestCase):\n    def test_layers(self):\n        pass\n",
    "build/generated_test.py": "",
}
PROGRAMS = (
    "store_test\tunit\tstore/log_test.cc store/codec_test.cc\n"
    "crash_test\tsim,long\tstore/crash_test.cc\n"
    "index_test\tunit\tstore/index/index_test.cc\n"
    "sim_test\tsim\ttests/sim/sim_test.cc\n"
)


class CatalogTest(unittest.TestCase):
    def setUp(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, text in FILES.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        wrapper = catalog.Program("rules", catalog.Kind.CTEST, ("unit",), ("tests/tidy/rules_test.py",))
        self.tests = catalog.Catalog(
            root, [*catalog.parse_programs(PROGRAMS), wrapper, *catalog.unittest_programs(root)]
        )

    def check(self, name, programs, pytest_name=None, all_labels=False):
        match = self.tests.find(name, all_labels)
        found = {program.name: filters for program, filters in match.programs.items()}
        self.assertEqual((found, match.pytest_name), (programs, pytest_name), name)

    def test_finds_programs(self):
        self.check("crash_test", {"crash_test": None})
        self.check("rules", {"rules": None})

    def test_an_exact_name_does_not_select_longer_names(self):
        self.check("LogTest.Appends", {"store_test": ["LogTest.Appends"]})
        self.check("Appends", {"store_test": ["LogTest.Appends"], "index_test": ["IndexTest.Appends"]})
        self.check("LogTest", {"store_test": ["LogTest.Appends", "LogTest.AppendsTwice"]})

    def test_finds_parameterised_tests(self):
        for name in ("CodecTest", "All/CodecTest", "CodecTest.RoundTrips", "All/CodecTest.RoundTrips"):
            self.check(name, {"store_test": ["All/CodecTest.RoundTrips/*"]})
        for name in ("All/CodecTest.RoundTrips/gzip", "RoundTrips/gzip", "gzip"):
            self.check(name, {"store_test": ["All/CodecTest.RoundTrips/gzip"]})

    def test_finds_the_tests_of_a_source_file(self):
        for name in ("store/codec_test.cc", "codec_test.cc", "store/codec.cc", "codec.h"):
            self.check(name, {"store_test": ["All/CodecTest.RoundTrips/*"]})
        self.check("dec_test.cc", {}, "dec_test.cc")

    def test_a_directory_selects_its_own_unit_tests_without_pytest(self):
        self.check("store", {"store_test": None})
        self.check("./store/", {"store_test": None})
        self.assertEqual([program.name for program in self.tests.find("store").left_out], ["crash_test"])

    def test_a_directory_can_select_more(self):
        self.check("store", {"store_test": None, "crash_test": None}, all_labels=True)
        self.check("store/...", {"store_test": None, "index_test": None})
        self.check("tests/sim", {"sim_test": None})

    def test_finds_python_unit_tests_once(self):
        self.check("tests/tidy", {"rules_test": None})
        for name in ("rules_test.py", "Rules", "test_layers"):
            self.check(name, {"rules_test": ["Rules.test_layers"]})
        self.check("generated_test", {}, "generated_test")

    def test_passes_scenarios_to_pytest(self):
        for name in ("local", "local/", "tests/local"):
            self.check(name, {}, "local/")
        self.check("tests/local/test_topics.py::test_a[x/y]", {}, "local/test_topics.py::test_a[x/y]")

    def test_a_part_of_a_name_is_searched_everywhere(self):
        self.check("Twice", {"store_test": ["LogTest.AppendsTwice"]}, "Twice")
        self.check("Removed", {}, "Removed")

    def test_a_whole_program_includes_its_single_tests(self):
        for names, filters in (
            (["LogTest", "store_test"], None),
            (["store_test", "LogTest"], None),
            (["LogTest.Appends", "LogTest"], ["LogTest.Appends", "LogTest.AppendsTwice"]),
        ):
            self.assertEqual(list(catalog.merge(map(self.tests.find, names)).values()), [filters])

    def test_suggests_close_matches(self):
        self.assertEqual(self.tests.close_matches("LogTest.Apends")[0], "LogTest.Appends")
        self.assertEqual(self.tests.close_matches("crashtest")[0], "CrashTest")
        self.assertEqual(
            self.tests.close_matches("test_grwos", ["local/test_topics.py::test_grows"])[0], "test_grows"
        )
        self.assertEqual(self.tests.close_matches("qqqq"), [])

    def test_scenarios_need_only_their_own_packages(self):
        self.assertEqual(catalog.dependency_groups({"interop/test_java.py::test_a": ["quick"]}), ["test"])
        self.assertEqual(catalog.dependency_groups({"interop/test_go.py::test_a": []}), ["test", "test-all"])
        self.assertEqual(
            catalog.dependency_groups({"interop/test_chaos.py::test_a": []}), ["chaos", "test", "test-all"]
        )
        self.assertEqual(catalog.dependency_groups({"e2e/test_faults.py::test_a": ["ci"]}), ["e2e", "test"])


if __name__ == "__main__":
    unittest.main()
