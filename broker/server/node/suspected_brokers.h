// Tracks the brokers to which this broker has just lost a replication connection, until the controller fences
// them or they respond again.
//
// When a leader dies, its clients request metadata from another broker within a millisecond or two, before
// the controller can have fenced it. A response that still names the dead leader sends the client into its
// retry backoff, which lasts up to a second in librdkafka. The Metadata handler therefore delays such a
// response for a limited time while the leader is suspected.
//
// This class is thread-safe.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "broker/metadata/publisher.h"
#include "lib/base/ids.h"
#include "lib/base/mutex.h"
#include "lib/env/clock.h"
#include "lib/env/one_shot.h"
#include "lib/env/task.h"

namespace dohle::server {

class SuspectedBrokers : public metadata::MetadataPublisher {
 public:
  // `timeout` is the longest time for which a broker is suspected after a lost connection. `clock` must
  // outlive this object.
  SuspectedBrokers(const env::Clock& clock, absl::Duration timeout) : clock_(clock), timeout_(timeout) {}

  // Reports that the connection to `broker` was lost. Further calls are ignored until the broker responds or
  // is fenced. A broker that is unreachable only from this node therefore delays responses only once.
  void OnConnectionLost(NodeId broker);
  // Reports that `broker` has responded, which ends the suspicion.
  void OnResponse(NodeId broker);

  // Returns whether `broker` is currently suspected. The function takes no lock if no loss is recorded.
  bool Suspects(NodeId broker) const;
  // Waits until `broker` is no longer suspected.
  env::Task<void> WaitWhileSuspected(NodeId broker);

  std::string_view name() const override { return "suspected brokers"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override {
    RecordChanges(update);
    co_return;
  }
  // Does the work of Publish() synchronously. It ends the suspicion of brokers that are fenced or
  // unregistered.
  void RecordChanges(const metadata::MetadataUpdate& update);

 private:
  struct Suspicion {
    env::MonotonicTime since;
    std::vector<std::shared_ptr<env::OneShot<bool>>> waiting;
  };
  void Clear(NodeId broker);
  // Returns how much longer `broker` is suspected, or zero if it is not.
  absl::Duration RemainingTime(NodeId broker) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const env::Clock& clock_;
  const absl::Duration timeout_;
  std::atomic<size_t> count_{0};  // The size of `suspicions_`, which can be read without the mutex.
  mutable Mutex mutex_;
  std::map<NodeId, Suspicion> suspicions_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace dohle::server
