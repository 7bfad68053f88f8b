#include "broker/storage/segment_repair.h"

#include <algorithm>
#include <utility>

#include "broker/storage/batch_scanner.h"
#include "broker/storage/segment_list.h"

namespace dohle::storage {
namespace {

// The cleaner uses the plain suffix, and it may be working on the same segment.
constexpr std::string_view kRepairSuffix = ".repair.cleaned";

// Returns the complete batch at the start of `bytes`, or an empty view.
std::string_view FirstBatch(std::string_view bytes) {
  if (bytes.size() < kBatchHeaderBytes) return {};
  const BatchHeader header = DecodeBatchHeader(bytes.data());
  if (!header.plausible() || static_cast<uint64_t>(header.size()) > bytes.size()) return {};
  return bytes.substr(0, static_cast<size_t>(header.size()));
}

std::optional<Offset> FirstOffset(std::string_view bytes) {
  if (bytes.size() < kBatchHeaderBytes) return std::nullopt;
  return DecodeBatchHeader(bytes.data()).base_offset;
}

}  // namespace

StatusOr<std::unique_ptr<SegmentRepair>> SegmentRepair::Start(Log& log, Offset offset, bool gaps_allowed,
                                                              int64_t now_ms) {
  if (offset >= log.segments_->active().base_offset())
    DOHLE_RETURN_IF_ERROR(log.Roll(log.log_end_offset(), now_ms));
  DOHLE_ASSIGN_OR_RETURN(SegmentView view, SegmentView::Open(log, offset, gaps_allowed));
  if (view.active || offset < log.log_start_offset())
    return MakeStatus(StatusCode::kAborted, "the log no longer contains offset {}", offset.value());
  return std::unique_ptr<SegmentRepair>(
      new SegmentRepair(std::move(view), log.config().index_interval_bytes, now_ms));
}

SegmentRepair::SegmentRepair(SegmentView view, int32_t index_interval_bytes, int64_t now_ms)
    : view_(std::move(view)),
      index_interval_bytes_(index_interval_bytes),
      now_ms_(now_ms),
      next_offset_(view_.base_offset) {}

SegmentRepair::~SegmentRepair() {
  if (copy_ == nullptr) return;
  for (const std::string_view suffix : {kLogSuffix, kIndexSuffix, kTimeIndexSuffix})
    (void)view_.file_system->Remove(copy_->place().Path(suffix));
}

std::optional<Offset> SegmentRepair::needed_offset() const {
  if (!needs_offer_) return std::nullopt;
  return std::max(next_offset_, view_.rules.log_start_offset);
}

Status SegmentRepair::Step(uint64_t max_bytes) {
  if (copy_ == nullptr) {
    DOHLE_ASSIGN_OR_RETURN(copy_, Segment::Create(view_.Place(kRepairSuffix), now_ms_));
  }
  while (next_offset_ < end_offset() && !needs_offer_ && buffer_.size() < max_bytes) {
    DOHLE_ASSIGN_OR_RETURN(const bool copied_local, CopyLocalBatches(max_bytes));
    if (copied_local) continue;
    DOHLE_ASSIGN_OR_RETURN(const bool copied_offered, CopyOfferedBatch());
    needs_offer_ = !copied_offered;
  }
  DOHLE_RETURN_IF_ERROR(WriteBuffer());
  return next_offset_ < end_offset() ? OkStatus() : Complete();
}

// Returns true if at least one batch was copied.
StatusOr<bool> SegmentRepair::CopyLocalBatches(uint64_t max_bytes) {
  if (view_.file == nullptr) return false;
  if (position_is_guessed_) {
    // A later batch would pass as a gap in a compacted log, and the batches before it would be lost.
    DOHLE_ASSIGN_OR_RETURN(const auto header, ReadBatchHeader(*view_.file, position_, view_.size_bytes));
    if (!header || header->base_offset != next_offset_) return false;
  }
  const uint64_t start = position_;
  CheckedBatchReader reader(*view_.file, position_, view_.size_bytes, next_offset_, view_.rules);
  while (buffer_.size() < max_bytes) {
    DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader.Next());
    if (batch.empty()) break;
    Buffer(batch);
    position_is_guessed_ = false;
  }
  return position_ > start;
}

// Continues with the rest of the last offer. Returns false if that does not contain the next batch.
StatusOr<bool> SegmentRepair::CopyOfferedBatch() {
  while (true) {
    const std::string_view rest = std::string_view(offered_).substr(offered_at_);
    const std::string_view batch = FirstBatch(rest);
    if (batch.empty()) return false;
    offered_at_ += batch.size();
    const BatchHeader header = DecodeBatchHeader(batch.data());
    const std::optional<Offset> successor = FirstOffset(rest.substr(batch.size()));
    const bool already_copied = header.base_offset < next_offset_;
    if (already_copied && successor && *successor <= next_offset_) continue;
    const bool unconfirmed_gap = header.base_offset > next_offset_ && !successor;
    if (unconfirmed_gap || CheckBatch(batch, next_offset_, successor, view_.rules)) {
      offered_at_ = offered_.size();
      return false;
    }
    DOHLE_RETURN_IF_ERROR(CopyFetchedBatch(batch));
    return true;
  }
}

StatusOr<bool> SegmentRepair::Offer(std::string_view batches) {
  const std::string_view batch = FirstBatch(batches);
  if (batch.empty() || !BatchCrcMatches(batch)) return false;
  const std::optional<Offset> successor = FirstOffset(batches.substr(batch.size()));
  if (*FirstOffset(batch) >= end_offset()) {
    // The other replica has no records in the rest of this segment either.
    if (!view_.rules.gaps_allowed && position_ != view_.size_bytes) return false;
    next_offset_ = end_offset();
    needs_offer_ = false;
    return true;
  }
  std::optional<Damage> damage = CheckBatch(batch, next_offset_, successor, view_.rules);
  if (damage) {
    // If two replicas store the same bytes, the batch is right and our expectation was wrong.
    DOHLE_ASSIGN_OR_RETURN(const bool confirmed, MatchesLocalBytes(batch));
    if (!confirmed || damage->kind == Damage::Kind::kUnreadable) return false;
    if (damage->kind == Damage::Kind::kMissing) {
      view_.rules.gaps_allowed = true;
    } else {
      view_.rules.epochs.Clear();
      epochs_wrong_ = true;
    }
  }
  DOHLE_RETURN_IF_ERROR(CopyFetchedBatch(batch));
  offered_ = batches.substr(batch.size());
  offered_at_ = 0;
  needs_offer_ = false;
  return true;
}

Status SegmentRepair::CopyFetchedBatch(std::string_view batch) {
  DOHLE_ASSIGN_OR_RETURN(const bool same, MatchesLocalBytes(batch));
  changed_ = changed_ || !same;
  position_is_guessed_ = position_is_guessed_ || !same;
  fetched_bytes_ += batch.size();
  Buffer(batch);
  return OkStatus();
}

StatusOr<bool> SegmentRepair::MatchesLocalBytes(std::string_view batch) const {
  if (view_.file == nullptr || position_ + batch.size() > view_.size_bytes) return false;
  std::string local(batch.size(), '\0');
  DOHLE_ASSIGN_OR_RETURN(const size_t read, view_.file->ReadAt(position_, local.data(), local.size()));
  return read == batch.size() && local == batch;
}

void SegmentRepair::Buffer(std::string_view batch) {
  buffer_ += batch;
  buffered_headers_.push_back(DecodeBatchHeader(batch.data()));
  position_ += batch.size();
  next_offset_ = buffered_headers_.back().next_offset();
}

Status SegmentRepair::WriteBuffer() {
  if (buffer_.empty()) return OkStatus();
  if (copy_->size() + buffer_.size() > INT32_MAX || !copy_->CanHold(buffered_headers_.back().last_offset()))
    return MakeStatus(StatusCode::kDataLoss, "the missing records do not fit into one segment");
  DOHLE_RETURN_IF_ERROR(copy_->Append(buffer_, buffered_headers_, index_interval_bytes_));
  buffer_.clear();
  buffered_headers_.clear();
  return OkStatus();
}

Status SegmentRepair::Complete() {
  changed_ = changed_ || position_ != view_.size_bytes;
  DOHLE_RETURN_IF_ERROR(copy_->Seal());
  DOHLE_RETURN_IF_ERROR(copy_->Sync());
  done_ = true;
  return OkStatus();
}

Status SegmentRepair::Install(Log& log) {
  Segment* segment = view_.FindIn(log);
  if (segment == nullptr) return MakeStatus(StatusCode::kAborted, "the segment changed during the repair");
  if (changed_) {
    // Compactions and verifications that are in progress have read the old file.
    ++log.generation_;
    log.segments_->recent().Clear();
    DOHLE_RETURN_IF_ERROR(ReplaceFiles(*segment));
  }
  return epochs_wrong_ ? RebuildEpochs(log) : OkStatus();
}

// The old indexes are removed first. After a crash or failure at any point, an index therefore either belongs
// to the file next to it or is missing, and a missing index is rebuilt when it is needed.
Status SegmentRepair::ReplaceFiles(Segment& segment) {
  env::FileSystem& file_system = *view_.file_system;
  const SegmentPlace from = copy_->place();
  const SegmentPlace to = view_.Place();
  DOHLE_RETURN_IF_ERROR(segment.SyncWrittenFiles());
  segment.Reload(segment.size());
  DOHLE_RETURN_IF_ERROR(file_system.Remove(to.Path(kIndexSuffix)));
  DOHLE_RETURN_IF_ERROR(file_system.Remove(to.Path(kTimeIndexSuffix)));
  DOHLE_RETURN_IF_ERROR(file_system.SyncDirectory(view_.directory));
  DOHLE_RETURN_IF_ERROR(file_system.Rename(from.Path(kLogSuffix), to.Path(kLogSuffix)));
  segment.Reload(copy_->size());
  DOHLE_RETURN_IF_ERROR(file_system.SyncDirectory(view_.directory));
  DOHLE_RETURN_IF_ERROR(file_system.Rename(from.Path(kIndexSuffix), to.Path(kIndexSuffix)));
  DOHLE_RETURN_IF_ERROR(file_system.Rename(from.Path(kTimeIndexSuffix), to.Path(kTimeIndexSuffix)));
  return file_system.SyncDirectory(view_.directory);
}

Status SegmentRepair::RebuildEpochs(Log& log) {
  LeaderEpochCache epochs;
  for (size_t i = 0; i < log.segments_->size(); ++i) {
    Segment& segment = log.segments_->at(i);
    if (segment.size() == 0) continue;
    DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, segment.FileToRead());
    BatchScanner scanner(*file, 0, segment.size());
    while (true) {
      DOHLE_ASSIGN_OR_RETURN(const bool more, scanner.Next());
      if (!more) break;
      const BatchHeader& header = scanner.header();
      if (header.leader_epoch > epochs.latest()) epochs.Assign(header.leader_epoch, header.base_offset);
    }
    segment.CloseFiles();
  }
  // The epoch of a leader that has not appended anything yet appears in no batch.
  for (const EpochStart& entry : log.epochs_->entries()) {
    if (entry.start_offset == log.log_end_offset_ && entry.epoch > epochs.latest())
      epochs.Assign(entry.epoch, entry.start_offset);
  }
  epochs.TruncateFromStart(log.log_start_offset_);
  *log.epochs_ = std::move(epochs);
  log.SaveEpochsSoon();
  return OkStatus();
}

}  // namespace dohle::storage
