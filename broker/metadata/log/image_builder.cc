#include "broker/metadata/log/image_builder.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"

namespace dohle::metadata {
namespace {

constexpr uint64_t kReadBytes = uint64_t{4} << 20;
// The number of log bytes that a follower replays for one update.
constexpr uint64_t kUpdateBytes = uint64_t{1} << 20;

}  // namespace

Status ImageBuilder::Load() {
  DOHLE_CHECK(!snapshot_.has_value() && last_image_ == nullptr);
  MetadataStore& store = log_.store();
  DOHLE_RETURN_IF_ERROR(store.ReadLatestSnapshot(&replay_));
  snapshot_ = replay_;
  log_.ResetControl(replay_.control());
  const MetadataStore::Sink apply = [this](const kafka::RecordBatchView& batch) {
    DOHLE_RETURN_IF_ERROR(replay_.Apply(batch));
    bytes_since_snapshot_ += batch.size();
    if (batch.is_control()) log_.RestoreControl(batch.base_offset(), replay_.control());
    return OkStatus();
  };
  for (Offset next = std::max(replayed_end(), store.StartOffset()); next < store.end_offset();) {
    DOHLE_ASSIGN_OR_RETURN(next, store.Read(next, store.end_offset(), kReadBytes, apply));
  }
  replay_.set_control(log_.control().Latest());
  return OkStatus();
}

void ImageBuilder::Rewind() {
  sealed_.clear();
  if (snapshot_.has_value()) {
    replay_ = *snapshot_;
    return;
  }
  DOHLE_CHECK(last_image_ != nullptr);
  replay_ = LogReplay(last_image_);
  replay_.Advance(last_image_->provenance);
  replay_.set_control(log_.control().At(replayed_end()));
}

void ImageBuilder::InstallSnapshot(LogReplay replay) {
  DOHLE_CHECK(!replay.in_transaction());
  snapshot_ = std::move(replay);
  bytes_since_snapshot_ = 0;
  Rewind();
}

Status ImageBuilder::ReplayTowards(Offset end, uint64_t max_bytes) {
  const Offset from = replayed_end();
  const MetadataStore::Sink apply = [this](const kafka::RecordBatchView& batch) {
    bytes_since_snapshot_ += batch.size();
    return replay_.Apply(batch);
  };
  DOHLE_ASSIGN_OR_RETURN(const Offset reached, log_.store().Read(from, end, max_bytes, apply));
  DOHLE_CHECK(reached == replayed_end() && (reached > from || end < log_.store().end_offset()));
  return OkStatus();
}

Status ImageBuilder::ReplayToLogEnd() {
  DOHLE_CHECK(sealed_.empty());  // Rewind() has discarded the updates of an earlier leadership.
  const Offset end = log_.store().end_offset();
  while (replayed_end() < end) DOHLE_RETURN_IF_ERROR(ReplayTowards(end, kReadBytes));
  replay_.set_control(log_.control().Latest());
  return OkStatus();
}

Status ImageBuilder::ApplyAppended(const EncodedRecords& records, uint64_t bytes, LeaderEpoch epoch,
                                   int64_t now_ms) {
  bytes_since_snapshot_ += bytes;
  for (const std::string& record : records) DOHLE_RETURN_IF_ERROR(replay_.ApplyRecord(record));
  if (in_transaction())
    return MakeStatus(StatusCode::kInternal, "a write left its metadata transaction open");
  replay_.Advance({log_.store().end_offset() - 1, epoch, now_ms});
  return OkStatus();
}

void ImageBuilder::ApplyAppendedControl(LeaderEpoch epoch, int64_t now_ms) {
  DOHLE_CHECK(!in_transaction());
  replay_.set_control(log_.control().Latest());
  replay_.Advance({log_.store().end_offset() - 1, epoch, now_ms});
}

void ImageBuilder::Seal() {
  const bool full_image = snapshot_.has_value() && sealed_.empty();
  const ImagePtr previous = sealed_.empty() ? last_image_ : sealed_.back().after;
  if (!full_image && previous->provenance.end_offset() == replayed_end()) return;
  if (full_image) replay_.MarkFullImage();
  MetadataUpdate& update = sealed_.emplace_back(replay_.Take());
  // After a fetched snapshot, publishers must compare the new image with the last one that they received.
  if (full_image && previous != nullptr) update.before = previous;
  DOHLE_CHECK(update.changes.everything == full_image);
}

StatusOr<std::optional<MetadataUpdate>> ImageBuilder::Next(Offset high_watermark,
                                                           std::optional<Offset> leader_high_watermark,
                                                           bool is_leader) {
  std::optional<MetadataUpdate> next;
  if (high_watermark == kNoOffset) return next;
  if (sealed_.empty()) {
    const bool full_image = snapshot_.has_value();
    while (!is_leader && replayed_end() < high_watermark) {
      const Offset before = replayed_end();
      DOHLE_RETURN_IF_ERROR(ReplayTowards(high_watermark, kUpdateBytes));
      // A faulty voter can move the high watermark into a batch, which is then not committed yet.
      if (replayed_end() == before) break;
      if (!in_transaction() && !full_image) break;
    }
    // Publishers treat the first image as complete, and the broker sets aside partitions that it does not
    // contain. That image must therefore include everything that the leader has committed.
    if (full_image && replayed_end() < leader_high_watermark.value_or(Offset(INT64_MAX))) return next;
    if (replayed_end() <= high_watermark && !in_transaction()) Seal();
  }
  if (sealed_.empty() || sealed_.front().after->provenance.end_offset() > high_watermark) return next;
  next = std::move(sealed_.front());
  sealed_.pop_front();
  // Images are applied in log order: no update is skipped, repeated or built on a discarded one.
  DOHLE_CHECK(last_image_ == nullptr ? next->changes.everything : next->before == last_image_);
  last_image_ = next->after;
  snapshot_.reset();
  return next;
}

}  // namespace dohle::metadata
