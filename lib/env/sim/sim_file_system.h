// SimFileSystem gives one incarnation of a simulated node access to its disk. After the node crashes,
// Exists() returns false. Every other operation then fails with kFailedPrecondition and has no effect,
// including operations on open files.
#pragma once

#include <set>

#include "lib/env/clock.h"
#include "lib/env/file_system.h"
#include "lib/env/sim/sim_disk.h"

namespace dohle::env {

class SimFileSystem : public FileSystem {
 public:
  // The state that the file system shares with the files that it has opened.
  struct NodeIncarnation {
    SimDisk& disk;
    const Clock& clock;
    bool alive = true;
    std::set<std::string> locks;
    Status
        write_back_failure;  // The first failure of File::WriteBack(), which every FileSystemSyncer reports.
  };

  SimFileSystem(SimDisk& disk, const Clock& clock)
      : incarnation_(std::make_shared<NodeIncarnation>(NodeIncarnation{disk, clock, true, {}, {}})) {}
  ~SimFileSystem() override { Kill(); }
  void Kill() { incarnation_->alive = false; }

  StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode) override;
  StatusOr<std::vector<DirectoryEntry>> List(const std::string& path) override;
  bool Exists(const std::string& path) override;
  StatusOr<int64_t> ModifiedTimeMs(const std::string& path) override;
  Status CreateDirectories(const std::string& path) override;
  Status Rename(const std::string& from, const std::string& to) override;
  Status Remove(const std::string& path) override;
  Status RemoveRecursively(const std::string& path) override;
  // The simulation has no permissions, so the file stays writable.
  Status MakeReadOnly(const std::string& path) override;
  Status SyncDirectory(const std::string& path) override;
  StatusOr<std::unique_ptr<FileSystemSyncer>> OpenSyncer(const std::string& path) override;
  StatusOr<std::unique_ptr<FileLock>> Lock(const std::string& path) override;
  StatusOr<SpaceInfo> Space(const std::string& path) override;

 private:
  const std::shared_ptr<NodeIncarnation> incarnation_;
};

}  // namespace dohle::env
