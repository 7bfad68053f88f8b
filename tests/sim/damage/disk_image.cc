#include "tests/sim/damage/disk_image.h"

#include "lib/base/check.h"
#include "lib/env/sim/sim_inode.h"

namespace dohle::sim {
namespace {

void CaptureTree(const std::string& path, const env::SimInode& inode, DiskImage* image) {
  (*image)[path] = {inode.is_directory(), inode.content(), inode.modified_ms};
  for (const auto& [name, child] : inode.entries()) CaptureTree(env::JoinPath(path, name), *child, image);
}

}  // namespace

DiskImage CaptureDisk(env::SimDisk& disk) {
  DiskImage image;
  if (const auto root = disk.Find(kLogDirectory); root.ok()) CaptureTree(kLogDirectory, **root, &image);
  return image;
}

void RestoreDisk(const DiskImage& image, env::SimDisk& disk) {
  for (const auto& [path, entry] : image) {
    if (entry.is_directory) {
      DOHLE_CHECK(disk.CreateDirectories(path, entry.modified_ms).ok());
      continue;
    }
    const auto file = disk.Open(path, env::OpenMode::kCreateExclusive, entry.modified_ms);
    DOHLE_CHECK(file.ok());
    (*file)->Write(0, entry.content);
  }
  disk.SyncAll();
}

void SetBootId(uint32_t boot_id, env::SimDisk& disk) {
  RestoreDisk({{"/proc/sys/kernel/random", {.is_directory = true}},
               {"/proc/sys/kernel/random/boot_id", {.content = std::to_string(boot_id)}}},
              disk);
}

bool IsWithin(const std::string& path, const std::string& root) {
  return path.starts_with(root) && (path.size() == root.size() || path[root.size()] == '/');
}

}  // namespace dohle::sim
