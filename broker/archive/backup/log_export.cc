#include "broker/archive/backup/log_export.h"

#include <algorithm>

#include "broker/archive/chunk/chunk_writer.h"
#include "broker/replica/tiered/tiered_log.h"
#include "broker/storage/tiered/archived_range.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/base/rule.h"
#include "lib/env/memory_file.h"

namespace dohle::archive {
namespace {

// One upload of new records includes no further segment once it has reached either of these limits. They
// bound the number of open files, and the work that is lost if the leader changes before the upload is
// committed.
constexpr size_t kMaxAppendSegments = 8;
constexpr uint64_t kMaxAppendBytes = 512 << 20;

// Returns the part of the file of `segment` that holds the batches in the offset range of `exported`.
// `segment_end` is the end offset of the segment.
StatusOr<env::FileSlice> SliceOf(storage::Segment& segment, Offset segment_end,
                                 const storage::SegmentExport& exported, bool may_block) {
  if (segment.lost_from() && *segment.lost_from() < exported.end_offset)
    return DataLossError("{} has lost records", segment.place().Path(storage::kLogSuffix));
  DOHLE_ASSIGN_OR_RETURN(const uint64_t position, segment.EndOfBatchesBelow(exported.base_offset, may_block));
  uint64_t limit = segment.size();
  if (exported.end_offset < segment_end) {
    DOHLE_ASSIGN_OR_RETURN(limit, segment.EndOfBatchesBelow(exported.end_offset, may_block));
  }
  if (limit < position) return DataLossError("{} is out of order", segment.place().Path(storage::kLogSuffix));
  if (limit == position) return env::FileSlice();
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<env::File> file, segment.FileToRead());
  return env::FileSlice{std::move(file), position, limit - position};
}

}  // namespace

std::optional<LogSample> SampleLeader(const replica::Partition& partition) {
  const replica::ReplicaRole& role = partition.role();
  if (!role.leads()) return std::nullopt;
  const replica::LocalLog& local = partition.local_log();
  const storage::Log& log = local.log();
  LogSample sample{.leader_epoch = role.leadership().leader_epoch,
                   .log_start = log.log_start_offset(),
                   .local_start = log.local_start_offset(),
                   .last_stable = local.LastStableOffset(),
                   .high_watermark = local.high_watermark(),
                   .tiered = log.tiered(),
                   .epochs = log.epochs().entries()};
  if (local.GapsExpected()) sample.compacted_bytes = log.size_bytes();
  if (log.config().restoring()) {
    sample.unusable = StaleCause::kRestoring;
  } else if (role.deposed() || sample.high_watermark < sample.local_start ||
             (role.high_watermark_lags() && DOHLE_RULE(sample_only_settled))) {
    sample.unusable = StaleCause::kLeaderChanging;
  } else if (!replica::StartIsCertain(log) || log.compaction().Withholds(log.local_start_offset())) {
    sample.unusable = StaleCause::kDamaged;
  }
  return sample;
}

StatusOr<LogExport> LogExport::Open(replica::Partition& partition, LeaderEpoch leader_epoch,
                                    const UploadRequest& request, bool may_block) {
  replica::LocalLog& local = partition.local_log();
  const Offset end = request.end == kNoOffset ? local.high_watermark() : request.end;
  if (!partition.role().leads() || partition.role().leadership().leader_epoch != leader_epoch ||
      request.from < local.log().local_start_offset() || request.from >= end || end > local.high_watermark())
    return absl::AbortedError("the log has changed");
  const storage::Log& log = local.log();
  const storage::SegmentList& segments = log.segments();
  LogExport result;
  result.high_watermark_ = local.high_watermark();
  result.end_offset_ = request.from;
  for (size_t i = segments.IndexOf(request.from); result.end_offset_ < end; ++i) {
    if (!may_block && i + 2 < segments.size()) return absl::UnavailableError("old segments must be opened");
    if (request.kind == UploadRequest::Kind::kAppend &&
        (result.segments_.size() >= kMaxAppendSegments || result.bytes_ >= kMaxAppendBytes))
      break;
    const Offset segment_end = segments.EndOf(i, log.log_end_offset());
    storage::SegmentExport part{result.end_offset_, std::min(end, segment_end), {}, local.GapsExpected()};
    if (const Offset damaged = local.damage().FirstDamagedOffset(part.base_offset); damaged < part.end_offset)
      return DataLossError("offset {} in {} is damaged", damaged.value(), log.directory());
    part.epochs = storage::EpochsBetween(log.epochs().entries(), part.base_offset, part.end_offset);
    DOHLE_ASSIGN_OR_RETURN(part.records, SliceOf(segments.at(i), segment_end, part, may_block));
    if (!segments.is_active(i)) segments.at(i).CloseFiles();
    result.bytes_ += part.records.length;
    result.end_offset_ = part.end_offset;
    result.segments_.push_back(std::move(part));
  }
  DOHLE_CHECK(!result.segments_.empty() && result.end_offset_ <= result.high_watermark_);
  return result;
}

StatusOr<Extent> LogExport::ReadPart(uint64_t max_bytes, env::FileSlice& content) {
  DOHLE_CHECK(!segments_.empty() && max_bytes > 0);
  const uint64_t parts = std::max<uint64_t>((bytes_ + max_bytes - 1) / max_bytes, 1);
  const uint64_t target_bytes = (bytes_ + parts - 1) / parts;
  content = segments_.front().records;
  const bool copies = content.length < target_bytes;
  std::string copy;
  if (copies) copy.reserve(std::min(bytes_, max_bytes));
  DOHLE_ASSIGN_OR_RETURN(const Extent extent, Read(target_bytes, max_bytes, copies ? &copy : nullptr));
  if (copies) content = {std::make_shared<env::MemoryFile>(std::move(copy))};
  content.length = extent.range.bytes;
  return extent;
}

StatusOr<Extent> LogExport::Read(uint64_t target_bytes, uint64_t max_bytes, std::string* copy) {
  Extent extent{.base_offset = segments_.front().base_offset};
  PackRange& range = extent.range;
  int64_t records = 0;
  const auto take = [&](std::string_view batch) {
    if (range.bytes >= target_bytes || (range.bytes > 0 && range.bytes + batch.size() > max_bytes))
      return false;
    const kafka::RecordBatchView view(batch);
    extent.base_offset = std::min(extent.base_offset, view.base_offset());
    extent.end_offset = view.next_offset();
    records += view.record_count();
    range.bytes += static_cast<uint32_t>(batch.size());
    range.crc = Crc32cExtend(range.crc, batch);
    if (copy != nullptr) copy->append(batch);
    return true;
  };
  for (; !segments_.empty(); segments_.pop_front()) {
    storage::SegmentExport& segment = segments_.front();
    const uint32_t before = range.bytes;
    DOHLE_RETURN_IF_ERROR(VisitVerifiedBatches(segment, take));
    DOHLE_CHECK(range.bytes - before <= segment.records.length);
    segment.records.position += range.bytes - before;
    segment.records.length -= range.bytes - before;
    if (segment.records.length > 0) {
      segment.base_offset = extent.end_offset;
      break;
    }
    extent.end_offset = segment.end_offset;
  }
  DOHLE_CHECK(range.bytes <= bytes_);
  bytes_ -= range.bytes;
  extent.dense = records == extent.end_offset - extent.base_offset;
  return extent;
}

}  // namespace dohle::archive
