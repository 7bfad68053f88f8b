// MixedMembership serves JoinGroup, SyncGroup, Heartbeat and LeaveGroup for consumer groups, so that applications
// can change their protocol one instance at a time (KIP-848).
//
// A classic member's generation is its member epoch. The coordinator computes the assignment, so there is no leader
// and no request waits for other members. A member changes only in its own JoinGroup, and its heartbeat reports
// REBALANCE_IN_PROGRESS when it needs one. It must then join, and afterwards sync, within its rebalance timeout.
//
// The class is part of a shard's state machine: it acts on a ShardCore, performs no I/O and is not thread-safe.
#pragma once

#include "broker/coordinator/consumer/consumer_membership.h"
#include "lib/kafka/messages/heartbeat_request.h"
#include "lib/kafka/messages/join_group_request.h"
#include "lib/kafka/messages/leave_group_request.h"
#include "lib/kafka/messages/sync_group_request.h"

namespace dohle::coordinator {

class MixedMembership {
 public:
  // All arguments must outlive this object.
  MixedMembership(ShardCore& core, ConsumerMembership& consumers) : core_(core), consumers_(consumers) {}

  // Join() and Leave() may replace `group` with a classic group.
  // Join() is only for a group that has members.
  void Join(const Call& call, const kafka::JoinGroupRequest& request, ConsumerGroup& group);
  void Sync(const Call& call, const kafka::SyncGroupRequest& request, ConsumerGroup& group);
  void Heartbeat(const Call& call, const kafka::HeartbeatRequest& request, ConsumerGroup& group);
  // Also removes members that use the consumer protocol, because administrators remove members with this request.
  void Leave(const Call& call, const kafka::LeaveGroupRequest& request, ConsumerGroup& group);

 private:
  // Responds to the join of `member`, after it has converted the group if the join has made that possible.
  void CompleteJoin(const Call& call, ConsumerGroup& group, const ConsumerMember& member,
                    bool has_replaced_consumer);
  // Starts the time in which `member` must join again, unless it is running already.
  void AwaitRejoin(ConsumerGroup& group, const ConsumerMember& member);

  ShardCore& core_;
  ConsumerMembership& consumers_;
};

}  // namespace dohle::coordinator
