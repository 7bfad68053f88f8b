// A copy of the log directory of a simulated node, which a test can change and write to another disk.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "lib/env/sim/sim_disk.h"

namespace dohle::sim {

inline constexpr char kLogDirectory[] = "/data";

struct ImageEntry {
  bool is_directory = false;
  std::string content;
  int64_t modified_ms = 0;

  friend bool operator==(const ImageEntry&, const ImageEntry&) = default;
};

// The files and directories by absolute path, including kLogDirectory itself.
using DiskImage = std::map<std::string, ImageEntry>;
// One image for each node of a cluster.
using DiskImages = std::vector<DiskImage>;

// Returns the current content of `disk`, including the writes that are not synced.
DiskImage CaptureDisk(env::SimDisk& disk);
// Durably writes `image` to the empty `disk`.
void RestoreDisk(const DiskImage& image, env::SimDisk& disk);
// Sets the kernel's boot id. If it has changed after a crash, the broker concludes that the power has failed.
void SetBootId(uint32_t boot_id, env::SimDisk& disk);
// Returns whether `path` is `root` or lies below it.
bool IsWithin(const std::string& path, const std::string& root);

}  // namespace dohle::sim
