#include "broker/archive/backup/leader_backup.h"

#include <algorithm>

#include "lib/base/backoff.h"
#include "lib/base/check.h"

namespace dohle::archive {
namespace {

constexpr Backoff kRewriteBackoff{absl::Seconds(1), absl::Seconds(30)};
constexpr int kQuietPlansPerSharedAge = 60;

std::pair<int64_t, int64_t> SequencesOf(const Catalog& catalog, const PartitionId& id) {
  const auto backup = catalog.FindBackup(id);
  const auto archived = catalog.Find(id);
  return {backup == nullptr ? -1 : backup->sequence, archived == nullptr ? -1 : archived->sequence};
}

}  // namespace

LeaderBackup::LeaderBackup(BackupContext& context, std::shared_ptr<replica::Partition> partition)
    : context_(context),
      partition_(std::move(partition)),
      id_{partition_->topic_id(), partition_->name().partition},
      planner_(context.options, id_, context.env.random.Next()) {}

void LeaderBackup::SetSample(LogSample sample) {
  sample_ = std::move(sample);
  quiet_until_ = {};
}

bool LeaderBackup::NeedsComparison(const Catalog& catalog) {
  if (sample_.unusable) return false;
  if (!inherited_end_) {
    const auto backup = catalog.FindBackup(id_);
    const auto archived = FindOrEmpty(&catalog, id_);
    const auto reaches_own_epoch = [&](const std::vector<storage::EpochStart>& epochs) {
      return !epochs.empty() && epochs.back().epoch >= sample_.leader_epoch;
    };
    inherited_end_ = reaches_own_epoch(archived->epochs) ? archived->end_offset() : Offset(0);
    if (backup != nullptr && reaches_own_epoch(backup->epochs))
      inherited_end_ = std::max(*inherited_end_, backup->end_offset);
    if ((backup == nullptr || backup->extents.empty()) && archived->chunks.empty())
      compared_end_ = Offset(INT64_MAX);
  }
  return compared_end_ < std::min(sample_.high_watermark, *inherited_end_);
}

env::Task<void> LeaderBackup::Compare(std::shared_ptr<RoundUploads> round, std::shared_ptr<LeaderBackup>,
                                      Hold) {
  DOHLE_CHECK(!appending_);
  appending_ = true;
  round->exporting.Add();
  round->uploading.Add();
  const std::shared_ptr<const Catalog> catalog = context_.catalog.Current();
  const auto archived = FindOrEmpty(catalog.get(), id_);
  std::shared_ptr<const BackupLog> backup = catalog->FindBackup(id_);
  if (backup == nullptr) backup = std::make_shared<const BackupLog>();
  const Offset end = sample_.high_watermark;
  const StatusOr<ReusedObjects> found =
      co_await context_.comparisons.Run(FindReusedObjects(context_.store, *partition_, *archived, *backup));
  comparison_failed_ = !found.ok();
  if (found.ok()) {
    reused_ = *found;
    compared_end_ = end;
    compared_sequence_ = catalog->sequence;
  }
  appending_ = false;
  if (open_ && round->current) StartAppend(*context_.catalog.Current(), round);
  round->exporting.Done();
  round->uploading.Done();
}

bool LeaderBackup::AwaitsLossReport(const Catalog& catalog) const {
  const auto backup = catalog.FindBackup(id_);
  const std::string& topic = partition_->name().topic;
  if (backup == nullptr || context_.options.report_loss == nullptr || kafka::HasDisposableRecords(topic))
    return false;
  std::optional<kafka::Loss> loss = LossOfBackup(*backup, sample_);
  if (!loss) return false;
  loss->topic = topic;
  loss->topic_id = id_.topic_id;
  loss->partition = id_.index.value();
  const std::vector<kafka::Loss> stored = context_.options.stored_losses(id_.topic_id, id_.index);
  if (std::ranges::count(stored, kafka::LossIdOf(*loss), &kafka::Loss::id) > 0) return false;
  context_.options.report_loss(*std::move(loss));
  return true;
}

BackupPlan LeaderBackup::Plan(const Catalog& catalog) {
  if (NeedsComparison(catalog))
    return {.stale = comparison_failed_ ? StaleCause::kUploadFailed : StaleCause::kUploading};
  const auto backup = catalog.FindBackup(id_);
  sample_.extents_differ_from =
      backup == nullptr ? std::nullopt : reused_.InExtents(*backup, compared_sequence_);
  sample_.chunks_differ_from = reused_.InChunks(*FindOrEmpty(&catalog, id_), compared_sequence_);
  if (AwaitsLossReport(catalog)) return {.stale = StaleCause::kUploading};
  BackupPlan plan = planner_.Plan(sample_, catalog, context_.env.clock.WallTimeMs());
  const absl::Duration delay = DelayAfterRefusals(planner_.refusals());
  if (delay == absl::ZeroDuration() || !(plan.append || plan.rewrite)) return plan;
  if (context_.env.clock.Now() >= refused_at_ + delay && context_.probe.AcceptedSince(refused_at_))
    return plan;
  plan.append = plan.rewrite = std::nullopt;
  if (plan.stale == StaleCause::kUploading) plan.stale = StaleCause::kUploadFailed;
  return plan;
}

bool LeaderBackup::IsQuiet(const Catalog& catalog) const {
  return context_.env.clock.Now() < quiet_until_ && SequencesOf(catalog, id_) == quiet_sequences_;
}

void LeaderBackup::BeginRound(const Catalog& catalog, const std::shared_ptr<RoundUploads>& round) {
  if (planner_.BeginRound(catalog)) refused_at_ = context_.env.clock.Now();
  if (appending_ || IsQuiet(catalog)) return;
  if (!NeedsComparison(catalog)) return StartAppend(catalog, round);
  env::Spawn(context_.executor(), Compare(round, shared_from_this(), context_.running.Take()));
}

void LeaderBackup::StartAppend(const Catalog& catalog, const std::shared_ptr<RoundUploads>& round) {
  if (const auto request = Plan(catalog).append)
    env::Spawn(context_.executor(), Append(*request, round, shared_from_this(), context_.running.Take()));
}

void LeaderBackup::Report(const Catalog& catalog, UploadedCut& cut) {
  cut.sampled.push_back({id_, sample_.leader_epoch});
  if (IsQuiet(catalog)) return;
  BackupPlan plan = Plan(catalog);
  planner_.OnReported();
  const env::MonotonicTime now = context_.env.clock.Now();
  const bool quiet = !plan.change && !plan.stale && !plan.rewrite;
  quiet_until_ = quiet ? now + context_.options.max_shared_age / kQuietPlansPerSharedAge : now;
  quiet_sequences_ = SequencesOf(catalog, id_);
  if (plan.change) cut.changes.push_back(*std::move(plan.change));
  if (plan.stale) cut.stale.push_back({id_, *plan.stale});
  if (!plan.stale) was_covered_ = true;
  if (plan.rewrite && !rewriting_ && now >= rewrite_at_)
    env::Spawn(context_.executor(), Rewrite(*plan.rewrite, shared_from_this(), context_.running.Take()));
}

env::Task<void> LeaderBackup::Append(UploadRequest request, std::shared_ptr<RoundUploads> round,
                                     std::shared_ptr<LeaderBackup>, Hold) {
  DOHLE_CHECK(!appending_ && request.kind == UploadRequest::Kind::kAppend);
  appending_ = true;
  round->exporting.Add();
  round->uploading.Add();
  PackJob job{*partition_, sample_.leader_epoch, request, round->current, /*urgent=*/true};
  const bool exported = co_await context_.writer.Export(job);
  round->exporting.Done();
  const bool shares =
      exported && !context_.options.IsLarge(job.records.bytes()) && job.records.end_offset() == request.end;
  if (shares && !context_.stop.stopped()) {
    const auto done = std::make_shared<env::OneShot<bool>>();
    context_.unpacked.push_back({&job, done});
    (void)co_await done->WaitForever();
  } else if (exported) {
    co_await context_.writer.WriteOwn(job);
  }
  bool continues = co_await Finish(job);
  continues = continues && !shares;
  while (continues && round->current) continues = co_await ContinueAppend(round.get());
  round->uploading.Done();
  while (continues) continues = co_await context_.backlogs.Run(ContinueAppend(nullptr), &was_covered_);
  appending_ = false;
}

env::Task<bool> LeaderBackup::ContinueAppend(const RoundUploads* round) {
  const auto request = Plan(*context_.catalog.Current()).append;
  if (!request || !open_) co_return false;
  const bool urgent = round != nullptr;
  PackJob job{*partition_, sample_.leader_epoch, *request, urgent ? round->current : open_, urgent};
  const bool exported = co_await context_.writer.Export(job);
  if (exported) {
    if (!urgent && !context_.options.IsLarge(job.records.bytes()) && job.records.end_offset() == request->end)
      co_return false;
    co_await context_.writer.WriteOwn(job);
  }
  co_return co_await Finish(job);
}

env::Task<void> LeaderBackup::Rewrite(UploadRequest request, std::shared_ptr<LeaderBackup>, Hold) {
  DOHLE_CHECK(!rewriting_ && request.kind != UploadRequest::Kind::kAppend);
  const bool merges = request.kind == UploadRequest::Kind::kMerge;
  const int optional = !merges && request.end != kNoOffset ? 1 : 0;
  if (context_.optional_snapshots + optional > kMaxOptionalSnapshots) co_return;
  context_.optional_snapshots += optional;
  rewriting_ = true;
  TransferSlots& slots = merges ? context_.merges : context_.snapshots;
  const bool rewritten = co_await slots.Run(RewriteInSlot(request), &was_covered_);
  context_.optional_snapshots -= optional;
  DOHLE_CHECK(context_.optional_snapshots >= 0);
  if (rewritten) {
    rewrite_failures_ = 0;
  } else {
    rewrite_at_ = context_.env.clock.Now() + kRewriteBackoff.Delay(rewrite_failures_++);
  }
  rewriting_ = false;
}

env::Task<bool> LeaderBackup::RewriteInSlot(UploadRequest request) {
  PackJob job{*partition_, sample_.leader_epoch, request, open_};
  if (request.end == kNoOffset) job.stored_packs = &snapshot_packs_;
  const bool exported = co_await context_.writer.Export(job);
  if (exported) co_await context_.writer.WriteOwn(job);
  co_return co_await Finish(job);
}

env::Task<bool> LeaderBackup::Finish(PackJob& job) {
  job.records = LogExport();
  planner_.OnUploaded(job.request, job.result);
  quiet_until_ = {};
  co_await PackWriter::ReportDamage(job);
  const bool only_late = job.urgent && !job.wanted && job.result.failure == StaleCause::kUploading;
  co_return !job.result.failure || only_late;
}

}  // namespace dohle::archive
