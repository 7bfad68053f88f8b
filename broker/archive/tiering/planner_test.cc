#include "broker/archive/tiering/planner.h"

#include <gtest/gtest.h>

#include <optional>
#include <random>

#include "broker/archive/catalog/log_change.h"
#include "lib/base/testing/without_rule.h"

namespace dohle::archive {

void PrintTo(const TieringStep& step, std::ostream* out) {
  *out << "action " << static_cast<int>(step.action) << " at " << step.offset.value() << ".."
       << step.end.value();
}

namespace {

using enum TieringStep::Action;

// Describes a log and its archive with one character for each record, which is its leader epoch. Every record has 10
// bytes, and its timestamp is its offset.
struct PlanInput {
  std::string log = "0000000";
  int log_start = 0;
  int local_start = 0;
  int unstable = 0;     // The number of records above the last stable offset.
  int uncommitted = 0;  // The number of records above the high watermark.
  int segment_records = 2;
  std::string archive;  // Each chunk has two records.
  int archive_start = 0;
  int highest_end = 0;
  bool set_aside = false;  // Adds a chunk with the timestamp 50 that was set aside.
  bool leader = true;
  bool certain = true;
  bool tiered = true;
  bool copy = true;
  bool recall = false;
  bool deletes = true;
  int64_t retention_ms = -1;  // The current time is 100.
  int64_t retention_bytes = -1;
  bool due = true;
  int settled = INT32_MAX;
  int backup_start = INT32_MAX;
  bool restoring = false;
  int64_t hold_until_ms = 0;
  std::optional<RuleId> disabled_rule;
};

int RecordCount(const std::string& records) { return static_cast<int>(records.size()); }

std::vector<storage::EpochStart> EpochsOfText(const std::string& records, int from) {
  std::vector<storage::EpochStart> epochs;
  for (int i = from; i < RecordCount(records); ++i) {
    if (i == from || records[i] != records[i - 1])
      epochs.push_back({LeaderEpoch(records[i] - '0'), Offset(i)});
  }
  return epochs;
}

Chunk ChunkOfRange(Offset base, Offset end) {
  return {.base_offset = base,
          .end_offset = end,
          .max_timestamp_ms = end.value() - 1,
          .record_bytes = static_cast<uint32_t>(10 * (end - base))};
}

replica::ObservedLog LogOfInput(const PlanInput& in) {
  auto config = std::make_shared<storage::LogConfig>();
  config->remote_storage_enable = in.tiered;
  config->remote_log_copy_disable = !in.copy;
  config->dohle_remote_log_recall = in.recall;
  config->cleanup_delete = in.deletes;
  config->retention_ms = in.retention_ms;
  config->retention_bytes = in.retention_bytes;
  config->dohle_restore_source = in.restoring ? "{}" : "";
  config->dohle_retention_hold_until_ms = in.hold_until_ms;
  const Offset end(RecordCount(in.log));
  replica::ObservedLog log{.config = config,
                           .leader = in.leader,
                           .log_start = Offset(in.log_start),
                           .local_start = Offset(in.local_start),
                           .last_stable = end - std::max(in.unstable, in.uncommitted),
                           .high_watermark = end - in.uncommitted,
                           .log_end = end,
                           .start_is_certain = in.certain,
                           .epochs = EpochsOfText(in.log, in.log_start)};
  for (Offset base(in.local_start - in.local_start % in.segment_records); base <= end;
       base += in.segment_records) {
    const Offset limit = std::min(base + in.segment_records, end);
    log.segments.push_back({base, limit, static_cast<uint64_t>(10 * (limit - base))});
  }
  return log;
}

ArchivedLog ArchiveOfInput(const PlanInput& in) {
  const Offset end(RecordCount(in.archive));
  ArchivedLog archived{.start_offset = Offset(in.archive_start),
                       .highest_end_offset = std::max(end, Offset(in.highest_end)),
                       .epochs = EpochsOfText(in.archive, in.archive_start)};
  for (Offset base = archived.start_offset; base < end; base += 2)
    archived.size_bytes +=
        archived.chunks.emplace_back(ChunkOfRange(base, std::min(base + 2, end))).record_bytes;
  if (in.set_aside) archived.set_aside.push_back({.nonce = 7, .max_timestamp_ms = 50});
  return archived;
}

TieringStep PlanOfInput(const PlanInput& in, const ArchivedLog& archived) {
  std::optional<WithoutRule> without;
  if (in.disabled_rule) without.emplace(*in.disabled_rule);
  return PlanTiering(LogOfInput(in), archived, {100, in.due, Offset(in.settled), Offset(in.backup_start)});
}

struct PlanCase {
  const char* name;
  PlanInput input;
  TieringStep::Action action = kNone;
  int offset = 0;
  int end = 0;
};

void ExpectPlans(std::initializer_list<PlanCase> cases) {
  for (const PlanCase& c : cases)
    EXPECT_EQ(PlanOfInput(c.input, ArchiveOfInput(c.input)),
              (TieringStep{c.action, Offset(c.offset), Offset(c.end)}))
        << c.name;
}

TEST(TieringPlanner, TrimsOnlyWhatTheBackupHasReleased) {
  ExpectPlans({
      {"nothing", {.log_start = 4, .local_start = 4, .archive = "000000", .backup_start = 1}},
      {"one chunk",
       {.log_start = 4, .local_start = 4, .archive = "000000", .backup_start = 3},
       kTrimArchive,
       2},
      {"gap", {.log_start = 4, .local_start = 4, .archive = "00", .backup_start = 1}},
      {"released gap",
       {.log_start = 4, .local_start = 4, .archive = "00", .backup_start = 2},
       kTrimArchive,
       4},
  });
}

TEST(TieringPlanner, UploadsClosedAndStableSegments) {
  ExpectPlans({
      {"first segment", {}, kUpload, 0, 2},
      {"active segment", {.archive = "000000"}},
      {"other boundaries of a new leader", {.segment_records = 3, .archive = "0000"}, kUpload, 4, 6},
      {"just stable", {.unstable = 5}, kUpload, 0, 2},
      {"open transaction", {.unstable = 6}},
      {"disabled rule", {.unstable = 6, .disabled_rule = RuleId::upload_only_stable}, kUpload, 0, 2},
      {"follower", {.leader = false}},
      {"copying is disabled", {.copy = false}},
      {"all chunks expired", {.log_start = 5, .local_start = 5, .archive_start = 2}, kUpload, 5, 6},
  });
}

TEST(TieringPlanner, AppliesTotalRetention) {
  ExpectPlans({
      {"just old enough", {.archive = "000000", .retention_ms = 96}, kRaiseLogStart, 4},
      {"just too young", {.archive = "000000", .retention_ms = 97}, kRaiseLogStart, 2},
      {"not due", {.archive = "000000", .retention_ms = 0, .due = false}},
      {"follower", {.archive = "000000", .leader = false, .retention_ms = 0}},
      {"empty cleanup policy", {.archive = "000000", .deletes = false, .retention_bytes = 0}},
      {"lagging high watermark",
       {.uncommitted = 4, .archive = "000000", .retention_ms = 0},
       kRaiseLogStart,
       2},
      {"just too large", {.archive = "000000", .retention_bytes = 50}, kRaiseLogStart, 2},
      {"local copies count once", {.archive = "000000", .retention_bytes = 51}},
      {"partly uploaded segment",
       {.segment_records = 3, .archive = "0000", .retention_bytes = 51},
       kUpload,
       4,
       6},
      {"the backlog counts", {.archive = "00", .copy = false, .retention_bytes = 50}, kRaiseLogStart, 2},
      {"DeleteRecords", {.log_start = 3, .local_start = 6, .archive = "000000"}, kTrimArchive, 2},
      {"within the first chunk", {.log_start = 1, .local_start = 6, .archive = "000000"}},
      {"new start", {.log_start = 3, .local_start = 6, .archive = "000000", .settled = 0}},
      {"beyond the archive",
       {.log_start = 4, .local_start = 4, .archive = "00", .due = false},
       kTrimArchive,
       4},
      {"lost file", {.log_start = 4, .local_start = 4, .archive = "000000", .certain = false}},
      {"young chunk set aside", {.archive = "000000", .set_aside = true, .retention_ms = 99}},
      {"old chunk set aside", {.set_aside = true, .retention_ms = 49}, kReleaseSetAside},
  });
}

TEST(TieringPlanner, RemovesNothingDuringARestoreOrAHold) {
  ExpectPlans({
      {"empty log", {.log = "", .archive = "0000", .restoring = true}},
      {"short log", {.log = "00", .archive = "0000", .restoring = true}},
      {"short log without a restore", {.log = "00", .archive = "0000"}, kTruncateArchive, 2},
      {"uploads", {.archive = "00", .retention_bytes = 0, .restoring = true}, kUpload, 2, 4},
      {"hold", {.archive = "000000", .retention_ms = 1, .hold_until_ms = 101}},
      {"ended hold", {.archive = "000000", .retention_ms = 1, .hold_until_ms = 100}, kRaiseLogStart, 6},
  });
}

TEST(TieringPlanner, ChunkWithoutTimestampsExpiresByItsUpload) {
  PlanInput in{.log = "00", .archive = "00", .retention_ms = 10};
  ArchivedLog archived = ArchiveOfInput(in);
  archived.chunks[0].max_timestamp_ms = -1;
  archived.chunks[0].upload_time_ms = 90;
  EXPECT_EQ(RangeOf(archived).max_timestamp_ms, 90);
  EXPECT_EQ(PlanOfInput(in, archived).action, kNone);
  in.retention_ms = 9;
  EXPECT_EQ(PlanOfInput(in, archived).action, kRaiseLogStart);
}

TEST(TieringPlanner, ReconcilesANewLeaderWithTheArchive) {
  ExpectPlans({
      {"other epochs", {.log = "0002222", .archive = "000011"}, kTruncateArchive, 3},
      {"shorter log", {.log = "000", .archive = "000000"}, kTruncateArchive, 3},
      {"compaction moved an epoch", {.log = "0001111", .archive = "001111"}},
      {"diverged follower", {.log = "0002222", .archive = "000011", .leader = false}},
      {"disabled rule", {.log = "0002222", .archive = "000011", .disabled_rule = RuleId::truncate_diverged}},
      {"damaged leader", {.log = "0002222", .archive = "000011", .certain = false}, kReportConflict, 3},
      {"removed records", {.local_start = 4, .archive = "00", .highest_end = 4}, kFill, 2, 4},
      {"no chunk remains", {.local_start = 4, .highest_end = 4}, kTrimArchive, 4},
      {"lost commits",
       {.local_start = 4, .archive = "00", .highest_end = 3, .retention_ms = 0},
       kReportMissing,
       2,
       4},
      {"tiered by Apache Kafka", {.log_start = 1, .local_start = 4}, kReportMissing, 1, 4},
      {"lost file",
       {.log_start = 4, .local_start = 4, .archive = "00", .certain = false},
       kReportMissing,
       2,
       4},
      {"old start", {.local_start = 6, .archive = "000000", .archive_start = 4}, kRaiseLogStart, 4},
      {"local records stay", {.local_start = 2, .archive = "000000", .archive_start = 4}, kRaiseLogStart, 2},
  });
}

TEST(TieringPlanner, RecallsAndDisables) {
  ExpectPlans({
      {"newest chunk first", {.local_start = 4, .archive = "000000", .recall = true}, kRecall, 2, 4},
      {"follower", {.local_start = 3, .archive = "0000", .leader = false, .recall = true}, kRecall, 2, 3},
      {"last chunk", {.log_start = 1, .local_start = 2, .archive = "00", .recall = true}, kRecall, 1, 2},
      {"diverged follower", {.local_start = 4, .archive = "0011", .leader = false, .recall = true}},
      {"complete", {.archive = "00", .recall = true}},
      {"disabled", {.archive = "00", .tiered = false}, kClearArchive},
      {"only chunks set aside", {.set_aside = true, .tiered = false}, kClearArchive},
      {"disabled with remote records", {.local_start = 2, .archive = "00", .tiered = false}, kClearArchive},
      {"never archived here", {.local_start = 2, .archive = "", .tiered = false}},
      {"disabled on a follower", {.archive = "00", .leader = false, .tiered = false}},
  });
}

TEST(TieringPlanner, MeasuresSizesAndHeadroom) {
  const PlanInput in{.log = "000000000",
                     .log_start = 2,
                     .local_start = 4,
                     .archive = "000000",
                     .retention_ms = 5000,
                     .retention_bytes = 200};
  replica::ObservedLog log = LogOfInput(in);
  log.agreed_end = Offset(6);
  const TieredSizes sizes = MeasureSizes(log, ArchiveOfInput(in));
  EXPECT_EQ(
      std::tuple(sizes.expired_bytes, sizes.remote_bytes, sizes.uploaded_local_bytes, sizes.backlog_bytes),
      std::tuple(20, 40, 20, 20));
  const storage::RetentionHeadroom headroom = MeasureRemoteHeadroom(log, ArchiveOfInput(in));
  EXPECT_DOUBLE_EQ(headroom.expiry_time_seconds.value(), 5.003);
  EXPECT_DOUBLE_EQ(headroom.limit_records.value(), 20);
  EXPECT_DOUBLE_EQ(headroom.records.value(), 15);
  EXPECT_FALSE(MeasureRemoteHeadroom(log, {}).expiry_time_seconds);
}

// Returns a leader and an archive whose histories have a common beginning, and may diverge afterwards.
PlanInput GeneratePlanInput(uint32_t seed) {
  std::mt19937 random(seed);
  const auto up_to = [&](int max) { return static_cast<int>(random() % static_cast<uint32_t>(max + 1)); };
  PlanInput in{.log = std::string(up_to(8), '0')};
  in.archive = in.log.append(up_to(8), '1');
  if (up_to(2) == 0) in.archive.append(up_to(4), '1').append(2, '2');
  in.log.append(up_to(8), '3');
  in.local_start = up_to(RecordCount(in.log));
  in.log_start = up_to(in.local_start);
  in.unstable = up_to(RecordCount(in.log) - in.local_start);
  in.segment_records = 1 + up_to(3);
  in.archive_start = up_to(1) == 0 ? 0 : up_to(RecordCount(in.archive));
  in.highest_end = up_to(30);
  in.set_aside = up_to(4) == 0;
  in.recall = up_to(3) == 0;
  if (up_to(3) == 0) in.retention_ms = 100 - up_to(60);
  if (up_to(3) == 0) in.retention_bytes = up_to(200);
  return in;
}

// Applies the planned steps to `in` and to a real catalog until the plan is empty, and returns the archive.
ArchivedLog ApplyPlans(PlanInput& in, std::set<TieringStep::Action>& seen) {
  Catalog catalog;
  EXPECT_EQ(SetLog(catalog, {}, ArchiveOfInput(in)), OkStatus());
  for (catalog.sequence = 0; catalog.sequence < 100; ++catalog.sequence) {
    const ArchivedLog archived = *catalog.Find({});
    const replica::ObservedLog log = LogOfInput(in);
    const TieringStep step = PlanOfInput(in, archived);
    seen.insert(step.action);
    if (step.action == kNone) return archived;
    LogChange change = ChangeFor(step, {}, log, archived, 100);
    EXPECT_EQ(change.set_aside, change.truncate_to.has_value());
    if (step.action == kUpload || step.action == kFill) {
      EXPECT_TRUE(step.action == kFill ? step.end <= log.local_start
                                       : log.local_start <= step.offset && step.end <= log.last_stable);
      change.append = ChunkOfRange(step.offset, step.end);
      change.append->nonce = 100 + static_cast<uint64_t>(catalog.sequence);
      change.epochs = log.epochs;
    }
    EXPECT_EQ(ApplyChange(catalog, change), OkStatus());
    if (step.action == kReportMissing) in.log_start = in.local_start;  // The administrator trims the topic.
    if (step.action == kRaiseLogStart) in.log_start = static_cast<int>(step.offset.value());
    if (step.action == kRecall) in.local_start = static_cast<int>(step.offset.value());
    in.local_start = std::max(in.local_start, in.log_start);
  }
  ADD_FAILURE() << "The plans do not end.";
  return {};
}

TEST(TieringPlanner, GeneratedStatesConvergeAndKeepTheRetainedRecords) {
  std::set<TieringStep::Action> seen;
  for (uint32_t seed = 0; seed < 3000 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    const PlanInput before = GeneratePlanInput(seed);
    PlanInput after = before;
    const ArchivedLog archived = ApplyPlans(after, seen);
    const int end = RecordCount(before.log);
    const bool trimmed = before.local_start > std::max(before.highest_end, RecordCount(before.archive));
    for (int i = before.log_start; i < after.log_start; ++i) {
      const bool was_archived =
          i >= before.archive_start && i < RecordCount(before.archive) && before.archive[i] == before.log[i];
      const bool expired =
          (before.retention_ms >= 0 && i < 100 - before.retention_ms) ||
          (before.retention_bytes >= 0 && int64_t{10} * (end - i - 1) >= before.retention_bytes);
      EXPECT_TRUE(expired || (i < before.local_start && (trimmed || !was_archived))) << i << " was removed";
    }
    const replica::ObservedLog log = LogOfInput(after);
    const Offset from = std::max(log.log_start, archived.start_offset);
    EXPECT_EQ(storage::EpochsBetween(archived.epochs, from, archived.end_offset()),
              storage::EpochsBetween(log.epochs, from, archived.end_offset()));
    const int stable = end - after.unstable;
    const int uploaded = after.recall ? 0 : stable - stable % after.segment_records;
    for (int i = after.log_start; i < std::max(after.local_start, uploaded); ++i)
      EXPECT_TRUE(archived.Find(Offset(i)) || (i >= after.local_start && i < before.archive_start)) << i;
    EXPECT_TRUE(!after.recall || after.local_start == after.log_start);
  }
  EXPECT_EQ(seen, std::set({kNone, kTruncateArchive, kReleaseSetAside, kTrimArchive, kRaiseLogStart, kUpload,
                            kFill, kRecall, kReportMissing}));
}

}  // namespace
}  // namespace dohle::archive
