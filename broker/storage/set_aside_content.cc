#include "broker/storage/set_aside_content.h"

#include <algorithm>
#include <map>

#include "broker/storage/segment/batch_checks.h"
#include "broker/storage/segment/whole_batch_reader.h"
#include "broker/storage/set_aside.h"
#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"

namespace dohle::storage {
namespace {

// Passes the intact batches of a segment to `visit` until it returns false, and skips the damage between them.
Status VisitIntactBatches(env::FileSystem& file_system, const std::string& path, Offset base_offset,
                          absl::FunctionRef<bool(const BatchHeader&)> visit) {
  DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                         file_system.Open(path, env::OpenMode::kReadOnly));
  DOHLE_ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  const Offset max_offset = base_offset + std::min<int64_t>(INT32_MAX, INT64_MAX - base_offset.value());
  for (std::optional<uint64_t> position = 0; position && *position < size;) {
    WholeBatchReader reader(*file, *position, size);
    reader.ConfirmLargeLengths();
    for (;; position = reader.position()) {
      DOHLE_ASSIGN_OR_RETURN(const std::string_view batch, reader.Next());
      if (batch.empty() || !BatchCrcMatches(batch)) break;
      const BatchHeader header = DecodeBatchHeader(batch.data());
      if (header.base_offset < base_offset || header.base_offset > max_offset) break;
      if (!visit(header)) return OkStatus();
    }
    if (*position >= size) break;
    DOHLE_ASSIGN_OR_RETURN(position, FindIntactBatch(*file, *position + 1, size, base_offset, max_offset));
  }
  return OkStatus();
}

// Returns an empty content if the directory `path` lacks kCorruptOffsetsFile.
StatusOr<SetAsideContent> ReadCorruptOffsets(env::FileSystem& file_system, const std::string& path) {
  const StatusOr<std::string> note = file_system.ReadFileToString(env::JoinPath(path, kCorruptOffsetsFile));
  if (absl::IsNotFound(note.status())) return SetAsideContent();
  DOHLE_RETURN_IF_ERROR(note.status());
  const std::vector<std::string_view> words = NonEmptyParts(*note, ' ');
  const auto first = words.size() == 2 ? ParseNumber<int64_t>(words[0]) : std::nullopt;
  const auto end = words.size() == 2 ? ParseNumber<int64_t>(words[1]) : std::nullopt;
  if (!first || !end || *first < 0 || *first >= *end) return SetAsideContent{.corrupt = true};
  return SetAsideContent{.first_offset = Offset(*first), .end_offset = Offset(*end), .corrupt = true};
}

}  // namespace

StatusOr<std::vector<StrayDirectory>> ListUnsettledDirectories(env::FileSystem& file_system,
                                                               const std::string& log_directory) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system.List(log_directory));
  std::vector<StrayDirectory> found;
  for (const env::DirectoryEntry& entry : entries) {
    if (!entry.is_directory || !entry.name.ends_with("-stray")) continue;
    const std::optional<PartitionDirectoryName> name = ParsePartitionDirectoryName(entry.name);
    const std::string path = env::JoinPath(log_directory, entry.name);
    if (!name || file_system.Exists(env::JoinPath(path, kSettledFile))) continue;
    found.push_back({path, name->partition, ReadPartitionMetadata(file_system, path).value_or(TopicId()),
                     file_system.Exists(env::JoinPath(path, kSetAsideFile))});
  }
  return found;
}

int64_t MeasureStrayDirectories(env::FileSystem& file_system, const std::string& log_directory) {
  const auto list = [&](const std::string& path) {
    return file_system.List(path).value_or(std::vector<env::DirectoryEntry>());
  };
  uint64_t bytes = 0;
  for (const env::DirectoryEntry& directory : list(log_directory)) {
    if (!directory.is_directory || !directory.name.ends_with("-stray")) continue;
    const std::string path = env::JoinPath(log_directory, directory.name);
    for (const env::DirectoryEntry& entry : list(path)) {
      if (entry.is_directory || !entry.name.ends_with(kLogSuffix)) continue;
      const auto file = file_system.Open(env::JoinPath(path, entry.name), env::OpenMode::kReadOnly);
      if (file.ok()) bytes += (*file)->Size().value_or(0);
    }
  }
  return static_cast<int64_t>(bytes);
}

StatusOr<SetAsideContent> ReadSetAsideContent(env::FileSystem& file_system, const std::string& path) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system.List(path));
  std::map<Offset, std::string> segments;
  for (const env::DirectoryEntry& entry : entries) {
    const auto name = ParseSegmentFileName(entry.name);
    if (name && !entry.is_directory && name->suffix == kLogSuffix)
      segments[name->base_offset] = env::JoinPath(path, entry.name);
  }
  DOHLE_ASSIGN_OR_RETURN(SetAsideContent content, ReadCorruptOffsets(file_system, path));
  if (content.corrupt) return content;
  const auto take_first = [&](const BatchHeader& header) {
    content.first_offset = header.base_offset;
    return false;
  };
  const auto take_last = [&](const BatchHeader& header) {
    content.end_offset = std::max(content.end_offset, header.next_offset());
    content.last_epoch = std::max(content.last_epoch, header.leader_epoch);
    return true;
  };
  for (auto next = segments.begin(); next != segments.end() && content.first_offset == kNoOffset; ++next)
    DOHLE_RETURN_IF_ERROR(VisitIntactBatches(file_system, next->second, next->first, take_first));
  for (auto next = segments.rbegin(); next != segments.rend() && content.end_offset == kNoOffset; ++next)
    DOHLE_RETURN_IF_ERROR(VisitIntactBatches(file_system, next->second, next->first, take_last));

  const StatusOr<std::string> note = file_system.ReadFileToString(env::JoinPath(path, kDivergenceFile));
  if (absl::IsNotFound(note.status())) return content;
  DOHLE_RETURN_IF_ERROR(note.status());
  // If the file is damaged, all records count as committed.
  content.diverged_high_watermark = content.end_offset;
  const std::vector<std::string_view> words = NonEmptyParts(*note, ' ');
  const auto first = words.size() == 2 ? ParseNumber<int64_t>(words[0]) : std::nullopt;
  const auto high_watermark = words.size() == 2 ? ParseNumber<int64_t>(words[1]) : std::nullopt;
  if (!first || !high_watermark || Offset(*first) >= content.end_offset) return content;
  content.first_offset = Offset(*first);
  content.diverged_high_watermark = Offset(*high_watermark);
  return content;
}

}  // namespace dohle::storage
