#include "broker/storage/segment/leader_epoch_scan.h"

#include "broker/storage/segment/batch_checks.h"
#include "broker/storage/segment/batch_scanner.h"
#include "lib/base/log.h"
#include "lib/kafka/endian.h"

namespace dohle::storage {
namespace {

// `end` is an upper bound for the offsets of the segment.
Status CollectEpochs(Segment& segment, Offset end, EpochCollector& collector) {
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, segment.FileToRead());
  std::optional<BatchScanner> scanner(std::in_place, *file, 0, segment.size());
  while (true) {
    const StatusOr<bool> more = scanner->Next();
    if (IndicatesDamage(more.status())) {
      DOHLE_ASSIGN_OR_RETURN(const auto intact, FindIntactBatch(*file, scanner->position() + 1,
                                                                segment.size(), segment.base_offset(), end));
      if (!intact) return OkStatus();
      scanner.emplace(*file, *intact, segment.size());
      continue;
    }
    if (!more.ok() || !*more) return more.status();
    const BatchHeader& header = scanner->header();
    if (segment.place().CanHold(header.last_offset()) && header.base_offset < end) collector.Add(header);
  }
}

// Returns the first batch of the log that ends at or after `offset`, or nothing if it is absent or damaged.
StatusOr<std::optional<BatchPosition>> FindReadableBatch(const SegmentList& segments, Offset offset) {
  for (size_t i = segments.IndexOf(offset); i < segments.size(); ++i) {
    auto found = segments.at(i).Find(offset);
    segments.at(i).CloseFiles();
    if (IndicatesDamage(found.status())) break;
    if (!found.ok() || found->has_value()) return found;
  }
  return std::nullopt;
}

}  // namespace

void EpochCollector::Add(const BatchHeader& header) {
  if (!runs_.empty() && runs_.back().epoch == header.leader_epoch) {
    runs_.back().single_batch = false;
  } else {
    runs_.push_back({header.leader_epoch, header.base_offset});
  }
}

bool EpochCollector::IsOutlier(size_t i, LeaderEpoch previous) const {
  const Run& run = runs_[i];
  if (run.epoch < previous) return true;
  if (!run.single_batch || i + 1 == runs_.size()) return false;
  const Run& next = runs_[i + 1];
  if (next.epoch > run.epoch || next.epoch < previous) return false;
  // Either this epoch is too high, or the next one is too low.
  const bool next_interrupts_run =
      next.single_batch && i + 2 < runs_.size() && runs_[i + 2].epoch == run.epoch;
  return !next_interrupts_run;
}

std::vector<Offset> EpochCollector::AppendTo(LeaderEpochCache& epochs) const {
  std::vector<Offset> ignored;
  for (size_t i = 0; i < runs_.size(); ++i) {
    if (IsOutlier(i, epochs.latest())) {
      ignored.push_back(runs_[i].start_offset);
    } else if (runs_[i].epoch > epochs.latest()) {
      epochs.Assign(runs_[i].epoch, runs_[i].start_offset);
    }
  }
  return ignored;
}

StatusOr<LeaderEpochCache> ScanLeaderEpochs(const SegmentList& segments) {
  EpochCollector collector;
  for (size_t i = 0; i < segments.size(); ++i) {
    if (segments.at(i).size() == 0) continue;
    DOHLE_RETURN_IF_ERROR(CollectEpochs(segments.at(i), segments.EndOf(i, Offset(INT64_MAX)), collector));
    segments.at(i).CloseFiles();
  }
  LeaderEpochCache epochs;
  collector.AppendTo(epochs);
  return epochs;
}

StatusOr<bool> EpochsMatchBatches(const LeaderEpochCache& epochs, const SegmentList& segments, Offset start,
                                  Offset end) {
  std::vector<Offset> probes = {start, end - 1};
  for (const EpochStart& entry : epochs.entries())
    probes.insert(probes.end(), {entry.start_offset - 1, entry.start_offset});
  for (const Offset offset : probes) {
    if (offset < start || offset >= end) continue;
    DOHLE_ASSIGN_OR_RETURN(const std::optional<BatchPosition> batch, FindReadableBatch(segments, offset));
    if (!batch || batch->base_offset >= end) {
      if (epochs.EpochFor(offset) == kNoLeaderEpoch) return false;
    } else if (epochs.EpochFor(std::max(batch->base_offset, start)) != batch->leader_epoch ||
               epochs.EpochFor(batch->last_offset) != batch->leader_epoch) {
      return false;
    }
  }
  return true;
}

bool IsLastBatch(const SegmentList& segments, Offset offset, Offset end) {
  const auto batch = FindReadableBatch(segments, offset);
  return batch.ok() && batch->has_value() && (*batch)->last_offset + 1 == end;
}

Status RestoreBatchEpoch(const SegmentList& segments, const LeaderEpochCache& epochs, Offset offset,
                         Offset end) {
  constexpr uint64_t kEpochPosition = 12;  // The epoch follows the base offset and the length.
  DOHLE_ASSIGN_OR_RETURN(const auto batch, FindReadableBatch(segments, offset));
  if (!batch || batch->base_offset != offset || batch->last_offset + 1 >= end) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const auto next, FindReadableBatch(segments, batch->last_offset + 1));
  const LeaderEpoch epoch = epochs.EpochFor(offset - 1);
  if (!next || next->leader_epoch != epoch) return OkStatus();
  Segment& segment = segments.at(segments.IndexOf(offset));
  log::Warning("storage", "The batch at offset {} of {} has the damaged leader epoch {}. Restoring epoch {}.",
               offset.value(), segment.place().Path(kLogSuffix), batch->leader_epoch.value(), epoch.value());
  char bytes[sizeof(int32_t)];
  kafka::StoreBigEndian<int32_t>(bytes, epoch.value());
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> file, segment.file());
  DOHLE_RETURN_IF_ERROR(
      file->WriteAt(batch->position + kEpochPosition, std::string_view(bytes, sizeof(bytes))));
  return file->Sync();
}

}  // namespace dohle::storage
