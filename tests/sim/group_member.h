// The membership of a simulated client in a consumer group with the classic protocol. The group's leader
// assigns the partitions round-robin. The class must be used on its client's executor.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "tests/sim/client.h"

namespace dohle::sim {

class GroupMember {
 public:
  // `partitions` are those of the whole group. `client` must outlive this object.
  GroupMember(Client& client, std::string group, std::vector<TopicPartition> partitions)
      : client_(client),
        group_(std::move(group)),
        partitions_(std::move(partitions)),
        coordinator_(RequestTarget::CoordinatorOf(group_)) {}

  // Joins or rejoins the group. Returns true if the member has received its assignment.
  env::Task<bool> Join();
  // Sends a heartbeat if one is due. Returns false if the member must rejoin the group.
  env::Task<bool> KeepAlive();
  // Leaves the group. The next Join() uses a new member id, even if the request is lost.
  env::Task<void> Leave();

  const std::string& group() const { return group_; }
  const std::string& member_id() const { return member_id_; }
  int32_t generation() const { return generation_; }
  const std::vector<TopicPartition>& assignment() const { return assignment_; }

 private:
  env::Task<bool> Sync(std::vector<std::string> members);

  Client& client_;
  const std::string group_;
  const std::vector<TopicPartition> partitions_;
  const RequestTarget coordinator_;
  std::string member_id_;
  int32_t generation_ = -1;
  MonotonicTime last_heartbeat_;
  std::vector<TopicPartition> assignment_;
};

// Returns whether `group` has a coordinator. The first such request creates __consumer_offsets.
env::Task<bool> FindCoordinator(Client* client, std::string group);

}  // namespace dohle::sim
