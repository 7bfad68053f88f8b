// The SharePersister of a broker. It finds each coordinator in the metadata, calls this broker's own coordinator
// directly, and reaches the others through a ShareStateChannel.
//
// It never repeats an initialisation or a deletion that may still be on its way. That request could otherwise arrive
// after the successful repetition, and erase the progress that the group has made since.
#pragma once

#include <atomic>
#include <functional>
#include <string>
#include <vector>

#include "broker/coordinator/share_state/share_coordinator.h"
#include "broker/metadata/publisher.h"
#include "broker/server/share_state/share_state_channel.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"

namespace dohle::server {

// Returns whether the metadata has the partition of a topic.
bool HasPartition(const metadata::MetadataImage& image, const TopicId& topic, PartitionIndex partition);

class RoutingSharePersister : public share::SharePersister {
 public:
  // The references must outlive the persister.
  struct Parts {
    NodeId node_id;
    std::string listener;  // The name of the inter-broker listener.
    const env::Clock& clock;
    const metadata::MetadataCache& metadata;
    coordinator::ShareCoordinator& local;
    ShareStateChannel& channel;
    // Tries to create __share_group_state. It is called on any executor, and the calls do not overlap.
    std::function<env::Task<void>()> create_topic;
  };

  explicit RoutingSharePersister(Parts parts) : parts_(std::move(parts)) {}

  env::Task<std::vector<share::PersisterResult>> Initialize(std::vector<Initialization> partitions) override;
  env::Task<share::PersisterResult> Read(share::SharePartitionKey key, LeaderEpoch leader_epoch) override;
  env::Task<share::PersisterResult> Write(share::SharePartitionKey key, share::ShareState update) override;
  env::Task<std::vector<share::PersisterResult>> Delete(std::vector<share::SharePartitionKey> keys) override;
  env::Task<std::vector<share::PersisterResult>> ReadSummary(
      std::vector<share::SharePartitionKey> keys) override;

  // Ends all retries, and makes later calls fail at once.
  void Stop() { stop_.Stop(); }
  // Waits for the calls in progress. Stop this object, the channel and the local coordinator first.
  env::Task<void> Join() { return running_.WaitUntilIdle(); }

 private:
  using Call = coordinator::ShareStateCall;

  // Repeats `call` until it has a final result or `deadline` has passed.
  env::Task<share::PersisterResult> Perform(Call call, env::MonotonicTime deadline);
  env::Task<void> PerformInto(Call call, env::MonotonicTime deadline, share::PersisterResult& result);
  env::Task<std::vector<share::PersisterResult>> PerformAll(std::vector<Call> calls);
  env::MonotonicTime Deadline() const;
  bool ShouldRepeat(const Call& call, kafka::ErrorCode error) const;

  const Parts parts_;
  std::atomic<bool> creating_topic_ = false;
  env::StopSignal stop_;
  env::RunningTasks running_;
};

}  // namespace dohle::server
