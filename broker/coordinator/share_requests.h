// ShareRequests serves those requests of share groups (KIP-932) that need the share coordinators. It resolves and
// authorizes topics, lets the group's shard plan the change, calls the persister, and reports the result to the shard.
// share/share_states.h has the part that runs in the shard.
//
// The rules of GroupCoordinator for threads, lifetimes and errors apply here too. The caller must check that
// share.version enables the protocol, and must authorize access to the group.
#pragma once

#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/coordinator/state/offset_import.h"
#include "broker/coordinator/state/request_origin.h"
#include "lib/base/ids.h"
#include "lib/kafka/messages/declarations.h"

namespace dohle::share {
class SharePersister;
}  // namespace dohle::share

namespace dohle::coordinator {

class GroupShard;
class TopicLookup;
template <typename Shard>
class ShardSet;

// Returns the high watermark of each of the distinct partitions, or nullopt if its leader cannot be asked.
using EndOffsetReader =
    std::function<env::Task<std::vector<std::optional<int64_t>>>(std::vector<TopicPartition>)>;

class ShareRequests {
 public:
  // All arguments must outlive this object. The initialisation that a heartbeat starts runs in the background, so
  // `persister` must remain valid until the executors have stopped. If it is null, no state can be changed or read.
  ShareRequests(const ShardSet<GroupShard>& shards, const TopicLookup& topics,
                share::SharePersister* persister, const ImportGate& gate)
      : shards_(shards), topics_(topics), persister_(persister), gate_(gate) {}

  // The caller must check that the client may describe the topics that it names.
  env::Task<kafka::ShareGroupHeartbeatResponse> Heartbeat(
      RequestOrigin origin, const kafka::ShareGroupHeartbeatRequest& request) const;
  // Returns the start offsets, and also the lag unless `end_offsets` is empty (KIP-1226). An unknown lag is -1. As in
  // Apache Kafka, a state that cannot be read has the start offset -1 and no error. A group that `may_describe_group`
  // rejects gets GROUP_AUTHORIZATION_FAILED.
  env::Task<kafka::DescribeShareGroupOffsetsResponse> DescribeOffsets(
      const kafka::DescribeShareGroupOffsetsRequest& request, TopicFilter may_describe_group,
      TopicFilter may_describe, EndOffsetReader end_offsets, ResponseGate may_hold = nullptr) const;
  // Replaces states of a group without members. If one partition of a topic fails, all of them report the error.
  env::Task<kafka::AlterShareGroupOffsetsResponse> AlterOffsets(
      RequestOrigin origin, const kafka::AlterShareGroupOffsetsRequest& request, TopicFilter may_read) const;
  env::Task<kafka::DeleteShareGroupOffsetsResponse> DeleteOffsets(
      const kafka::DeleteShareGroupOffsetsRequest& request, TopicFilter may_read) const;
  // Deletes all states of a share group without members, which must precede the deletion of the group.
  env::Task<kafka::ErrorCode> DeleteAllOffsets(std::string_view group_id) const;

  // Stores archived start offsets, even if their group has members. An offset may be -1. Returns kNone when all states
  // are replicated, and otherwise the first error. It writes nothing and returns UNKNOWN_TOPIC_ID unless the topics are
  // being restored, and GROUP_ID_NOT_FOUND if the group is of another kind.
  env::Task<kafka::ErrorCode> Import(const kafka::AlterShareGroupOffsetsRequest& request) const;
  // Imports the start offsets of a mirror, unless the group has begun to consume it here. A partition for which the
  // source has no start offset begins at 0, so that no record is skipped. `source` must outlive the task.
  env::Task<ImportResult> Import(const MirrorOffsets& source) const;
  // Handles a mirror for which the source has no state. It removes the imported one unless the group has members, and
  // then the group if it has no other topic.
  env::Task<ImportResult> RemoveImport(const MirrorOffsets& source) const;

 private:
  env::Task<kafka::AlterShareGroupOffsetsResponse> Alter(RequestOrigin origin,
                                                         const kafka::AlterShareGroupOffsetsRequest& request,
                                                         TopicFilter may_read, bool from_restore) const;

  const ShardSet<GroupShard>& shards_;
  const TopicLookup& topics_;
  share::SharePersister* const persister_;
  const ImportGate& gate_;
};

}  // namespace dohle::coordinator
