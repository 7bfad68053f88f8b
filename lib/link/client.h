// Sends requests about the link through any broker to the active controller.
#pragma once

#include "lib/kafka/client/cluster_client.h"
#include "lib/link/messages.h"

namespace dohle::link {

// Runs on the executor of `cluster`, and returns the status after the operation. The errors include:
//   kUnavailable, kDeadlineExceeded  The controller is unreachable. Try again.
//   kUnimplemented                   The active controller is Apache Kafka, or too old.
//   kNotFound, kFailedPrecondition   A topic does not allow the operation. The message names it and the reason.
env::Task<StatusOr<LinkStatus>> Call(kafka::client::ClusterClient& cluster, Request request);

// Returns whether the topic is read-only because the link has not promoted it.
inline bool IsMirror(const TopicStatus& topic) {
  return topic.phase != Phase::kPromoted && topic.phase != Phase::kNotCopied;
}

}  // namespace dohle::link
