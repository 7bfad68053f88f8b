// MetadataBarrier proves that this broker has seen the beginning of every restore that a client can know of. It asks
// the active controller for the offset of its metadata, and waits until the local metadata has reached that offset.
// Concurrent callers share a request. All methods must run on the first executor.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "broker/metadata/publisher.h"
#include "lib/env/env.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"

namespace dohle::archive {

class MetadataBarrier {
 public:
  // Returns the last offset of the active controller's metadata, or kUnimplemented if that node cannot restore topics.
  using OffsetReader = std::function<env::Task<StatusOr<Offset>>()>;

  // A caller waits at most this long, because the later requests on its connection wait too.
  static constexpr absl::Duration kMaxWait = absl::Milliseconds(500);
  // New groups must be able to start without a controller. If the broker knows their topics, the barrier therefore
  // opens once it has been unable to reach a controller for this long. No restore can replace such a topic in
  // the meantime, because that waits until every broker has seen its announcement.
  static constexpr absl::Duration kMaxOutage = absl::Seconds(15);

  // The references must outlive this object.
  MetadataBarrier(env::Env& env, const metadata::MetadataCache& metadata, OffsetReader read_offset)
      : env_(env), metadata_(metadata), read_offset_(std::move(read_offset)) {}

  // Implements coordinator::RestoreBarrier.
  env::Task<bool> Pass(bool knows_topics);
  // Waits for the current request. The caller first makes the requests fail.
  env::Task<void> Join() { return running_.WaitUntilIdle(); }

 private:
  struct Query {
    env::StopSignal done;
    StatusOr<Offset> offset;
  };
  struct Outage {
    env::MonotonicTime first_failure;
    env::MonotonicTime last_failure;
  };

  env::Task<void> RunQueries(env::RunningTasks::Hold);
  // Returns whether the calls have been failing for kMaxOutage. A longer pause between them ends an outage.
  bool IsLongOutage() const;

  env::Env& env_;
  const metadata::MetadataCache& metadata_;
  const OffsetReader read_offset_;
  std::shared_ptr<Query> next_;  // It has not been sent yet, so its response is newer than all its callers.
  bool querying_ = false;
  std::optional<Outage> outage_;
  env::RunningTasks running_;
};

}  // namespace dohle::archive
