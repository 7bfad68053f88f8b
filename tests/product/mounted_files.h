// The file system of a container, which consists of several simulated disks.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "lib/env/sim/sim_file_system.h"

namespace dohle::product {

class MountedFiles final : public env::FileSystem {
 public:
  // The references must outlive this object.
  MountedFiles(env::SimDisk& root, const env::Clock& clock) : clock_(clock) { Mount("", root); }

  // Shows the root of `disk` at `path`, which must not be below another mount.
  void Mount(std::string path, env::SimDisk& disk) {
    mounts_.emplace_back(std::move(path), std::make_unique<env::SimFileSystem>(disk, clock_));
  }
  // Makes all later operations fail, because the process has ended.
  void Kill() {
    for (const auto& mount : mounts_) mount.second->Kill();
  }

  StatusOr<std::unique_ptr<env::File>> Open(const std::string& path, env::OpenMode mode) override {
    const Place place = Locate(path);
    return place.files->Open(place.path, mode);
  }
  StatusOr<std::vector<env::DirectoryEntry>> List(const std::string& path) override {
    return Call(&FileSystem::List, path);
  }
  bool Exists(const std::string& path) override { return Call(&FileSystem::Exists, path); }
  StatusOr<int64_t> ModifiedTimeMs(const std::string& path) override {
    return Call(&FileSystem::ModifiedTimeMs, path);
  }
  Status CreateDirectories(const std::string& path) override {
    return Call(&FileSystem::CreateDirectories, path);
  }
  Status Rename(const std::string& from, const std::string& to) override {
    const Place source = Locate(from), target = Locate(to);
    if (source.files != target.files)
      return FailedPreconditionError("{} and {} are on different disks", from, to);
    return source.files->Rename(source.path, target.path);
  }
  Status Remove(const std::string& path) override { return Call(&FileSystem::Remove, path); }
  Status RemoveRecursively(const std::string& path) override {
    return Call(&FileSystem::RemoveRecursively, path);
  }
  Status MakeReadOnly(const std::string& path) override { return Call(&FileSystem::MakeReadOnly, path); }
  Status SyncDirectory(const std::string& path) override { return Call(&FileSystem::SyncDirectory, path); }
  StatusOr<std::unique_ptr<env::FileSystemSyncer>> OpenSyncer(const std::string& path) override {
    return Call(&FileSystem::OpenSyncer, path);
  }
  StatusOr<std::unique_ptr<env::FileLock>> Lock(const std::string& path) override {
    return Call(&FileSystem::Lock, path);
  }
  StatusOr<env::SpaceInfo> Space(const std::string& path) override { return Call(&FileSystem::Space, path); }

 private:
  struct Place {
    env::FileSystem* files;
    std::string path;
  };

  Place Locate(const std::string& path) const {
    for (size_t i = 1; i < mounts_.size(); ++i) {
      const std::string& point = mounts_[i].first;
      if (path == point) return {mounts_[i].second.get(), "/"};
      if (path.starts_with(point) && path[point.size()] == '/')
        return {mounts_[i].second.get(), path.substr(point.size())};
    }
    return {mounts_.front().second.get(), path};
  }
  template <typename Result>
  Result Call(Result (FileSystem::*method)(const std::string&), const std::string& path) const {
    const Place place = Locate(path);
    return (place.files->*method)(place.path);
  }

  const env::Clock& clock_;
  std::vector<std::pair<std::string, std::unique_ptr<env::SimFileSystem>>> mounts_;
};

}  // namespace dohle::product
