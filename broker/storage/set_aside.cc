#include "broker/storage/set_aside.h"

#include <algorithm>
#include <vector>

#include "broker/storage/files/own_files.h"
#include "broker/storage/tiered/tier_state.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

constexpr uint64_t kSetAsideChunkBytes = 1 << 20;

std::string UnusedStrayPath(env::FileSystem& file_system, const std::string& directory,
                            const TopicPartition& partition, Offset offset) {
  for (uint64_t attempt = 0;; ++attempt) {
    const Uuid unique(static_cast<uint64_t>(offset.value()), attempt);
    std::string path =
        RenamedPartitionDirectory(directory, partition, PartitionDirectoryKind::kStray, unique);
    if (!file_system.Exists(path)) return path;
  }
}

Status CreateSetAsideDirectory(env::FileSystem& file_system, const std::string& directory) {
  DOHLE_RETURN_IF_ERROR(file_system.CreateDirectories(directory));
  DOHLE_RETURN_IF_ERROR(MarkSetAside(file_system, directory));
  return file_system.SyncDirectory(env::ParentPath(directory));
}

// Durably copies the bytes of `segment` from `start` to `end` into the new file `path`.
Status CopySegmentBytes(Segment& segment, uint64_t start, const std::string& path,
                        uint64_t end = UINT64_MAX) {
  end = std::min(end, segment.size());
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<env::File> source, segment.FileToRead());
  DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> copy,
                         segment.place().file_system->Open(path, env::OpenMode::kCreateExclusive));
  std::string chunk;
  for (uint64_t position = start; position < end; position += chunk.size()) {
    chunk.resize(std::min(kSetAsideChunkBytes, end - position));
    DOHLE_ASSIGN_OR_RETURN(const size_t bytes, source->ReadAt(position, chunk.data(), chunk.size()));
    DOHLE_RETURN_IF_ERROR(copy->WriteAt(position - start, std::string_view(chunk.data(), bytes)));
  }
  return copy->Sync();
}

std::string SegmentPathIn(const std::string& directory, Offset base_offset) {
  return env::JoinPath(directory, SegmentFileName(base_offset, kLogSuffix));
}

// Copies the end of `segment`, from the batch that contains `from` on, into `directory`.
Status CopySegmentTail(Segment& segment, Offset from, const std::string& directory) {
  StatusOr<std::optional<BatchPosition>> found = segment.Find(from);
  // The whole segment is copied if damage hides the position of the batch.
  if (IndicatesDamage(found.status()))
    found = std::optional(BatchPosition{.base_offset = segment.base_offset()});
  DOHLE_ASSIGN_OR_RETURN(const std::optional<BatchPosition> first, std::move(found));
  if (!first) return OkStatus();
  return CopySegmentBytes(
      segment, first->position,
      SegmentPathIn(directory, std::clamp(first->base_offset, segment.base_offset(), from)));
}

// Fills `directory`, and appends the base offset of each segment whose file it has moved to `moved`.
Status FillSetAside(Log& log, Offset from, const std::string& directory, std::vector<Offset>& moved) {
  env::FileSystem& file_system = log.file_system();
  // The newest segment moves first, so that a crash leaves no gap in the log.
  for (size_t i = log.segment_count(); i-- > 0;) {
    Segment& segment = log.segments().at(i);
    const Offset base = segment.base_offset();
    if (base <= from) {
      if (segment.size() > 0) DOHLE_RETURN_IF_ERROR(CopySegmentTail(segment, from, directory));
      break;
    }
    if (!segment.has_files()) continue;
    DOHLE_RETURN_IF_ERROR(segment.SyncWrittenFiles());
    DOHLE_RETURN_IF_ERROR(
        file_system.Rename(SegmentPathIn(log.directory(), base), SegmentPathIn(directory, base)));
    moved.push_back(base);
  }
  return file_system.SyncDirectory(directory);
}

}  // namespace

std::optional<bool> HoldsUnusableUpload(Log& log) {
  if (!log.tiered() || log.size_bytes() == 0) return false;
  const std::shared_ptr<UploadListener>& listener = log.tier().listener;
  return listener == nullptr ? std::nullopt : listener->HoldsUnusableUpload();
}

Status SetAsideAndTruncate(Log& log, Offset from, Offset high_watermark,
                           absl::FunctionRef<Status()> truncate) {
  const std::string directory =
      UnusedStrayPath(log.file_system(), log.directory(), log.partition(), log.log_end_offset());
  const Offset start = std::max(from, log.local_start_offset());
  const Offset end = log.log_end_offset();
  const uint64_t bytes = log.size_bytes();
  std::vector<Offset> moved;
  const bool uploaded = high_watermark == kNoOffset;
  Status status = CreateSetAsideDirectory(log.file_system(), directory);
  if (status.ok()) status = FillSetAside(log, from, directory, moved);
  if (status.ok() && !uploaded) {
    status =
        log.file_system().WriteFileAtomically(env::JoinPath(directory, kDivergenceFile),
                                              fmt::format("{} {}", start.value(), high_watermark.value()));
  }
  if (status.ok()) status = truncate();
  if (status.ok() && uploaded) {
    // After a failure or a crash, the search for losses settles the directory.
    (void)SettleSetAside(log.file_system(), directory);
    log::Warning(
        "storage",
        "The offsets {} to {} of {} stay in {} for seven days, because their objects may be unusable.",
        start.value(), end.value() - 1, ToString(log.partition()), directory);
    return status;
  }
  if (status.ok()) {
    log::Warning("storage",
                 "The leader of {} does not have the offsets {} to {} of this replica, which may have been "
                 "committed. They were moved to {}, and are kept for at least seven days.",
                 ToString(log.partition()), start.value(), end.value() - 1, directory);
    return status;
  }
  // The segments that the log has kept need their files again.
  for (auto base = moved.rbegin(); base != moved.rend(); ++base) {
    const SegmentList& segments = log.segments();
    const std::string path = SegmentPathIn(log.directory(), *base);
    if (!segments.HasBase(*base) || !segments.at(segments.IndexOf(*base)).has_files() ||
        log.file_system().Exists(path))
      continue;
    const Status restored = log.file_system().Rename(SegmentPathIn(directory, *base), path);
    if (!restored.ok()) return env::MarkDeviceFailure(DataLossError("{}", Message(restored)));
  }
  // Otherwise, every failed attempt would leave another copy behind.
  if (log.size_bytes() == bytes && !env::IsDeviceFailure(status))
    (void)RemoveOwnFiles(log.file_system(), directory);
  return status;
}

StatusOr<std::string> SetAsideBytes(Log& log, Segment& segment, Offset offset, Offset end_offset,
                                    uint64_t start, uint64_t end) {
  env::FileSystem& file_system = log.file_system();
  const std::string directory = UnusedStrayPath(file_system, log.directory(), log.partition(), offset);
  Status kept = CreateSetAsideDirectory(file_system, directory);
  if (kept.ok()) kept = CopySegmentBytes(segment, start, SegmentPathIn(directory, offset), end);
  // This file reveals the loss if the broker crashes before it has stored its report.
  if (kept.ok()) {
    kept = file_system.WriteFileAtomically(env::JoinPath(directory, kCorruptOffsetsFile),
                                           fmt::format("{} {}", offset.value(), end_offset.value()));
  }
  if (kept.ok()) return directory;
  (void)RemoveOwnFiles(file_system, directory);
  return kept;
}

Status RecoverySetAside::Keep(Segment& segment, uint64_t position, bool move) {
  env::FileSystem& file_system = log_.file_system();
  if (path_.empty())
    path_ = UnusedStrayPath(file_system, log_.path(), log_.partition(), segment.base_offset());
  const std::string source = segment.place().Path(kLogSuffix);
  const std::string target = SegmentPathIn(path_, segment.base_offset());
  Status kept = CreateSetAsideDirectory(file_system, path_);
  if (kept.ok())
    kept = move ? file_system.Rename(source, target) : CopySegmentBytes(segment, position, target);
  // Reading needs no space, so that probe fails only for lack of descriptors, which must never cost records.
  if (absl::IsResourceExhausted(kept) && file_system.Open(source, env::OpenMode::kReadOnly).ok()) {
    log::Error("storage",
               "Discarding the batches behind the damage in {}, because they cannot be set aside: {}", source,
               Message(kept));
    return file_system.Remove(target);
  }
  DOHLE_RETURN_IF_ERROR(kept);
  log::Warning("storage",
               "The batches of {} from position {} on follow damaged or lost records. They were moved to {}, "
               "and are kept for at least seven days.",
               source, position, path_);
  return file_system.SyncDirectory(path_);
}

Status MarkSetAside(env::FileSystem& file_system, const std::string& path) {
  const std::string mark = env::JoinPath(path, kSetAsideFile);
  return file_system.Exists(mark) ? OkStatus() : file_system.Open(mark, env::OpenMode::kCreate).status();
}

void KeepDeletedLog(env::FileSystem& file_system, const std::string& path) {
  // Without the mark, the directory only stays for longer.
  (void)MarkSetAside(file_system, path);
  // The copy is only a precaution, so it must not count as a loss.
  (void)SettleSetAside(file_system, path);
  const std::string kept = path.substr(0, path.rfind('-')) + "-stray";
  const Status renamed = file_system.Rename(path, kept);
  if (renamed.ok()) {
    log::Warning("storage",
                 "Keeping a reassigned replica in {}, because it may hold the last copy of records.", kept);
  } else {
    log::Error("storage", "Cannot set aside a replica that was reassigned: {}", Message(renamed));
  }
}

bool KeepIfMarked(env::FileSystem& file_system, const std::string& path) {
  if (!file_system.Exists(env::JoinPath(path, kSetAsideFile))) return false;
  KeepDeletedLog(file_system, path);
  return true;
}

Status SettleSetAside(env::FileSystem& file_system, const std::string& path) {
  DOHLE_RETURN_IF_ERROR(file_system.Open(env::JoinPath(path, kSettledFile), env::OpenMode::kCreate).status());
  return file_system.SyncDirectory(path);
}

}  // namespace dohle::storage
