// A pending deletion is a Kafka topic whose Topic was deleted. It is removed when its grace period ends.
// This file has the record and the rules about it. All functions are pure.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "operator/reconcile/controllers/topic/topic_resource.h"

namespace dohle::reconcile {

struct PendingDeletion {
  // The parts of the deleted Topic that are still needed: its name, its cluster, its credentials and its ids.
  // The operator deletes the Kafka topic only through that address and with those credentials, so it cannot
  // delete anything that the Topic could not have deleted.
  TopicResource topic;
  int64_t delete_after_ms = 0;  // The Unix time at which the grace period ends.

  const std::string& topic_id() const { return topic.status.topic_id; }
  const std::string& ns() const { return topic.meta.name.ns; }
};
using PendingDeletionRef = std::shared_ptr<const PendingDeletion>;

// Convert a record to JSON and back. The JSON omits the fields of the Topic that a deletion does not need.
// Decoding returns kInvalidArgument if the address, the topic id or the time is missing or malformed.
std::string EncodePendingDeletion(const PendingDeletion& deletion);
StatusOr<PendingDeletion> DecodePendingDeletion(std::string_view text);

// Returns true if `topic` may cancel the pending deletion of `deleted` and take over its Kafka topic. Both
// must refer to the same Kafka topic. Topics in the namespace of `deleted` or of the Cluster may do so, but
// those of other tenants may not.
bool MayCancel(const TopicResource& topic, const TopicResource& deleted);

// Returns true if `topic` has cancelled `deletion` or may still do so, for example because it has not been
// reconciled yet. The Kafka topic must not be deleted then.
bool MayHaveReturned(const TopicResource& topic, const PendingDeletion& deletion);

}  // namespace dohle::reconcile
