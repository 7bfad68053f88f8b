// The client side of the protocols with which a member takes part in its group.
#pragma once

#include <memory>

#include "tests/sim/groups/member.h"

namespace dohle::sim::groups {

// Keeps a Member in its group, and passes the assignments to it. The application revokes the partitions.
class Membership {
 public:
  virtual ~Membership() = default;
  // Sends the request that is due, if there is one, and handles its response.
  virtual env::Task<void> Step() = 0;
  // Tells the coordinator that the process ends. The member must have released its partitions.
  virtual env::Task<void> Leave() = 0;
};

// Returns the protocol of KIP-848, which behaves like Apache Kafka's Java client. `member` must outlive it.
std::unique_ptr<Membership> MakeConsumerMembership(Member& member);
// Returns the classic protocol, with cooperative (KIP-429) or eager rebalancing. `member` must outlive it.
std::unique_ptr<Membership> MakeClassicMembership(Member& member, bool cooperative);
// Returns the protocol of KIP-1071, for a topology with one input and one state store. `member` must outlive it.
std::unique_ptr<Membership> MakeStreamsMembership(Member& member);

}  // namespace dohle::sim::groups
