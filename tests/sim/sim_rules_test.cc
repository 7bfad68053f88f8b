// Checks that the simulation can detect bugs. Each test disables one safety rule of replication, of the
// quorum, of transactions, of consumer groups, of share groups or of the archive, and the simulation must then
// find a violation.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <csignal>
#include <cstdlib>
#include <string>

#include "broker/startup/safety_rules.h"
#include "lib/base/log.h"
#include "lib/base/testing/test_sanitized.h"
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
  const char* name;
  int nodes;
  SafetyRules rules;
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
  options.rules = disabled_rule.rules;
  const double began = ProcessorSeconds();
  for (uint64_t seed = 1;; ++seed) {
    const RunResult result = disabled_rule.run(seed, options, QuietPeriods::kNever);
    const double seconds = ProcessorSeconds() - began;
    ASSERT_LT(seconds, max_seconds) << "No violation was found in time without the rule "
                                    << disabled_rule.name << " in " << seed << " seeds";
    if (result.violations.empty()) continue;
    fmt::print("found by seed {} after {:.1f} s: {}\n", seed, seconds, result.violations.front());
    return;
  }
}

TEST_P(MutationTest, SimulationDetectsDisabledRule) { Search(GetParam(), kMaxSeconds); }

std::string NameOf(const testing::TestParamInfo<DisabledRule>& disabled_rule) {
  return disabled_rule.param.name;
}

INSTANTIATE_TEST_SUITE_P(
    Found, MutationTest,
    testing::Values(
        DisabledRule{"HighWatermarkWaits", 3, {.replication = {.high_watermark_waits = false}}},
        DisabledRule{"ReadBelowHighWatermark", 3, {.replication = {.read_below_high_watermark = false}}},
        DisabledRule{"CheckSequences", 1, {.replication = {.check_sequences = false}}},
        DisabledRule{"FlushBeforeResponse", 1, {.replication = {.flush_before_response = false}}},
        DisabledRule{"ElectInSync", 3, {.controller = {.elect_in_sync = false}}},
        DisabledRule{"FindDivergence", 3, {.replication = {.find_divergence = false}}},
        DisabledRule{"MinInSyncReplicas", 3, {.replication = {.min_in_sync_replicas = false}}},
        DisabledRule{"JoinCaughtUp", 3, {.replication = {.join_caught_up = false}}},
        DisabledRule{"UncleanShutdownClearsElr", 3, {.controller = {.unclean_shutdown_clears_elr = false}}},
        DisabledRule{"Majority", 4, {.quorum = {.majority = false}}}),
    NameOf);

DisabledRule TransactionRule(const char* name, SafetyRules rules) {
  return {name, 3, rules, &RunTransactionSeed};
}

INSTANTIATE_TEST_SUITE_P(
    Transactions, MutationTest,
    testing::Values(
        TransactionRule("FenceOldEpochs", {.transactions = {.fence_old_epochs = false}}),
        TransactionRule("RetryMarkers", {.transactions = {.retry_markers = false}}),
        TransactionRule("ResendMarkersAfterLoad", {.transactions = {.resend_markers_after_load = false}}),
        TransactionRule("AbortOnTimeout", {.transactions = {.abort_on_timeout = false}}),
        TransactionRule("RequireStableOffsets", {.transactions = {.require_stable_offsets = false}}),
        TransactionRule("LoadPendingOffsets", {.transactions = {.load_pending_offsets = false}}),
        TransactionRule("VerifyTransactions", {.replication = {.verify_transactions = false}}),
        TransactionRule("CheckVerificationGuard", {.replication = {.check_verification_guard = false}}),
        TransactionRule("ReadBelowLastStableOffset",
                        {.replication = {.read_below_last_stable_offset = false}}),
        TransactionRule("ListAbortedTransactions", {.replication = {.list_aborted_transactions = false}})),
    NameOf);

INSTANTIATE_TEST_SUITE_P(
    Compaction, MutationTest,
    testing::Values(DisabledRule{
        "RebuildStaleFollowers", 3, {.replication = {.rebuild_stale_followers = false}}, &RunCompactionSeed}),
    NameOf);

DisabledRule GroupRule(const char* name, coordinator::ConsumerGroupRules rules) {
  return {name, 1, {.consumer_groups = rules}, &RunGroupSeed};
}

INSTANTIATE_TEST_SUITE_P(Groups, MutationTest,
                         testing::Values(GroupRule("WaitForRevocation", {.wait_for_revocation = false}),
                                         GroupRule("ValidateCommits", {.validate_commits = false}),
                                         GroupRule("ExpireSessions", {.expire_sessions = false}),
                                         GroupRule("ExpireRevocations", {.expire_revocations = false}),
                                         GroupRule("NoticeTopicChanges", {.notice_topic_changes = false})),
                         NameOf);

DisabledRule ShareRule(const char* name, share::DeliveryRules rules) {
  return {name, 1, {.share_delivery = rules}, &RunShareSeed};
}

INSTANTIATE_TEST_SUITE_P(
    Shares, MutationTest,
    testing::Values(ShareRule("KeepUnfinishedRecords", {.keep_unfinished_records = false}),
                    ShareRule("LockAcquiredRecords", {.lock_acquired_records = false}),
                    ShareRule("StoreBeforeConfirming", {.store_before_confirming = false}),
                    ShareRule("PersistStartOffset", {.persist_start_offset = false})),
    NameOf);

DisabledRule ArchiveRule(const char* name, archive::ArchiveRules rules) {
  return {name, 3, {.archive = rules}, &RunTieringSeed};
}

INSTANTIATE_TEST_SUITE_P(
    Tiering, MutationTest,
    testing::Values(ArchiveRule("DropOnlyCommitted", {.drop_only_committed = false}),
                    ArchiveRule("UploadOnlyStable", {.upload_only_stable = false}),
                    ArchiveRule("VerifyDownloads", {.verify_downloads = false}),
                    ArchiveRule("VerifyBeforeMove", {.verify_before_move = false}),
                    ArchiveRule("ReadBackDoubtfulCommit", {.read_back_doubtful_commit = false}),
                    ArchiveRule("RefuseCollectedChunks", {.refuse_collected_chunks = false}),
                    ArchiveRule("CollectOrphans", {.collect_orphans = false})),
    NameOf);

// Few faults prevent complete points for longer than the usual window.
RunResult RunWithShortWindow(uint64_t seed, ClusterOptions options, QuietPeriods quiet) {
  options.properties["dohle.backup.retention.ms"] = "4000";
  return RunBackupSeed(seed, std::move(options), quiet);
}

DisabledRule BackupRule(const char* name, archive::ArchiveRules rules, int nodes = 3) {
  return {name, nodes, {.archive = rules}, &RunBackupSeed};
}

INSTANTIATE_TEST_SUITE_P(
    Backup, MutationTest,
    testing::Values(BackupRule("PauseCoordinators", {.pause_coordinators = false}, /*nodes=*/1),
                    BackupRule("TieringWaitsForRestore", {.tiering_waits_for_restore = false}),
                    BackupRule("RestoreEndsTransactions", {.restore_ends_transactions = false}),
                    BackupRule("RestoreCommitsDecided", {.restore_commits_decided = false}, /*nodes=*/1),
                    BackupRule("RestoreClampsOffsets", {.restore_clamps_offsets = false}),
                    BackupRule("SampleOnlySettled", {.sample_only_settled = false}),
                    BackupRule("BackupOnlyDense", {.backup_only_dense = false}),
                    BackupRule("RefusedBackupIsStale", {.refused_backup_is_stale = false}),
                    BackupRule("UncoveredBackupIsStale", {.uncovered_backup_is_stale = false}),
                    BackupRule("CollectOutsideWindow", {.collect_outside_window = false}),
                    DisabledRule{"WindowKeepsLastComplete",
                                 3,
                                 {.archive = {.window_keeps_last_complete = false}},
                                 &RunWithShortWindow},
                    BackupRule("WindowKeepsHeldPoints", {.window_keeps_held_points = false}),
                    BackupRule("WindowKeepsResetSource", {.window_keeps_reset_source = false}),

                    BackupRule("CollectOrphans", {.collect_orphans = false})),
    NameOf);

// The simulation has not detected the absence of these rules yet, so the search runs only on request.
class UndetectedMutationTest : public MutationTest {};

TEST_P(UndetectedMutationTest, SimulationDetectsDisabledRule) {
  if (std::getenv("DOHLE_SIM_ALL_RULES") == nullptr)
    GTEST_SKIP() << "Set DOHLE_SIM_ALL_RULES=1 to run this test.";
  Search(GetParam(), kMaxSecondsOnDemand);
}

INSTANTIATE_TEST_SUITE_P(
    Sought, UndetectedMutationTest,
    testing::Values(DisabledRule{"CheckBrokerEpochs",
                                 3,
                                 {.controller = {.check_broker_epochs = false},
                                  .replication = {.check_broker_epochs = false}}},
                    BackupRule("SnapshotWaitsForCut", {.snapshot_waits_for_cut = false}, /*nodes=*/1),
                    BackupRule("ResetCutsChunks", {.reset_cuts_chunks = false}, /*nodes=*/1),
                    DisabledRule{"OneVotePerEpoch", 3, {.quorum = {.one_vote_per_epoch = false}}},
                    DisabledRule{"PersistVotes", 3, {.quorum = {.persist_votes = false}}}),
    NameOf);

}  // namespace
}  // namespace dohle::sim
