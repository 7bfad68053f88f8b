#include "broker/storage/set_aside.h"

#include <algorithm>
#include <vector>

#include "broker/storage/files/own_files.h"
#include "broker/storage/tiered/tier_state.h"
#include "lib/base/crc32c.h"
#include "lib/base/log.h"
#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"

namespace dohle::storage {
namespace {

constexpr uint64_t kSetAsideChunkBytes = 1 << 20;
// The names are stored, and are in the order of SetAsideDescriptor::Origin.
constexpr std::string_view kSetAsideOrigins[] = {"precaution", "cut-off",     "diverged",
                                                 "corrupt",    "unknown-log", "unusable-object"};

// Returns one line with the fields of `descriptor` and their checksum.
std::string FormatDescriptor(const SetAsideDescriptor& descriptor) {
  const std::string fields =
      fmt::format("{} {} {} {} {}", kSetAsideOrigins[static_cast<size_t>(descriptor.origin)],
                  ToString(descriptor.topic_id), descriptor.first_offset.value(),
                  descriptor.end_offset.value(), descriptor.last_epoch.value());
  return fmt::format("{} {:08x}\n", fields, Crc32c(fields));
}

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

Status DescribeSetAside(env::FileSystem& file_system, const std::string& path,
                        const SetAsideDescriptor& descriptor) {
  const std::string file = env::JoinPath(path, kSetAsideFile);
  if (descriptor.origin != SetAsideDescriptor::Origin::kPrecaution)
    return file_system.WriteFileAtomically(file, FormatDescriptor(descriptor));
  DOHLE_RETURN_IF_ERROR(file_system.Remove(file));
  return file_system.Open(file, env::OpenMode::kCreate).status();
}

std::optional<SetAsideDescriptor> ReadSetAsideDescriptor(env::FileSystem& file_system,
                                                         const std::string& path) {
  const StatusOr<std::string> text = file_system.ReadFileToString(env::JoinPath(path, kSetAsideFile));
  if (!text.ok()) return std::nullopt;
  if (text->empty()) return SetAsideDescriptor();
  const std::vector<std::string_view> words = NonEmptyParts(*text, ' ');
  if (words.size() != 6) return std::nullopt;
  const auto* origin = std::ranges::find(kSetAsideOrigins, words[0]);
  if (origin == std::end(kSetAsideOrigins)) return std::nullopt;
  const SetAsideDescriptor descriptor{static_cast<SetAsideDescriptor::Origin>(origin - kSetAsideOrigins),
                                      Uuid::Parse(words[1]).value_or(TopicId()),
                                      Offset(ParseNumber<int64_t>(words[2]).value_or(-1)),
                                      Offset(ParseNumber<int64_t>(words[3]).value_or(-1)),
                                      LeaderEpoch(ParseNumber<int32_t>(words[4]).value_or(-1))};
  // This compares the checksum too.
  return FormatDescriptor(descriptor) == *text ? std::optional(descriptor) : std::nullopt;
}

SetAsideDescriptor DescriptorOf(Log& log, SetAsideDescriptor::Origin origin, Offset from) {
  const Offset end = log.log_end_offset();
  return {origin, ReadPartitionMetadata(log.file_system(), log.directory()).value_or(TopicId()),
          std::max(from, log.local_start_offset()), end, log.EpochForOffset(end - 1)};
}

std::optional<bool> HoldsUnusableUpload(Log& log) {
  if (!log.tiered() || log.size_bytes() == 0) return false;
  const std::shared_ptr<UploadListener>& listener = log.tier().listener;
  return listener == nullptr ? std::nullopt : listener->HoldsUnusableUpload();
}

Status SetAsideAndTruncate(Log& log, Offset from, SetAsideDescriptor::Origin origin,
                           absl::FunctionRef<Status()> truncate) {
  const std::string directory =
      UnusedStrayPath(log.file_system(), log.directory(), log.partition(), log.log_end_offset());
  const SetAsideDescriptor descriptor = DescriptorOf(log, origin, from);
  const uint64_t bytes = log.size_bytes();
  std::vector<Offset> moved;
  Status status = CreateSetAsideDirectory(log.file_system(), directory);
  if (status.ok()) status = DescribeSetAside(log.file_system(), directory, descriptor);
  if (status.ok()) status = FillSetAside(log, from, directory, moved);
  if (status.ok()) status = truncate();
  if (status.ok()) {
    log::Warning(
        "storage",
        "The leader of {} may lack the offsets {} to {} of this replica. They were moved to {}, and are "
        "kept for at least seven days.",
        ToString(log.partition()), descriptor.first_offset.value(), descriptor.end_offset.value() - 1,
        directory);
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
  // The descriptor reveals the loss if the broker crashes before it has stored its report.
  const TopicId topic_id = ReadPartitionMetadata(file_system, log.directory()).value_or(TopicId());
  if (kept.ok()) {
    kept = DescribeSetAside(file_system, directory,
                            {SetAsideDescriptor::Origin::kCorrupt, topic_id, offset, end_offset});
  }
  if (kept.ok()) kept = CopySegmentBytes(segment, start, SegmentPathIn(directory, offset), end);
  if (kept.ok()) kept = file_system.SyncDirectory(directory);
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
  // The log keeps the batches after a failure, and each further start would leave another partial copy behind.
  if (!kept.ok() && !move) (void)file_system.Remove(target);
  DOHLE_RETURN_IF_ERROR(kept);
  log::Warning("storage",
               "The batches of {} from position {} on follow damaged or lost records. They were moved to {}, "
               "and are kept for at least seven days.",
               source, position, path_);
  return file_system.SyncDirectory(path_);
}

void KeepDeletedLog(env::FileSystem& file_system, const std::string& path) {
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

}  // namespace dohle::storage
