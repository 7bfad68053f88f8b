#include "broker/storage/repair/segment_repair.h"

#include <algorithm>
#include <utility>

#include "broker/storage/old_messages.h"
#include "lib/base/check.h"

namespace dohle::storage {
namespace {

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
  if (offset >= log.segments().active().base_offset()) DOHLE_RETURN_IF_ERROR(log.Roll(now_ms));
  DOHLE_ASSIGN_OR_RETURN(SegmentView view, SegmentView::Open(log, offset, gaps_allowed));
  if (view.active || offset < log.local_start_offset())
    return MakeStatus(StatusCode::kAborted, "the log no longer contains offset {}", offset.value());
  // The time index reveals a lost tail, and the repair replaces that index.
  const StatusOr<TimestampOffset> newest = view.FindIn(log)->MaxTimestamp();
  const bool indexed = newest.ok() && newest->timestamp_ms >= 0 && newest->offset < view.rules.end_offset;
  const Offset last_expected = indexed ? std::max(offset, newest->offset) : offset;
  return std::unique_ptr<SegmentRepair>(
      new SegmentRepair(std::move(view), last_expected, log.config().index_interval_bytes, now_ms));
}

SegmentRepair::SegmentRepair(SegmentView view, Offset last_expected_offset, int32_t index_interval_bytes,
                             int64_t now_ms)
    : view_(std::move(view)),
      last_expected_offset_(last_expected_offset),
      index_interval_bytes_(index_interval_bytes),
      now_ms_(now_ms),
      next_offset_(view_.base_offset) {}

SegmentRepair::~SegmentRepair() {
  if (copy_ != nullptr) copy_->place().RemoveFiles();
}

std::optional<Offset> SegmentRepair::needed_offset() const {
  if (!needs_offer_) return std::nullopt;
  DOHLE_CHECK(hole_.has_value());
  return std::max(next_offset_, view_.rules.local_start_offset);
}

Status SegmentRepair::Step(uint64_t max_bytes) {
  if (copy_ == nullptr) {
    DOHLE_ASSIGN_OR_RETURN(copy_, Segment::Create(view_.Place(kRepairSuffix), now_ms_));
  }
  while (next_offset_ < end_offset() && !needs_offer_ && buffer_.size() < max_bytes) {
    if (!hole_) {
      DOHLE_RETURN_IF_ERROR(CopyLocalBatches(max_bytes));
    } else if (hole_->end_offset <= std::max(next_offset_, view_.rules.local_start_offset)) {
      CloseHole();
    } else {
      DOHLE_ASSIGN_OR_RETURN(const bool progressed, CopyOfferedBatch());
      needs_offer_ = !progressed;
    }
  }
  DOHLE_RETURN_IF_ERROR(WriteBuffer());
  return next_offset_ < end_offset() ? OkStatus() : Complete();
}

// Copies intact batches, and sets `hole_` if it reaches offsets that must come from another replica.
Status SegmentRepair::CopyLocalBatches(uint64_t max_bytes) {
  DOHLE_CHECK(!hole_.has_value() && !needs_offer_);
  // Each hole needs an offer of its own, so that the caller can ask all replicas before a batch is dropped.
  offered_at_ = offered_.size();
  if (view_.file == nullptr) {
    hole_ = Hole{end_offset(), view_.size_bytes};
    return OkStatus();
  }
  CheckedBatchReader reader(*view_.file, position_, view_.size_bytes, next_offset_, view_.rules);
  while (true) {
    if (buffer_.size() >= max_bytes) return OkStatus();
    DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader.Next());
    if (batch.empty()) break;
    Buffer(batch);
    position_ = reader.position();
  }
  const std::optional<Damage>& damage = reader.damage();
  if (!damage) {
    hole_ = Hole{end_offset(), view_.size_bytes};
    if (view_.rules.gaps_allowed && last_expected_offset_ < next_offset_) CloseHole();
  } else if (damage->kind == Damage::Kind::kMissing) {
    hole_ = Hole{damage->end_offset, position_};
  } else {
    // The length of the damaged batch may be wrong, so the search starts inside that batch.
    DOHLE_ASSIGN_OR_RETURN(hole_, FindEndOfHole(position_ + 1, next_offset_ + 1));
    hole_->has_intact_records = damage->kind == Damage::Kind::kWrongEpoch;
  }
  return OkStatus();
}

// Finds the first intact local batch at or after `position` whose base offset is at least `min_offset`.
// Fails if the hole contains records from before Kafka 0.11, because the copy would omit them.
StatusOr<SegmentRepair::Hole> SegmentRepair::FindEndOfHole(uint64_t position, Offset min_offset) const {
  DOHLE_CHECK(view_.file != nullptr);
  // A batch with a wrong epoch ends the hole too, and then becomes a hole of its own.
  BatchRules rules;
  rules.end_offset = end_offset();
  rules.gaps_allowed = true;
  Hole hole{end_offset(), view_.size_bytes};
  while (true) {
    DOHLE_ASSIGN_OR_RETURN(
        const std::optional<uint64_t> found,
        FindIntactBatch(*view_.file, position, view_.size_bytes, min_offset, end_offset() - 1));
    if (!found) break;
    CheckedBatchReader reader(*view_.file, *found, view_.size_bytes, min_offset, rules, kBatchHeaderBytes);
    DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader.Next());
    if (!batch.empty()) {
      hole = Hole{*FirstOffset(batch), *found};
      break;
    }
    position = *found + 1;
  }
  DOHLE_RETURN_IF_ERROR(CheckNoOldMessages(*view_.file, view_.Place(), position_, hole.end_position));
  return hole;
}

// Continues with the local batch behind the hole.
void SegmentRepair::CloseHole() {
  DOHLE_CHECK(position_ <= hole_->end_position && hole_->end_position <= view_.size_bytes);
  changed_ = changed_ || position_ != hole_->end_position;
  position_ = hole_->end_position;
  next_offset_ = std::max(next_offset_, hole_->end_offset);
  hole_.reset();
}

// Handles a replica whose next batch, at `peer_offset`, lies behind the hole. Returns true if it closed the
// hole.
bool SegmentRepair::AcceptGap(Offset peer_offset) {
  DOHLE_CHECK(hole_.has_value() && peer_offset >= hole_->end_offset);
  if (hole_->has_intact_records) return false;
  if (!view_.rules.gaps_allowed) {
    // Only the same gap in both replicas shows that the topic was once compacted.
    const bool is_tail = hole_->end_offset == end_offset();
    // The remains of a shortened segment must not make the repair discard the batches that it has fetched.
    const bool drops_bytes = position_ != hole_->end_position && !(is_tail && changed_);
    if (drops_bytes || (!is_tail && peer_offset != hole_->end_offset)) return false;
    view_.rules.gaps_allowed = true;
  }
  CloseHole();
  return true;
}

// A batch at exactly the expected offset always fits. If it reaches beyond the hole, the local batch that
// seemed to end the hole has a damaged base offset.
bool SegmentRepair::FitsIntoHole(const BatchHeader& header) const {
  return header.base_offset == next_offset_ || header.next_offset() <= hole_->end_offset;
}

// Continues with the rest of the last offer. Returns false if that does not show what comes next.
StatusOr<bool> SegmentRepair::CopyOfferedBatch() {
  while (true) {
    const std::string_view rest = std::string_view(offered_).substr(offered_at_);
    const std::string_view batch = FirstBatch(rest);
    if (batch.empty()) return false;
    const BatchHeader header = DecodeBatchHeader(batch.data());
    // A response comes from one segment, so a gap between two of its batches is not a lost segment.
    if (header.base_offset == hole_->end_offset && view_.rules.gaps_allowed)
      return AcceptGap(header.base_offset);
    offered_at_ += batch.size();
    const std::optional<Offset> successor = FirstOffset(rest.substr(batch.size()));
    const bool already_copied = header.base_offset < next_offset_;
    if (already_copied && successor && *successor <= next_offset_) continue;
    const bool unconfirmed_gap = header.base_offset > next_offset_ && !successor;
    if (unconfirmed_gap || !FitsIntoHole(header) || CheckBatch(batch, next_offset_, successor, view_.rules)) {
      offered_at_ = offered_.size();
      return false;
    }
    DOHLE_RETURN_IF_ERROR(CopyFetchedBatch(batch));
    return true;
  }
}

StatusOr<bool> SegmentRepair::Offer(std::string_view batches) {
  const std::string_view batch = FirstBatch(batches);
  if (!needs_offer_ || batch.empty() || !BatchCrcMatches(batch)) return false;
  const BatchHeader header = DecodeBatchHeader(batch.data());
  if (header.base_offset >= hole_->end_offset) {
    needs_offer_ = !AcceptGap(header.base_offset);
    return !needs_offer_;
  }
  if (!FitsIntoHole(header)) return false;
  const std::optional<Offset> successor = FirstOffset(batches.substr(batch.size()));
  if (const std::optional<Damage> damage = CheckBatch(batch, next_offset_, successor, view_.rules)) {
    // If two replicas store the same bytes, the batch is right and the leader epoch checkpoint is wrong.
    DOHLE_ASSIGN_OR_RETURN(const bool confirmed, MatchesLocalBytes(batch));
    // The checkpoint may also have been rebuilt while the offered batch was missing or had a damaged epoch.
    const bool between_neighbours = view_.rules.epochs.EpochFor(next_offset_ - 1) <= header.leader_epoch &&
                                    (header.leader_epoch <= view_.rules.epochs.EpochFor(hole_->end_offset));
    if (!(confirmed || between_neighbours) || damage->kind != Damage::Kind::kWrongEpoch) return false;
    view_.rules.epochs = {};
    epochs_wrong_ = true;
  }
  DOHLE_RETURN_IF_ERROR(CopyFetchedBatch(batch));
  offered_ = batches.substr(batch.size());
  offered_at_ = 0;
  needs_offer_ = false;
  return true;
}

Status SegmentRepair::CopyFetchedBatch(std::string_view batch) {
  DOHLE_CHECK(hole_.has_value());  // An intact local batch is never replaced.
  DOHLE_ASSIGN_OR_RETURN(const bool same, MatchesLocalBytes(batch));
  fetched_bytes_ += batch.size();
  Buffer(batch);
  if (same) {
    position_ += batch.size();
    hole_.reset();
    return OkStatus();
  }
  changed_ = true;
  const BatchHeader header = DecodeBatchHeader(batch.data());
  fetched_transactions_ = fetched_transactions_ || header.transactional();
  epochs_wrong_ = epochs_wrong_ || view_.rules.epochs.EpochFor(header.last_offset()) != header.leader_epoch;
  hole_->has_intact_records = false;
  // The fetched batch may reveal that the search for the end of the hole has found a false batch.
  while (hole_->end_position < view_.size_bytes) {
    DOHLE_ASSIGN_OR_RETURN(const bool inside_value, ContainsEndOfHole(batch));
    if (!inside_value && hole_->end_offset >= next_offset_) break;
    DOHLE_ASSIGN_OR_RETURN(hole_, FindEndOfHole(hole_->end_position + 1, next_offset_));
  }
  return OkStatus();
}

// Returns true if the header that seems to end the hole is part of a record of `batch`.
StatusOr<bool> SegmentRepair::ContainsEndOfHole(std::string_view batch) const {
  std::string header(kBatchHeaderBytes, '\0');
  DOHLE_RETURN_IF_ERROR(view_.file->ReadAt(hole_->end_position, header.data(), header.size()).status());
  return batch.find(header, kBatchHeaderBytes) != std::string_view::npos;
}

StatusOr<bool> SegmentRepair::MatchesLocalBytes(std::string_view batch) const {
  if (view_.file == nullptr || position_ + batch.size() > view_.size_bytes) return false;
  std::string local(batch.size(), '\0');
  DOHLE_ASSIGN_OR_RETURN(const size_t read, view_.file->ReadAt(position_, local.data(), local.size()));
  return read == batch.size() && local == batch;
}

void SegmentRepair::Buffer(std::string_view batch) {
  buffer_ += batch;
  const BatchHeader header = DecodeBatchHeader(batch.data());
  DOHLE_CHECK(header.base_offset >= next_offset_ && header.next_offset() <= end_offset());
  next_offset_ = header.next_offset();
}

Status SegmentRepair::WriteBuffer() {
  if (buffer_.empty()) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const ParsedBatches batches, ParsedBatches::Parse(buffer_));
  if (copy_->size() + buffer_.size() > INT32_MAX ||
      !copy_->place().CanHold(batches.headers.back().last_offset()))
    return DataLossError("the missing records do not fit into one segment");
  DOHLE_CHECK(batches.bytes.size() == buffer_.size());
  DOHLE_RETURN_IF_ERROR(copy_->Append(batches, index_interval_bytes_));
  buffer_.clear();
  return OkStatus();
}

Status SegmentRepair::Complete() {
  DOHLE_CHECK(buffer_.empty() && position_ <= view_.size_bytes);
  if (view_.file != nullptr && position_ < view_.size_bytes)
    DOHLE_RETURN_IF_ERROR(CheckNoOldMessages(*view_.file, view_.Place(), position_, view_.size_bytes));
  changed_ = changed_ || position_ != view_.size_bytes;
  DOHLE_RETURN_IF_ERROR(copy_->Seal());
  DOHLE_RETURN_IF_ERROR(copy_->Sync());
  done_ = true;
  return OkStatus();
}

Status SegmentRepair::Install(Log& log) {
  DOHLE_CHECK(done_);
  if (view_.FindIn(log) == nullptr)
    return MakeStatus(StatusCode::kAborted, "the segment changed during the repair");
  if (changed_) DOHLE_RETURN_IF_ERROR(log.InstallRepaired(*copy_, fetched_transactions_));
  log.MarkComplete(base_offset());
  return epochs_wrong_ ? log.RebuildEpochs() : OkStatus();
}

}  // namespace dohle::storage
