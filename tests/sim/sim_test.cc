// Runs the whole broker in a simulated world, as a single node and in clusters of two to seven nodes. By
// default, only a few seeds run. These environment variables change that:
//  - DOHLE_SIM_SEEDS=n runs n seeds for each cluster size.
//  - DOHLE_SIM_SECONDS=s runs as many seeds as fit into s seconds of processor time in each job.
//  - DOHLE_SIM_HOURS=h runs seeds until they have covered h simulated hours.
//  - DOHLE_SIM_RESTORES=n runs seeds of the backup workload until they have checked n restores.
//  - DOHLE_SIM_WORKLOAD=w runs only one workload: replication, transactions, groups, shares, tiering, backup or
//    compaction.
//  - DOHLE_SIM_FIRST=n sets the first seed. `make sim` chooses a new one each time.
//  - DOHLE_SIM_NODES=n runs only clusters of n nodes.
//  - DOHLE_SIM_JOBS=n runs n seeds in parallel, in separate processes.
//  - DOHLE_SEED=s repeats the run of one seed, with debug logging and a list of its faults.
//  - DOHLE_SIM_NO_CALM=1 runs without quiet periods, as the regression seeds do.

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "lib/base/check.h"
#include "lib/base/log.h"
#include "tests/sim/backup/scenario.h"
#include "tests/sim/compaction/scenario.h"
#include "tests/sim/groups/scenario.h"
#include "tests/sim/scenario.h"
#include "tests/sim/shares/scenario.h"
#include "tests/sim/tiering/scenario.h"
#include "tests/sim/transactions/scenario.h"
#include "tests/support/processor_time.h"
#include "tests/support/test_scale.h"

namespace dohle::sim {
namespace {

using Clock = std::chrono::steady_clock;

struct SimulatedWorkload {
  std::string_view name;
  decltype(&RunSeed) run;
  const char* setting;  // Selects the workload in the command that repeats a seed.
};
constexpr SimulatedWorkload kReplication{"replication", &RunSeed, ""};
constexpr SimulatedWorkload kTransactions{"transactions", &RunTransactionSeed,
                                          "DOHLE_SIM_WORKLOAD=transactions "};
constexpr SimulatedWorkload kGroups{"groups", &RunGroupSeed, "DOHLE_SIM_WORKLOAD=groups "};
constexpr SimulatedWorkload kShares{"shares", &RunShareSeed, "DOHLE_SIM_WORKLOAD=shares "};
constexpr SimulatedWorkload kTiering{"tiering", &RunTieringSeed, "DOHLE_SIM_WORKLOAD=tiering "};
constexpr SimulatedWorkload kBackup{"backup", &RunBackupSeed, "DOHLE_SIM_WORKLOAD=backup "};
constexpr SimulatedWorkload kCompaction{"compaction", &RunCompactionSeed, "DOHLE_SIM_WORKLOAD=compaction "};
constexpr std::array kWorkloads{kReplication, kTransactions, kGroups,    kShares,
                                kTiering,     kBackup,       kCompaction};

// Returns the name of the only workload to run, or an empty string if all of them run.
std::string_view SelectedWorkload() {
  const char* name = std::getenv("DOHLE_SIM_WORKLOAD");
  if (name != nullptr && *name != '\0') return name;
  return NumberFromEnvironment("DOHLE_SEED") ? kReplication.name : "";
}

bool IsSelected(const SimulatedWorkload& workload) {
  return SelectedWorkload().empty() || SelectedWorkload() == workload.name;
}

uint64_t g_seed = 0;
int g_nodes = 1;
// The additional environment variables, if any, that are needed to repeat the latest run.
const char* g_calm_setting = "";
const char* g_workload_setting = "";

// Prints the seed on SIGABRT, so that a failed invariant check can be reproduced.
void PrintSeed(int) {
  std::fprintf(stderr, "aborted; repeat with %s%sDOHLE_SIM_NODES=%d DOHLE_SEED=%llu tests/run sim_test\n",
               g_workload_setting, g_calm_setting, g_nodes, static_cast<unsigned long long>(g_seed));
}

struct Size {
  int nodes;
  uint64_t quick_seeds = 0;
  uint64_t full_seeds = 0;
  double part_of_time = 0;  // The parts of all sizes of one workload add up to 1.
  const SimulatedWorkload* workload = &kReplication;
};

RunResult RunOne(uint64_t seed, const Size& size, QuietPeriods quiet = QuietPeriods::kNowAndThen) {
  g_seed = seed;
  g_nodes = size.nodes;
  g_workload_setting = size.workload->setting;
  if (NumberFromEnvironment("DOHLE_SIM_NO_CALM").value_or(0) != 0) quiet = QuietPeriods::kNever;
  g_calm_setting = quiet == QuietPeriods::kNever ? "DOHLE_SIM_NO_CALM=1 " : "";
  ClusterOptions options;
  options.nodes = size.nodes;
  return size.workload->run(seed, options, quiet);
}

void SetUpLog() {
  log::LogToStderr();
  log::SetLevel(NumberFromEnvironment("DOHLE_SEED") ? log::Level::kDebug : log::Level::kError);
  std::signal(SIGABRT, &PrintSeed);
}

class SimTest : public testing::TestWithParam<Size> {
 protected:
  SimTest() { SetUpLog(); }
  void SetUp() override {
    // DOHLE_SEED runs only one cluster size, which is a single node unless DOHLE_SIM_NODES is set.
    const uint64_t every = NumberFromEnvironment("DOHLE_SEED") ? 1 : static_cast<uint64_t>(GetParam().nodes);
    if (NumberFromEnvironment("DOHLE_SIM_NODES").value_or(every) != static_cast<uint64_t>(GetParam().nodes))
      GTEST_SKIP();
    ASSERT_TRUE(std::ranges::any_of(kWorkloads, &IsSelected))
        << "DOHLE_SIM_WORKLOAD must be replication, transactions, groups, shares, tiering, backup or "
           "compaction.";
    if (!IsSelected(*GetParam().workload)) GTEST_SKIP();
  }
};

// The range of seeds to run, and optional limits on the processor time of a job and on the simulated time.
struct Extent {
  uint64_t first = 1;
  uint64_t seeds = 1;
  std::optional<double> processor_s;
  std::optional<double> simulated_s;
  std::optional<double> restores;
};

Extent ExtentOf(const Size& size) {
  const auto only = NumberFromEnvironment("DOHLE_SEED");
  if (only) return {*only, 1, std::nullopt, std::nullopt};
  Extent extent;
  extent.first = NumberFromEnvironment("DOHLE_SIM_FIRST").value_or(1);
  extent.seeds = NumberFromEnvironment("DOHLE_SIM_SEEDS").value_or(Scaled(size.quick_seeds, size.full_seeds));
  double part = NumberFromEnvironment("DOHLE_SIM_NODES") ? 1 : size.part_of_time;
  if (const auto restores = NumberFromEnvironment("DOHLE_SIM_RESTORES");
      restores && size.workload == &kBackup) {
    extent.seeds = UINT64_MAX - extent.first;
    extent.restores = static_cast<double>(*restores) * part;
  }
  if (SelectedWorkload().empty()) part /= kWorkloads.size();
  if (const auto hours = NumberFromEnvironment("DOHLE_SIM_HOURS")) {
    extent.seeds = UINT64_MAX - extent.first;
    extent.simulated_s = static_cast<double>(*hours) * 3600 * part;
  }
  if (const auto seconds = NumberFromEnvironment("DOHLE_SIM_SECONDS")) {
    extent.seeds = UINT64_MAX - extent.first;
    extent.processor_s = static_cast<double>(*seconds) * part;
  }
  return extent;
}

std::string Describe(uint64_t seed, int nodes, const RunResult& result) {
  std::string text = fmt::format("seed {}:\n", seed);
  for (const std::string& violation : result.violations) text += "  " + violation + "\n";
  return text +
         fmt::format("faults:\n{}{}\nrepeat with {}{}DOHLE_SIM_NODES={} DOHLE_SEED={} tests/run sim_test",
                     result.faults, result.summary, g_workload_setting, g_calm_setting, nodes, seed);
}

// The results of the seeds that one process has run.
struct Share {
  uint64_t runs = 0;
  double simulated_s = 0;
  double core_s = 0;
  TieringCounts tiering;
  RestoreCounts restores;
  QueueCounts queue;
  std::string failure;  // The report of the first failed seed, after which the process stops.
};

// Runs every `jobs`th seed of `extent`, starting at index `first`. Stops at a limit or at the first
// failure.
Share RunShare(const Extent& extent, const Size& size, uint64_t first, uint64_t jobs) {
  Share share;
  const double before_s = ProcessorSeconds();
  for (uint64_t i = first; i < extent.seeds && share.failure.empty(); i += jobs) {
    if (extent.processor_s && ProcessorSeconds() - before_s >= *extent.processor_s) break;
    if (extent.simulated_s && share.simulated_s * static_cast<double>(jobs) >= *extent.simulated_s) break;
    if (extent.restores &&
        static_cast<double>(share.restores.total()) * static_cast<double>(jobs) >= *extent.restores)
      break;
    const uint64_t seed = extent.first + i;
    const RunResult result = RunOne(seed, size);
    ++share.runs;
    share.tiering.Add(result.tiering);
    share.restores.Add(result.restores);
    share.queue.Add(result.queue);
    share.simulated_s += absl::ToDoubleSeconds(result.simulated);
    if (NumberFromEnvironment("DOHLE_SEED"))
      fmt::print("{}{}\ntrace {:016x}\n", result.faults, result.summary, result.trace);
    if (!result.violations.empty()) share.failure = Describe(seed, size.nodes, result);
  }
  share.core_s = ProcessorSeconds() - before_s;
  return share;
}

// Runs a share of the seeds in a child process. Threads would be slower, because a second thread makes every
// reference count and mutex operation use a locked instruction.
class OtherShare {
 public:
  explicit OtherShare(const std::function<Share()>& run) {
    std::array<int, 2> ends{};
    DOHLE_CHECK(::pipe(ends.data()) == 0);
    std::fflush(nullptr);
    process_ = ::fork();
    DOHLE_CHECK(process_ >= 0);
    if (process_ == 0) ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::close(ends[process_ == 0 ? 0 : 1]);
    output_ = ::fdopen(ends[process_ == 0 ? 1 : 0], process_ == 0 ? "w" : "r");
    if (process_ > 0) return;
    const Share share = run();
    std::fwrite(&share.tiering, sizeof(share.tiering), 1, output_);
    std::fwrite(&share.restores, sizeof(share.restores), 1, output_);
    std::fwrite(&share.queue, sizeof(share.queue), 1, output_);
    fmt::print(output_, "{} {} {} {}", share.runs, share.simulated_s, share.core_s, share.failure);
    std::fclose(output_);
    ::_exit(0);
  }
  // Waits for the child process and returns its results.
  Share Take() {
    Share share;
    size_t counts = std::fread(&share.tiering, sizeof(share.tiering), 1, output_);
    counts += std::fread(&share.restores, sizeof(share.restores), 1, output_);
    counts += std::fread(&share.queue, sizeof(share.queue), 1, output_);
    const int read = std::fscanf(output_, "%lu %lf %lf", &share.runs, &share.simulated_s, &share.core_s);
    std::fgetc(output_);
    for (int c = std::fgetc(output_); c != EOF; c = std::fgetc(output_))
      share.failure += static_cast<char>(c);
    std::fclose(output_);
    int status = 0;
    ::waitpid(process_, &status, 0);
    if (counts != 3 || read != 3 || status != 0)
      share.failure += "A worker process crashed. See the output above.";
    return share;
  }

 private:
  pid_t process_ = -1;
  std::FILE* output_ = nullptr;
};

void Search(const Extent& extent, const Size& size, uint64_t jobs) {
  const Clock::time_point began = Clock::now();
  std::vector<OtherShare> others;
  for (uint64_t i = 1; i < jobs; ++i) others.emplace_back([&, i] { return RunShare(extent, size, i, jobs); });
  std::vector<Share> shares{RunShare(extent, size, 0, jobs)};
  for (OtherShare& other : others) shares.push_back(other.Take());
  const double seconds = std::chrono::duration<double>(Clock::now() - began).count();
  Share all;
  for (const Share& share : shares) {
    all.runs += share.runs;
    all.tiering.Add(share.tiering);
    all.restores.Add(share.restores);
    all.queue.Add(share.queue);
    all.simulated_s += share.simulated_s;
    all.core_s += share.core_s;
    if (!share.failure.empty()) ADD_FAILURE() << share.failure;
  }
  fmt::print(
      "{} nodes: {} seeds from {}, {:.0f} simulated s in {:.1f} s: {:.0f} per second, {:.0f} per "
      "core-second\n",
      size.nodes, all.runs, extent.first, all.simulated_s, seconds, all.simulated_s / seconds,
      all.simulated_s / all.core_s);
  if (const RestoreCounts& counts = all.restores; size.workload == &kBackup) {
    fmt::print(
        "{} restores in {:.0f} core-seconds: {} clones, {} topics, {} takeovers; {} with faults, {} partial; "
        "{} records compared; {} buckets without leaks\n",
        counts.total(), all.core_s, counts.clones, counts.topics, counts.takeovers, counts.disturbed,
        counts.partial, counts.records, counts.clean_buckets);
    // A refused topic restore is no violation, so a broker that refuses all of them must fail here.
    EXPECT_TRUE(all.runs == 0 || (counts.clones > 0 && counts.topics > 0));
  }
  if (const QueueCounts& counts = all.queue; size.workload == &kShares) {
    fmt::print(
        "{} records in {:.0f} core-seconds: {} reached the delivery limit, and {} may have reached it; {} "
        "deliveries, "
        "{} of them with a certain holder, and {} repeated by deposed leaders\n",
        counts.records, all.core_s, counts.exhausted_records, counts.unproven_records, counts.deliveries,
        counts.holds, counts.deposed_deliveries);
    // Without records and holders, the checkers would accept any broker.
    EXPECT_TRUE(all.runs == 0 || (counts.records > 0 && counts.holds > 0));
  }
  if (size.workload != &kTiering) return;
  fmt::print(
      "{:.1f} simulated hours in {:.0f} core-seconds: {} reads of chunks, {} remote records, {} bootstraps, "
      "{} recalls, {} damaged chunks\n",
      all.simulated_s / 3600, all.core_s, all.tiering.chunk_reads, all.tiering.remote_records,
      all.tiering.bootstraps, all.tiering.recalls, all.tiering.damaged_chunks);
}

TEST_P(SimTest, GuaranteesHoldUnderFaults) {
  const Extent extent = ExtentOf(GetParam());
  if (extent.seeds == 0) GTEST_SKIP();
  // Ordinary test runs share the machine with other tests, so only a search with a time limit uses all cores.
  const uint64_t jobs =
      extent.processor_s || extent.simulated_s ? std::max(1U, std::thread::hardware_concurrency()) : 1;
  Search(extent, GetParam(), std::max<uint64_t>(1, NumberFromEnvironment("DOHLE_SIM_JOBS").value_or(jobs)));
}

TEST_P(SimTest, ASeedIsARun) {
  // Clusters of up to three nodes are enough to show that runs are deterministic.
  if (NumberFromEnvironment("DOHLE_SEED") || GetParam().nodes > 3) GTEST_SKIP();
  const Size& size = GetParam();
  // A run of the backup that begins with one node also restores larger clusters.
  if (size.workload == &kBackup && size.nodes > 1) GTEST_SKIP();
  // The quick run checks each workload with one node, and only the replication with a cluster.
  if (!FullScale() && size.nodes != 1 && (size.workload != &kReplication || size.nodes != 3)) GTEST_SKIP();
  std::set<uint64_t> traces;
  for (const uint64_t seed : Seeds(1, 2, /*first=*/3)) {
    const uint64_t trace = RunOne(seed, size).trace;
    EXPECT_EQ(RunOne(seed, size).trace, trace) << "seed " << seed;
    EXPECT_TRUE(traces.insert(trace).second) << "Two seeds produced the same trace.";
  }
}

TEST(TieringTest, RunsUseTheObjectStore) {
  if (NumberFromEnvironment("DOHLE_SEED") || NumberFromEnvironment("DOHLE_SIM_NODES")) GTEST_SKIP();
  if (!IsSelected(kTiering)) GTEST_SKIP();
  SetUpLog();
  const Size size{.nodes = 4, .workload = &kTiering};
  const auto run = [&size](uint64_t seed) {
    const RunResult result = RunOne(seed, size, QuietPeriods::kNever);
    EXPECT_TRUE(result.violations.empty()) << Describe(seed, size.nodes, result);
    return result.tiering;
  };
  EXPECT_GT(run(kTieredTransactionsSeed).chunk_reads, 0);
  EXPECT_GT(run(kTieredReplicationSeed).chunk_reads, 0);
  if (!FullScale()) return;
  TieringCounts all;
  for (uint64_t seed = 1;
       all.remote_records == 0 || all.bootstraps == 0 || all.recalls == 0 || all.damaged_chunks == 0;
       ++seed) {
    ASSERT_LE(seed, 20u) << all.remote_records << " remote records, " << all.bootstraps << " bootstraps, "
                         << all.recalls << " recalls, " << all.damaged_chunks << " damaged chunks";
    all.Add(run(seed));
  }
}

// Each of these seeds has revealed a bug in the past.
TEST(RegressionSeedsTest, FindNoViolations) {
  if (NumberFromEnvironment("DOHLE_SEED") || NumberFromEnvironment("DOHLE_SIM_NODES")) GTEST_SKIP();
  // In the quick run, the ordinary seeds already cover the same workload with each of these sizes.
  if (!IsSelected(kReplication) || !FullScale()) GTEST_SKIP();
  SetUpLog();
  struct Found {
    int nodes;
    uint64_t seed;
    const char* bug;
  };
  for (const Found& found :
       {Found{4, 20025, "a producer's third batch was accepted after its first two had been rejected"},
        Found{3, 53015,
              "a broker that shut down cleanly before it saw its registration was treated as unclean"},
        Found{6, 56210, "a broker resumed leadership in its old epoch before it had registered"},
        Found{5, 55171, "a segment's lost tail was mistaken for a gap left by compaction"},
        Found{5, 75021, "a follower flushed endlessly after its log had been truncated"},
        Found{1, 2529748032, "a time index that was torn by a power cut made retention delete new records"},
        Found{1, 2000057, "a recovered tail was exposed before it was durable"},
        Found{4, 1000002, "no leader election ran when the replicas on a new disk became known"},
        Found{4, 3000007, "a replica that had been moved away stayed eligible"},
        Found{3, 7100090, "a former leader validated producers against its outdated log"},
        Found{3, 1732957397,
              "a reassignment left one replica in sync and removed those with acknowledged records"},
        Found{3, 1913064543, "a segment's log file was missing after a power cut, but its indexes remained"},
        Found{4, 1797612211, "a former leader told consumers that a valid offset was out of range"}}) {
    // These seeds were found without quiet periods, which would change the sequence of random numbers.
    const RunResult result = RunOne(found.seed, Size{found.nodes}, QuietPeriods::kNever);
    for (const std::string& violation : result.violations) {
      ADD_FAILURE() << found.bug << "; " << violation << "\nrepeat with " << g_calm_setting
                    << "DOHLE_SIM_NODES=" << found.nodes << " DOHLE_SEED=" << found.seed
                    << " tests/run sim_test";
    }
  }
}

std::string NameOfSize(const testing::TestParamInfo<Size>& size) {
  return fmt::format("{}", size.param.nodes);
}

INSTANTIATE_TEST_SUITE_P(Nodes, SimTest,
                         testing::Values(Size{1, 2, 20, 0.1}, Size{2, 1, 4, 0.1}, Size{3, 2, 20, 0.4},
                                         Size{4, 1, 2, 0.1}, Size{5, 1, 3, 0.15}, Size{6, 1, 1, 0.05},
                                         Size{7, 1, 2, 0.1}),
                         NameOfSize);
INSTANTIATE_TEST_SUITE_P(Transactions, SimTest,
                         testing::Values(Size{1, 2, 20, 0.2, &kTransactions},
                                         Size{3, 2, 20, 0.65, &kTransactions},
                                         Size{5, 1, 3, 0.15, &kTransactions}),
                         NameOfSize);
INSTANTIATE_TEST_SUITE_P(Groups, SimTest,
                         testing::Values(Size{1, 2, 20, 0.4, &kGroups}, Size{3, 2, 20, 0.6, &kGroups}),
                         NameOfSize);
INSTANTIATE_TEST_SUITE_P(Shares, SimTest,
                         testing::Values(Size{1, 2, 20, 0.3, &kShares}, Size{3, 2, 20, 0.7, &kShares}),
                         NameOfSize);
INSTANTIATE_TEST_SUITE_P(Tiering, SimTest,
                         testing::Values(Size{1, 1, 12, 0.3, &kTiering}, Size{3, 0, 12, 0.55, &kTiering},
                                         Size{4, 0, 6, 0.15, &kTiering}),
                         NameOfSize);
INSTANTIATE_TEST_SUITE_P(Compaction, SimTest,
                         testing::Values(Size{3, 1, 12, 0.5, &kCompaction},
                                         Size{4, 1, 12, 0.5, &kCompaction}),
                         NameOfSize);
INSTANTIATE_TEST_SUITE_P(Backup, SimTest,
                         testing::Values(Size{1, 0, 8, 0.25, &kBackup}, Size{3, 1, 12, 0.75, &kBackup}),
                         NameOfSize);

}  // namespace
}  // namespace dohle::sim
