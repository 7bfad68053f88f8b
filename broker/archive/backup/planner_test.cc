#include "broker/archive/backup/planner.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <optional>
#include <random>

#include "broker/archive/catalog/backup_change.h"
#include "broker/archive/catalog/log_change.h"
#include "broker/storage/tiered/archived_range.h"
#include "lib/base/rule.h"
#include "lib/base/testing/without_rule.h"

namespace dohle::archive {
namespace {

struct ModelRecord {
  int64_t key;
  int64_t value;  // Zero is a tombstone.

  friend bool operator==(const ModelRecord&, const ModelRecord&) = default;
};
using ModelLog = std::map<int64_t, ModelRecord>;

std::map<int64_t, int64_t> Fold(const ModelLog& log, int64_t from, int64_t end) {
  std::map<int64_t, int64_t> table;
  for (const auto& [offset, record] : log) {
    if (offset >= from && offset < end) table[record.key] = record.value;
  }
  std::erase_if(table, [](const auto& entry) { return entry.second == 0; });
  return table;
}

// Two replicas that compact independently, with a planner, a store and a catalog. Each record has one byte.
struct BackupModel {
  using Kind = UploadRequest::Kind;
  struct Job {
    UploadRequest request;
    std::optional<UploadResult> result;
  };

  explicit BackupModel(uint64_t seed = 0) : random(seed) { Elect(); }
  int64_t Below(int64_t bound) { return static_cast<int64_t>(random() % static_cast<uint64_t>(bound)); }
  const BackupLog& backup() const { return *catalog.FindBackup(id); }

  void Write(int64_t count) {
    for (; count > 0; --count, ++end)
      history[end] = leader[end] = follower[end] = {Below(6), Below(3) == 0 ? 0 : ++last_value};
  }
  // Maps the keys below `mapped_to`, but has only replaced the segments below `installed_to` so far.
  static void Compact(ModelLog& log, int64_t mapped_to, int64_t installed_to) {
    std::map<int64_t, int64_t> latest;
    for (const auto& [offset, record] : log) {
      if (offset < mapped_to) latest[record.key] = offset;
    }
    std::erase_if(log, [&](const auto& entry) {
      return entry.first < installed_to &&
             (entry.second.value == 0 || latest[entry.second.key] > entry.first);
    });
  }
  // With `lost` records, the new leader is a replica that has never compacted.
  void Elect(int64_t lost = 0) {
    std::swap(leader, follower);
    if (lost > 0) {
      end = std::max<int64_t>(end - lost, 0);
      start = std::min(start, end);
      history.erase(history.lower_bound(end), history.end());
      leader = follower = history;
    }
    const LeaderEpoch epoch(epochs.empty() ? 0 : epochs.back().epoch.value() + 1);
    std::erase_if(epochs,
                  [&](const storage::EpochStart& entry) { return entry.start_offset >= Offset(end); });
    epochs.push_back({epoch, Offset(end)});
    planner.emplace(options, id, random());
    append = rewrite = std::nullopt;
  }

  UploadResult Export(const UploadRequest& request) {
    UploadResult result{.high_watermark = Offset(end)};
    const int64_t to = request.end == kNoOffset ? end : request.end.value();
    const bool shared = request.kind == Kind::kAppend && !options.IsLarge(Offset(to) - request.from);
    for (int64_t from = request.from.value(); from < to; from += options.pack_bytes) {
      if (from < start || (faulty && Below(12) == 0)) result.failure = StaleCause::kUploadFailed;
      if (result.failure) break;
      const int64_t next = std::min<int64_t>(from + options.pack_bytes, to);
      const ModelLog& pack = packs.emplace_back(leader.lower_bound(from), leader.lower_bound(next));
      const bool dense = std::ssize(pack) == next - from;
      result.sparse = !dense && request.kind != Kind::kSnapshot && DOHLE_RULE(backup_only_dense);
      if (result.sparse) break;
      const PackRange range{{0, packs.size() - 1}, 0, static_cast<uint32_t>(pack.size())};
      result.extents.push_back({Offset(from), Offset(next), range, now_ms, shared, dense});
      uploaded_bytes += range.bytes;
    }
    return result;
  }
  void Advance(std::optional<Job>& job) {
    if (job && !job->result && (!faulty || Below(3) > 0)) job->result = Export(job->request);
    if (!job || !job->result || (faulty && Below(3) == 0)) return;
    planner->OnUploaded(job->request, *job->result);
    job.reset();
  }
  void Disturb() {
    Write(Below(8) == 0 ? Below(30) : Below(4));
    const int64_t mapped_to = end - Below(std::min<int64_t>(end, 12) + 1);
    if (Below(4) == 0) Compact(Below(2) == 0 ? leader : follower, mapped_to, mapped_to - Below(8));
    if (Below(60) == 0) start += Below(end - start + 1);
  }

  // Returns true if the round has committed a point that covers the partition.
  bool Round(int64_t interval_ms = 5000) {
    now_ms += interval_ms;
    const LogSample sample{epochs.back().epoch,
                           unusable,
                           Offset(start),
                           Offset(std::max(start, local_start)),
                           Offset(end - unstable),
                           Offset(end),
                           tiered,
                           leader.size(),
                           epochs};
    planner->BeginRound(catalog);
    if (const auto request = planner->Plan(sample, catalog, now_ms).append; request && !append)
      append = Job{*request};
    if (faulty) Disturb();
    if (after_cut) after_cut();
    Advance(append);
    Advance(rewrite);
    const BackupPlan plan = planner->Plan(sample, catalog, now_ms);
    planner->OnReported();
    if (plan.rewrite && !rewrite) rewrite = Job{*plan.rewrite};
    if (faulty && Below(8) == 0) return false;
    ++catalog.sequence;
    if (plan.change) wrong |= !ApplyBackupChange(catalog, *plan.change).ok();
    if (!plan.stale && sample.high_watermark > Offset(0)) wrong |= !Restores(sample);
    return !plan.stale;
  }
  bool Restores(const LogSample& sample) const {
    if (catalog.FindBackup(id) == nullptr) return false;
    ModelLog restored(history.begin(), history.lower_bound(backup().chunks_end.value()));
    for (const Extent& extent : backup().extents)
      restored.insert(packs[extent.range.pack.nonce].begin(), packs[extent.range.pack.nonce].end());
    const int64_t from = sample.log_start.value(), to = sample.high_watermark.value();
    for (auto it = restored.lower_bound(from); it != restored.end(); ++it) {
      if (it->first >= to || history.at(it->first) != it->second) return false;
    }
    return backup().start_offset == Offset(from) && backup().end_offset == Offset(to) &&
           backup().epochs == storage::EpochsBetween(epochs, Offset(from), Offset(to)) &&
           Fold(restored, from, to) == Fold(history, from, to);
  }
  bool Settle() {
    for (int i = 0; i < 8; ++i) Round();
    return Round() && !wrong;
  }
  uint64_t BackupBytes() const {
    uint64_t bytes = 0;
    for (const Extent& extent : backup().extents) bytes += extent.range.bytes;
    return bytes;
  }
  void SetChunks(const std::vector<int64_t>& ends) {
    ArchivedLog log{.highest_end_offset = Offset(end)};
    for (const int64_t chunk_end : ends) log.chunks.push_back({log.end_offset(), Offset(chunk_end)});
    log.epochs = storage::EpochsBetween(epochs, Offset(0), log.end_offset());
    EXPECT_TRUE(SetLog(catalog, id, log).ok());
  }

  const PartitionId id{TopicId(0, 7), PartitionIndex(0)};
  std::mt19937_64 random;
  BackupOptions options{.pack_bytes = 16, .max_shared_extents = 6};
  ModelLog history, leader, follower;
  std::vector<storage::EpochStart> epochs;
  int64_t start = 0, local_start = 0, end = 0, unstable = 0, last_value = 0, now_ms = 0, uploaded_bytes = 0;
  bool tiered = false, faulty = false, wrong = false;
  std::optional<StaleCause> unusable;
  std::function<void()> after_cut;
  std::vector<ModelLog> packs;
  Catalog catalog{.sequence = 0};
  std::optional<BackupPlanner> planner;
  std::optional<Job> append, rewrite;
};

constexpr int64_t kModelHourMs = 3'600'000;

// Returns the first seed with a wrong point or without a recovery, or -1 if there is none.
int FirstFailingSeed(int seeds = 1000) {
  for (int seed = 0; seed < seeds; ++seed) {
    BackupModel model(seed);
    model.faulty = true;
    for (int round = 0; round < 80; ++round) {
      if (model.Below(12) == 0) model.Elect(model.Below(2) * model.Below(20));
      if (model.Below(2) == 0) model.Disturb();
      model.Round(model.Below(10) == 0 ? 24 * kModelHourMs : 5000);
    }
    model.faulty = false;
    if (!model.Settle()) return seed;
  }
  return -1;
}

TEST(BackupPlannerTest, EveryPointRestoresTheTableOfItsCut) { EXPECT_EQ(FirstFailingSeed(250), -1); }

TEST(BackupPlannerTest, OnlyRecordsThatANewerLeaderLacksAreALoss) {
  const BackupLog backup{.end_offset = Offset(10),
                         .epochs = {{LeaderEpoch(1), Offset(0)}, {LeaderEpoch(2), Offset(8)}}};
  // The leader knows only the first epoch and its own one, which begins at `start`.
  const auto lost = [&](int32_t epoch, int64_t start, int64_t end) {
    const LogSample sample{.leader_epoch = LeaderEpoch(epoch),
                           .high_watermark = Offset(end),
                           .epochs = {{LeaderEpoch(1), Offset(0)}, {LeaderEpoch(epoch), Offset(start)}}};
    const std::optional<kafka::Loss> loss = LossOfBackup(backup, sample);
    return loss ? kafka::LostOffsetsText(*loss) : "none";
  };
  EXPECT_EQ(lost(4, 5, 5), "5 to 9");
  EXPECT_EQ(lost(4, 5, 20), "5 to 9");
  EXPECT_EQ(lost(4, 10, 20), "none") << "compaction has removed the records of epoch 2";
  EXPECT_EQ(lost(2, 8, 9), "none") << "a successor has extended the backup";
}

TEST(BackupPlannerTest, TheModelDetectsEachDisabledRule) {
  for (const RuleId rule : {RuleId::backup_only_dense, RuleId::truncate_diverged_backup}) {
    const WithoutRule without(rule);
    EXPECT_NE(FirstFailingSeed(), -1) << NameOfRule(rule);
  }
}

// The random histories rarely have a compaction between a cut and the export of a snapshot.
TEST(BackupPlannerTest, ASnapshotWaitsForACutThatReachesItsHighWatermark) {
  for (const bool waits : {true, false}) {
    std::optional<WithoutRule> without;
    if (!waits) without.emplace(RuleId::snapshot_waits_for_cut);
    BackupModel model;
    model.Write(160);
    ASSERT_TRUE(model.Round());
    BackupModel::Compact(model.leader, 160, 100);
    ASSERT_TRUE(model.Round() && model.rewrite);
    model.after_cut = [&] {
      model.Write(30);
      BackupModel::Compact(model.leader, model.end, 160);
    };
    model.Round();
    EXPECT_EQ(model.wrong, !waits);
  }
}

TEST(BackupPlannerTest, ASlowTopicKeepsFewExtentsAndPinsNoSharedPack) {
  BackupModel model;
  model.options = {};
  for (int hour = 0; hour < 250; ++hour) {
    model.Write(1);
    ASSERT_TRUE(model.Round() && model.Round(kModelHourMs) && model.Round());
    ASSERT_LE(model.backup().extents.size(), 8);
    ASSERT_TRUE(std::ranges::none_of(model.backup().extents, &Extent::shared));
  }
  EXPECT_FALSE(model.wrong);
  EXPECT_LT(model.uploaded_bytes, 10 * 250);
}

TEST(BackupPlannerTest, ABusyTopicConsolidatesByNumberAndBySize) {
  for (const int records : {1, 30, 49}) {
    BackupModel model;
    model.options.pack_bytes = 100;
    for (int round = 0; round < 40; ++round) {
      model.Write(records);
      ASSERT_TRUE(model.Round());
      ASSERT_LE(std::ranges::count_if(model.backup().extents, &Extent::shared),
                std::min(6, 100 / records + 1));
    }
    EXPECT_LE(std::ssize(model.backup().extents), model.end / 50 + 10);
  }
}

TEST(BackupPlannerTest, ReplacesACompactedPrefixDailyOrAtTwiceTheLocalSize) {
  BackupModel model;
  model.Write(160);
  ASSERT_TRUE(model.Round() && model.Round(48 * kModelHourMs) && model.Settle());
  EXPECT_EQ(model.uploaded_bytes, 160);
  BackupModel::Compact(model.leader, 160, 20);
  ASSERT_TRUE(model.Settle());
  EXPECT_EQ(model.BackupBytes(), 140);
  BackupModel::Compact(model.leader, 160, 40);
  ASSERT_TRUE(model.Settle());
  EXPECT_EQ(model.BackupBytes(), 140);
  BackupModel::Compact(model.leader, 160, 100);
  ASSERT_TRUE(model.Settle());
  EXPECT_EQ(model.BackupBytes(), 60);
  // A leader that has compacted less continues that prefix.
  model.Elect();
  model.Write(1);
  ASSERT_TRUE(model.Round(48 * kModelHourMs) && model.Settle());
  EXPECT_EQ(model.BackupBytes(), 61);
}

TEST(BackupPlannerTest, ChunksSupersedeExtentsWhileTheyAreStableAndValid) {
  BackupModel model;
  model.Write(80);
  ASSERT_TRUE(model.Round());
  model.tiered = true;
  model.unstable = 30;
  model.SetChunks({20, 40, 60});
  ASSERT_TRUE(model.Round());
  EXPECT_EQ(model.backup().chunks_end, Offset(40));
  EXPECT_EQ(model.backup().extents.front().base_offset, Offset(32));
  model.unstable = 0;
  model.Elect(/*lost=*/50);
  model.Write(40);
  ASSERT_TRUE(model.Round());
  EXPECT_EQ(model.backup().chunks_end, Offset(20));
  model.SetChunks({20, 30});
  ASSERT_TRUE(model.Round());
  EXPECT_EQ(model.backup().chunks_end, Offset(30));
  model.tiered = false;
  ASSERT_TRUE(model.Settle());
  EXPECT_EQ(model.BackupBytes(), 70);
}

TEST(BackupPlannerTest, IsStaleWhileTheArchiveLacksRemoteRecords) {
  BackupModel model;
  model.Write(50);
  model.tiered = true;
  model.local_start = 40;
  model.SetChunks({20});
  EXPECT_FALSE(model.Settle());
  model.SetChunks({20, 40});
  EXPECT_TRUE(model.Settle());
  EXPECT_EQ(model.uploaded_bytes, 10);
}

TEST(BackupPlannerTest, ContinuesTheUntouchedBackupAfterARestore) {
  BackupModel model;
  model.Write(50);
  ASSERT_TRUE(model.Round());
  const BackupLog before = model.backup();
  model.unusable = StaleCause::kRestoring;
  model.end = 10;
  EXPECT_FALSE(model.Round());
  EXPECT_EQ(model.backup(), before);
  model.unusable.reset();
  model.end = 50;
  model.Elect();
  model.Write(1);
  EXPECT_TRUE(model.Settle());
  EXPECT_EQ(model.uploaded_bytes, 51);
}

}  // namespace
}  // namespace dohle::archive
