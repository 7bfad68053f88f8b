// The interface through which a replica reads the committed records that precede its local files (KIP-405).
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "absl/functional/function_ref.h"
#include "broker/storage/log_reader.h"
#include "broker/storage/timestamp_search.h"
#include "lib/env/one_shot.h"
#include "lib/env/task.h"

namespace dohle::storage {

// Selects the first record whose timestamp is at least `timestamp_ms`.
struct RemoteSearch {
  int64_t timestamp_ms = 0;
  bool newest = false;  // If true, it selects the first of those records that has the greatest timestamp.
  absl::Duration timeout = absl::Seconds(30);
  // Searches some batches. Returns false if that would decompress more bytes than its argument allows.
  using Step = absl::FunctionRef<bool(size_t)>;
  // Calls a step away from the event loop, and may repeat it with a higher limit.
  std::function<env::Task<void>(Step)> run;
};

// Serves one partition. Calls may come from any executor and may overlap, but not from inside a lane. An error is
// kUnavailable, or kDeadlineExceeded after a timeout. A client therefore retries, and no caller takes the error for
// deleted records or for damage to the local disk. A plan must outlive the task that uses it.
class RemoteLog {
 public:
  virtual ~RemoteLog() = default;

  // Reads like ReadBatches(), but sets only the records, `has_more` and the aborted transactions. The records are
  // whole batches in an env::MemoryFile. The method never waits, and returns nothing if the records must be
  // downloaded first. Unless `ready` is null, it then starts the download, and sets `ready` when the caller should
  // read again. The download continues even if the caller stops waiting.
  virtual StatusOr<std::optional<ReadResult>> TryRead(const RemoteReadPlan& plan,
                                                      const std::shared_ptr<env::OneShot<bool>>& ready) = 0;
  // Searches from the plan's offset up to its upper bound or its local start offset, whichever is lower.
  virtual env::Task<TimestampSearch::Result> Search(const RemoteReadPlan& plan, RemoteSearch search) = 0;
};

// Returns the error for a plan without a source.
inline Status NoRemoteLogError() {
  return UnavailableError(
      "The records are tiered, but no object store is attached. Check dohle.object.storage.url.");
}

}  // namespace dohle::storage
