// ConsumerHeartbeats serves ConsumerGroupHeartbeat (KIP-848). The errors and their messages match those of
// Kafka's GroupMetadataManager.
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not thread-safe.
#pragma once

#include <optional>

#include "broker/coordinator/consumer/consumer_membership.h"
#include "broker/coordinator/consumer/regex_subscriptions.h"
#include "broker/coordinator/growth_announcements.h"
#include "lib/kafka/messages/consumer_group_heartbeat_request.h"

namespace dohle::coordinator {

// Returns the error for a request that is invalid whatever the state of its group is. The function is pure. It may
// compile a regular expression, so it should be called outside the shard's lane.
std::optional<ConsumerError> ValidateConsumerHeartbeat(const kafka::ConsumerGroupHeartbeatRequest& request,
                                                       int16_t version, const GroupConfig& config);

kafka::ConsumerGroupHeartbeatResponse ConsumerHeartbeatError(const ConsumerError& error);

class ConsumerHeartbeats {
 public:
  // All arguments must outlive this object.
  ConsumerHeartbeats(ShardCore& core, ConsumerMembership& membership, GrowthAnnouncements& growth)
      : core_(core), membership_(membership), growth_(growth) {}

  // Handles a request that has passed ValidateConsumerHeartbeat(). Returns a job if the member's regular
  // expression must be matched against the topics.
  std::optional<RegexJob> Heartbeat(const Call& call, const kafka::ConsumerGroupHeartbeatRequest& request);

 private:
  using Request = kafka::ConsumerGroupHeartbeatRequest;

  // Returns the consumer group for a join, which it creates or converts if necessary. The records that must
  // precede those of the member are added to `records`. Returns null after it has responded with an error.
  Group* GroupForJoin(const Call& call, const Request& request, std::vector<Record>& records);
  // Adds or updates the member and responds. `existing` is null for a new member. Returns the member, or null
  // after an error.
  const ConsumerMember* Serve(const Call& call, const Request& request, ConsumerGroupWriter& writer,
                              const ConsumerMember* existing);
  void Leave(const Call& call, const Request& request);
  void Refuse(const Call& call, const ConsumerError& error);

  ShardCore& core_;
  ConsumerMembership& membership_;
  GrowthAnnouncements& growth_;
};

}  // namespace dohle::coordinator
