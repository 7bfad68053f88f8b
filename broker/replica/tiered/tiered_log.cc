#include "broker/replica/tiered/tiered_log.h"

#include "broker/replica/tiered/local_copies.h"
#include "broker/storage/segment_transfer.h"
#include "broker/storage/tiered/tier_state.h"

namespace dohle::replica {
namespace {

bool LeadsIn(const Partition& partition, LeaderEpoch leader_epoch) {
  const ReplicaRole& role = partition.role();
  return role.leads() && !role.deposed() && role.leadership().leader_epoch == leader_epoch;
}

// Fills and seals `segment` outside the lane.
env::Task<Status> DownloadInto(storage::SegmentImport& segment, const LocalLog& local,
                               RecalledSegment& recalled) {
  PacedWriter writer(local.pacer());
  while (!segment.complete()) {
    const StatusOr<std::string> bytes = co_await recalled.read();
    // The status is copied without its payloads, so that a failure of the object store is not mistaken for a
    // failure of the local disk.
    if (!bytes.ok()) co_return Status(bytes.status().code(), bytes.status().message());
    if (bytes->empty()) break;
    DOHLE_CO_RETURN_IF_ERROR(local.ClaimSpace(storage::SpaceUse::kRecall, bytes->size()));
    const Status appended = co_await OnIoThread(local.pool(), [&] { return segment.Append(*bytes); });
    if (!appended.ok()) co_return appended;
    co_await writer.Pace(segment.output());
  }
  auto seal = [&] {
    return segment.Seal(std::move(recalled.aborted), std::move(recalled.producer_snapshot));
  };
  co_return co_await OnIoThread(local.pool(), seal);
}

}  // namespace

bool StartIsCertain(const storage::Log& log) {
  const bool has_first_batch = !log.has_remote_prefix() && !log.segments().at(0).lost_from();
  return has_first_batch || log.archived_end() >= log.local_start_offset() ||
         log.EpochForOffset(log.log_start_offset()) != kNoLeaderEpoch;
}

env::Task<StatusOr<ObservedLog>> ObserveLog(Partition& partition) {
  LocalLog& local = partition.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  if (!local.usable()) co_return local.UnusableError();
  const storage::Log& log = local.log();
  const storage::SegmentList& segments = log.segments();
  const LeaderEpoch epoch = partition.role().leadership().leader_epoch;
  ObservedLog observed{.config = log.shared_config(),
                       .leader = LeadsIn(partition, epoch),
                       .leader_epoch = epoch,
                       .log_start = log.log_start_offset(),
                       .local_start = log.local_start_offset(),
                       .last_stable = local.LastStableOffset(),
                       .high_watermark = local.high_watermark(),
                       .log_end = log.log_end_offset(),
                       .start_is_certain = StartIsCertain(log),
                       .agreed_end = log.archived_end(),
                       .attached = log.remote() != nullptr,
                       .epochs = log.epochs().entries()};
  for (size_t i = segments.IndexOf(observed.local_start); i < segments.size(); ++i)
    observed.segments.push_back(
        {segments.at(i).base_offset(), segments.EndOf(i, observed.log_end), segments.at(i).size()});
  co_return observed;
}

env::Task<Status> AttachRemoteLog(Partition& partition, std::shared_ptr<storage::RemoteLog> remote,
                                  std::shared_ptr<storage::UploadListener> listener) {
  LocalLog& local = partition.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  if (!local.usable()) co_return local.UnusableError();
  local.log().AttachRemote(std::move(remote));
  local.log().tier().listener = std::move(listener);
  local.MarkChanged();
  co_return OkStatus();
}

env::Task<StatusOr<storage::SegmentExport>> ExportSegment(Partition& partition, LeaderEpoch leader_epoch,
                                                          Offset from, bool only_stable) {
  LocalLog& local = partition.local_log();
  storage::SegmentExport exported;
  auto describe = [&](const ReplicaAccess& replica) -> Status {
    if (leader_epoch != kNoLeaderEpoch && !LeadsIn(partition, leader_epoch)) return local.NotLeaderError();
    StatusOr<storage::SegmentExport> result = storage::ExportSegmentFrom(replica.log, from);
    if (!replica.damage.damaged()) local.RequestVerificationAfter(result.status());
    DOHLE_ASSIGN_OR_RETURN(exported, std::move(result));
    if (const Offset damaged = replica.damage.FirstDamagedOffset(from); damaged < exported.end_offset)
      return DataLossError("offset {} in {} is damaged", damaged.value(), replica.log.directory());
    if (only_stable && exported.end_offset > local.LastStableOffset())
      return UnavailableError("{} is not stable up to offset {} yet", ToString(local.name()),
                              exported.end_offset.value());
    exported.gaps_expected = replica.gaps_expected;
    return OkStatus();
  };
  const Status described = co_await partition.Inspect(describe);
  if (!described.ok()) co_return described;
  co_return exported;
}

env::Task<Status> CloseSegmentsBelow(Partition& partition, Offset offset, int64_t now_ms) {
  auto roll = [&](const ReplicaAccess& replica) -> Status {
    if (replica.log.segments().active().base_offset() >= offset) return OkStatus();
    return replica.log.MaybeRoll(now_ms, /*force=*/true);
  };
  co_return co_await partition.Inspect(roll);
}

env::Task<void> ReportDamagedExport(Partition& partition) {
  LocalLog& local = partition.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  local.RequestVerificationAfter(DataLossError("an exported segment is damaged"));
}

env::Task<StatusOr<Offset>> RecordArchivedRange(Partition& partition, storage::ArchivedRange archived) {
  LocalLog& local = partition.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  if (!local.usable()) co_return local.UnusableError();
  local.log().RecordArchived(archived);
  co_return local.log().archived_end();
}

env::Task<std::optional<Offset>> FindReusedOffset(Partition& partition, storage::ArchivedRange archived) {
  LocalLog& local = partition.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  if (!local.usable() || local.GapsExpected() || archived.max_timestamp_ms == INT64_MAX)
    co_return std::nullopt;
  const storage::Log& log = local.log();
  const std::vector<storage::EpochStart> epochs = log.epochs().entries();
  const Offset from = std::max(archived.start_offset, log.local_start_offset());
  const Offset end = storage::AgreedEnd(archived, epochs, log.log_start_offset(), log.log_end_offset());
  if (from >= end) co_return std::nullopt;
  auto search = [&] {
    return storage::TimestampSearch(log.segments(), from, end, nullptr)
        .FirstAtOrAfter(archived.max_timestamp_ms + 1);
  };
  const storage::TimestampSearch::Result newer = co_await OnIoThread(local.pool(), search);
  if (!newer.ok() || !newer->has_value()) co_return std::nullopt;
  // A node always starts a new leader epoch after its data was replaced by an older copy. The two histories
  // therefore diverge at the start of the epoch that contains the newer record.
  const auto earlier = storage::EpochsBetween(epochs, from, (*newer)->offset + 1);
  co_return earlier.empty() ? from : earlier.back().start_offset;
}

env::Task<Status> RaiseLogStart(Partition& partition, LeaderEpoch leader_epoch, Offset offset) {
  LocalLog& local = partition.local_log();
  auto raise = [&](const ReplicaAccess& replica) -> Status {
    if (!LeadsIn(partition, leader_epoch)) return local.NotLeaderError();
    if (offset > replica.high_watermark)
      return MakeStatus(StatusCode::kOutOfRange, "offset {} is beyond the high watermark {} of {}",
                        offset.value(), replica.high_watermark.value(), ToString(local.name()));
    DOHLE_RETURN_IF_ERROR(replica.log.AdvanceLogStartOffset(offset));
    local.MarkChanged();
    local.OnRetention();
    return OkStatus();
  };
  co_return co_await partition.Inspect(raise);
}

env::Task<Status> ForgetRemoteRecords(Partition& partition, Offset local_start) {
  auto forget = [&](const ReplicaAccess& replica) -> Status {
    if (replica.log.config().remote_storage_enable || replica.log.local_start_offset() != local_start)
      return MakeStatus(StatusCode::kAborted, "{} has changed", ToString(partition.name()));
    partition.local_log().MarkChanged();
    return replica.log.AdvanceLogStartOffset(local_start);
  };
  co_return co_await partition.Inspect(forget);
}

env::Task<Status> ApplyLocalRetention(Partition& partition, int64_t now_ms) {
  return DropLocalCopies(partition, Offset(0), now_ms);
}

env::Task<Status> PrependSegment(Partition& partition, RecalledSegment recalled, int64_t now_ms) {
  LocalLog& local = partition.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  if (!local.usable()) co_return local.UnusableError();
  if (!local.log().has_remote_prefix() || local.log().local_start_offset() != recalled.end_offset)
    co_return MakeStatus(StatusCode::kAborted, "the remote records of {} no longer end at offset {}",
                         ToString(local.name()), recalled.end_offset.value());
  auto segment = std::make_unique<storage::SegmentImport>(local.log(), recalled.base_offset,
                                                          recalled.gaps_expected, now_ms);
  const DirectoryId directory = local.directory_id();
  in_lane.Leave();

  const Status downloaded = co_await DownloadInto(*segment, local, recalled);
  auto install = [&](const ReplicaAccess& replica) -> Status {
    if (local.directory_id() != directory)
      return MakeStatus(StatusCode::kAborted, "{} has moved to another log directory",
                        ToString(local.name()));
    // The error of the download is returned through Inspect(), so that the partition takes the log directory
    // offline after a device failure.
    DOHLE_RETURN_IF_ERROR(downloaded);
    if (recalled.gaps_expected && !local.cleaned_to()) local.OnCompaction(Offset(0));
    // A move between log directories starts again, because its copy would lack the new segment.
    partition.future_replica().InvalidateFrom(Offset(0));
    local.MarkChanged();
    return segment->Install(replica.log);
  };
  Status installed = co_await partition.Inspect(install);
  co_await OnIoThread(local.pool(), [&segment] { segment.reset(); });
  co_return installed;
}

}  // namespace dohle::replica
