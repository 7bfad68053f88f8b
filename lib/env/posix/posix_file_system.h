// PosixFileSystem implements env::FileSystem with system calls.
#pragma once

#include "lib/env/file_system.h"

namespace dohle::env {

// The class is stateless. All instances share one process-wide table of locked files.
class PosixFileSystem : public FileSystem {
 public:
  StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  StatusOr<std::vector<DirectoryEntry>> List(const std::string& path) override;
  bool Exists(const std::string& path) override;
  StatusOr<int64_t> ModifiedTimeMs(const std::string& path) override;
  Status CreateDirectories(const std::string& path) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status Remove(const std::string& path) override;
  Status RemoveRecursively(const std::string& path) override;
  Status MakeReadOnly(const std::string& path) override;
  Status SyncDirectory(const std::string& path) override;
  // Returns a syncer that uses syncfs. Fails with kUnimplemented on kernels older than Linux 5.8, because
  // their syncfs does not report write errors.
  StatusOr<std::unique_ptr<FileSystemSyncer>> OpenSyncer(const std::string& path) override;
  // Takes a POSIX record lock on the whole file, like Java's FileChannel.tryLock(). Apache Kafka and Dohle
  // therefore cannot use the same log directory at the same time.
  StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override;
  StatusOr<SpaceInfo> Space(const std::string& path) override;
};

}  // namespace dohle::env
