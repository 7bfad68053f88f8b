#include "broker/storage/files/own_files.h"

#include <algorithm>

#include "absl/strings/str_split.h"
#include "broker/storage/files/segment_place.h"
#include "lib/base/log.h"

namespace dohle::storage {
namespace {

bool IsOwnSegmentFileName(std::string_view name) {
  constexpr std::string_view kExtensions[] = {"log",        "index",   "timeindex", "txnindex", "snapshot",
                                              "checkpoint", "deleted", "swap",      "cleaned",  "repair",
                                              "recall",     "rebuild", "tmp"};
  const std::optional<SegmentFileParts> parts = ParseSegmentFileName(name);
  if (!parts) return false;
  const std::vector<std::string> extensions = absl::StrSplit(std::string(parts->suffix.substr(1)), '.');
  return std::ranges::all_of(
      extensions, [&](std::string_view extension) { return std::ranges::count(kExtensions, extension) > 0; });
}

// Returns true for the name "OFFSET-EPOCH.checkpoint" of a snapshot of the metadata log, and for unfinished
// ones.
bool IsMetadataSnapshotName(std::string_view name) {
  constexpr size_t kIdSize = 31;
  if (name.find_first_not_of("0123456789-") != kIdSize || !name.substr(kIdSize).starts_with(".checkpoint"))
    return false;
  return name.ends_with(".checkpoint") || name.ends_with(".part") || name.ends_with(kDeletedSuffix);
}

bool IsOwn(const env::DirectoryEntry& entry) { return !entry.is_directory && IsOwnFileName(entry.name); }

}  // namespace

bool IsOwnFileName(std::string_view name) {
  if (name.ends_with(".tmp")) name.remove_suffix(4);
  if (name.starts_with("dohle-")) return name.find('.') == std::string_view::npos;
  return name == kLeaderEpochFile || name == kPartitionMetadataFile || name == "quorum-state" ||
         name == "remote_log_snapshot" || IsOwnSegmentFileName(name) || IsMetadataSnapshotName(name);
}

bool IsForeignDirectory(env::FileSystem& file_system, const std::string& directory) {
  if (file_system.Exists(env::JoinPath(directory, kPartitionMetadataFile))) return false;
  const auto entries = file_system.List(directory);
  return entries.ok() && !entries->empty() &&
         std::ranges::none_of(*entries, &IsOwnFileName, &env::DirectoryEntry::name);
}

Status RemoveOwnFiles(env::FileSystem& file_system, const std::string& path) {
  if (IsOwnSegmentFileName(std::string_view(path).substr(path.rfind('/') + 1)))
    return file_system.Remove(path);
  const auto entries = file_system.List(path);
  if (!entries.ok()) return absl::IsNotFound(entries.status()) ? OkStatus() : entries.status();
  for (const env::DirectoryEntry& entry : *entries) {
    if (IsOwn(entry)) DOHLE_RETURN_IF_ERROR(file_system.Remove(env::JoinPath(path, entry.name)));
  }
  // With the slash, the call fails for a link instead of removing it.
  const Status removed = file_system.Remove(path + "/");
  if (!absl::IsFailedPrecondition(removed)) return removed;
  const std::string kept = path.ends_with("-delete") ? path.substr(0, path.rfind('-')) + "-stray" : path;
  if (kept != path) DOHLE_RETURN_IF_ERROR(file_system.Rename(path, kept));
  log::Warning("storage",
               "Keeping {}, because it is a link or holds files that the broker has not created. Remove it "
               "when you no longer need it.",
               kept);
  return OkStatus();
}

}  // namespace dohle::storage
