// Reads the groups of every type of a Kafka cluster, with their offsets and subscribed topics.
//
// A group whose coordinator does not respond keeps its last known values and is marked as stale. A group is
// dropped only after its coordinator has confirmed that the group has no offsets, and no broker lists it.
//
// The collector must be used on the executor of the client, and its calls must not overlap.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/env/task.h"
#include "lib/kafka/client/admin.h"
#include "lib/kafka/lag/lag_tracker.h"

namespace dohle::kafka::lag {

// These two functions are pure.
TopicLeaders LeadersOf(const client::TopicDescription& topic);
void AddShareOffset(const client::ShareOffset& offset, ConsumerGroup& group);

class GroupCollector {
 public:
  // Updates groups(). Returns the first error, in which case groups that were never seen may be missing.
  // `client` must outlive the task.
  env::Task<Status> Refresh(client::ClusterClient* client);
  // Calls Refresh(), and then replaces `topics` with the topics to measure, unless they cannot be listed. Internal
  // topics are measured only if a group consumes them. Also returns an error if some groups have no coordinator.
  env::Task<Status> RefreshWithTopics(client::ClusterClient* client,
                                      std::optional<std::vector<TopicLeaders>>* topics);
  // Marks all groups as stale. The caller uses it when the whole cluster is unreachable.
  void MarkStale();

  std::vector<ConsumerGroup> groups() const;

 private:
  struct Group {
    GroupType type = GroupType::kClassic;
    std::vector<client::CommittedOffset> offsets;
    std::vector<client::ShareOffset> share_offsets;  // A share group has these instead of `offsets`.
    client::GroupDescription description;
    bool stale = false;
  };
  using GroupTypes = std::map<std::string, GroupType>;

  // Stores the response of the coordinator of the group `id` in the group's `field`, and returns its error.
  template <typename Offsets>
  Status StoreOffsets(client::ClusterClient* client, const GroupTypes& listed, const std::string& id,
                      StatusOr<Offsets> response, Offsets Group::* field);
  void DropSurplusStaleGroups(client::ClusterClient* client);
  env::Task<void> Describe(client::Admin* admin, const std::vector<client::GroupListing>* listings);

  std::map<std::string, Group> groups_;
  size_t most_fresh_entries_ = 0;  // The largest number of groups and offsets that one refresh has read.
};

}  // namespace dohle::kafka::lag
