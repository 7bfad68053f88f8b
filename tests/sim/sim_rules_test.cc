// Checks that the simulation can detect bugs. Each test disables one safety rule of replication, of the
// quorum, of transactions, of consumer groups, of share groups or of the archive, and the simulation must then
// find a violation.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <csignal>
#include <cstdlib>
#include <string>

#include "absl/strings/ascii.h"
#include "lib/base/log.h"
#include "lib/base/testing/test_sanitized.h"
#include "lib/base/testing/without_rule.h"
#include "lib/base/text_list.h"
#include "tests/sim/backup/scenario.h"
#include "tests/sim/compaction/scenario.h"
#include "tests/sim/groups/scenario.h"
#include "tests/sim/scenario.h"
#include "tests/sim/shares/scenario.h"
#include "tests/sim/tiering/scenario.h"
#include "tests/sim/transactions/scenario.h"
#include "tests/support/processor_time.h"

namespace dohle::sim {
namespace {

// The limit on the search, in seconds of processor time. A violation that needs a longer search would rarely
// be found in practice.
constexpr double kMaxSeconds = kSanitized ? 1200 : 60;
constexpr double kMaxSecondsOnDemand = 20 * kMaxSeconds;

struct DisabledRule {
  RuleId rule;
  int nodes;
  decltype(&RunSeed) run = &RunSeed;  // The workload that needs the rule.
};

class MutationTest : public testing::TestWithParam<DisabledRule> {
 protected:
  MutationTest() {
    log::LogToStderr();
    log::SetLevel(log::Level::kError);
  }
};

void Search(const DisabledRule& disabled_rule, double max_seconds) {
  ClusterOptions options;
  options.nodes = disabled_rule.nodes;
  const WithoutRule without(disabled_rule.rule);
  const double began = ProcessorSeconds();
  for (uint64_t seed = 1;; ++seed) {
    const RunResult result = disabled_rule.run(seed, options, QuietPeriods::kNever);
    const double seconds = ProcessorSeconds() - began;
    ASSERT_LT(seconds, max_seconds) << "No violation was found in time without the rule "
                                    << NameOfRule(disabled_rule.rule) << " in " << seed << " seeds";
    if (result.violations.empty()) continue;
    fmt::print("found by seed {} after {:.1f} s: {}\n", seed, seconds, result.violations.front());
    return;
  }
}

TEST_P(MutationTest, SimulationDetectsDisabledRule) { Search(GetParam(), kMaxSeconds); }

// Returns the name of the rule in the style of a test's name, such as "JoinCaughtUp".
std::string NameOf(const testing::TestParamInfo<DisabledRule>& disabled_rule) {
  std::string name;
  for (const std::string_view word : NonEmptyParts(NameOfRule(disabled_rule.param.rule), '_'))
    name += fmt::format("{}{}", absl::ascii_toupper(word.front()), word.substr(1));
  return name;
}

INSTANTIATE_TEST_SUITE_P(
    Found, MutationTest,
    testing::Values(DisabledRule{RuleId::high_watermark_waits, 3},
                    DisabledRule{RuleId::read_below_high_watermark, 3},
                    DisabledRule{RuleId::check_sequences, 1}, DisabledRule{RuleId::flush_before_response, 1},
                    DisabledRule{RuleId::elect_in_sync, 3}, DisabledRule{RuleId::find_divergence, 3},
                    DisabledRule{RuleId::min_in_sync_replicas, 3}, DisabledRule{RuleId::join_caught_up, 3},
                    DisabledRule{RuleId::unclean_shutdown_clears_elr, 3}, DisabledRule{RuleId::majority, 4}),
    NameOf);

DisabledRule TransactionRule(RuleId rule) { return {rule, 3, &RunTransactionSeed}; }

INSTANTIATE_TEST_SUITE_P(Transactions, MutationTest,
                         testing::Values(TransactionRule(RuleId::fence_old_epochs),
                                         TransactionRule(RuleId::retry_markers),
                                         TransactionRule(RuleId::resend_markers_after_load),
                                         TransactionRule(RuleId::abort_on_timeout),
                                         TransactionRule(RuleId::require_stable_offsets),
                                         TransactionRule(RuleId::load_pending_offsets),
                                         TransactionRule(RuleId::verify_transactions),
                                         TransactionRule(RuleId::check_verification_guard),
                                         TransactionRule(RuleId::read_below_last_stable_offset),
                                         TransactionRule(RuleId::list_aborted_transactions)),
                         NameOf);

INSTANTIATE_TEST_SUITE_P(Compaction, MutationTest,
                         testing::Values(DisabledRule{RuleId::rebuild_stale_followers, 3,
                                                      &RunCompactionSeed}),
                         NameOf);

DisabledRule GroupRule(RuleId rule) { return {rule, 1, &RunGroupSeed}; }

INSTANTIATE_TEST_SUITE_P(Groups, MutationTest,
                         testing::Values(GroupRule(RuleId::wait_for_revocation),
                                         GroupRule(RuleId::validate_commits),
                                         GroupRule(RuleId::expire_sessions),
                                         GroupRule(RuleId::expire_revocations),
                                         GroupRule(RuleId::notice_topic_changes)),
                         NameOf);

DisabledRule ShareRule(RuleId rule) { return {rule, 1, &RunShareSeed}; }

INSTANTIATE_TEST_SUITE_P(Shares, MutationTest,
                         testing::Values(ShareRule(RuleId::keep_unfinished_records),
                                         ShareRule(RuleId::lock_acquired_records),
                                         ShareRule(RuleId::store_before_confirming),
                                         ShareRule(RuleId::persist_start_offset)),
                         NameOf);

DisabledRule ArchiveRule(RuleId rule) { return {rule, 3, &RunTieringSeed}; }

INSTANTIATE_TEST_SUITE_P(
    Tiering, MutationTest,
    testing::Values(ArchiveRule(RuleId::drop_only_committed), ArchiveRule(RuleId::upload_only_stable),
                    ArchiveRule(RuleId::verify_downloads), ArchiveRule(RuleId::verify_before_move),
                    ArchiveRule(RuleId::read_back_doubtful_commit),
                    ArchiveRule(RuleId::refuse_collected_chunks), ArchiveRule(RuleId::collect_orphans)),
    NameOf);

// Few faults prevent complete points for longer than the usual window.
RunResult RunWithShortWindow(uint64_t seed, ClusterOptions options, QuietPeriods quiet) {
  options.properties["dohle.backup.retention.ms"] = "4000";
  return RunBackupSeed(seed, std::move(options), quiet);
}

DisabledRule BackupRule(RuleId rule, int nodes = 3) { return {rule, nodes, &RunBackupSeed}; }

INSTANTIATE_TEST_SUITE_P(
    Backup, MutationTest,
    testing::Values(BackupRule(RuleId::pause_coordinators, /*nodes=*/1),
                    BackupRule(RuleId::tiering_waits_for_restore),
                    BackupRule(RuleId::restore_ends_transactions),
                    BackupRule(RuleId::restore_commits_decided, /*nodes=*/1),
                    BackupRule(RuleId::restore_clamps_offsets), BackupRule(RuleId::sample_only_settled),
                    BackupRule(RuleId::backup_only_dense), BackupRule(RuleId::refused_backup_is_stale),
                    BackupRule(RuleId::uncovered_backup_is_stale), BackupRule(RuleId::collect_outside_window),
                    DisabledRule{RuleId::window_keeps_last_complete, 3, &RunWithShortWindow},
                    BackupRule(RuleId::window_keeps_held_points),
                    BackupRule(RuleId::window_keeps_reset_source),

                    BackupRule(RuleId::collect_orphans)),
    NameOf);

// The simulation has not detected the absence of these rules yet, so the search runs only on request.
class UndetectedMutationTest : public MutationTest {};

TEST_P(UndetectedMutationTest, SimulationDetectsDisabledRule) {
  if (std::getenv("DOHLE_SIM_ALL_RULES") == nullptr)
    GTEST_SKIP() << "Set DOHLE_SIM_ALL_RULES=1 to run this test.";
  Search(GetParam(), kMaxSecondsOnDemand);
}

INSTANTIATE_TEST_SUITE_P(Sought, UndetectedMutationTest,
                         testing::Values(DisabledRule{RuleId::check_broker_epochs, 3},
                                         BackupRule(RuleId::snapshot_waits_for_cut, /*nodes=*/1),
                                         BackupRule(RuleId::reset_cuts_chunks, /*nodes=*/1),
                                         DisabledRule{RuleId::one_vote_per_epoch, 3},
                                         DisabledRule{RuleId::persist_votes, 3}),
                         NameOf);

}  // namespace
}  // namespace dohle::sim
