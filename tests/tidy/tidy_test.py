"""Tests that each rule reports violations and accepts correct code."""

import unittest

import tidy


def rules_of(findings):
    return [finding.rule for finding in findings]


class Layers(unittest.TestCase):
    LINES = ["base ->", "env -> base", "server -> env", "tests -> server", "TESTS -> sim", "sim -> env"]

    def check(self, path, header):
        return rules_of(tidy.check_layers({path: f'#include "{header}"\n'}, self.LINES))

    def test_upwards_is_found(self):
        self.assertEqual(self.check("base/a.h", "env/b.h"), ["layers"])

    def test_downwards_through_others_is_fine(self):
        self.assertEqual(self.check("server/a.h", "base/b.h"), [])

    def test_only_tests_include_the_simulation(self):
        self.assertEqual(self.check("server/a.cc", "sim/b.h"), ["layers"])
        self.assertEqual(self.check("server/a_test.cc", "sim/b.h"), [])

    def test_unknown_directory_is_found(self):
        self.assertEqual(self.check("elsewhere/a.cc", "base/b.h"), ["layers"])

    def test_commented_include_is_ignored(self):
        self.assertEqual(rules_of(tidy.check_layers({"base/a.h": '// #include "env/b.h"\n'}, self.LINES)), [])

    def test_real_rules_separate_coordinator_controller_and_replica(self):
        layers = tidy.load_layers(tidy.rule_lines("layers.txt"))
        three = ["broker/coordinator", "broker/controller", "broker/replica"]
        for one in three:
            self.assertEqual([other for other in three if other in layers[one]], [one])
            self.assertIn(one, layers["broker/server"])
        self.assertEqual(layers["broker/raft"], {"broker/raft", "lib/base"})
        self.assertFalse([f for f in layers["operator/reconcile"] if f.startswith("broker")])


class Cycles(unittest.TestCase):
    def test_cycle_is_found(self):
        texts = {"a.h": '#include "b.h"\n', "b.h": '#include "c.h"\n', "c.h": '#include "a.h"\n'}
        self.assertEqual(rules_of(tidy.check_cycles(texts)), ["cycles"])

    def test_diamond_is_fine(self):
        texts = {
            "a.h": '#include "b.h"\n#include "c.h"\n',
            "b.h": '#include "d.h"\n',
            "c.h": '#include "d.h"\n',
            "d.h": "",
        }
        self.assertEqual(rules_of(tidy.check_cycles(texts)), [])


def tree(includes):
    """Returns the texts of files that contain only includes. `includes` maps each path to its headers."""
    texts = {header: "" for headers in includes.values() for header in headers.split()}
    for path, headers in includes.items():
        texts[path] = "".join(f'#include "{header}"\n' for header in headers.split())
    return texts


class DirectoryCycles(unittest.TestCase):
    def check(self, includes):
        return rules_of(tidy.check_directory_cycles(tree(includes)))

    def test_direct_cycle_is_found_once(self):
        self.assertEqual(self.check({"a/x.cc": "b/y.h", "b/z.cc": "a/w.h"}), ["directory cycles"])

    def test_indirect_cycle_is_found_and_explained(self):
        [finding] = tidy.check_directory_cycles(
            tree({"a/x.cc": "a/x.h b/x.h", "b/x.cc": "c/x.h", "c/x.cc": "a/x.h"})
        )
        self.assertEqual((finding.path, finding.line), ("a/x.cc", 2))
        self.assertIn("a -> b -> c -> a", finding.message)
        self.assertIn("c/x.cc includes a/x.h", finding.message)

    def test_subdirectory_is_another_directory(self):
        self.assertEqual(self.check({"a/main.cc": "a/b/y.h", "a/b/y.cc": "a/x.h"}), ["directory cycles"])

    def test_diamond_is_fine(self):
        self.assertEqual(self.check({"a/x.h": "a/y.h b/x.h c/x.h", "b/x.h": "d/x.h", "c/x.h": "d/x.h"}), [])

    def test_test_code_may_include_upwards(self):
        self.assertEqual(
            self.check({"a/x.cc": "b/y.h", "b/y_test.cc": "a/x.h", "b/testing/z.h": "a/x.h"}), []
        )


class TestSupport(unittest.TestCase):
    def check(self, includes):
        return rules_of(tidy.check_test_support(tree(includes)))

    def test_fake_among_production_code_is_found(self):
        for name in ("test_node.h", "fake_disk.cc", "log_harness.h"):
            self.assertEqual(self.check({f"broker/{name}": ""}), ["test support"], name)
            self.assertEqual(self.check({f"broker/testing/{name}": ""}), [], name)

    def test_other_files_are_fine(self):
        for path in (
            "broker/log_test.cc",
            "broker/latest_offset.h",
            "tests/support/test_main.cc",
            "charts/test_x.py",
        ):
            self.assertEqual(self.check({path: ""}), [], path)

    def test_only_test_code_includes_testing(self):
        self.assertEqual(self.check({"broker/log.cc": "lib/testing/disk.h"}), ["test support"])
        self.assertEqual(self.check({"broker/log_test.cc": "lib/testing/disk.h"}), [])
        self.assertEqual(self.check({"broker/testing/node.h": "lib/testing/disk.h"}), [])


class SplitClasses(unittest.TestCase):
    def check(self, first, second):
        return rules_of(tidy.check_split_classes({"a.cc": first, "b.cc": second}))

    def test_each_form_of_definition_is_found(self):
        for definition in (
            "void Log::Read() {}",
            "Log::Log(int a)\n    : a_(a) {}",
            "Log::~Log() = default;",
            "const Log::Entry& Log::Last() const {}",
            "std::function<void()> Log::Callback() {}",
            "env::Task<std::map<int, int>>\nLog::Load() {}",
            "Log& Log::operator=(Log&&) = default;",
        ):
            self.assertEqual(self.check("void Log::Append() {}", definition), ["split classes"], definition)

    def test_one_file_is_fine(self):
        self.assertEqual(
            self.check("void Log::Append() {}\nvoid Log::Read() {}", "void Index::Read() {}"), []
        )

    def test_calls_and_types_are_not_definitions(self):
        for use in (
            "void F() {\n  Log::Open();\n}",
            "int F() { return Log::Open(); }",
            "const auto kA = Log::Open();",
            "const A kA(1, Log::Open());",
            "Log::Entry Parse(int a) {}",
            "// void Log::Read() {}",
        ):
            self.assertEqual(self.check("void Log::Append() {}", use), [], use)

    def test_classes_with_the_same_name_are_distinguished(self):
        method = "void Log::Read() {}\n"
        self.assertEqual(
            self.check("namespace a {\n" + method, "namespace a {\n" + method), ["split classes"]
        )
        self.assertEqual(self.check("namespace a {\n" + method, "namespace b {\n" + method), [])
        self.assertEqual(self.check(method, "namespace {\nclass Log {};\n" + method), [])

    def test_nested_class_may_have_its_own_file(self):
        self.assertEqual(self.check("void Log::Append() {}", "void Log::Reader::Next() {}"), [])


class Friends(unittest.TestCase):
    def check(self, text, *lines):
        texts = {"a.h": text, "map.h": "friend class Map;"}
        return rules_of(tidy.check_friends(texts, ["map.h Map It is an iterator.", *lines]))

    def test_unlisted_friend_is_found(self):
        self.assertEqual(
            self.check("friend class Map;\ntemplate <typename T> friend struct B;"), ["friends"] * 2
        )

    def test_listed_friend_needs_a_reason(self):
        self.assertEqual(self.check("friend class Guard;", "a.h Guard"), ["friends"])
        self.assertEqual(self.check("friend class Guard;", "a.h Guard It releases the lock."), [])

    def test_unused_entry_is_found(self):
        self.assertEqual(self.check("", "a.h Guard It releases the lock."), ["friends"])

    def test_friend_functions_and_comments_are_fine(self):
        self.assertEqual(self.check("friend bool operator==(A, A);  // friend class B;"), [])


class Assertions(unittest.TestCase):
    CODE = "F();\n" * 5

    def check(self, texts):
        return rules_of(tidy.check_assertions(texts, ["a 4"]))

    def test_directory_that_falls_behind_is_found(self):
        self.assertEqual(self.check({"a/b/c.cc": self.CODE + "DOHLE_CHECK(x);\n"}), ["assertions"])

    def test_assertions_of_headers_and_subdirectories_count(self):
        texts = {"a/b/c.cc": self.CODE + "DOHLE_CHECK(x);\n", "a/d.h": self.CODE + "DOHLE_CHECK(y);\n"}
        self.assertEqual(self.check(texts), [])

    def test_tests_comments_and_neighbors_do_not_count(self):
        many = "DOHLE_CHECK(x); DOHLE_CHECK(y);\n"
        texts = {"a/c.cc": self.CODE + "// " + many, "a/c_test.cc": many, "ab/c.cc": many}
        self.assertEqual(self.check(texts), ["assertions"])

    def test_directory_without_code_is_found(self):
        self.assertEqual(self.check({}), ["assertions"])


class SafetyRules(unittest.TestCase):
    USE = "if (DOHLE_RULE(sync)) DOHLE_CHECK(synced);"
    TEST = "const WithoutRule without(RuleId::sync);"

    def check(self, production=USE, test=TEST, seeds="", test_path="a/b_test.cc"):
        texts = {
            tidy.SAFETY_RULES: "// A follower syncs.\nDOHLE_DEFINE_RULE(sync)\n",
            tidy.REVERTED_FIXES: "# The seeds.\n" + seeds,
            "a/b.cc": production,
            test_path: test,
        }
        return [finding.path for finding in tidy.check_safety_rules(texts)]

    def test_rule_with_a_test_or_a_seed_is_fine(self):
        self.assertEqual(self.check(), [])
        self.assertEqual(self.check(test="", seeds="sync 1 lost\n"), [])

    def test_rule_that_only_comments_and_tests_use_is_found(self):
        self.assertEqual(self.check("// " + self.USE, self.TEST + self.USE), [tidy.SAFETY_RULES])

    def test_rule_that_no_test_disables_is_found(self):
        self.assertEqual(self.check(test="// " + self.TEST), [tidy.SAFETY_RULES])
        self.assertEqual(self.check(test_path="lib/base/rule_test.cc"), [tidy.SAFETY_RULES])

    def test_seed_of_an_unknown_rule_is_found(self):
        self.assertEqual(self.check(seeds="snyc 1 lost\n"), [tidy.REVERTED_FIXES])

    def test_rule_inside_an_assertion_is_found(self):
        self.assertEqual(self.check("DOHLE_CHECK(synced() ||\n !DOHLE_RULE(sync));"), ["a/b.cc"])


class Globals(unittest.TestCase):
    def check(self, path, text="std::atomic<int> g_count{0};"):
        return rules_of(tidy.check_patterns({path: text}))

    def test_global_in_production_code_is_found(self):
        self.assertEqual(self.check("broker/storage/a.cc"), ["globals"])
        self.assertEqual(self.check("lib/base/a.cc"), ["globals"])

    def test_listed_files_and_test_code_are_exempt(self):
        for path in ("lib/base/log.cc", "broker/storage/a_test.cc", "broker/storage/testing/a.h"):
            self.assertEqual(self.check(path), [], path)

    def test_other_names_are_fine(self):
        self.assertEqual(self.check("broker/storage/a.cc", "int log_size = config_.g;"), [])


class ThirdParty(unittest.TestCase):
    def check(self, path, header):
        return rules_of(tidy.check_third_party({path: f"#include <{header}>\n"}))

    def test_library_outside_its_adapter_is_found(self):
        for header in (
            "asio.hpp",
            "asio/ip/tcp.hpp",
            "openssl/ssl.h",
            "spdlog/spdlog.h",
            "sys/socket.h",
            "zstd.h",
            "CLI/CLI.hpp",
        ):
            self.assertEqual(self.check("broker/server/a.cc", header), ["third party"], header)

    def test_library_inside_its_adapter_is_fine(self):
        self.assertEqual(self.check("lib/env/posix/a.cc", "sys/socket.h"), [])
        self.assertEqual(self.check("lib/base/log.cc", "spdlog/spdlog.h"), [])

    def test_unknown_library_is_found(self):
        self.assertEqual(self.check("lib/base/a.cc", "boost/any.hpp"), ["third party"])

    def test_standard_library_is_fine(self):
        self.assertEqual(self.check("broker/server/a.cc", "string_view"), [])


class Patterns(unittest.TestCase):
    def test_each_rule_finds_its_bad_example(self):
        config = tidy.load_patterns()
        for name in config.sections():
            bad = config[name]["bad"].replace("[dot]", ".").replace("[]", "")
            path = config[name]["in"]
            with self.subTest(name):
                self.assertIn(name, rules_of(tidy.check_patterns({path: bad + "\n"}, config)))

    def test_comments_and_strings_do_not_count(self):
        text = '// std::thread here\nauto s = "std::thread";\n/* std::mutex\n std::mutex */\n'
        self.assertEqual(rules_of(tidy.check_patterns({"broker/server/a.cc": text})), [])

    def test_allowed_files_are_exempt(self):
        text = "std::thread t;\nstd::mutex m;\n"
        self.assertEqual(rules_of(tidy.check_patterns({"lib/env/posix/a.cc": text})), [])

    def test_line_numbers_survive_stripping(self):
        text = '/* a\n b */\nauto x = R"(\n\n)";\nstd::mutex m;\n'
        self.assertEqual([f.line for f in tidy.check_patterns({"broker/server/a.cc": text})], [6])


class Headers(unittest.TestCase):
    def test_comment_and_pragma_are_required(self):
        self.assertEqual(rules_of(tidy.check_headers({"a.h": "int x;\n"})), ["headers", "headers"])
        self.assertEqual(rules_of(tidy.check_headers({"a.h": "// What.\n#pragma once\n"})), [])


class Sizes(unittest.TestCase):
    LINES = ["file 20 30", "function 5 10", "b.cc why"]

    def test_hard_limit_fails_and_soft_limit_causes_remark(self):
        text = "int Long(int a) {\n" + "  ++a;\n" * 12 + "}\nint Longish() {\n" + "  f();\n" * 6 + "}\n"
        findings, remarks = tidy.check_sizes({"a.cc": text}, self.LINES)
        self.assertEqual([f.message for f in findings], ["The function a.cc:Long has 14 lines."])
        self.assertEqual(
            [f.message for f in remarks],
            ["The file a.cc has 22 lines.", "The function a.cc:Longish has 8 lines."],
        )

    def test_long_file_fails_unless_listed(self):
        text = "int x;\n" * 40
        self.assertEqual(len(tidy.check_sizes({"a.cc": text}, self.LINES)[0]), 1)
        self.assertEqual(len(tidy.check_sizes({"b.cc": text}, self.LINES)[0]), 0)

    def test_what_is_a_function(self):
        text = """namespace a {
class B final : public C {
 public:
  B(int x) : x_(x), y_{x} { F(); }
  int G() const override {
    if (x_) { return 1; }
    auto f = [this](int a) { return a; };
    return f(2);
  }
 private:
  int x_ = 0;
  std::vector<int> y_{1, 2};
};
struct D { int e = 0; };
StatusOr<std::vector<int>> B::H(
    int a,
    int b) {
  return {};
}
}  // namespace a
"""
        found = [(name, length) for _, name, length in tidy.functions(text) if name != "B"]
        self.assertEqual(found, [("G", 5), ("B::H", 5)])


if __name__ == "__main__":
    unittest.main()
