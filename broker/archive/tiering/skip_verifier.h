// A new follower of a tiered partition can skip the records that are already in the archive (KIP-1023). The
// leader first verifies the chunks with those records. This is necessary because the new followers may
// replace every replica that has the records on its disk, and the old brokers may be removed soon afterwards.
#pragma once

#include <atomic>
#include <memory>

#include "broker/archive/catalog/catalog.h"
#include "broker/replica/partition/partition.h"
#include "broker/storage/tiered/upload_listener.h"
#include "lib/env/running_tasks.h"
#include "lib/env/task.h"

namespace dohle::archive {

struct WorkerContext;

// One object serves one partition, and must be owned by a shared_ptr. A result is forgotten a few seconds after the
// last request for it.
class SkipVerifier : public std::enable_shared_from_this<SkipVerifier> {
 public:
  // Implements storage::UploadListener::VerifyForFollower(), and records the request. It may be called on any thread,
  // but the calls must not overlap.
  storage::VerifiedUploads Request(Offset from, Offset end);
  // Starts the verification if there is a request. It must be called on the first executor.
  void Poll(WorkerContext& context, const std::shared_ptr<replica::Partition>& partition);

 private:
  env::Task<void> Run(WorkerContext& context, std::shared_ptr<replica::Partition> partition,
                      std::shared_ptr<SkipVerifier> self, env::RunningTasks::Hold);
  // Verifies the chunk that holds the offset `from`, and updates the result.
  env::Task<void> VerifyChunk(WorkerContext& context, replica::Partition& partition, Offset from);

  std::atomic<bool> requested_{false};
  std::atomic<int64_t> wanted_from_{0};
  std::atomic<int64_t> wanted_end_{0};
  std::atomic<int64_t> verified_end_{0};
  std::atomic<bool> failed_{false};
  bool running_ = false;
};

}  // namespace dohle::archive
