// A client can learn of a restored topic before its group coordinator does. The coordinator must then not
// answer that the group has no offset for that topic, because the offsets are still being restored.
// MetadataBarrier lets the coordinator first make sure that its metadata is current. It asks the active
// controller for the offset of its metadata, and waits until the local metadata has reached that offset.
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
  // New groups must be able to start while no controller is reachable. After an outage of this length, Pass()
  // therefore succeeds without a controller, provided that the broker knows the group's topics. That is safe
  // because a restore cannot replace an existing topic until every broker has seen the announcement of that
  // restore.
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
  // Returns true if the requests to the controller have been failing for at least kMaxOutage. If no request
  // has failed for longer than kMaxOutage, the outage counts as ended.
  bool IsLongOutage() const;

  env::Env& env_;
  const metadata::MetadataCache& metadata_;
  const OffsetReader read_offset_;
  // The query that new callers wait for. It has not been sent yet, so its response will reflect the metadata
  // after their calls began.
  std::shared_ptr<Query> next_;
  bool querying_ = false;
  std::optional<Outage> outage_;
  env::RunningTasks running_;
};

}  // namespace dohle::archive
