#!/usr/bin/env python3
"""Tests tests/run_suites in a repository with a small Makefile."""

import pathlib
import subprocess
import tempfile
import unittest

SCRIPT = pathlib.Path(__file__).resolve().parents[1] / "run_suites"
# The three suites that open the two pipes can only finish if they run at the same time.
MAKEFILE = """
good: ; true
bad: ; test -e build/repaired
editing: ; touch source
interrupt: ; kill -INT 0
pipes: ; mkfifo build/a build/b
writer: ; timeout 60 sh -c 'echo $(PREBUILT) > build/a'
copier: ; timeout 60 sh -c 'cat build/a > build/b'
reader: ; test "$$(timeout 60 cat build/b)" = 1
"""


class RunSuitesTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "Makefile").write_text(MAKEFILE)
        (self.root / ".gitignore").write_text("build\n")
        self.git("init")
        self.git("add", ".")
        self.git("commit", "--message=first")

    def git(self, *arguments):
        settings = ["-c", "user.name=Test", "-c", "user.email=", "-c", "commit.gpgSign=false"]
        subprocess.run(["git", *settings, *arguments], cwd=self.root, check=True, capture_output=True)

    def run_suites(self, *arguments):
        """Returns the exit code and the suites that ran."""
        done = subprocess.run(
            [SCRIPT, *arguments], cwd=self.root, capture_output=True, text=True, start_new_session=True
        )
        self.output = done.stdout
        return done.returncode, [line.split()[-1] for line in done.stdout.splitlines() if "===" in line]

    def test_continues_after_a_failure_and_repeats_only_that_suite(self):
        self.assertEqual(self.run_suites("bad", "good"), (1, ["bad", "good"]))
        self.assertRegex(self.output, r"bad +FAILED .*\ngood +passed ")
        (self.root / "build/repaired").touch()
        self.assertEqual(self.run_suites("bad", "good"), (1, ["bad"]))
        self.assertRegex(self.output, r"good +passed +[\d:]+ +[\d:]+ +1 ")

    def test_suite_that_passes_after_a_failure_is_flaky_until_the_sources_change(self):
        self.run_suites("bad")
        (self.root / "build/repaired").touch()
        self.assertEqual(self.run_suites("bad"), (1, ["bad"]))
        self.assertRegex(self.output, r"bad +FLAKY +[\d:]+ +[\d:]+ +2 .*bad\.1\.log")
        self.git("commit", "--allow-empty", "--message=second")
        self.assertEqual(self.run_suites("bad"), (0, ["bad"]))

    def test_result_counts_only_for_the_same_sources(self):
        self.run_suites("good")
        self.git("commit", "--allow-empty", "--message=second")
        self.assertEqual(self.run_suites("good"), (0, ["good"]))
        for name, text in [("Makefile", MAKEFILE + "\n"), ("new", "1"), ("new", "2")]:
            (self.root / name).write_text(text)
            self.assertEqual(self.run_suites("good"), (0, ["good"]))

    def test_suite_does_not_pass_if_the_sources_change_meanwhile(self):
        self.assertEqual(self.run_suites("editing"), (1, ["editing"]))

    def test_report_runs_nothing_and_again_runs_everything(self):
        self.assertEqual(self.run_suites("--report", "good"), (1, []))
        self.run_suites("good")
        self.assertEqual(self.run_suites("--again", "good"), (0, ["good"]))

    def test_suites_run_in_lanes_after_the_build_and_the_lone_suites(self):
        options = ["--build=pipes", "--lanes=2", "--alone=good", "--background=reader", "--budget=120"]
        self.assertEqual(
            self.run_suites(*options, "reader", "writer", "copier", "good"),
            (0, ["pipes", "good", "writer", "copier", "reader"]),
        )
        self.assertRegex(self.output, r"A run of 4 suites took [\d:]+, which is within the budget of 2:00:00")

    def test_wide_suite_shares_the_machine_only_with_the_background(self):
        options = ["--build=pipes", "--lanes=2", "--wide=copier", "--background=writer"]
        (self.root / "Makefile").write_text(MAKEFILE.replace("cat build/a > build/b", "cat build/a"))
        self.assertEqual(
            self.run_suites(*options, "copier", "good", "writer"), (0, ["pipes", "copier", "writer", "good"])
        )
        self.assertLess(self.output.index("copier: passed"), self.output.index("=== make good"))

    def test_no_suite_runs_after_a_failed_build(self):
        self.assertEqual(self.run_suites("--build=bad", "good"), (1, ["bad"]))

    def test_interrupted_suite_has_not_failed(self):
        self.assertEqual(self.run_suites("interrupt", "good"), (1, ["interrupt"]))
        self.assertRegex(self.output, r"interrupt +interrupted .*\ngood +not run ")


if __name__ == "__main__":
    unittest.main()
