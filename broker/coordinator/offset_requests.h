// Serves OffsetCommit, TxnOffsetCommit, OffsetFetch and OffsetDelete outside of the shards. The functions convert between the
// API versions, resolve and authorize topics, send the rest of the request to the group's shard, and merge
// the results. group_offsets.h has the part that runs in the shard.
//
// The arguments have the same meaning as for the methods of GroupCoordinator, and references must outlive the
// task.
#pragma once

#include "broker/coordinator/group_shard.h"
#include "broker/coordinator/runtime/shard_set.h"
#include "broker/coordinator/state/request_origin.h"
#include "lib/kafka/messages/txn_offset_commit_request.h"
#include "lib/kafka/messages/txn_offset_commit_response.h"

namespace dohle::coordinator {

using GroupDriver = ShardDriver<GroupShard>;
using GroupShards = ShardSet<GroupShard>;

// Returns the response in `outcome`. If the operation failed, returns `otherwise` with the error filled in.
template <typename R>
R Unwrap(GroupDriver::OperationResult outcome, R otherwise = R()) {
  if (outcome.error != ErrorCode::kNone) {
    Response failed = std::move(otherwise);
    MakeError(failed, outcome.error);
    return std::get<R>(std::move(failed));
  }
  return std::get<R>(*std::move(outcome.response));
}

env::Task<kafka::OffsetCommitResponse> ServeOffsetCommit(const GroupShards& shards, const TopicLookup& topics,
                                                         const kafka::OffsetCommitRequest& request,
                                                         int16_t version, TopicFilter may_read,
                                                         RequestOrigin origin);
env::Task<kafka::TxnOffsetCommitResponse> ServeTxnOffsetCommit(const GroupShards& shards,
                                                               const TopicLookup& topics,
                                                               const kafka::TxnOffsetCommitRequest& request,
                                                               int16_t version, TopicFilter may_read,
                                                               TransactionCheck check, RequestOrigin origin);
env::Task<kafka::OffsetFetchResponse> ServeOffsetFetch(const GroupShards& shards, const TopicLookup& topics,
                                                       const kafka::OffsetFetchRequest& request,
                                                       int16_t version, TopicFilter may_describe_group,
                                                       TopicFilter may_describe, ResponseGate may_hold);
env::Task<kafka::OffsetDeleteResponse> ServeOffsetDelete(const GroupShards& shards, const TopicLookup& topics,
                                                         const kafka::OffsetDeleteRequest& request,
                                                         TopicFilter may_read);

}  // namespace dohle::coordinator
