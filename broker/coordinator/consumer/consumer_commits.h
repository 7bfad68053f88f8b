// Decides whether a client may commit or fetch the offsets of a consumer group (KIP-848, KIP-1251). The functions
// are pure, and return kNone or the error for all partitions of the request.
#pragma once

#include "broker/coordinator/state/consumer_group.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_fetch_request.h"

namespace dohle::coordinator {

// A member may commit with an older epoch if it has owned every partition of the request since that epoch. The
// topics of `request` must have their IDs. `version` is ignored for a transactional commit.
ErrorCode ValidateConsumerCommit(const ConsumerGroup& group, const kafka::OffsetCommitRequest& request,
                                 int16_t version, bool transactional);

// A request that names a member needs that member's current epoch. Tools name no member.
ErrorCode ValidateConsumerFetch(const ConsumerGroup& group,
                                const kafka::OffsetFetchRequest::OffsetFetchRequestGroup& request);

}  // namespace dohle::coordinator
