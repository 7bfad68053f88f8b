#include "broker/storage/files/partition_directory.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/storage/files/checkpoint_file.h"
#include "broker/storage/files/own_files.h"
#include "lib/base/check.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

constexpr size_t kMaxNameBytes = 255;
constexpr size_t kUniqueDigits = 32;

std::string_view SuffixOf(PartitionDirectoryKind kind) {
  constexpr std::string_view kSuffixes[] = {"", "-future", "-delete",
                                            "-stray"};  // In the order of the kinds.
  return kSuffixes[static_cast<size_t>(kind)];
}

}  // namespace

std::optional<PartitionDirectoryName> ParsePartitionDirectoryName(std::string_view name) {
  PartitionDirectoryName parsed;
  for (const auto kind :
       {PartitionDirectoryKind::kFuture, PartitionDirectoryKind::kDelete, PartitionDirectoryKind::kStray}) {
    const std::string_view suffix = SuffixOf(kind);
    if (!name.ends_with(suffix)) continue;
    const std::string_view rest = name.substr(0, name.size() - suffix.size());
    if (rest.size() <= kUniqueDigits || rest[rest.size() - kUniqueDigits - 1] != '.') return std::nullopt;
    parsed.kind = kind;
    name = rest.substr(0, rest.size() - kUniqueDigits - 1);
    break;
  }
  const size_t dash = name.rfind('-');
  if (dash == std::string_view::npos || dash == 0 || dash + 1 == name.size()) return std::nullopt;
  const int32_t partition = ParseNumber<int32_t>(name.substr(dash + 1)).value_or(-1);
  if (partition < 0) return std::nullopt;
  parsed.partition = {std::string(name.substr(0, dash)), PartitionIndex(partition)};
  return parsed;
}

std::string PartitionDirectoryNameOf(const TopicPartition& partition, PartitionDirectoryKind kind,
                                     const Uuid& unique) {
  if (kind == PartitionDirectoryKind::kCurrent) return ToString(partition);
  std::string suffix = fmt::format("-{}.", partition.partition.value());
  for (const uint8_t byte : unique.bytes()) suffix += fmt::format("{:02x}", byte);
  suffix += SuffixOf(kind);
  return partition.topic.substr(0, std::min(partition.topic.size(), kMaxNameBytes - suffix.size())) + suffix;
}

std::string RenamedPartitionDirectory(const std::string& path, const TopicPartition& partition,
                                      PartitionDirectoryKind kind, const Uuid& unique) {
  DOHLE_CHECK(kind != PartitionDirectoryKind::kCurrent);  // The next start would load the log again.
  return env::JoinPath(env::ParentPath(path), PartitionDirectoryNameOf(partition, kind, unique));
}

bool FitsFutureDirectoryName(const TopicPartition& partition) {
  return ToString(partition).size() + 1 + kUniqueDigits + SuffixOf(PartitionDirectoryKind::kFuture).size() <=
         kMaxNameBytes;
}

std::string EncodePartitionMetadata(const TopicId& topic_id) {
  return fmt::format("version: 0\ntopic_id: {}", ToString(topic_id));
}

StatusOr<TopicId> ParsePartitionMetadata(std::string_view text) {
  constexpr std::string_view kStart = "version: 0\ntopic_id: ";
  while (!text.empty() && (text.back() == '\n' || text.back() == '\r')) text.remove_suffix(1);
  if (text.starts_with(kStart)) {
    if (const auto id = Uuid::Parse(text.substr(kStart.size())); id && !id->is_zero()) return *id;
  }
  return DataLossError("malformed partition.metadata");
}

StatusOr<TopicId> ReadPartitionMetadata(env::FileSystem& file_system, const std::string& directory) {
  return ReadOptionalFile(file_system, env::JoinPath(directory, kPartitionMetadataFile),
                          ParsePartitionMetadata);
}

Status PartitionDirectory::Create(absl::FunctionRef<Status()> create_segment) {
  DOHLE_CHECK(!exists());
  // Whatever has this name was neither loaded at startup nor created by this log, so it must be neither
  // overwritten nor removed below. Exists() alone misses a dangling link, and a directory that it cannot
  // examine.
  Status created = file_system_.Exists(path_) ? absl::AlreadyExistsError(path_) : CreateWithMetadata();
  if (absl::IsAlreadyExists(created) || absl::IsFailedPrecondition(created))
    return DataLossError("{} already exists, but it is not a log that this broker has loaded", path_);
  if (created.ok()) created = create_segment();
  if (created.ok()) {
    topic_id_to_write_.reset();
    MarkCreated();
    return created;
  }
  // Listing the directory needs a descriptor, and a lack of those may be the reason for the failure. With the
  // slash, Remove() fails for a link.
  Status removed = file_system_.Remove(PathOf(kPartitionMetadataFile));
  if (!removed.ok() || !file_system_.Remove(path_ + "/").ok()) removed = RemoveOwnFiles(file_system_, path_);
  if (!removed.ok())
    log::Error("storage", "Cannot remove the partially created log in {}: {}", path_, Message(removed));
  return created;
}

Status PartitionDirectory::CreateWithMetadata() {
  DOHLE_RETURN_IF_ERROR(file_system_.CreateDirectories(path_));
  if (topic_id_to_write_->is_zero()) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                         file_system_.Open(PathOf(kPartitionMetadataFile), env::OpenMode::kCreateExclusive));
  return file->WriteAt(0, EncodePartitionMetadata(*topic_id_to_write_));
}

Status PartitionDirectory::Rename(const std::string& path) {
  if (exists()) DOHLE_RETURN_IF_ERROR(file_system_.Rename(path_, path));
  path_ = path;
  return OkStatus();
}

void PartitionDirectory::MarkFirstSegment(Offset base_offset) {
  const Status marked = MarkFirstSegment({base_offset, marker_ && marker_->tiered});
  if (!marked.ok())
    log::Warning("storage", "Cannot record the first segment of {}: {}", ToString(partition_),
                 Message(marked));
}

Status PartitionDirectory::MarkFirstSegment(FirstSegmentMarker marker) {
  if (marker_.value_or(marker) == marker) return OkStatus();
  const auto path_of = [this](const FirstSegmentMarker& named) {
    return PathOf(fmt::format("{}{}{}", kFirstSegmentMarkerPrefix, named.base_offset.value(),
                              named.tiered ? kTieredMarkerSuffix : ""));
  };
  Status marked = file_system_.Rename(path_of(*marker_), path_of(marker));
  if (absl::IsNotFound(marked)) marked = file_system_.Open(path_of(marker), env::OpenMode::kCreate).status();
  DOHLE_RETURN_IF_ERROR(marked);
  marker_ = marker;
  MarkChanged();
  return OkStatus();
}

void PartitionDirectory::AddTo(FlushPlan& plan) const {
  if (entries_.pending()) plan.directories.push_back(path_);
  if (parent_entries_.pending()) plan.directories.push_back(env::ParentPath(path_));
  plan.directory_changes = entries_.made;
  plan.parent_changes = parent_entries_.made;
}

}  // namespace dohle::storage
