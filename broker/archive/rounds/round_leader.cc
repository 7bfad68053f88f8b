#include "broker/archive/rounds/round_leader.h"

#include <algorithm>
#include <utility>

#include "broker/archive/catalog/archived_metadata.h"
#include "broker/archive/catalog/restore_state.h"
#include "broker/metadata/record.h"
#include "lib/base/check.h"
#include "lib/base/count_text.h"
#include "lib/base/crc32c.h"
#include "lib/env/limited_log.h"

namespace dohle::archive {
namespace {

constexpr absl::Duration kMaxPollWait = absl::Seconds(5);
constexpr absl::Duration kIdlePointInterval = absl::Minutes(1);
// A round is abandoned if its sampled offsets are older than this when the restore point gets its time. A
// restore point therefore has every record that was committed at least this long before its time.
constexpr absl::Duration kMaxSampleAge = absl::Seconds(5);
constexpr absl::Duration kJournalCheckInterval = absl::Milliseconds(500);

metadata::EncodedRecords DecideNoOp(const metadata::WriteContext&) {
  const metadata::VersionedRecord record{kafka::NoOpRecord()};
  return {kafka::EncodeMetadataRecord(record.record, record.version)};
}

void LogCoverage(const RestorePoint& point, const metadata::MetadataImage& image) {
  if (point.stale.empty()) {
    log::Info("backup", "The restore point {} covers all partitions.", point.sequence);
  } else if (const metadata::TopicImage* topic = image.topics.Find(point.stale.front().partition.topic_id)) {
    log::Info("backup", "The restore point {} lacks {}, including {}-{} with the cause {}.", point.sequence,
              CountText(point.stale.size(), "partition"), topic->name,
              point.stale.front().partition.index.value(), Name(point.stale.front().cause));
  }
}

}  // namespace

env::Task<std::string> RoundLeader::Serve(std::string request) {
  const env::RunningTasks::Hold hold = running_.Take();
  // If the report cannot be decoded, the broker is treated like one that takes no part in the round.
  RoundReport report = DecodeRoundReport(request).value_or(RoundReport());
  const NodeId broker = report.broker;
  const RoundStep reported = report.step;
  if (report.retention) retention_[broker] = *report.retention;
  const env::MonotonicTime deadline = env_.clock.Now() + kMaxPollWait;
  if (round_ && round_->OnReport(std::move(report), env_.clock.Now())) NotifyChange();
  std::optional<RoundCommand> command;
  // Wait for the broker's next command. The request is also answered when a round ends, so that the broker's
  // metrics get the new status at once.
  for (const int64_t ended = ended_rounds_; active_;) {
    if (round_) command = round_->CommandFor(broker, reported);
    if (command || ended != ended_rounds_ || env_.clock.Now() >= deadline) break;
    co_await WaitForChange(deadline);
  }
  if (!command) command.emplace();
  command->status = active_ ? status_ : RoundStatus{std::string(kNoController)};
  co_return Encode(*command);
}

env::Task<void> RoundLeader::OnLeaderChange(metadata::QuorumLeader leader) {
  active_ = leader.is_local && !stopped_;
  NotifyChange();
  if (active_ && !std::exchange(looping_, true)) env::Spawn(*env_.executors.front(), Loop(running_.Take()));
  co_return;
}

void RoundLeader::Stop() {
  stopped_ = true;
  active_ = false;
  NotifyChange();
}

env::Task<void> RoundLeader::Loop(env::RunningTasks::Hold) {
  while (active_) {
    env::MonotonicTime next = env_.clock.Now() + std::min(options_.interval, kJournalCheckInterval);
    if (IsRestoreBefore(*log_.cache().Current(), RestorePhase::kFilling)) {
      status_.problem = Name(StaleCause::kRestoring);
    } else if (const StatusOr<Catalog> catalog = journal_.SettledCatalog(); !catalog.ok()) {
      status_.problem = kJournalUnavailable;
    } else {
      next = env_.clock.Now() + options_.interval;
      DOHLE_CHECK(!round_.has_value());
      round_.emplace(env_.random.Next(), *log_.cache().Current(), pacing_, env_.clock.Now());
      status_.problem = co_await RunRound(*catalog);
      if (status_.problem.empty()) {
        journal_.SetRoundProblem("");
      } else if (status_.problem != kCommitFailed && status_.problem != kNoController &&
                 catalog->point != nullptr) {
        journal_.SetRoundProblem(fmt::format(
            "The last round has made no restore point, with the cause {}. Check the load, the disks and the "
            "network of the nodes.",
            status_.problem));
      }
      round_.reset();
      ++ended_rounds_;
    }
    if (const StatusOr<RestorablePeriod> period = journal_.Restorable(); period.ok())
      status_.period = *period;
    NotifyChange();
    while (active_ && env_.clock.Now() < next) co_await WaitForChange(next);
  }
  looping_ = false;
  pacing_ = {};
  status_ = {};
  stored_.reset();
  retention_.clear();
}

env::Task<std::string_view> RoundLeader::RunRound(const Catalog& catalog) {
  NotifyChange();
  co_await AwaitBrokers();
  if (!active_) co_return kNoController;
  if (!round_->has_members()) co_return round_->retried() ? kPauseExpired : kNoBrokers;
  // Commit a no-op to the metadata log. Afterwards, the image includes every leader election that happened
  // before the brokers sampled their offsets.
  const StatusOr<Offset> confirmed = co_await log_.Write(&DecideNoOp);
  if (!confirmed.ok()) co_return kNoController;
  RoundCommit commit{.catalog_sequence = catalog.sequence, .image = log_.cache().Current()};
  // The clock is read after the offsets and the metadata, so that nothing in the restore point is newer than
  // its time.
  commit.point.time_ms = env_.clock.WallTimeMs();
  if (env_.clock.Now() - round_->paused_at() > kMaxSampleAge) co_return kControllerSlow;

  round_->BeginUpload(commit.image, catalog.sequence, env_.clock.Now());
  NotifyChange();
  Status status = co_await StoreMetadata(commit.image, catalog.sequence);
  co_await AwaitBrokers();
  if (!active_) co_return kNoController;
  if (status.ok()) {
    DOHLE_CHECK(stored_.has_value());
    commit.point.metadata = stored_->range;
    round_->Finish(commit);
    status = co_await Commit(std::move(commit), catalog);
  }
  if (status.ok()) co_return "";
  if (absl::IsAborted(status)) stored_.reset();
  journal_.SetRoundProblem(
      fmt::format("The controller cannot commit a restore point. Check that it can write to the bucket. {}",
                  Message(status)));
  log::LimitedWarning("backup", "Cannot commit a restore point. The next round tries again. {}",
                      Message(status));
  co_return kCommitFailed;
}

env::Task<void> RoundLeader::AwaitBrokers() {
  while (active_ && round_->deadline()) {
    co_await WaitForChange(*round_->deadline());
    if (round_->Advance(env_.clock.Now())) NotifyChange();
  }
}

env::Task<Status> RoundLeader::StoreMetadata(metadata::ImagePtr image, int64_t sequence) {
  std::optional<RetentionDefaults> retention;
  for (const auto& [broker, defaults] : retention_) {
    if (image->cluster.Broker(broker) == nullptr) continue;
    if (!retention) retention = defaults;
    retention->Merge(defaults);
  }
  if (stored_ && stored_->retention == retention && !ArchivedMetadataMayDiffer(*stored_->image, *image))
    co_return OkStatus();
  auto encode = [&] {
    return EncodeArchivedMetadata(retention ? WithRetentionDefaults(*image, *retention) : *image,
                                  options_.with_secrets);
  };
  std::string bytes = co_await env::RunBlocking<std::string>(env_.blocking_pool, encode);
  if (stored_ && stored_->bytes == bytes) {
    stored_->image = std::move(image);
    stored_->retention = retention;
    co_return OkStatus();
  }
  const PackRange range{.pack = {sequence, env_.random.Next()},
                        .bytes = static_cast<uint32_t>(bytes.size()),
                        .crc = Crc32c(bytes)};
  object_store::ObjectContent content{.bytes = bytes, .crc32c = range.crc};
  const Status created = co_await store_.Create(PackKey(range.pack), std::move(content));
  if (created.ok()) stored_ = {std::move(image), retention, std::move(bytes), range};
  co_return created;
}

env::Task<Status> RoundLeader::Commit(RoundCommit commit, const Catalog& catalog) {
  const RestorePoint* last = catalog.point.get();
  const bool repeats = last != nullptr && commit.changes.empty() && commit.point.metadata == last->metadata &&
                       commit.point.committing == last->committing && commit.point.stale == last->stale;
  const env::MonotonicTime now = env_.clock.Now();
  // If the last restore point is affected by damage, commit a new one even if nothing has changed. Only such
  // a commit makes the leaders replace an unusable pack, and only a new restore point shows that the repair
  // has ended.
  const bool broken = journal_.Restorable().value_or(RestorablePeriod()).last.broken;
  if (repeats && !broken && now < idle_point_due_) co_return OkStatus();
  const metadata::ImagePtr image = commit.image;
  DOHLE_CO_ASSIGN_OR_RETURN(const RestorePoint point, co_await journal_.CommitRound(std::move(commit)));
  DOHLE_CHECK(point.sequence > catalog.sequence);
  idle_point_due_ = now + (kIdlePointInterval - options_.interval / 2);
  if (last == nullptr || last->stale != point.stale) LogCoverage(point, *image);
  co_return OkStatus();
}

env::Task<void> RoundLeader::WaitForChange(env::MonotonicTime deadline) {
  const auto changed = changed_;
  co_await changed->SleepFor(std::max(deadline - env_.clock.Now(), absl::ZeroDuration()));
}

void RoundLeader::NotifyChange() { std::exchange(changed_, std::make_shared<env::StopSignal>())->Stop(); }

}  // namespace dohle::archive
