#include "broker/storage/repair/segment_repair.h"

#include <algorithm>
#include <set>
#include <utility>

#include "broker/storage/old_messages.h"
#include "broker/storage/set_aside.h"
#include "broker/storage/tiered/remote_prefix.h"
#include "lib/base/check.h"

namespace dohle::storage {
namespace {

// More damaged bytes than this are not examined, because they are hardly a single batch.
constexpr uint64_t kMaxExaminedBytes = 128 << 20;
// A repair of the same segment may be in progress. A start removes the files of both.
constexpr std::string_view kReplacementSuffix = ".rebuild.repair.cleaned";
static_assert(kReplacementSuffix.ends_with(kRepairSuffix));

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

Status SegmentChangedError() {
  return MakeStatus(StatusCode::kAborted, "the segment changed during the repair");
}

// Returns true if the transaction index of `segment` has disappeared since the start, and may have had entries.
bool HasLostTransactionIndex(const Segment& segment) {
  const SegmentPlace& place = segment.place();
  return segment.maybe_has_transaction_index() && segment.Inventory().transaction_index != FileDigest() &&
         !place.file_system->Exists(place.Path(kTransactionIndexSuffix));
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

StatusOr<std::unique_ptr<SegmentRepair>> SegmentRepair::StartReplacement(Log& log, Offset offset,
                                                                         int64_t now_ms) {
  DOHLE_ASSIGN_OR_RETURN(std::unique_ptr<SegmentRepair> repair,
                         Start(log, offset, /*gaps_allowed=*/true, now_ms));
  repair->view_.file.reset();
  repair->replaces_ = true;
  return repair;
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
    const SegmentPlace place = view_.Place(replaces_ ? kReplacementSuffix : kRepairSuffix);
    DOHLE_ASSIGN_OR_RETURN(copy_, Segment::Create(place, now_ms_));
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
    DOHLE_ASSIGN_OR_RETURN(const uint64_t behind, SkipDamagedBatch());
    DOHLE_ASSIGN_OR_RETURN(hole_, FindEndOfHole(behind, next_offset_ + 1));
    // The repair requests no batch below the local start offset, so it must not wait for a copy of one.
    hole_->has_intact_records =
        damage->kind == Damage::Kind::kWrongEpoch && damage->end_offset > view_.rules.local_start_offset;
  }
  return OkStatus();
}

// Returns the position from which the next intact batch is searched. The length of the damaged batch may be
// wrong, so that position is inside the batch, unless the next batch confirms both its length and its
// offsets. The search then cannot find a batch within the value of a record, which matters if no other
// replica can correct that.
StatusOr<uint64_t> SegmentRepair::SkipDamagedBatch() const {
  DOHLE_ASSIGN_OR_RETURN(const auto damaged, ReadBatchHeader(*view_.file, position_, view_.size_bytes));
  if (!damaged) return position_ + 1;
  const uint64_t end = position_ + static_cast<uint64_t>(damaged->size());
  DOHLE_ASSIGN_OR_RETURN(const auto following, ReadBatchHeader(*view_.file, end, view_.size_bytes));
  const bool confirmed = following ? following->base_offset == damaged->next_offset()
                                   : end == view_.size_bytes && damaged->next_offset() == end_offset();
  return confirmed ? end : position_ + 1;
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
  follows_peer_ = true;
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

// The gaps around the original are the segment's own, and the other replica's batches in those gaps must not return.
StatusOr<bool> SegmentRepair::CopyOriginalBatch(std::string_view batches) {
  constexpr size_t kCrcPosition = 17;
  constexpr size_t kCrcBytes = 4;
  const uint64_t size = hole_->end_position - position_;
  if (view_.file == nullptr || !view_.rules.gaps_allowed || hole_->partly_filled ||
      size < kBatchHeaderBytes || size > batches.size())
    return false;
  std::string damaged(size, '\0');
  DOHLE_RETURN_IF_ERROR(view_.file->ReadAt(position_, damaged.data(), damaged.size()).status());
  std::string_view batch = FirstBatch(batches);
  while (!batch.empty() && FirstOffset(batch) != FirstOffset(damaged)) {
    batches.remove_prefix(batch.size());
    batch = FirstBatch(batches);
  }
  if (batch.size() != size || batch == damaged) return false;
  // Either the checksum or the bytes that it covers identify the batch.
  const std::string_view local = damaged;
  if (batch.substr(kCrcPosition, kCrcBytes) != local.substr(kCrcPosition, kCrcBytes) &&
      batch.substr(kCrcPosition + kCrcBytes) != local.substr(kCrcPosition + kCrcBytes))
    return false;
  const BatchHeader header = DecodeBatchHeader(batch.data());
  if (header.next_offset() > hole_->end_offset || CheckBatch(batch, next_offset_, std::nullopt, view_.rules))
    return false;
  fetched_bytes_ += size;
  Buffer(batch);
  changed_ = true;
  affects_producers_ = affects_producers_ || header.transactional();
  position_ += size;
  hole_.reset();
  needs_offer_ = false;
  return true;
}

StatusOr<bool> SegmentRepair::Offer(std::string_view batches) {
  const std::string_view batch = FirstBatch(batches);
  if (!needs_offer_ || batch.empty() || !BatchCrcMatches(batch)) return false;
  DOHLE_ASSIGN_OR_RETURN(const bool original, CopyOriginalBatch(batches));
  if (original) return true;
  const BatchHeader header = DecodeBatchHeader(batch.data());
  // The object store fills each gap with an empty batch, which can extend beyond the end of a local segment.
  const bool is_empty = replaces_ && header.record_count == 0;
  const bool is_gap = is_empty && header.next_offset() > hole_->end_offset;
  if (is_empty && !is_gap && header.base_offset < next_offset_ && header.next_offset() > next_offset_) {
    next_offset_ = header.next_offset();
    needs_offer_ = next_offset_ < hole_->end_offset;
    if (!needs_offer_) CloseHole();
    return true;
  }
  if (header.base_offset >= hole_->end_offset || is_gap) {
    needs_offer_ = !AcceptGap(std::max(header.base_offset, hole_->end_offset));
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
  changed_ = follows_peer_ = true;
  const BatchHeader header = DecodeBatchHeader(batch.data());
  affects_producers_ = affects_producers_ || header.transactional();
  epochs_wrong_ = epochs_wrong_ || view_.rules.epochs.EpochFor(header.last_offset()) != header.leader_epoch;
  hole_->has_intact_records = false;
  // The fetched batch may reveal that the search for the end of the hole has found a false batch.
  while (hole_->end_position < view_.size_bytes) {
    DOHLE_ASSIGN_OR_RETURN(const bool inside_value, ContainsEndOfHole(batch));
    if (!inside_value && hole_->end_offset >= next_offset_) break;
    DOHLE_ASSIGN_OR_RETURN(hole_, FindEndOfHole(hole_->end_position + 1, next_offset_));
  }
  hole_->partly_filled = true;
  return OkStatus();
}

Status SegmentRepair::GiveUp(Log& log, Offset end, bool committed) {
  DOHLE_CHECK(needs_offer_ && *needed_offset() < end && end <= needed_end());
  if (view_.FindIn(log) == nullptr) return SegmentChangedError();
  if (!view_.Place().CanHold(end - 1))
    return DataLossError("the missing offsets do not fit into one segment");
  std::string bytes;
  if (view_.file != nullptr && end == needed_end() && !hole_->partly_filled &&
      hole_->end_position - position_ <= kMaxExaminedBytes) {
    bytes.resize(hole_->end_position - position_);
    DOHLE_RETURN_IF_ERROR(view_.file->ReadAt(position_, bytes.data(), bytes.size()).status());
  }
  BatchRules rules = view_.rules;
  rules.epochs = log.epochs();
  if (const std::optional<std::string> restored = RestoreBatchPrefix(bytes, next_offset_, end, rules)) {
    affects_producers_ = affects_producers_ || DecodeBatchHeader(restored->data()).transactional();
    Buffer(*restored);
    CloseHole();
  } else {
    if (hole_->has_intact_records)
      return DataLossError("the batch at offset {} does not fit between its neighbours",
                           next_offset_.value());
    DOHLE_ASSIGN_OR_RETURN(const RemotePrefix before, log.PrefixBelow(base_offset()));
    const LostBatches lost{*needed_offset(), end, bytes, last_timestamp_ms_,
                           transactions_.Open(before.producer_snapshot)};
    DOHLE_ASSIGN_OR_RETURN(const std::vector<LostMarker> markers, FindLostMarkers(log, lost));
    affects_producers_ = affects_producers_ || !markers.empty() || !committed;
    BufferAll(BuildReplacement(lost, markers, log.epochs(), committed ? &log.producers() : nullptr));
    given_up_.push_back(
        {lost.first_offset, end, position_, view_.file == nullptr ? position_ : hole_->end_position});
    hole_->partly_filled = true;
  }
  changed_ = true;
  needs_offer_ = false;
  offered_at_ = offered_.size();
  return OkStatus();
}

StatusOr<std::vector<LostMarker>> SegmentRepair::FindLostMarkers(Log& log, const LostBatches& lost) {
  const SegmentList& segments = log.segments();
  std::vector<AbortedTransactionEntry> aborted;
  const auto collect = [&](const AbortedTransactionEntry& entry) {
    if (entry.first_offset < lost.first_offset) aborted.push_back(entry);
    // A consumer hides a producer's records from an entry of the index up to its marker, so the entry must
    // go.
    affects_producers_ = affects_producers_ || entry.last_offset < lost.end_offset;
    return true;
  };
  for (size_t i = segments.IndexOf(base_offset()); i < segments.size(); ++i)
    DOHLE_RETURN_IF_ERROR(segments.at(i).VisitAbortedTransactions(lost.first_offset, collect));
  // A transaction counts as committed if no index lists it, which requires that the index still exists.
  const bool recorded =
      segments.undecided().empty() && !HasLostTransactionIndex(segments.at(segments.IndexOf(base_offset())));
  std::vector<LostMarker> markers =
      recorded ? MarkersFromIndex(lost, aborted, log.producers()) : MarkersFromBytes(lost);
  const auto limit = static_cast<size_t>(lost.end_offset - lost.first_offset);
  DOHLE_RETURN_IF_ERROR(DropMarkersThatFollow(log, limit, /*any_outcome=*/!recorded, markers));
  if (markers.size() > limit) markers.resize(limit);
  return markers;
}

// Reads on behind the hole until at most `limit` of `markers` are left. A commit marker is not needed if the
// producer's next marker commits too. With `any_outcome`, every marker is dropped if the producer has a later
// one.
Status SegmentRepair::DropMarkersThatFollow(Log& log, size_t limit, bool any_outcome,
                                            std::vector<LostMarker>& markers) const {
  const SegmentList& segments = log.segments();
  const size_t first = segments.IndexOf(base_offset());
  std::set<ProducerId> seen;
  for (size_t i = first; i < segments.size() && markers.size() > limit; ++i) {
    Segment& segment = segments.at(i);
    if (segment.size() == 0 || (i == first && view_.file == nullptr)) continue;
    DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, segment.FileToRead());
    WholeBatchReader reader(*file, i == first ? hole_->end_position : 0, segment.size());
    reader.ConfirmLargeLengths();
    while (markers.size() > limit) {
      DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader.Next());
      if (batch.empty()) break;
      const BatchHeader header = DecodeBatchHeader(batch.data());
      const std::optional<EndTransactionMarker> next = MarkerOf(header, batch);
      if (!next || !BatchCrcMatches(batch) || !seen.insert(header.producer_id).second) continue;
      std::erase_if(markers, [&](const LostMarker& marker) {
        return marker.transaction.producer_id == header.producer_id &&
               (any_outcome || (marker.commit && !next->abort));
      });
    }
    if (!segments.is_active(i)) segment.CloseFiles();
  }
  return OkStatus();
}

StatusOr<std::string> SegmentRepair::SetAside(Log& log, const GivenUp& range) const {
  Segment* segment = view_.FindIn(log);
  if (segment == nullptr) return SegmentChangedError();
  if (range.position == range.end_position) return std::string();
  return SetAsideBytes(log, *segment, range.first_offset, range.end_offset, range.position,
                       range.end_position);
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
  last_timestamp_ms_ = header.max_timestamp;
  transactions_.Apply(header);
}

void SegmentRepair::BufferAll(std::string_view batches) {
  while (!batches.empty()) {
    const std::string_view batch = FirstBatch(batches);
    DOHLE_CHECK(!batch.empty());
    Buffer(batch);
    batches.remove_prefix(batch.size());
  }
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
  if (view_.FindIn(log) == nullptr) return SegmentChangedError();
  if (changed_) DOHLE_RETURN_IF_ERROR(log.InstallRepaired(*copy_, affects_producers_ && !replaces_));
  log.MarkComplete(base_offset());
  return epochs_wrong_ ? log.RebuildEpochs() : OkStatus();
}

}  // namespace dohle::storage
