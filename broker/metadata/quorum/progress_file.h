// ProgressFile stores what this node has promised to the metadata quorum: its vote, and the records that it has
// acknowledged. A shortened or older metadata log or quorum-state looks valid on its own, so the next start
// compares both with this file. The file is `metadata-progress`. It is outside `__cluster_metadata-0`, so that it
// also reveals the loss of that directory. Apache Kafka ignores it.
//
// The file has two checksummed slots, which are overwritten in turn. An update therefore needs one sync and no
// free space, and an interrupted update leaves the previous state.
//
// The class is thread-safe. All methods except path() may block on the disk.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/raft/types.h"
#include "lib/base/mutex.h"
#include "lib/env/file_system.h"

namespace dohle::metadata {

struct LogProgress {
  // The log is on disk up to here. It is zero on a node that is only a broker, which acknowledges nothing.
  raft::OffsetAndEpoch synced;
  Offset committed{0};  // All records below this offset are committed.
  // The size of the voter set, or 0 if the voters are unknown. A damaged log may no longer reveal the voters.
  int32_t voters = 0;
  int32_t other_voters = 0;  // The number of those voters that are not this node.

  friend bool operator==(const LogProgress&, const LogProgress&) = default;
};

struct QuorumProgress {
  LogProgress log;
  raft::ElectionState election;  // It is written here before it is written to quorum-state.
  bool abstains = false;         // True while the node must neither vote nor lead.

  friend bool operator==(const QuorumProgress&, const QuorumProgress&) = default;
};

class ProgressFile {
 public:
  // `log_dir` is the directory that contains meta.properties. `file_system` must outlive this object.
  ProgressFile(env::FileSystem& file_system, std::string_view log_dir, std::string cluster_id);

  // Returns the stored state, or nullopt if the file is missing, has no intact slot or belongs to another
  // cluster. It must be called once, before Update().
  StatusOr<std::optional<QuorumProgress>> Load();
  // Applies `change` to the current state, and stores the result durably if it differs. Calls of `change` never
  // overlap. After an error, the next Load() returns either the old or the new state.
  Status Update(const std::function<void(QuorumProgress&)>& change);

  const std::string& path() const { return path_; }

 private:
  Status WriteSlot(std::string_view slot) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  env::FileSystem& file_system_;
  const std::string path_;
  const std::string cluster_id_;

  Mutex mutex_;
  QuorumProgress current_ ABSL_GUARDED_BY(mutex_);
  int64_t next_sequence_ ABSL_GUARDED_BY(mutex_) = 0;  // It is 0 until the file has an intact slot.
  bool last_write_failed_ ABSL_GUARDED_BY(mutex_) = false;
  std::unique_ptr<env::File> file_
      ABSL_GUARDED_BY(mutex_);  // It stays open, so that a commit needs no free descriptor.
};

}  // namespace dohle::metadata
