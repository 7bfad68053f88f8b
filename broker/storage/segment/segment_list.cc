#include "broker/storage/segment/segment_list.h"

#include <algorithm>

namespace dohle::storage {
namespace {

std::string DeletedPath(const std::string& path) { return path + std::string(kDeletedSuffix); }

// Gives the files of a partially deleted segment their original `paths` again, in reverse order.
Status RestoreFiles(PartitionDirectory& directory, const std::vector<std::string>& paths) {
  for (auto path = paths.rbegin(); path != paths.rend(); ++path) {
    directory.MarkChanged();
    const Status restored = directory.file_system().Rename(DeletedPath(*path), *path);
    if (restored.ok()) continue;
    // The next start completes the deletion, so the log must go offline before it accepts more records.
    return env::MarkDeviceFailure(
        DataLossError("cannot restore {} after a failed deletion: {}", *path, Message(restored)));
  }
  return OkStatus();
}

}  // namespace

size_t SegmentList::IndexOf(Offset offset) const {
  const auto above =
      std::upper_bound(segments_.begin(), segments_.end(), offset,
                       [](Offset wanted, const auto& segment) { return wanted < segment->base_offset(); });
  return above == segments_.begin() ? 0 : static_cast<size_t>(above - segments_.begin()) - 1;
}

uint64_t SegmentList::bytes() const {
  uint64_t sum = 0;
  for (const auto& segment : segments_) sum += segment->size();
  return sum;
}

void SegmentList::ClearUndecided(Offset from, Offset end) {
  std::erase_if(undecided_, [=](const UndecidedRange& range) {
    return from <= range.damage_offset && range.damage_offset < end;
  });
}

void SegmentList::Insert(std::unique_ptr<Segment> segment) {
  const Offset base = segment->base_offset();
  const size_t i = empty() || base < at(0).base_offset() ? 0 : IndexOf(base) + 1;
  DOHLE_CHECK(i == 0 || at(i - 1).base_offset() < base);
  DOHLE_CHECK(i == size() || base < at(i).base_offset());
  segments_.insert(segments_.begin() + static_cast<ptrdiff_t>(i), std::move(segment));
}

Status SegmentList::Open(Offset base_offset, bool has_transaction_index, int64_t now_ms) {
  DOHLE_ASSIGN_OR_RETURN(std::unique_ptr<Segment> segment,
                         Segment::Open(directory_.PlaceOf(base_offset), now_ms));
  segment->set_maybe_has_transaction_index(has_transaction_index);
  Insert(std::move(segment));
  return OkStatus();
}

Status SegmentList::Create(Offset base_offset, int64_t now_ms) {
  DOHLE_CHECK(!HasBase(base_offset));  // The files of that segment would be emptied.
  DOHLE_ASSIGN_OR_RETURN(std::unique_ptr<Segment> segment,
                         Segment::Create(directory_.PlaceOf(base_offset), now_ms));
  Insert(std::move(segment));
  directory_.MarkChanged();
  return OkStatus();
}

// The log file is renamed first, because after a crash the next start removes indexes that have no log file.
Status SegmentList::Delete(size_t i) {
  Segment& segment = at(i);
  segment.CloseFiles();
  std::vector<std::string> renamed_paths;
  for (const std::string_view suffix : kSegmentSuffixes) {
    std::string path = segment.place().Path(suffix);
    const Status renamed = directory_.file_system().Rename(path, DeletedPath(path));
    if (renamed.ok()) renamed_paths.push_back(std::move(path));
    if (renamed.ok() || absl::IsNotFound(renamed)) continue;
    DOHLE_RETURN_IF_ERROR(RestoreFiles(directory_, renamed_paths));
    return renamed;
  }
  for (const std::string& path : renamed_paths) deleted_files_.push_back(DeletedPath(path));
  segments_.erase(segments_.begin() + static_cast<ptrdiff_t>(i));
  directory_.MarkChanged();
  return OkStatus();
}

Status SegmentList::DeleteAllAfter(size_t count) {
  while (size() > count) DOHLE_RETURN_IF_ERROR(Delete(size() - 1));
  return OkStatus();
}

Status SegmentList::Replace(const CleanedSegment& cleaned, int64_t now_ms) {
  const Offset base = cleaned.base_offset;
  const size_t first = IndexOf(base);
  DOHLE_CHECK(HasBase(base) && cleaned.replaced_segments > 0);
  DOHLE_CHECK(first + cleaned.replaced_segments < size());  // The active segment is never compacted.
  for (size_t i = 0; i < cleaned.replaced_segments; ++i) DOHLE_RETURN_IF_ERROR(Delete(first));
  DOHLE_RETURN_IF_ERROR(directory_.PlaceOf(base, kSwapSuffix).RenameFiles(""));
  DOHLE_RETURN_IF_ERROR(Open(base, cleaned.has_transaction_index, now_ms));
  // Without the digest, the next start verifies the index against the batches.
  (void)at(first).LoadTransactionIndexDigest();
  recent_.Clear();
  return directory_.Sync();
}

bool SegmentList::has_unsynced_files(Offset recovery_point) const {
  for (size_t i = FirstToFlush(recovery_point); i < size(); ++i) {
    if (at(i).has_unsynced_files()) return true;
  }
  return false;
}

void SegmentList::TakeUnsyncedFiles(Offset recovery_point, FlushPlan& plan) {
  for (size_t i = FirstToFlush(recovery_point); i < size(); ++i) {
    at(i).TakeUnsyncedFiles(plan.files);
    if (!is_active(i)) at(i).CloseFiles();
  }
}

void SegmentList::CloseFiles() {
  for (const auto& segment : segments_) segment->CloseFiles();
}

void SegmentList::CloseIdleFiles() {
  for (const auto& segment : segments_) {
    if (!segment->TakeUsedFlag()) segment->CloseFiles();
  }
}

}  // namespace dohle::storage
