// Finds the directories with records that were set aside or that belong to no log (see set_aside.h), and reads what
// they hold. All functions block, so they must run on an I/O thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

struct StrayDirectory {
  std::string path;
  TopicPartition partition;  // The name of a very long topic is shortened.
  TopicId topic_id;          // It is zero unless the directory is a whole log with a readable id.
  bool marked = false;       // True if the directory has kSetAsideFile.
};

// Returns the stray directories in `log_directory` for which SettleSetAside() has not been called.
StatusOr<std::vector<StrayDirectory>> ListUnsettledDirectories(env::FileSystem& file_system,
                                                               const std::string& log_directory);

// Returns the size of the segments in all stray directories of `log_directory`. It skips what it cannot read.
int64_t MeasureStrayDirectories(env::FileSystem& file_system, const std::string& log_directory);

struct SetAsideContent {
  // The offsets of the intact batches. Both are kNoOffset if there is none.
  Offset first_offset = kNoOffset;
  Offset end_offset = kNoOffset;
  LeaderEpoch last_epoch = kNoLeaderEpoch;
  // It is set if a follower has given up the records, and holds that follower's high watermark.
  std::optional<Offset> diverged_high_watermark = {};
  bool corrupt = false;  // If it is true, the offsets are those of corrupt batches that were given up.
};

// Reads the last segment of the directory `path` and the beginning of its first one. Returns kNotFound if the directory
// no longer exists.
StatusOr<SetAsideContent> ReadSetAsideContent(env::FileSystem& file_system, const std::string& path);

}  // namespace dohle::storage
