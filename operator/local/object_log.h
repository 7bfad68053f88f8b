// The on-disk log of ObjectStore. Each line holds a checksum and one JSON record. The log is replayed at
// startup and is rewritten when most of it is obsolete.
//
// Append() does not sync. An appended record survives a crash of the process, but a power failure may lose
// the last seconds. The class is not thread-safe.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "lib/env/file_system.h"
#include "operator/k8s/json.h"

namespace dohle::local {

// The size of the largest log that Open() accepts. Append() and Rewrite() return kResourceExhausted instead
// of exceeding it.
inline constexpr uint64_t kMaxLogBytes = uint64_t{512} << 20;

class ObjectLog {
 public:
  // Opens or creates `directory`/objects.log, and passes each record to `replay`. An incomplete or damaged
  // last line is dropped with a warning. Returns kDataLoss if another line is damaged or `replay` fails, and
  // kOutOfRange if the log exceeds kMaxLogBytes. `file_system` must outlive the log.
  static StatusOr<std::unique_ptr<ObjectLog>> Open(env::FileSystem& file_system, const std::string& directory,
                                                   const std::function<Status(const k8s::Json&)>& replay);

  // Returns true if appending `record` keeps the log within kMaxLogBytes.
  bool HasRoomFor(std::string_view record) const;
  // Appends `record`, which must be JSON without a newline.
  Status Append(std::string_view record);
  // Atomically and durably replaces the log with the records that `write` passes to `add`.
  Status Rewrite(const std::function<void(const std::function<void(std::string_view record)>& add)>& write);

  uint64_t bytes() const { return bytes_; }
  // Returns the size of the log after the last Rewrite(), or after Open().
  uint64_t rewritten_bytes() const { return rewritten_bytes_; }

 private:
  ObjectLog(env::FileSystem& file_system, std::string path)
      : file_system_(file_system), path_(std::move(path)) {}

  env::FileSystem& file_system_;
  const std::string path_;
  std::unique_ptr<env::File> file_;
  uint64_t bytes_ = 0;
  uint64_t rewritten_bytes_ = 0;
};

}  // namespace dohle::local
