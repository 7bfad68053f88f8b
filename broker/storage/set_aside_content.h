// Finds the directories with records that were set aside or that belong to no log (see set_aside.h), and reads what
// they hold. All functions block, so they must run on an I/O thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/storage/set_aside.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

struct StrayDirectory {
  std::string path;
  TopicPartition partition;  // The name of a very long topic is shortened.
  // The id in the descriptor, or that of a whole log. It is zero if it is unknown.
  TopicId topic_id;
  std::optional<SetAsideDescriptor> descriptor;
  int64_t time_ms = 0;  // The Unix time at which the descriptor was written.
};

// Returns the stray directories in `log_directory`. It reads only their descriptors and topic ids.
StatusOr<std::vector<StrayDirectory>> ListStrayDirectories(env::FileSystem& file_system,
                                                           const std::string& log_directory);

// Returns the size of the segments in all stray directories of `log_directory`. It skips what it cannot read.
int64_t MeasureStrayDirectories(env::FileSystem& file_system, const std::string& log_directory);

// Returns a descriptor with the origin kCutOff for the intact batches in the directory `path`. Its offsets are kNoOffset if
// there is none. The function reads the last segment and the beginning of the first one.
StatusOr<SetAsideDescriptor> ReadSetAsideContent(env::FileSystem& file_system, const std::string& path);

}  // namespace dohle::storage
