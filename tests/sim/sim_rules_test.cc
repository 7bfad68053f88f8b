// Checks that the simulation can detect bugs. Each test disables one safety rule of replication or of the
// quorum, and the simulation must then find a violation.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <csignal>
#include <cstdlib>
#include <string>
#include <vector>

#include "broker/controller/rules.h"
#include "broker/metadata/rules.h"
#include "broker/replica/rules.h"
#include "lib/base/log.h"
#include "lib/base/testing/test_sanitized.h"
#include "tests/sim/scenario.h"
#include "tests/support/processor_time.h"

namespace dohle::sim {
namespace {

// The limit on the search, in seconds of processor time. A violation that needs a longer search would rarely
// be found in practice.
constexpr double kMaxSeconds = kSanitized ? 1200 : 60;
constexpr double kMaxSecondsOnDemand = 20 * kMaxSeconds;

struct DisabledRule {
  const char* of;
  int nodes;
  std::vector<bool*> rules;
};

class MutationTest : public testing::TestWithParam<DisabledRule> {
 protected:
  MutationTest() {
    log::LogToStderr();
    log::SetLevel(log::Level::kError);
  }
  ~MutationTest() override {
    replica::g_rules = {};
    controller::g_rules = {};
    metadata::g_rules = {};
  }
};

void Search(const DisabledRule& disabled_rule, double max_seconds) {
  ClusterOptions options;
  options.nodes = disabled_rule.nodes;
  for (bool* rule : disabled_rule.rules) *rule = false;
  const double began = ProcessorSeconds();
  for (uint64_t seed = 1;; ++seed) {
    const RunResult result = RunSeed(seed, options, QuietPeriods::kNever);
    const double seconds = ProcessorSeconds() - began;
    ASSERT_LT(seconds, max_seconds) << "No violation was found in time without the rule " << disabled_rule.of
                                    << " in " << seed << " seeds";
    if (result.violations.empty()) continue;
    fmt::print("found by seed {} after {:.1f} s: {}\n", seed, seconds, result.violations.front());
    return;
  }
}

TEST_P(MutationTest, SimulationDetectsDisabledRule) { Search(GetParam(), kMaxSeconds); }

std::string NameOf(const testing::TestParamInfo<DisabledRule>& disabled_rule) {
  return disabled_rule.param.of;
}

INSTANTIATE_TEST_SUITE_P(
    Found, MutationTest,
    testing::Values(DisabledRule{"HighWatermarkWaits", 3, {&replica::g_rules.high_watermark_waits}},
                    DisabledRule{"ReadBelowHighWatermark", 3, {&replica::g_rules.read_below_high_watermark}},
                    DisabledRule{"CheckSequences", 1, {&replica::g_rules.check_sequences}},
                    DisabledRule{"FlushBeforeAnswer", 1, {&replica::g_rules.flush_before_response}},
                    DisabledRule{"ElectInSync", 3, {&controller::g_rules.elect_in_sync}},
                    DisabledRule{"FindDivergence", 3, {&replica::g_rules.find_divergence}},
                    DisabledRule{"MinInSyncReplicas", 3, {&replica::g_rules.min_in_sync_replicas}},
                    DisabledRule{"JoinCaughtUp", 3, {&replica::g_rules.join_caught_up}},
                    DisabledRule{"UncleanStopCounts", 3, {&controller::g_rules.unclean_shutdown_clears_elr}},
                    DisabledRule{"Majority", 4, {&metadata::g_rules.majority}}),
    NameOf);

// The simulation has not detected the absence of these rules yet, so the search runs only on request.
class UndetectedMutationTest : public MutationTest {};

TEST_P(UndetectedMutationTest, SimulationDetectsDisabledRule) {
  if (std::getenv("DOHLE_SIM_ALL_RULES") == nullptr)
    GTEST_SKIP() << "Set DOHLE_SIM_ALL_RULES=1 to run this test.";
  Search(GetParam(), kMaxSecondsOnDemand);
}

INSTANTIATE_TEST_SUITE_P(Sought, UndetectedMutationTest,
                         testing::Values(DisabledRule{"CheckBrokerEpochs",
                                                      3,
                                                      {&replica::g_rules.check_broker_epochs,
                                                       &controller::g_rules.check_broker_epochs}},
                                         DisabledRule{
                                             "OneVoteAnEpoch", 3, {&metadata::g_rules.one_vote_per_epoch}},
                                         DisabledRule{"PersistVotes", 3, {&metadata::g_rules.persist_votes}}),
                         NameOf);

}  // namespace
}  // namespace dohle::sim
