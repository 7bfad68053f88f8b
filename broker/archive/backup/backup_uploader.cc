#include "broker/archive/backup/backup_uploader.h"

#include <map>

#include "broker/archive/backup/leader_backup.h"
#include "lib/base/check.h"
#include "lib/base/rule.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/internal_topics.h"

namespace dohle::archive {
namespace {

// The maintenance loop normally runs after each backup round. If no rounds take place, it runs at this
// interval.
constexpr absl::Duration kBackupMaintenanceInterval = absl::Seconds(10);

PartitionId BackupIdOf(const replica::Partition& partition) {
  return {partition.topic_id(), partition.name().partition};
}

// A replica on this broker, which may lead or follow.
struct TrackedReplica {
  void DropLeader() {
    if (leader != nullptr) std::exchange(leader, nullptr)->Close();
  }

  std::shared_ptr<replica::Partition> partition;
  std::shared_ptr<LeaderBackup> leader;  // It is null unless the replica led at its last sample.
  int64_t cut = -1;                      // The last cut for which that sample is valid.
  // The partition's change counter and configuration at its last sample. As long as both are unchanged, later
  // rounds reuse that sample. `config` is null if the partition must be sampled again in any case.
  uint64_t changes = 0;
  std::shared_ptr<const storage::LogConfig> config;
  bool sampling = false;
  // The cleaner waits only a limited time for the backup. It may compact the records below `waited_for` even
  // if they are not backed up. At the time `release_at`, that limit is raised to `waiting_for`.
  Offset waited_for{0};
  Offset waiting_for{0};
  env::MonotonicTime release_at;
};

struct SamplingStep {
  Countdown lanes;
  bool open = true;
};

}  // namespace

class BackupUploader::Driver {
 public:
  using Hold = env::RunningTasks::Hold;

  Driver(BackupOptions options, env::Env& env, const replica::PartitionRegistry& partitions,
         CatalogClient& catalog, object_store::ObjectStore& store)
      : context_{std::move(options), env, catalog, store}, partitions_(partitions) {}

  void Start() { env::Spawn(context_.executor(), Maintain(context_.running.Take())); }

  env::Task<void> Stop() {
    context_.stop.Stop();
    wake_.Notify();
    co_await context_.running.WaitUntilIdle();
  }

  env::Task<void> Sample(bool group_offsets) {
    if (context_.stop.stopped()) co_return;
    const Hold hold = context_.running.Take();
    if (group_offsets) ++cut_;
    const auto changed = partitions_.Filter([&](const replica::Partition& partition) {
      const std::string_view topic = partition.name().topic;
      const bool has_offsets = topic == kafka::kConsumerOffsetsTopic || topic == kafka::kShareGroupStateTopic;
      if (has_offsets != group_offsets || topic == kafka::kTransactionStateTopic) return false;
      const auto found = replicas_.find(BackupIdOf(partition));
      if (found == replicas_.end() || found->second->partition.get() != &partition) return true;
      TrackedReplica& tracked = *found->second;
      if (tracked.changes != partition.changes() || tracked.config != partition.config())
        return !tracked.sampling;
      tracked.cut = cut_;
      return false;
    });
    const auto step = std::make_shared<SamplingStep>();
    env::TimeSlice slice(env::TimeSlice::kCheapIterations);
    for (const auto& partition : changed) {
      if (slice.IsOver()) co_await slice.Pause();
      env::Spawn(context_.executor(), SampleReplica(Track(partition), step, context_.running.Take()));
    }
    co_await step->lanes.Wait(context_.options.lane_wait);
    step->open = false;
  }

  env::Task<UploadedCut> Upload(absl::Duration limit) {
    UploadedCut cut;
    auto catalog = context_.catalog.Current();
    if (catalog == nullptr || context_.stop.stopped()) co_return cut;
    const Hold hold = context_.running.Take();
    const env::MonotonicTime deadline = context_.env.clock.Now() + limit;
    std::exchange(round_, std::make_shared<RoundUploads>())->current = false;
    std::vector<std::shared_ptr<LeaderBackup>> leaders;
    for (const auto& [id, tracked] : replicas_) {
      if (tracked->leader == nullptr) continue;
      if (tracked->cut == cut_) {
        leaders.push_back(tracked->leader);
      } else {
        cut.sampled.push_back({id, tracked->leader->sample().leader_epoch});
        cut.stale.push_back({id, StaleCause::kBrokerSilent});
      }
    }
    env::TimeSlice slice;
    for (const auto& leader : leaders) {
      if (slice.IsOver()) co_await slice.Pause();
      leader->BeginRound(*catalog, round_);
    }
    // Small uploads are combined into shared packs. Wait up to three times for the partitions to open their
    // records, and upload those that are ready each time. A slow partition thus goes into a later pack, and
    // does not delay the others.
    for (int turn = 0; turn < 3; ++turn) {
      co_await round_->exporting.Wait(limit / 4);
      StartSharedPacks();
    }
    co_await round_->uploading.Wait(deadline - context_.env.clock.Now());
    catalog = context_.catalog.Current();
    for (const auto& leader : leaders) {
      if (slice.IsOver()) co_await slice.Pause();
      leader->Report(*catalog, cut);
    }
    wake_.Notify();
    co_return cut;
  }

 private:
  std::shared_ptr<TrackedReplica> Track(const std::shared_ptr<replica::Partition>& partition) {
    std::shared_ptr<TrackedReplica>& tracked = replicas_[BackupIdOf(*partition)];
    if (tracked != nullptr && tracked->partition == partition) return tracked;
    if (tracked != nullptr) tracked->DropLeader();
    return tracked = std::make_shared<TrackedReplica>(TrackedReplica{partition});
  }

  env::Task<void> SampleReplica(std::shared_ptr<TrackedReplica> tracked, std::shared_ptr<SamplingStep> step,
                                Hold) {
    replica::Partition& partition = *tracked->partition;
    step->lanes.Add();
    tracked->sampling = true;
    const env::LaneGuard in_lane = co_await partition.local_log().EnterLane();
    tracked->sampling = false;
    step->lanes.Done();
    if (!step->open) co_return;  // The coordinators may have resumed.
    std::optional<LogSample> sample = SampleLeader(partition);
    const bool lasts = partition.local_log().usable() && !(sample && sample->unusable);
    tracked->cut = cut_;
    tracked->changes = partition.changes();
    tracked->config = lasts ? partition.local_log().log().shared_config() : nullptr;
    if (!sample || tracked->leader == nullptr ||
        tracked->leader->sample().leader_epoch != sample->leader_epoch) {
      tracked->DropLeader();
      if (sample) tracked->leader = std::make_shared<LeaderBackup>(context_, tracked->partition);
    }
    if (sample) tracked->leader->SetSample(*std::move(sample));
  }

  void StartSharedPacks() {
    std::vector<SharedPackEntry> entries = std::exchange(context_.unpacked, {});
    // Pack the smallest uploads first, so that the restore point covers as many partitions as possible if the
    // time runs out.
    std::ranges::stable_sort(entries, {},
                             [](const SharedPackEntry& entry) { return entry.job->records.bytes(); });
    for (auto first = entries.begin(), last = first; first != entries.end(); first = last) {
      for (uint64_t bytes = 0; last != entries.end(); ++last) {
        bytes += last->job->records.bytes();
        if (bytes > context_.options.pack_bytes) break;
      }
      // The first entry always fits into the pack, because only small uploads wait for a shared pack.
      DOHLE_CHECK(last != first);
      env::Spawn(context_.executor(), WriteSharedPack({first, last}, context_.running.Take()));
    }
  }

  env::Task<void> WriteSharedPack(std::vector<SharedPackEntry> entries, Hold) {
    std::vector<PackJob*> jobs;
    for (const SharedPackEntry& entry : entries) jobs.push_back(entry.job);
    co_await context_.writer.WriteShared(jobs);
    for (const SharedPackEntry& entry : entries) entry.done->Set(true);
  }

  env::Task<void> Maintain(Hold) {
    while (!context_.stop.stopped()) {
      env::TimeSlice slice(env::TimeSlice::kCheapIterations);
      // Nothing else erases from the map, so the iterator survives the pauses.
      for (auto it = replicas_.begin(); it != replicas_.end();) {
        if (slice.IsOver()) co_await slice.Pause();
        const bool removed = partitions_.Find(it->first.topic_id, it->first.index) != it->second->partition;
        if (removed) it->second->DropLeader();
        it = removed ? replicas_.erase(it) : std::next(it);
      }
      if (DOHLE_RULE(cleaner_waits_for_backup)) LimitCleaners();
      co_await wake_.WaitFor(std::min(kBackupMaintenanceInterval, context_.options.cleaner_wait));
    }
    StartSharedPacks();  // This ends the appends that wait for a pack.
  }

  void LimitCleaners() {
    const auto catalog = context_.catalog.Current();
    const auto compacted = partitions_.Filter([](const replica::Partition& partition) {
      return partition.config()->cleanup_compact && partition.name().topic != kafka::kTransactionStateTopic;
    });
    for (const auto& partition : compacted) {
      const std::shared_ptr<TrackedReplica> tracked = Track(partition);
      if (context_.env.clock.Now() >= tracked->release_at)
        env::Spawn(context_.executor(), ReleaseToCleaner(tracked, context_.running.Take()));
      const auto backup = catalog == nullptr ? nullptr : catalog->FindBackup(BackupIdOf(*partition));
      partition->local_log().set_compaction_limit(
          std::max(tracked->waited_for, backup == nullptr ? Offset(0) : backup->end_offset));
    }
  }

  env::Task<void> ReleaseToCleaner(std::shared_ptr<TrackedReplica> tracked, Hold) {
    tracked->release_at = env::MonotonicTime::Max();
    // Do not raise the cleaner's limit while the leader is making progress with an upload of its whole log.
    // If the cleaner compacted records beyond the end of that upload, the backup would need another such
    // upload at once.
    if (tracked->leader == nullptr || !tracked->leader->TakeSnapshotProgress())
      tracked->waited_for = tracked->waiting_for;
    replica::LocalLog& local = tracked->partition->local_log();
    const env::LaneGuard in_lane = co_await local.EnterLane();
    tracked->waiting_for = local.high_watermark();
    tracked->release_at = context_.env.clock.Now() + context_.options.cleaner_wait;
  }

  BackupContext context_;
  const replica::PartitionRegistry& partitions_;
  env::AutoResetEvent wake_;
  std::map<PartitionId, std::shared_ptr<TrackedReplica>> replicas_;
  int64_t cut_ = 0;
  std::shared_ptr<RoundUploads> round_ = std::make_shared<RoundUploads>();
};

BackupUploader::BackupUploader(BackupOptions options, env::Env& env,
                               const replica::PartitionRegistry& partitions, CatalogClient& catalog,
                               object_store::ObjectStore& store)
    : driver_(std::make_unique<Driver>(std::move(options), env, partitions, catalog, store)) {}

BackupUploader::~BackupUploader() = default;

void BackupUploader::Start() { driver_->Start(); }
env::Task<void> BackupUploader::Stop() { return driver_->Stop(); }
env::Task<void> BackupUploader::SampleGroupOffsets() { return driver_->Sample(/*group_offsets=*/true); }
env::Task<void> BackupUploader::SampleTopics() { return driver_->Sample(/*group_offsets=*/false); }
env::Task<UploadedCut> BackupUploader::Upload(absl::Duration limit) { return driver_->Upload(limit); }

}  // namespace dohle::archive
