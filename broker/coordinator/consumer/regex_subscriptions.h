// Resolves the regular expressions that members subscribe with (KIP-848). Matching all topics takes too long for
// a shard's lane, so it has three steps: a heartbeat claims a job in the lane, the request's task runs the job
// outside the lane, and the shard then stores the result.
//
// A member's heartbeat resolves only that member's expression, with the permissions of that member's principal.
// As in Kafka, the result applies to all members that have the same expression.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/coordinator/consumer/consumer_membership.h"
#include "broker/coordinator/state/request_origin.h"
#include "lib/env/task.h"

namespace dohle::coordinator {

struct RegexJob {
  std::string group_id;
  std::string regex;
  uint64_t metadata_version = 0;
  std::shared_ptr<const TopicSnapshot> topics;
  std::vector<std::string> matches;  // RunRegexJob() fills this in, in ascending order.
};

// Returns a job if the expression of `member` is unresolved or its result may be outdated, unless a job for it is
// in progress. Call it in the lane.
std::optional<RegexJob> ClaimRegexJob(const ShardCore& core, const ConsumerMembership& membership,
                                      ConsumerGroup& group, const ConsumerMember& member);

// Finds the topics whose whole name matches and that `may_describe` accepts. The task regularly yields its
// executor. Both arguments must outlive it.
env::Task<void> RunRegexJob(RegexJob* job, const TopicFilter* may_describe);

// Stores the result and raises the group epoch if the topics have changed. The memory is charged to `address`.
// Does nothing if no member uses the expression any more. Returns whether the topics have changed. Call it in the lane.
bool FinishRegexJob(ShardCore& core, ConsumerMembership& membership, RegexJob job, std::string_view address);

}  // namespace dohle::coordinator
