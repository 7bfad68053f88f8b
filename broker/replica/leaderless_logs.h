// Describes this broker's replicas of the partitions that have no leader. The heartbeats carry the descriptions to
// the controller, which compares the logs if no replica is known to be complete (KIP-966).
//
// Only the metadata publisher calls Update(). Current() may be called from any thread.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "broker/replica/fetcher/fetch_plan.h"
#include "broker/replica/unloadable_logs.h"
#include "lib/base/atomic_shared_ptr.h"
#include "lib/kafka/messages/broker_heartbeat_request.h"

namespace dohle::replica {

class LeaderlessLogs {
 public:
  using Description = kafka::BrokerHeartbeatRequest::LeaderlessLog;
  using Report = std::shared_ptr<const std::vector<Description>>;

  // The arguments must outlive this object.
  LeaderlessLogs(const PartitionRegistry& partitions, const UnloadableLogs& unloadable)
      : partitions_(partitions), unloadable_(unloadable) {}

  // Adds a description for each partition in `changed` that has no leader. Removes the descriptions of
  // partitions that `image` shows as deleted or in a newer leader epoch.
  //
  // The caller must already have applied the leadership in `image` to the partitions, so that no fetch from
  // an earlier leader can still change their logs. The caller must not be in a lane.
  env::Task<void> Update(const metadata::MetadataImage& image, const std::vector<AssignedPartition>& changed);
  // Returns the descriptions. The pointer is never null, and it changes whenever the descriptions change. A
  // replica in an offline log directory has no description, so that the controller waits for that disk to
  // return.
  Report Current() const { return current_.load(); }

 private:
  const PartitionRegistry& partitions_;
  const UnloadableLogs& unloadable_;
  std::map<TopicIdPartition, Description> logs_;
  AtomicSharedPtr<const std::vector<Description>> current_{
      std::make_shared<const std::vector<Description>>()};
};

}  // namespace dohle::replica
