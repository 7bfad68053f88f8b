// Pure functions that convert between TxnOffsetCommit and OffsetCommit, so that the same code serves both.
#pragma once

#include <utility>

#include "broker/coordinator/state/responses.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/txn_offset_commit_request.h"
#include "lib/kafka/messages/txn_offset_commit_response.h"

namespace dohle::coordinator {

// The result borrows from `request`.
inline kafka::OffsetCommitRequest ToOffsetCommit(const kafka::TxnOffsetCommitRequest& request) {
  kafka::OffsetCommitRequest commit;
  commit.group_id = request.group_id;
  commit.generation_id_or_member_epoch = request.generation_id_or_member_epoch;
  commit.member_id = request.member_id;
  commit.group_instance_id = request.group_instance_id;
  for (const auto& topic : request.topics) {
    auto& converted = commit.topics.emplace_back();
    converted.name = topic.name;
    converted.topic_id = topic.topic_id;
    for (const auto& partition : topic.partitions) {
      converted.partitions.push_back({partition.partition_index, partition.committed_offset,
                                      partition.committed_leader_epoch, partition.committed_metadata});
    }
  }
  return commit;
}

inline kafka::TxnOffsetCommitResponse ToTxnOffsetCommit(kafka::OffsetCommitResponse response,
                                                        int16_t version) {
  // Older clients treat COORDINATOR_LOAD_IN_PROGRESS as fatal (KAFKA-7296).
  constexpr int16_t kFirstVersionWithLoadInProgress = 2;
  kafka::TxnOffsetCommitResponse converted;
  for (auto& topic : response.topics) {
    auto& result = converted.topics.emplace_back();
    result.name = std::move(topic.name);
    result.topic_id = topic.topic_id;
    for (auto& partition : topic.partitions) {
      if (version < kFirstVersionWithLoadInProgress &&
          partition.error_code == Code(ErrorCode::kCoordinatorLoadInProgress))
        partition.error_code = Code(ErrorCode::kCoordinatorNotAvailable);
      result.partitions.push_back({partition.partition_index, partition.error_code});
    }
  }
  return converted;
}

}  // namespace dohle::coordinator
