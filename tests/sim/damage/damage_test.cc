// Stops three simulated nodes, damages one or two of them, and starts them again. scenario.h lists the rules that
// are checked. These environment variables select the combinations:
//  - DOHLE_DAMAGE_COMBINATIONS=n runs n combinations.
//  - DOHLE_SIM_FIRST=n sets the first seed.
//  - DOHLE_SEED=s runs one combination and prints its description.
//  - DOHLE_SIM_LOG=1 prints the files and the brokers' logs after the damage. 2 adds the debug level, and 3 adds
//    the logs before the damage.

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <map>
#include <string>
#include <vector>

#include "lib/base/check.h"
#include "lib/base/log.h"
#include "tests/sim/damage/scenario.h"
#include "tests/support/test_scale.h"

namespace dohle::sim {
namespace {

// Consecutive seeds share a stopped cluster, because its workload costs more than a combination.
constexpr uint64_t kSeedsPerCluster = 20;
constexpr unsigned kHangSeconds = 120;
constexpr std::string_view kFailed = "FAILED";

// An outcome that passes although the cluster has not served everything. A fault could hide behind it, so it may occur
// only in a share of the combinations. The margin allows for short runs, and for seeds that share a stopped cluster.
struct LimitCeiling {
  std::string_view prefix;
  uint64_t per_thousand;
  uint64_t margin;
};
constexpr std::array kLimitCeilings{
    // Most seeds of a stopped cluster share this outcome, so its rate of about 60 varies by 8 between runs of `make sim`.
    LimitCeiling{"passed limit: after a power loss, ", 90, 2 * kSeedsPerCluster},
    LimitCeiling{"passed limit: a record ", 5, 3},
    LimitCeiling{"passed limit: an outdated majority ", 5, 3},
    LimitCeiling{"passed limit: a base offset ", 2, 2},
    LimitCeiling{"passed limit: a node without any intact meta.properties ", 5, 3},
    LimitCeiling{"passed two damaged nodes: service does not resume", 130, 10},
    LimitCeiling{"passed limit", 0, 0},  // A new kind of limit needs a row of its own.
};

void CheckCeilings(const std::map<std::string, std::vector<uint64_t>>& seeds_by_outcome,
                   uint64_t combinations) {
  std::array<uint64_t, kLimitCeilings.size()> counts{};
  for (const auto& [outcome, seeds] : seeds_by_outcome) {
    size_t row = 0;
    while (row < counts.size() && !outcome.starts_with(kLimitCeilings[row].prefix)) ++row;
    if (row < counts.size()) counts[row] += seeds.size();
  }
  for (size_t row = 0; row < counts.size(); ++row) {
    const LimitCeiling& ceiling = kLimitCeilings[row];
    EXPECT_LE(counts[row], combinations * ceiling.per_thousand / 1000 + ceiling.margin)
        << "Too many outcomes begin with: " << ceiling.prefix;
  }
}

// Damage makes the brokers log errors, so the default level is above all levels.
void SetVerbosity(uint64_t verbosity) {
  log::SetLevel(verbosity > 1 ? log::Level::kDebug : log::Level::kInfo);
  if (verbosity == 0) log::SetLevel(static_cast<log::Level>(static_cast<int>(log::Level::kError) + 1));
}

// Runs the seeds in [first, end), and writes one line with the outcome of each to `outcomes`.
void RunSeeds(uint64_t first, uint64_t end, std::FILE* outcomes) {
  const uint64_t verbosity = NumberFromEnvironment("DOHLE_SIM_LOG").value_or(0);
  const bool single = NumberFromEnvironment("DOHLE_SEED").has_value();
  StatusOr<StoppedCluster> stopped;
  for (uint64_t seed = first; seed < end; ++seed) {
    ::alarm(kHangSeconds);
    SetVerbosity(verbosity > 2 ? verbosity : 0);
    if (seed == first || seed % kSeedsPerCluster == 0) stopped = RunAndStopCluster(seed / kSeedsPerCluster);
    SetVerbosity(verbosity);
    Verdict verdict{true, "the workload fails without damage", std::string(Message(stopped.status()))};
    std::string description;
    if (stopped.ok()) {
      const Combination combination = DrawCombination(*stopped, seed);
      description = fmt::format("  {}\n  {}\n", stopped->description, combination.description);
      log::Info("sim", "{}; {}", stopped->description, combination.description);
      verdict = RunCombination(*stopped, combination, seed);
    }
    if (verdict.failed || single)
      fmt::print("seed {}: {} ({})\n{}", seed, verdict.kind, verdict.details, description);
    fmt::print(outcomes, "{} {}\n", verdict.failed ? kFailed : "passed", verdict.kind);
    std::fflush(nullptr);
  }
}

// Returns the outcomes of the seeds from `first` on. They run in a child process, so that a crash of a broker is
// only one more outcome. The result ends before `end` in that case.
std::vector<std::string> RunInChild(uint64_t first, uint64_t end) {
  std::array<int, 2> ends{};
  DOHLE_CHECK(::pipe(ends.data()) == 0);
  std::fflush(nullptr);
  const pid_t child = ::fork();
  DOHLE_CHECK(child >= 0);
  if (child == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    RunSeeds(first, end, ::fdopen(ends[1], "w"));
    ::_exit(0);
  }
  ::close(ends[1]);
  std::FILE* input = ::fdopen(ends[0], "r");
  std::vector<std::string> outcomes;
  for (std::array<char, 256> line{}; std::fgets(line.data(), line.size(), input) != nullptr;)
    outcomes.emplace_back(line.data()).pop_back();
  std::fclose(input);
  int status = 0;
  ::waitpid(child, &status, 0);
  if (status != 0) outcomes.push_back(fmt::format("{} the process crashes or hangs", kFailed));
  return outcomes;
}

// Two replicas lose a segment. The third has most of it, but above its high watermark.
TEST(DamageTest, ARepairDoesNotSkipRecordsThatALaggingReplicaHides) {
  constexpr uint64_t kSeed = 15259;
  if (NumberFromEnvironment("DOHLE_SEED")) GTEST_SKIP() << "Another combination was selected.";
  EXPECT_FALSE(RunInChild(kSeed, kSeed + 1).front().starts_with(kFailed));
}

TEST(DamageTest, IntactCopiesSurvive) {
  log::LogToStderr();
  const auto only = NumberFromEnvironment("DOHLE_SEED");
  const uint64_t first = only.value_or(NumberFromEnvironment("DOHLE_SIM_FIRST").value_or(0));
  const uint64_t count =
      only ? 1 : NumberFromEnvironment("DOHLE_DAMAGE_COMBINATIONS").value_or(Scaled(100, 400));
  std::map<std::string, std::vector<uint64_t>> seeds_by_outcome;
  for (uint64_t seed = first; seed < first + count;) {
    for (const std::string& outcome : RunInChild(seed, first + count))
      seeds_by_outcome[outcome].push_back(seed++);
  }
  size_t failures = 0;
  fmt::print("{} combinations from seed {}:\n", count, first);
  for (const auto& [outcome, seeds] : seeds_by_outcome) {
    if (outcome.starts_with(kFailed)) failures += seeds.size();
    std::string examples;
    for (size_t i = 0; i < seeds.size() && i < 5; ++i) examples += fmt::format(" {}", seeds[i]);
    fmt::print("{:6} {} (seeds{})\n", seeds.size(), outcome, examples);
  }
  CheckCeilings(seeds_by_outcome, count);
  EXPECT_EQ(failures, 0u)
      << "Repeat a combination with DOHLE_SEED=SEED DOHLE_SIM_LOG=1 tests/run sim_damage_test";
}

}  // namespace
}  // namespace dohle::sim
