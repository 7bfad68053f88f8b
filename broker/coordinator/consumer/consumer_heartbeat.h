// ConsumerHeartbeats serves ConsumerGroupHeartbeat (KIP-848). The errors and their messages match those of
// Kafka's GroupMetadataManager.
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not thread-safe.
#pragma once

#include <optional>

#include "broker/coordinator/consumer/consumer_membership.h"
#include "broker/coordinator/consumer/heartbeat_request.h"
#include "broker/coordinator/consumer/regex_subscriptions.h"
#include "broker/coordinator/state/growth_announcements.h"

namespace dohle::coordinator {

class ConsumerHeartbeats {
 public:
  using Request = kafka::ConsumerGroupHeartbeatRequest;

  // All arguments must outlive this object.
  ConsumerHeartbeats(ShardCore& core, ConsumerMembership& membership, GrowthAnnouncements& growth)
      : core_(core), membership_(membership), growth_(growth) {}

  // Handles a request that has passed ValidateConsumerHeartbeat(). Returns a job if the member's regular
  // expression must be matched against the topics.
  std::optional<RegexJob> Heartbeat(const Call& call, const Request& request);

 private:
  // These methods respond to the request. Those with a result return the member, or null after an error.
  const ConsumerMember* Join(const Call& call, const Request& request);
  const ConsumerMember* JoinNewGroup(const Call& call, const Request& request, std::string_view member_id);
  const ConsumerMember* JoinExistingGroup(const Call& call, const Request& request, ConsumerGroup& group,
                                          std::string_view member_id);
  const ConsumerMember* ServeMember(const Call& call, const Request& request, ConsumerGroup& group,
                                    const ConsumerMember& member);
  void Leave(const Call& call, const Request& request, ConsumerGroup& group, const ConsumerMember& member);
  const ConsumerMember* Refuse(const Call& call, const MemberError& error);

  // Reconciles a member that has joined, and responds with its assignment.
  const ConsumerMember* CompleteJoin(const Call& call, ConsumerGroupWriter& writer,
                                     const MemberUpdate& update);
  // Renews the member's session, and responds once the state that the response reports is committed. The
  // response contains `assignment` unless that is null.
  void Accept(const Call& call, ConsumerGroup& group, const ConsumerMember& member,
              const OwnedPartitions* assignment);

  ShardCore& core_;
  ConsumerMembership& membership_;
  GrowthAnnouncements& growth_;
};

}  // namespace dohle::coordinator
