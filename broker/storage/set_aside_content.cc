#include "broker/storage/set_aside_content.h"

#include <algorithm>
#include <map>

#include "broker/storage/segment/batch_checks.h"
#include "broker/storage/segment/whole_batch_reader.h"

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

}  // namespace

StatusOr<std::vector<StrayDirectory>> ListStrayDirectories(env::FileSystem& file_system,
                                                           const std::string& log_directory) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system.List(log_directory));
  std::vector<StrayDirectory> found;
  for (const env::DirectoryEntry& entry : entries) {
    if (!entry.is_directory || !entry.name.ends_with("-stray")) continue;
    const std::optional<PartitionDirectoryName> name = ParsePartitionDirectoryName(entry.name);
    if (!name) continue;
    const std::string path = env::JoinPath(log_directory, entry.name);
    std::optional<SetAsideDescriptor> descriptor = ReadSetAsideDescriptor(file_system, path);
    const StatusOr<int64_t> time_ms = file_system.ModifiedTimeMs(env::JoinPath(path, kSetAsideFile));
    if (!time_ms.ok()) descriptor.reset();
    const TopicId topic_id = descriptor && !descriptor->topic_id.is_zero()
                                 ? descriptor->topic_id
                                 : ReadPartitionMetadata(file_system, path).value_or(TopicId());
    found.push_back({path, name->partition, topic_id, descriptor, time_ms.value_or(0)});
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

StatusOr<SetAsideDescriptor> ReadSetAsideContent(env::FileSystem& file_system, const std::string& path) {
  DOHLE_ASSIGN_OR_RETURN(const std::vector<env::DirectoryEntry> entries, file_system.List(path));
  std::map<Offset, std::string> segments;
  for (const env::DirectoryEntry& entry : entries) {
    const auto name = ParseSegmentFileName(entry.name);
    if (name && !entry.is_directory && name->suffix == kLogSuffix)
      segments[name->base_offset] = env::JoinPath(path, entry.name);
  }
  SetAsideDescriptor content{SetAsideDescriptor::Origin::kCutOff};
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
  return content;
}

}  // namespace dohle::storage
