// Distinguishes a failed disk from a healthy one that is full or write-protected. The operator replaces only
// failed disks, so the broker must not report the other two as failures.
//
// The functions block, so they must not be called on an event loop. They are thread-safe.
#pragma once

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

// A file system counts as full if it has less free space than this.
inline constexpr uint64_t kFullDiskFreeBytes = uint64_t{16} << 20;

// Returns true if the file system that holds `directory` is full. Returns false if its space is unknown.
inline bool IsDiskFull(env::FileSystem& file_system, const std::string& directory) {
  const StatusOr<env::SpaceInfo> space = file_system.Space(directory);
  return space.ok() && space->free_bytes < kFullDiskFreeBytes;
}

// Returns true if the permissions or a read-only mount forbid writing to `directory` or to its
// meta.properties. The check creates an empty file in the directory and removes it again.
inline bool IsWriteProtected(env::FileSystem& file_system, const std::string& directory) {
  const std::string properties = env::JoinPath(directory, "meta.properties");
  if (absl::IsPermissionDenied(file_system.Open(properties, env::OpenMode::kReadWrite).status())) return true;
  const std::string probe = env::JoinPath(directory, ".write-probe");
  const Status created = file_system.Open(probe, env::OpenMode::kCreate).status();
  if (created.ok()) static_cast<void>(file_system.Remove(probe));
  return absl::IsPermissionDenied(created);
}

// Returns when the disk of `directory` has completed or refused a write and a sync. The file is removed before
// it is written, so that a process that is killed while the disk hangs leaves nothing behind. `before_sync` is called
// between the write and the sync.
inline void WaitForDisk(env::FileSystem& file_system, const std::string& directory,
                        absl::FunctionRef<void()> before_sync) {
  const std::string probe = env::JoinPath(directory, ".write-probe");
  const auto file = file_system.Open(probe, env::OpenMode::kCreate);
  if (!file.ok()) return;
  static_cast<void>(file_system.Remove(probe));
  static_cast<void>((*file)->WriteAt(0, std::string_view("probe")));
  before_sync();
  static_cast<void>((*file)->Sync());
}

}  // namespace dohle::storage
