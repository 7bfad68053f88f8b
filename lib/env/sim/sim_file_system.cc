#include "lib/env/sim/sim_file_system.h"

#include <utility>

#include "lib/env/sim/sim_inode.h"

namespace dohle::env {
namespace {

using NodeIncarnation = SimFileSystem::NodeIncarnation;

Status Allowed(NodeIncarnation& incarnation, DiskOp op, const std::string& path, bool writes) {
  if (!incarnation.alive)
    return MakeStatus(StatusCode::kFailedPrecondition, "{}: the simulated node is down", path);
  return incarnation.disk.Check(op, path, writes);
}
Status Allowed(NodeIncarnation& incarnation, DiskOp op, const std::string& path) {
  const bool reads = op == DiskOp::kRead || op == DiskOp::kList || op == DiskOp::kOpen;
  return Allowed(incarnation, op, path, !reads);
}

class SimFile : public File {
 public:
  SimFile(std::shared_ptr<NodeIncarnation> incarnation, std::shared_ptr<SimInode> inode, std::string path,
          bool writable)
      : incarnation_(std::move(incarnation)),
        inode_(std::move(inode)),
        path_(std::move(path)),
        writable_(writable) {
    inode_->AddUser();
  }
  ~SimFile() override { inode_->RemoveUser(); }

  StatusOr<size_t> ReadAt(uint64_t position, char* buffer, size_t n) const override {
    DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kRead, path_));
    const std::string& content = inode_->content();
    return position < content.size() ? content.copy(buffer, n, position) : 0;
  }
  StatusOr<size_t> ReadAtIfCached(uint64_t position, char* buffer, size_t n) const override {
    if (incarnation_->alive && (incarnation_->disk.ReadIsCold() || position < inode_->evicted_bytes ||
                                position >= inode_->content().size()))
      return MakeStatus(StatusCode::kUnavailable, "{} at {} is not cached", path_, position);
    return ReadAt(position, buffer, n);
  }
  using File::WriteAt;
  Status WriteAt(uint64_t position, std::span<const std::string_view> parts) override {
    DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kWrite, path_));
    DOHLE_RETURN_IF_ERROR(Writable());
    std::string joined;
    if (parts.size() > 1) {
      for (const std::string_view part : parts) joined += part;
    }
    const std::string_view data = parts.size() == 1 ? parts.front() : joined;
    if (data.empty()) return OkStatus();
    inode_->modified_ms = incarnation_->clock.WallTimeMs();
    return incarnation_->disk.Write(*inode_, position, data, path_);
  }
  Status Truncate(uint64_t size) override {
    DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kTruncate, path_));
    DOHLE_RETURN_IF_ERROR(Writable());
    inode_->modified_ms = incarnation_->clock.WallTimeMs();
    return incarnation_->disk.Truncate(*inode_, size, path_);
  }
  StatusOr<uint64_t> Size() const override {
    if (!incarnation_->alive) return Allowed(*incarnation_, DiskOp::kRead, path_);
    return inode_->content().size();
  }
  Status Sync() override {
    DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kSync, path_));
    DOHLE_RETURN_IF_ERROR(write_back_failure_);
    inode_->Sync();
    return OkStatus();
  }
  // The data may stay in the device's cache, so a power failure still treats it like any unsynced write.
  Status WriteBack(uint64_t, uint64_t, bool wait) override {
    Status written = wait ? Allowed(*incarnation_, DiskOp::kSync, path_) : OkStatus();
    write_back_failure_.Update(written);
    incarnation_->write_back_failure.Update(written);
    return written;
  }

 private:
  Status Writable() const {
    if (writable_) return OkStatus();
    return MakeStatus(StatusCode::kFailedPrecondition, "{} is open for reading only", path_);
  }

  const std::shared_ptr<NodeIncarnation> incarnation_;
  const std::shared_ptr<SimInode> inode_;
  const std::string path_;
  const bool writable_;
  Status write_back_failure_;
};

class SimFileLock : public FileLock {
 public:
  SimFileLock(std::shared_ptr<NodeIncarnation> incarnation, std::string path)
      : incarnation_(std::move(incarnation)), path_(std::move(path)) {}
  ~SimFileLock() override { incarnation_->locks.erase(path_); }

 private:
  const std::shared_ptr<NodeIncarnation> incarnation_;
  const std::string path_;
};

class SimFileSystemSyncer : public FileSystemSyncer {
 public:
  SimFileSystemSyncer(std::shared_ptr<SimFileSystem::NodeIncarnation> incarnation, std::string path)
      : incarnation_(std::move(incarnation)), path_(std::move(path)) {}
  Status Sync() override {
    DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kSync, path_));
    DOHLE_RETURN_IF_ERROR(incarnation_->write_back_failure);
    incarnation_->disk.SyncAll();
    return OkStatus();
  }

 private:
  const std::shared_ptr<SimFileSystem::NodeIncarnation> incarnation_;
  const std::string path_;
};

}  // namespace

StatusOr<std::unique_ptr<File>> SimFileSystem::Open(const std::string& path, OpenMode mode) {
  DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kOpen, path, mode != OpenMode::kReadOnly));
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<SimInode> inode,
                         incarnation_->disk.Open(path, mode, incarnation_->clock.WallTimeMs()));
  return std::make_unique<SimFile>(incarnation_, std::move(inode), path, mode != OpenMode::kReadOnly);
}

StatusOr<std::vector<DirectoryEntry>> SimFileSystem::List(const std::string& path) {
  DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kList, path));
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<SimInode> inode, incarnation_->disk.Find(path));
  if (!inode->is_directory())
    return MakeStatus(StatusCode::kFailedPrecondition, "{} is not a directory", path);
  std::vector<DirectoryEntry> entries;
  for (const auto& [name, child] : inode->entries()) entries.push_back({name, child->is_directory()});
  return entries;
}

bool SimFileSystem::Exists(const std::string& path) {
  return incarnation_->alive && incarnation_->disk.Find(path).ok();
}

StatusOr<int64_t> SimFileSystem::ModifiedTimeMs(const std::string& path) {
  DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kRead, path));
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<SimInode> inode, incarnation_->disk.Find(path));
  return inode->modified_ms;
}

Status SimFileSystem::CreateDirectories(const std::string& path) {
  DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kCreateDirectory, path));
  return incarnation_->disk.CreateDirectories(path, incarnation_->clock.WallTimeMs());
}

Status SimFileSystem::Rename(const std::string& from, const std::string& to) {
  DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kRename, from));
  return incarnation_->disk.Rename(from, to);
}

Status SimFileSystem::Remove(const std::string& path) {
  DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kRemove, path));
  return incarnation_->disk.Remove(path, false);
}

Status SimFileSystem::RemoveRecursively(const std::string& path) {
  DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kRemove, path));
  return incarnation_->disk.Remove(path, true);
}

Status SimFileSystem::MakeReadOnly(const std::string& path) {
  DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kOpen, path));
  return incarnation_->disk.Find(path).status();
}

Status SimFileSystem::SyncDirectory(const std::string& path) {
  DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kSync, path));
  DOHLE_ASSIGN_OR_RETURN(const std::shared_ptr<SimInode> inode, incarnation_->disk.Find(path));
  if (!inode->is_directory())
    return MakeStatus(StatusCode::kFailedPrecondition, "{} is not a directory", path);
  inode->Sync();
  return OkStatus();
}

StatusOr<std::unique_ptr<FileSystemSyncer>> SimFileSystem::OpenSyncer(const std::string& path) {
  DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kOpen, path));
  return std::make_unique<SimFileSystemSyncer>(incarnation_, path);
}

StatusOr<std::unique_ptr<FileLock>> SimFileSystem::Lock(const std::string& path) {
  DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<File> file, Open(path, OpenMode::kCreate));
  if (!incarnation_->locks.insert(path).second)
    return MakeStatus(StatusCode::kFailedPrecondition, "{} is already locked", path);
  return std::make_unique<SimFileLock>(incarnation_, path);
}

StatusOr<SpaceInfo> SimFileSystem::Space(const std::string& path) {
  DOHLE_RETURN_IF_ERROR(Allowed(*incarnation_, DiskOp::kRead, path));
  DOHLE_RETURN_IF_ERROR(incarnation_->disk.Find(path).status());
  return incarnation_->disk.Space();
}

}  // namespace dohle::env
