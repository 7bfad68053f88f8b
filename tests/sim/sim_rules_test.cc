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
#include "lib/base/test_sanitized.h"
#include "tests/sim/scenario.h"
#include "tests/support/processor_time.h"

namespace dohle::sim {
namespace {

// The limit on the search, in seconds of processor time. A violation that needs a longer search would rarely
// be found in practice.
constexpr double kMostSeconds = kSanitized ? 1200 : 60;
constexpr double kMostSecondsOnDemand = 20 * kMostSeconds;

struct Lack {
  const char* of;
  int nodes;
  std::vector<bool*> rules;
};

class RulesAreNeeded : public testing::TestWithParam<Lack> {
 protected:
  RulesAreNeeded() {
    log::SetProgramToStderr();
    log::SetLevel(log::Level::kError);
  }
  ~RulesAreNeeded() override {
    replica::g_rules = {};
    controller::g_rules = {};
    metadata::g_rules = {};
  }
};

void Search(const Lack& lack, double most_seconds) {
  ClusterOptions options;
  options.nodes = lack.nodes;
  for (bool* rule : lack.rules) *rule = false;
  const double began = ProcessorSeconds();
  for (uint64_t seed = 1;; ++seed) {
    const RunResult result = RunSeed(seed, options, CalmMinutes::kNever);
    const double seconds = ProcessorSeconds() - began;
    ASSERT_LT(seconds, most_seconds) << "No violation was found in time without the rule " << lack.of
                                     << " in " << seed << " seeds";
    if (result.violations.empty()) continue;
    fmt::print("found by seed {} after {:.1f} s: {}\n", seed, seconds, result.violations.front());
    return;
  }
}

TEST_P(RulesAreNeeded, SimulationDetectsDisabledRule) { Search(GetParam(), kMostSeconds); }

std::string NameOf(const testing::TestParamInfo<Lack>& lack) { return lack.param.of; }

INSTANTIATE_TEST_SUITE_P(
    Found, RulesAreNeeded,
    testing::Values(Lack{"HighWatermarkWaits", 3, {&replica::g_rules.high_watermark_waits}},
                    Lack{"ReadBelowHighWatermark", 3, {&replica::g_rules.read_below_high_watermark}},
                    Lack{"CheckSequences", 1, {&replica::g_rules.check_sequences}},
                    Lack{"FlushBeforeAnswer", 1, {&replica::g_rules.flush_before_answer}},
                    Lack{"ElectInSync", 3, {&controller::g_rules.elect_in_sync}},
                    Lack{"FindDivergence", 3, {&replica::g_rules.find_divergence}},
                    Lack{"MinInSyncReplicas", 3, {&replica::g_rules.min_in_sync_replicas}},
                    Lack{"JoinCaughtUp", 3, {&replica::g_rules.join_caught_up}},
                    Lack{"UncleanStopCounts", 3, {&controller::g_rules.unclean_stop_counts}},
                    Lack{"Majority", 4, {&metadata::g_rules.majority}}),
    NameOf);

// The simulation has not detected the absence of these rules yet, so the search runs only on request.
class RulesToBeFound : public RulesAreNeeded {};

TEST_P(RulesToBeFound, SimulationDetectsDisabledRule) {
  if (std::getenv("DOHLE_SIM_ALL_RULES") == nullptr)
    GTEST_SKIP() << "Set DOHLE_SIM_ALL_RULES=1 to run this test.";
  Search(GetParam(), kMostSecondsOnDemand);
}

INSTANTIATE_TEST_SUITE_P(Sought, RulesToBeFound,
                         testing::Values(Lack{"CheckBrokerEpochs",
                                              3,
                                              {&replica::g_rules.check_broker_epochs,
                                               &controller::g_rules.check_broker_epochs}},
                                         Lack{"OneVoteAnEpoch", 3, {&metadata::g_rules.one_vote_an_epoch}},
                                         Lack{"PersistVotes", 3, {&metadata::g_rules.persist_votes}}),
                         NameOf);

}  // namespace
}  // namespace dohle::sim
