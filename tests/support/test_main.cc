// The main function of every C++ test program. It gives RapidCheck a fixed seed, and after a failure or a
// crash it prints the command that repeats the test. The tests run in the top directory of the source tree.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "lib/env/posix/testing/test_seed.h"

// CMake generates the definitions of both variables. Only the program of a unit (cmake/DohleUnits.cmake) has
// the second one, which holds a line "PROGRAM SOURCE" for each source of the test programs that it combines.
extern const char* dohle_source_directory;
extern const char* dohle_test_owners __attribute__((weak));

namespace dohle {
namespace {

// The environment variables that decide which seeds and inputs a test uses.
constexpr const char* kSeedVariables[] = {"DOHLE_TEST_SCALE", "DOHLE_SEED",      "DOHLE_FIRST_SEED",
                                          "DOHLE_SIM_FIRST",  "DOHLE_SIM_SEEDS", "DOHLE_SIM_SECONDS",
                                          "DOHLE_SIM_NODES",  "RC_PARAMS"};

// The signal handler reads these two variables. The message is empty between tests.
std::string g_crash_message;
pid_t g_test_process = 0;

std::string ShellQuoted(std::string_view word) {
  constexpr std::string_view kPlain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./=-";
  if (word.find_first_not_of(kPlain) == std::string_view::npos) return std::string(word);
  std::string quoted = "'";
  for (const char c : word) quoted += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return quoted + "'";
}

// Returns the command that repeats a test, except for the test's name. A program in build-PRESET/bin was
// built with that CMake preset.
std::string CommandPrefix(std::string_view program_path) {
  std::string command;
  for (const char* name : kSeedVariables) {
    if (const char* value = std::getenv(name)) command += std::string(name) + "=" + ShellQuoted(value) + " ";
  }
  command += "tests/run ";
  std::string_view directory = program_path.substr(0, program_path.rfind("/bin/"));
  directory.remove_prefix(directory.rfind('/') + 1);
  constexpr std::string_view kPresetPrefix = "build-";
  if (directory.starts_with(kPresetPrefix)) {
    command += "--preset " + std::string(directory.substr(kPresetPrefix.size())) + " ";
  }
  return command;
}

// RapidCheck draws a new seed on every run unless RC_PARAMS names one.
void SetRapidCheckSeed() {
  const char* given = std::getenv("RC_PARAMS");
  const std::string parameters = given == nullptr ? "" : given;
  if (parameters.find("seed=") != std::string::npos) return;
  ::setenv("RC_PARAMS", ("seed=" + std::to_string(env::TestSeed()) + " " + parameters).c_str(), 1);
}

void OnCrash(int signal) {
  // The child process of a death test is expected to crash.
  if (::getpid() == g_test_process) {
    [[maybe_unused]] const auto written =
        ::write(STDERR_FILENO, g_crash_message.data(), g_crash_message.size());
  }
  ::signal(signal, SIG_DFL);
  ::raise(signal);
}

void HandleCrashes() {
  g_test_process = ::getpid();
  for (const int signal : {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL}) {
    // A sanitizer installs its own handlers, which print better reports.
    struct sigaction current{};
    if (::sigaction(signal, nullptr, &current) == 0 && current.sa_handler == SIG_DFL)
      ::signal(signal, &OnCrash);
  }
}

// Records the command that repeats each failed test.
class RepeatCommands : public testing::EmptyTestEventListener {
 public:
  explicit RepeatCommands(std::string prefix) : prefix_(std::move(prefix)) {}

  void Print() const {
    if (failed_.empty()) return;
    std::printf("\nTo repeat the failed tests:\n");
    for (const std::string& command : failed_) std::printf("  %s\n", command.c_str());
  }

 private:
  std::string CommandOf(const testing::TestInfo& test) const {
    return prefix_ + ShellQuoted(std::string(test.test_suite_name()) + "." + test.name());
  }

  void OnTestStart(const testing::TestInfo& test) override {
    g_crash_message = "\nThe test crashed. To repeat it:\n  " + CommandOf(test) + "\n";
  }

  void OnTestEnd(const testing::TestInfo& test) override {
    g_crash_message.clear();
    if (test.result()->Failed()) failed_.insert(CommandOf(test));
  }

  // A failure in SetUpTestSuite() or TearDownTestSuite() belongs to no test.
  void OnTestSuiteEnd(const testing::TestSuite& suite) override {
    if (suite.ad_hoc_test_result().Failed()) failed_.insert(prefix_ + ShellQuoted(suite.name()));
  }

  const std::string prefix_;
  std::set<std::string> failed_;
};

// Restores the user's filter once GoogleTest has applied the long one, which it would otherwise print.
class RestoreFilter : public testing::EmptyTestEventListener {
 private:
  void OnTestProgramStart(const testing::UnitTest&) override { GTEST_FLAG_SET(filter, filter_); }

  const std::string filter_ = GTEST_FLAG_GET(filter);
};

// The program of a unit runs under the name of each test program that it combines. This function excludes the
// tests of the other programs. A test whose source is not listed is never excluded, so it cannot get lost.
void ExcludeOtherPrograms(std::string_view program_path) {
  if (&dohle_test_owners == nullptr) return;
  const std::string owners = std::string("\n") + dohle_test_owners;
  const std::string prefix = "\n" + std::string(program_path.substr(program_path.rfind('/') + 1)) + " ";
  if (owners.find(prefix) == std::string::npos) return;

  std::string filter = GTEST_FLAG_GET(filter);
  if (filter.find('-') == std::string::npos) filter += '-';
  const testing::UnitTest& tests = *testing::UnitTest::GetInstance();
  for (int i = 0; i < tests.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *tests.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const testing::TestInfo& test = *suite.GetTestInfo(j);
      std::string source = std::string(test.file()) + "\n";
      source.erase(0, source.find_first_not_of("./"));
      const bool is_listed = owners.find(" " + source) != std::string::npos;
      if (is_listed && owners.find(prefix + source) == std::string::npos)
        filter += std::string(":") + suite.name() + "." + test.name();
    }
  }
  testing::UnitTest::GetInstance()->listeners().Append(new RestoreFilter);
  GTEST_FLAG_SET(filter, filter);
}

// GoogleTest reports success when a filter matches nothing, which would hide a mistyped name.
bool FilterMatchedNothing() {
  return GTEST_FLAG_GET(filter) != "*" && std::getenv("GTEST_TOTAL_SHARDS") == nullptr &&
         testing::UnitTest::GetInstance()->test_to_run_count() == 0;
}

}  // namespace
}  // namespace dohle

// Copies of an absl::Status share a reference count. The increment is inline, but the decrement is inside the
// system's Abseil library, which ThreadSanitizer has not instrumented. The sanitizer therefore reports a
// false race whenever one thread copies a Status and another thread releases the last copy.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" const char* __tsan_default_suppressions() { return "race:^~Status$\n"; }

int main(int argc, char** argv) {
  // Some suites list their data files while GoogleTest starts.
  if (::chdir(dohle_source_directory) != 0) std::perror(dohle_source_directory);
  testing::InitGoogleMock(&argc, argv);
  dohle::ExcludeOtherPrograms(argv[0]);
  // GoogleTest takes ownership of the listener.
  auto* commands = new dohle::RepeatCommands(dohle::CommandPrefix(argv[0]));
  testing::UnitTest::GetInstance()->listeners().Append(commands);
  dohle::SetRapidCheckSeed();
  dohle::HandleCrashes();
  const int status = RUN_ALL_TESTS();
  commands->Print();
  if (status == 0 && dohle::FilterMatchedNothing()) {
    std::printf("No test matches %s. Some seeds exist only with DOHLE_TEST_SCALE=full.\n",
                GTEST_FLAG_GET(filter).c_str());
    return 1;
  }
  return status;
}
