// Implements RunScenario() and ScenarioPool of script.h. The child process writes its history to a file in memory, line
// by line, so that the history survives a failed assertion.

#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <nlohmann/json.hpp>

#include "absl/debugging/failure_signal_handler.h"
#include "absl/debugging/symbolize.h"
#include "lib/base/log.h"
#include "lib/base/log_rewriter.h"
#include "lib/base/parse_number.h"
#include "lib/base/testing/test_sanitized.h"
#include "lib/base/text_list.h"
#include "operator/k8s/object.h"
#include "tests/product/script.h"

namespace dohle::product {
namespace {

// The first character of a line in the file. Other lines are the child's standard error.
constexpr char kHistoryLine = '\1';
constexpr char kElapsedLine = '\2';
constexpr size_t kReportedLines = 60;
constexpr size_t kReportedColumns = 260;
// A scenario that needs more processor time is in an endless loop.
constexpr rlim_t kMaxProcessorSeconds = kSanitized ? 3000 : 300;

Xoshiro& OpenSslRandom() {
  static Xoshiro generator(uint64_t{0});
  return generator;
}

// The lengths of keys and signatures vary, and would change the schedule. So would the curves that the machine's
// configuration selects, some of which are also very slow.
void SeedOpenSsl(uint64_t seed) {
  OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr);
  OpenSslRandom() = Xoshiro(seed);
  static RAND_METHOD method{};
  method.bytes = method.pseudorand = [](unsigned char* bytes, int count) {
    std::generate_n(bytes, count, [] { return static_cast<unsigned char>(OpenSslRandom().Next()); });
    return 1;
  };
  method.status = [] { return 1; };
  RAND_set_rand_method(&method);
}

void PrintConditions(const World& world) {
  for (const Object& cluster : world.List("Cluster")) {
    fmt::print(stderr, "The Cluster {} is in the phase {}.\n", k8s::NameOf(*cluster).name,
               k8s::FindString(*cluster, "status.phase"));
    for (const k8s::Json& condition : k8s::FindList(*cluster, "status.conditions")) {
      fmt::print(stderr, "  {}={} {}: {}\n", k8s::FindString(condition, "type"),
                 k8s::FindString(condition, "status"), k8s::FindString(condition, "reason"),
                 k8s::FindString(condition, "message"));
    }
    for (const k8s::Json& step : k8s::FindList(*cluster, "status.plan"))
      fmt::print(stderr, "  Planned: {}\n", k8s::WriteJson(step));
  }
}

[[noreturn]] void RunInChild(std::string_view text, uint64_t seed, const std::vector<Extension>& extensions) {
  const rlimit limit{kMaxProcessorSeconds, kMaxProcessorSeconds + 1};
  setrlimit(RLIMIT_CPU, &limit);
  if (!kSanitized) {
    absl::InitializeSymbolizer("/proc/self/exe");
    absl::InstallFailureSignalHandler({});
  }
  SeedOpenSsl(seed);
  const char* variable = std::getenv("DOHLE_SIM_LOG");
  const std::string_view verbosity = variable == nullptr ? "" : variable;
  const bool logs = !verbosity.empty() && verbosity != "history";
  if (!logs) log::SetLevel(log::Level::kError);
  if (verbosity == "debug") log::SetLevel(log::Level::kDebug);
  // The log goes to standard output.
  FILE* const shown = verbosity.empty() ? nullptr : fdopen(dup(STDOUT_FILENO), "w");
  if (!logs) DOHLE_CHECK(std::freopen("/dev/null", "w", stdout) != nullptr);

  // The script is never destroyed, which saves time.
  Script& script = *new Script(seed);
  World& world = script.world();
  world.OnNote([shown](const std::string& line) {
    fmt::print(stderr, "{}{}\n", kHistoryLine, line);
    if (shown == nullptr) return;
    fmt::print(shown, "{}\n", line);
    std::fflush(shown);
  });
  log::SetRewriter([&world](std::string_view message) {
    return fmt::format("{:.3f} {}: {}", absl::ToDoubleSeconds(world.now()), world.CurrentHost(), message);
  });
  for (const Extension extension : extensions) extension(script);
  Status status = script.Run(text);
  if (status.ok()) status = script.Finish();
  world.Note(fmt::format("The hash of the schedule is {:016x}.", world.sim().trace()));
  fmt::print(stderr, "{}{}\n", kElapsedLine, absl::ToInt64Milliseconds(world.now()));
  if (!status.ok()) {
    PrintConditions(world);
    fmt::print(stderr, "{}\n", Message(status));
  }
  std::fflush(nullptr);
  _exit(status.ok() ? 0 : 1);
}

std::string ReadWholeOutput(int descriptor) {
  DOHLE_CHECK(lseek(descriptor, 0, SEEK_SET) == 0);
  std::string text;
  char buffer[1 << 16];
  for (;;) {
    const ssize_t bytes = read(descriptor, buffer, sizeof(buffer));
    if (bytes < 0 && errno == EINTR) continue;
    if (bytes <= 0) return text;
    text.append(buffer, static_cast<size_t>(bytes));
  }
}

// Shows all commands and faults, and all other lines at the end.
std::string Abridged(const std::vector<std::string>& history) {
  std::string text;
  for (size_t i = 0; i < history.size(); ++i) {
    const std::string& line = history[i];
    const bool is_cause = line.find(" > ") < 12 || line.find(" Fault: ") < 12;
    if (!is_cause && i + kReportedLines < history.size()) continue;
    text += line.substr(0, kReportedColumns) + (line.size() > kReportedColumns ? "...\n" : "\n");
  }
  return text;
}

// `status` and `usage` are the results of wait4().
Outcome OutcomeOf(int status, const rusage& usage, std::string_view received) {
  Outcome outcome;
  outcome.passed = WIFEXITED(status) && WEXITSTATUS(status) == 0;
  outcome.processor_time =
      absl::DurationFromTimeval(usage.ru_utime) + absl::DurationFromTimeval(usage.ru_stime);
  std::string errors;
  for (const std::string_view line : NonEmptyParts(received, '\n')) {
    if (line.front() == kHistoryLine) {
      outcome.history.emplace_back(line.substr(1));
    } else if (line.front() == kElapsedLine) {
      outcome.simulated = absl::Milliseconds(ParseNumber<int64_t>(line.substr(1)).value_or(0));
    } else {
      errors += fmt::format("{}\n", line);
    }
  }
  if (WIFSIGNALED(status))
    errors += fmt::format("The simulation ended with the signal {}.\n", WTERMSIG(status));
  if (!outcome.passed) outcome.report = Abridged(outcome.history) + "\n" + errors;
  return outcome;
}

}  // namespace

void ScenarioPool::Start(std::string_view text, uint64_t seed, const std::vector<Extension>& extensions) {
  const int output = memfd_create("history", 0);
  DOHLE_CHECK(output >= 0);
  std::fflush(nullptr);
  const pid_t child = fork();
  DOHLE_CHECK(child >= 0);
  if (child == 0) {
    dup2(output, STDERR_FILENO);
    RunInChild(text, seed, extensions);
  }
  children_[child] = {seed, output};
}

ScenarioPool::Finished ScenarioPool::AwaitAny() {
  int status = 0;
  rusage usage{};
  const auto found = children_.find(wait4(-1, &status, 0, &usage));
  DOHLE_CHECK(found != children_.end());
  const Child child = found->second;
  children_.erase(found);
  const std::string received = ReadWholeOutput(child.output);
  close(child.output);
  return {child.seed, OutcomeOf(status, usage, received)};
}

Outcome RunScenario(std::string_view text, uint64_t seed, const std::vector<Extension>& extensions) {
  ScenarioPool pool;
  pool.Start(text, seed, extensions);
  return pool.AwaitAny().outcome;
}

}  // namespace dohle::product
