#include "broker/link/copy/copy_state.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/storage/producers/producer_state.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/kafka/control_record.h"
#include "lib/kafka/record.h"

namespace dohle::link {
namespace {

using kafka::RecordBatchView;

constexpr Offset kMaxSourceOffset{int64_t{1} << 48};      // Sums of offsets must not overflow.
constexpr int64_t kMaxOffsetsPerStep = int64_t{1} << 38;  // Each 2^31 offsets of a gap need a segment.
constexpr int64_t kProbeIntervalMs = 250;
// A slow read also yields an empty response, so a gap at the end needs this many probes and this much time.
constexpr int kProbesForGap = 3, kProbesForProblem = 40;
constexpr int64_t kTimeForGapMs = 5000;
constexpr int64_t kCurrentForMs = 5000, kConfirmedForMs = 10'000;

bool LacksRecords(const RecordBatchView& batch) { return batch.record_count() <= batch.last_offset_delta(); }

// Returns true for a batch that only covers a gap. Its range depends on the broker that has written it.
bool OnlyCoversGap(const RecordBatchView& batch) {
  return batch.record_count() == 0 && !batch.has_producer_id() && batch.CrcMatches();
}

// Returns whether two batches can have been equal before either side compacted them. `own` is only a header.
bool AreSameBatch(const RecordBatchView& own, const RecordBatchView& theirs) {
  if (own.base_offset() != theirs.base_offset() || own.last_offset() != theirs.last_offset()) return false;
  if (own.crc() == theirs.crc()) return true;
  // Compaction also rewrites a batch to give its tombstones a delete horizon.
  const bool rewritten = LacksRecords(own) || LacksRecords(theirs) ||
                         (own.delete_horizon_ms() != theirs.delete_horizon_ms() &&
                          own.max_timestamp() == theirs.max_timestamp());
  return rewritten && own.producer_id() == theirs.producer_id() &&
         own.producer_epoch() == theirs.producer_epoch() && own.base_sequence() == theirs.base_sequence() &&
         own.is_control() == theirs.is_control();
}

// Iterates over the complete batches of a response, up to the first one with an impossible header.
struct FetchedCursor {
  void Advance() {
    batch = cursor.Next();
    status = batch ? kafka::CheckHeader(*batch) : cursor.status();
    if (!status.ok()) batch.reset();
  }
  void SkipBelow(Offset offset) {
    while (batch && batch->next_offset() <= offset) Advance();
  }

  // Extends `step` by the batches below `limit`, and returns whether any of their offsets lacks a record. Apache Kafka
  // reads its high watermark before the batches, which can therefore exceed it.
  bool Take(Offset limit, CopyStep& step) {
    bool missing = false;
    while (batch && batch->next_offset() <= limit) {
      const RecordBatchView taken = *batch;
      if (taken.next_offset() - step.from > kMaxOffsetsPerStep) {
        status = InvalidArgumentError("it follows a gap of more than {} offsets", kMaxOffsetsPerStep);
        break;
      }
      if (taken.base_offset() < step.end) {
        if (!step.batches.empty() || !OnlyCoversGap(taken)) break;
        step.end = taken.next_offset();
        return true;
      }
      Advance();
      // The CRC does not cover the base offset. If that is too high, it looks like a gap, but the next batch overlaps.
      const bool follows_gap = taken.base_offset() > step.end;
      if (follows_gap && batch && batch->base_offset() < taken.next_offset()) break;
      missing = missing || follows_gap || LacksRecords(taken);
      const char* first = step.batches.empty() ? taken.bytes().data() : step.batches.data();
      step.batches = {first, step.batches.size() + taken.size()};
      step.end = taken.next_offset();
    }
    if (batch && batch->next_offset() <= limit)
      status.Update(absl::InvalidArgumentError("its offsets are out of order"));
    return missing;
  }

  kafka::BatchCursor cursor;
  std::optional<RecordBatchView> batch = {};
  Status status = {};
};

Status CheckCopiedBatch(const RecordBatchView& batch, size_t& decompression_budget) {
  DOHLE_RETURN_IF_ERROR(kafka::CheckCrc(batch));
  if (batch.is_transactional() && (!batch.has_producer_id() || batch.producer_epoch().value() < 0))
    return absl::InvalidArgumentError("it belongs to a transaction, but has no producer");
  if (batch.record_count() == 0 && batch.payload().empty()) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(kafka::RecordReader reader, kafka::RecordReader::Open(batch, decompression_budget));
  kafka::Record control;
  if (batch.is_control() && reader.Next(&control)) {
    // Consumers skip control records of unknown types.
    const auto type = kafka::ParseControlRecordKey(control.key.value_or(""));
    const bool marker = type.ok() && *type <= kafka::ControlRecordType::kCommit;
    if (absl::IsInvalidArgument(type.status()) ||
        (marker && (batch.record_count() != 1 || !storage::ParseEndTransactionMarker(batch.bytes()))))
      return absl::InvalidArgumentError("its control record is malformed");
  }
  for (kafka::RecordOutline record; reader.Skim(&record);) continue;
  decompression_budget -= std::min(decompression_budget, reader.decompressed_bytes());
  return reader.status();
}

}  // namespace

std::optional<Problem> CopyState::CheckIdentity(const Mirror& mirror, std::string_view cluster_id,
                                                TopicId topic) const {
  if (cluster_id != mirror.cluster_id) {
    return Problem{
        Reason::kOtherCluster, name_.topic, -1,
        fmt::format("The mirror {} belongs to the cluster {}, but the link leads to the cluster {}. "
                    "Correct the link's address.",
                    name_.topic, mirror.cluster_id, cluster_id)};
  }
  if (topic.is_zero() || mirror.topic_id.is_zero() || topic == mirror.topic_id) return std::nullopt;
  return Problem{
      Reason::kTopicRecreated, name_.topic, -1,
      fmt::format("The source has created the topic {} again. Stop the mirror's consumers and delete it, "
                  "so that the link copies the new topic, or keep its records with `dohle link failover`.",
                  name_.topic)};
}

std::optional<Problem> CopyState::Begin(const replica::RestoredLog::State& local, std::string last_header,
                                        const SourceLog& source, int64_t now_ms) {
  DOHLE_CHECK(last_header.empty() || last_header.size() == kafka::kBatchHeaderSize);
  compared_ = false;
  if (source.start < Offset(0) || source.end < source.start || source.end > kMaxSourceOffset)
    return Corrupt(source.end, absl::InvalidArgumentError("the source reports impossible offsets"));
  if (source.end < local.end_offset) {
    return Diverged(Reason::kTopicTruncated,
                    fmt::format("ends at offset {} in the source, but was copied up to offset {}",
                                source.end.value(), local.end_offset.value()));
  }
  last_ = std::move(last_header);
  rewritten_ = source.rewritten;
  start_ = local.start_offset;
  end_ = local.end_offset;
  source_start_ = source.start;
  SetSourceEnd(source.end, now_ms);
  progress_ms_ = now_ms;
  probes_ = 0;
  return std::nullopt;
}

void CopyState::SetLeader(SourcePartition leader, int64_t now_ms) {
  if (leader.leader == leader_.leader && leader.leader_epoch == leader_.leader_epoch) return;
  leader_ = std::move(leader);
  leader_since_ms_ = now_ms;
  excused_ms_ = kNever;
  deposed_ = false;
  confirmations_.clear();
  for (const NodeId follower : leader_.followers) confirmations_[follower] = kNever;
}

void CopyState::OnDescribed(NodeId broker, const SourcePartition& described, int64_t sent_ms) {
  if (described.leader_epoch > leader_.leader_epoch) {
    deposed_ = true;
    return;
  }
  if (const auto found = confirmations_.find(broker); found != confirmations_.end()) found->second = sent_ms;
  // A leader that is cut off cannot shrink its ISR, so its own list includes its successor.
  if (broker != leader_.leader || described.leader_epoch != leader_.leader_epoch) return;
  const int64_t confirmed_ms = std::min(ConfirmedMs(), sent_ms);
  leader_.followers = described.followers;
  leader_.all_in_sync = described.all_in_sync;
  std::erase_if(confirmations_,
                [&](const auto& entry) { return std::ranges::count(described.followers, entry.first) == 0; });
  for (const NodeId follower : leader_.followers) confirmations_.try_emplace(follower, confirmed_ms);
}

bool CopyState::AwaitsFollower(int64_t since_ms) const {
  return leader_.all_in_sync && !deposed_ && leader_since_ms_ < since_ms &&
         std::ranges::any_of(confirmations_, [&](const auto& entry) { return entry.second < since_ms; });
}

void CopyState::OnCommitsNeedTwo(int64_t sent_ms) {
  // A replica outside the ISR is not asked, and could have joined the silent follower.
  if (leader_.all_in_sync && !deposed_) excused_ms_ = sent_ms;
}

int64_t CopyState::ConfirmedMs() const {
  int64_t oldest_ms = heard_ms_, second_oldest_ms = heard_ms_;
  for (const auto& [follower, time_ms] : confirmations_) {
    second_oldest_ms = std::min(second_oldest_ms, std::max(oldest_ms, time_ms));
    oldest_ms = std::min(oldest_ms, time_ms);
  }
  return std::clamp(excused_ms_, oldest_ms, second_oldest_ms);
}

void CopyState::SetSourceEnd(Offset end, int64_t now_ms) {
  if (std::exchange(source_end_, end) == end) return;
  equal_since_ms_.reset();
  progress_ms_ = now_ms;
  probes_ = 0;
}

bool CopyState::Stalled(int64_t now_ms) const {
  return !at_end() && now_ms - progress_ms_ >= kProbeIntervalMs * (probes_ + 1);
}

bool CopyState::EndsWithGap(const FetchedRecords& fetched, const CompactionPolicy& policy,
                            int64_t now_ms) const {
  return policy.compacted && fetched.alone && fetched.batches.empty() && probes_ >= kProbesForGap &&
         now_ms - progress_ms_ >= kTimeForGapMs;
}

CopyStep CopyState::OnResponse(const FetchedRecords& fetched, const CompactionPolicy& policy,
                               int64_t now_ms) {
  if (fetched.end < source_end_ || fetched.end > kMaxSourceOffset || fetched.start > fetched.end)
    return {.error = UnavailableError("its high watermark has changed from {} to {}", source_end_.value(),
                                      fetched.end.value())};
  const Offset requested = fetch_offset();
  SetSourceEnd(fetched.end, now_ms);
  if (fetched.start >= Offset(0)) source_start_ = fetched.start;
  // The source has records again that the request has skipped.
  if (fetch_offset() < requested) return {};
  probes_ += fetched.alone ? 1 : 0;
  const bool ends_with_gap = EndsWithGap(fetched, policy, now_ms);
  FetchedCursor next{kafka::BatchCursor(fetched.batches)};
  next.Advance();
  next.SkipBelow(requested);
  // The step reports that the comparison has succeeded, even if it has nothing to append.
  CopyStep step{.writes = !compared_, .from = end_};
  const bool deleted = end_ <= source_start_;
  if (!compared_ && !last_.empty() && !deleted && (next.batch || ends_with_gap)) {
    const RecordBatchView own(last_);
    const bool covers = next.batch && next.batch->base_offset() < end_;
    if (const Status intact = covers ? kafka::CheckCrc(*next.batch) : OkStatus(); !intact.ok())
      return {.problem = Corrupt(requested, intact)};
    // The replicas of the source compact independently, so one can still have a batch that another had removed.
    const bool own_gap = own.record_count() == 0 && !own.has_producer_id();
    // Compaction can hide a difference, so it explains none in offsets that the source has written again.
    const bool same =
        rewritten_ ? covers && AreSameBatch(own, *next.batch) && own.crc() == next.batch->crc()
                   : !covers || own_gap || AreSameBatch(own, *next.batch) || OnlyCoversGap(*next.batch);
    if (!same) {
      return {.problem = Diverged(Reason::kTopicTruncated,
                                  fmt::format("has other records at offset {} in the source than were copied",
                                              requested.value()))};
    }
  }
  compared_ = compared_ || last_.empty() || deleted || next.batch.has_value() || ends_with_gap;
  next.SkipBelow(end_);
  // The source's start can be within its first batch.
  if (deleted) step.from = next.batch ? std::min(source_start_, next.batch->base_offset()) : source_start_;
  step.end = ends_with_gap ? std::min(source_end_, step.from + kMaxOffsetsPerStep) : step.from;
  const bool missing = next.Take(source_end_, step) || (ends_with_gap && step.end > step.from);

  if (step.end == step.from && !next.status.ok()) return {.problem = Corrupt(step.from, next.status)};
  if (step.end == step.from && probes_ >= kProbesForProblem && !at_end())
    return {.problem = Corrupt(requested, absl::UnavailableError("the source does not return it"))};
  if (!compared_) return {};
  if (deleted || start_ == end_) empty_ms_ = fetched.sent_ms;
  // A tombstone that the log needs was still in the source when the log received its first record.
  const int64_t safe_ms = std::max({complete_ms_, empty_ms_, policy.complete_ms});
  if (missing && policy.compacted && !deleted && start_ < end_ &&
      now_ms - safe_ms > policy.delete_retention_ms) {
    for (kafka::BatchCursor cursor(step.batches); const auto batch = cursor.Next();) {
      if (const Status intact = kafka::CheckCrc(*batch); !intact.ok())
        return {.problem = Corrupt(end_, intact)};
    }
    return {.problem = Diverged(
                Reason::kMissedTombstones,
                fmt::format("was behind at offset {} for longer than delete.retention.ms, and the source has "
                            "compacted it since, so deleted keys could reappear",
                            end_.value()),
                "Raise delete.retention.ms on the source above the time that a whole copy takes, because the "
                "next "
                "copy would otherwise stop too. ")};
  }
  return Accept(std::move(step), fetched, now_ms);
}

CopyStep CopyState::Accept(CopyStep step, const FetchedRecords& fetched, int64_t now_ms) {
  DOHLE_CHECK(compared_ && step.from <= step.end && step.end <= source_end_);
  // Without a batch, it is not known yet at which offset an overtaken log must start.
  if (step.end == step.from && step.end < source_end_) step.from = step.end = end_;
  step.restarts = step.from != end_;
  // A new mirror misses nothing by beginning at the source's start.
  if (step.from > end_ && (end_ > Offset(0) || complete_ms_ != kNever))
    step.skip = Skip{name_.partition.value(), end_.value(), step.from.value()};
  step.start = std::min(source_start_, step.end);
  step.writes = step.writes || step.end != end_ || step.start > start_;
  if (step.end != end_) {
    progress_ms_ = now_ms;
    probes_ = 0;
  }
  start_ = std::max(step.restarts ? step.from : start_, step.start);
  end_ = step.end;
  OnUnchanged(fetched.sent_ms);
  return step;
}

void CopyState::OnUnchanged(int64_t time_ms) {
  if (compared_) heard_ms_ = std::max(heard_ms_, time_ms);
}

void CopyState::OnCommitted(Offset high_watermark, int64_t now_ms) {
  if (!compared_) return;
  if (high_watermark >= target_.first) {
    complete_ms_ = std::max(complete_ms_, target_.second);
    target_ = {source_end_, heard_ms_};
  }
  if (high_watermark != source_end_) return;
  complete_ms_ = std::max(complete_ms_, heard_ms_);
  if (!equal_since_ms_) equal_since_ms_ = now_ms;
}

void CopyState::AddTo(CopyReport& report, const replica::RestoredLog::State& local, int64_t now_ms) {
  OnCommitted(local.high_watermark, now_ms);
  const bool first = report.partitions.empty();
  const int64_t confirmed_ms = ConfirmedMs();
  // The confirmation of this leader proves nothing about the last responses of the previous one.
  if (complete_ms_ >= leader_since_ms_)
    proven_ms_ = std::max(proven_ms_, std::min(complete_ms_, confirmed_ms));
  const bool current = now_ms - heard_ms_ <= kCurrentForMs && now_ms - confirmed_ms <= kConfirmedForMs;
  const bool quiet = current && at_end() && local.replicated && local.end_offset == end_ && equal_since_ms_;
  const int64_t quiet_ms = quiet ? std::max<int64_t>(0, confirmed_ms - *equal_since_ms_) : -1;
  if (first) report.lag_records = report.behind_ms = 0;
  const int64_t lag = std::max<int64_t>(0, source_end_ - std::max(source_start_, local.high_watermark));
  report.lag_records = report.lag_records < 0 || source_end_ == kNoOffset ? -1 : report.lag_records + lag;
  report.behind_ms =
      report.behind_ms < 0 || proven_ms_ == kNever ? -1 : std::max(report.behind_ms, now_ms - proven_ms_);
  report.current = current && (first || report.current);
  report.quiet_ms = first ? quiet_ms : std::min(report.quiet_ms, quiet_ms);
  report.end_offsets += local.high_watermark.value();
  report.open_transactions += static_cast<int32_t>(local.open_transactions.size());
}

Problem CopyState::Corrupt(Offset offset, const Status& cause) const {
  return {
      Reason::kCorruptBatch, name_.topic, name_.partition.value(),
      fmt::format(
          "The link cannot copy the batch at offset {} of {}: {}. Repair that partition in the source, or "
          "delete its records up to the next batch there.",
          offset.value(), ToString(name_), Message(cause))};
}

Problem CopyState::Diverged(Reason reason, std::string_view what, std::string_view first) const {
  return {reason, name_.topic, name_.partition.value(),
          fmt::format("The partition {} {}. {}Stop the mirror's consumers and delete it, so that the link "
                      "copies it again, "
                      "or keep its records with `dohle link failover`.",
                      ToString(name_), what, first)};
}

PreparedBatches PrepareBatches(std::span<char> batches, LeaderEpoch epoch, size_t max_decompressed_bytes) {
  PreparedBatches prepared;
  for (kafka::BatchCursor cursor({batches.data(), batches.size()}); const auto batch = cursor.Next();) {
    prepared.status = CheckCopiedBatch(*batch, max_decompressed_bytes);
    if (!prepared.status.ok()) break;
    kafka::SetPartitionLeaderEpoch(batches.data() + prepared.bytes, epoch);
    prepared.bytes += batch->size();
    prepared.records += static_cast<size_t>(batch->record_count());
  }
  DOHLE_CHECK(prepared.status.ok() == (prepared.bytes == batches.size()));
  return prepared;
}

// The source may have been a mirror too, so the value depends on the topic. Real epochs are much lower.
int32_t FailoverCoordinatorEpoch(const TopicId& mirror) {
  return static_cast<int32_t>(Crc32c(ToString(mirror)) >> 2 | 1U << 30);
}

std::string FailoverMarkers(const replica::RestoredLog::State& local, const TopicId& mirror,
                            LeaderEpoch epoch, int64_t wall_time_ms) {
  kafka::BatchOptions marker{.base_offset = local.end_offset, .partition_leader_epoch = epoch};
  std::string markers;
  for (const storage::ProducerDescription& producer : local.open_transactions) {
    marker.producer_id = producer.producer_id;
    marker.producer_epoch = producer.epoch;
    markers +=
        kafka::EndTransactionBatch(marker, /*commit=*/false, FailoverCoordinatorEpoch(mirror), wall_time_ms);
    ++marker.base_offset;
  }
  return markers;
}

}  // namespace dohle::link
