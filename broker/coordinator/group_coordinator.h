// GroupCoordinator serves the consumer groups of a broker. Each partition of __consumer_offsets that the
// broker leads is a shard (see group_shard.h). The responses match those of GroupCoordinatorService in Apache
// Kafka 4.4.0 for the classic protocol and the consumer protocol (KIP-848).
//
// Each shard has its own lane, so requests for different shards run concurrently. JoinGroup and SyncGroup
// wait for other members outside the lane. A shard has at most one append in progress, and the records that
// are produced in the meantime form the next batch.
//
// The methods may be called on any executor, but not from inside a lane. A request and the buffers that it
// refers to must outlive the returned task. Every request gets a response, which owns its data and reports
// any errors. The exception is a response that the argument `may_hold` has refused. That response is empty,
// has no error code and must not be sent (see ResponseGate).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/offset_requests.h"
#include "broker/coordinator/share_requests.h"
#include "broker/coordinator/state/group_config.h"
#include "lib/base/ids.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/random.h"
#include "lib/env/task.h"
#include "lib/kafka/messages/declarations.h"

namespace dohle::kafka {
struct TransactionMarker;
}  // namespace dohle::kafka

namespace dohle::coordinator {

class CommitGate;
enum class GroupType : uint8_t;
class ConsumerMetadata;
class GroupBudget;
class PartitionLog;
struct DeletedTopic;
struct GroupView;
struct MissingStreamsTopics;

// A snapshot of the coordinator's counters for metrics.
struct CoordinatorStats {
  size_t memory_bytes = 0;  // The memory that all groups have reserved.
  size_t memory_limit_bytes = 0;
  uint64_t memory_refusals = 0;     // The number of additions that a memory limit has refused.
  uint64_t unreadable_records = 0;  // The number of records that were skipped while shards were loaded.
};

class GroupCoordinator {
 public:
  // The dependencies of the coordinator, which must outlive it.
  struct Parts {
    env::Clock& clock;
    env::Random& random;
    env::BlockingPool& blocking_pool;  // The pool on which partitions are replayed.
    PartitionLog& log;
    const TopicLookup& topics;
    // The timers of shard i run on executors[i % executors.size()]. The list must not be empty.
    std::vector<env::Executor*> executors;
    const ConsumerMetadata* consumer_metadata = nullptr;  // If it is null, consumer groups see no topics.
    // If this is set, it is called in a shard's lane whenever a group has become stable after a rebalance. It
    // receives the time since the group was last stable or empty, and must be thread-safe.
    std::function<void(GroupType, absl::Duration)> on_rebalance = nullptr;
    std::shared_ptr<const CommitGate> gate = nullptr;  // If it is null, the coordinator is never paused.
    share::SharePersister* share_persister = nullptr;  // If it is null, share groups get no partitions.
    RestoreBarrier restore_barrier = nullptr;
  };
  GroupCoordinator(const GroupConfig& config, Parts parts);
  // No task of the coordinator may be in progress. The destructor does not answer waiting requests, so call
  // OnResigned() for all partitions first.
  ~GroupCoordinator();

  // Sets the number of shards to the actual partition count of __consumer_offsets, which overrides the
  // configured one. This broker must not lead any of the partitions yet. Call it on the thread that reports
  // leadership changes.
  void OnTopicFound(int32_t partitions);
  // These methods report leadership changes, and must be called in the order of the metadata log. They return
  // immediately. After OnElected(), the shard loads in the background, and requests get
  // COORDINATOR_LOAD_IN_PROGRESS until it is done. Heartbeats succeed during that time. OnResigned() fails
  // all waiting requests with NOT_COORDINATOR.
  void OnElected(PartitionIndex partition, LeaderEpoch leader_epoch);
  void OnResigned(PartitionIndex partition, LeaderEpoch leader_epoch);
  // Unloads the shard because __consumer_offsets was deleted. If the topic is recreated, its leader epochs
  // may start at 0 again.
  void OnDeleted(PartitionIndex partition);
  // Deletes the committed offsets of topics that were deleted. The work runs in the background.
  void OnTopicsDeleted(std::vector<DeletedTopic> topics);
  // Reports that partitions are being added to these topics. Classic groups rebalance, and the groups of a topic that
  // keeps the order of its keys get start offsets. The work runs in the background.
  void OnTopicsGrowing(const std::vector<std::string>& topics);
  // Appends `marker` to this partition of __consumer_offsets, and commits or discards the producer's pending
  // offsets. Returns kNone when the marker is replicated and has taken effect, and otherwise one of the errors of
  // WriteTxnMarkers. `marker` must outlive the task.
  env::Task<kafka::ErrorCode> WriteMarker(PartitionIndex partition, const kafka::TransactionMarker& marker);

  // Returns the partition of __consumer_offsets that stores `group_id`. FindCoordinator responds with the
  // leader of that partition.
  PartitionIndex PartitionFor(std::string_view group_id) const;

  // The caller must authorize access to the group.
  //
  // JoinGroup and SyncGroup call `on_consumed`, if it is set, before they wait for other members. They do not
  // use `origin` and `request` afterwards, so the caller may free them. `on_consumed` runs in the shard's
  // lane. It is not called if the request is rejected before it reaches the shard.
  env::Task<kafka::JoinGroupResponse> JoinGroup(RequestOrigin origin, const kafka::JoinGroupRequest& request,
                                                int16_t version, std::function<void()> on_consumed = nullptr);
  env::Task<kafka::SyncGroupResponse> SyncGroup(const kafka::SyncGroupRequest& request, int16_t version,
                                                std::function<void()> on_consumed = nullptr,
                                                RequestOrigin origin = {});
  env::Task<kafka::HeartbeatResponse> Heartbeat(const kafka::HeartbeatRequest& request, int16_t version);
  env::Task<kafka::LeaveGroupResponse> LeaveGroup(const kafka::LeaveGroupRequest& request, int16_t version);
  // The caller must check that the consumer protocol is enabled, and that the client may describe the topics that
  // it names. `may_describe` selects the topics that a regular expression may match. It is called outside the
  // lane, on the caller's executor, and only until the task has ended.
  env::Task<kafka::ConsumerGroupHeartbeatResponse> ConsumerGroupHeartbeat(
      RequestOrigin origin, const kafka::ConsumerGroupHeartbeatRequest& request, int16_t version,
      TopicFilter may_describe);
  // The caller must check that the streams protocol is enabled, and that the topics of the topology have valid names
  // and may be described. If the response has no error, the caller should create the topics in `missing`.
  env::Task<kafka::StreamsGroupHeartbeatResponse> StreamsGroupHeartbeat(
      RequestOrigin origin, const kafka::StreamsGroupHeartbeatRequest& request,
      MissingStreamsTopics* missing);
  // Serves the requests that commit, fetch and delete offsets.
  const OffsetRequests& offsets() const { return offsets_; }
  // Serves the heartbeats of share groups and the requests for their start offsets.
  const ShareRequests& share_requests() const { return share_requests_; }
  // Sets the function that delays the offsets of mirrors. Call it before any request arrives.
  void set_import_gate(ImportGate gate) { import_gate_ = std::move(gate); }
  // Describes each distinct group once, in no particular order. The caller must fill in
  // authorized_operations. Once the response has reached its size limit, the remaining groups get
  // COORDINATOR_LOAD_IN_PROGRESS, so that the client requests them again.
  env::Task<kafka::DescribeGroupsResponse> DescribeGroups(std::vector<std::string_view> group_ids,
                                                          int16_t version, ResponseGate may_hold = nullptr);
  // Works like DescribeGroups(). The caller must also check that the client may describe the assigned topics.
  env::Task<kafka::ConsumerGroupDescribeResponse> ConsumerGroupDescribe(
      std::vector<std::string_view> group_ids, ResponseGate may_hold = nullptr);
  // Works like DescribeGroups(). The caller must also check that the client may describe the topology's topics.
  env::Task<kafka::StreamsGroupDescribeResponse> StreamsGroupDescribe(std::vector<std::string_view> group_ids,
                                                                      ResponseGate may_hold = nullptr);
  env::Task<kafka::ShareGroupDescribeResponse> ShareGroupDescribe(std::vector<std::string_view> group_ids,
                                                                  ResponseGate may_hold = nullptr);
  env::Task<kafka::ListGroupsResponse> ListGroups(const kafka::ListGroupsRequest& request,
                                                  ResponseGate may_hold = nullptr,
                                                  LedPartitions leads = nullptr);
  // The states of a share group are deleted before the group.
  env::Task<kafka::DeleteGroupsResponse> DeleteGroups(std::vector<std::string_view> group_ids);

  // Calls `visitor` for every group of every loaded shard, including empty groups. The visitor runs in the
  // shard's lane and should only copy data. The task regularly leaves the lane and yields its executor. It adds
  // the shards that it has visited completely to `examined`, unless that is null.
  using GroupVisitor = std::function<void(PartitionIndex partition, const GroupView& group)>;
  env::Task<void> VisitGroups(GroupVisitor visitor, std::set<PartitionIndex>* examined = nullptr);

  // Any thread may call this.
  CoordinatorStats Stats() const;

  int32_t partition_count() const;

 private:
  const GroupConfig config_;
  const TopicLookup& topics_;
  const std::shared_ptr<GroupBudget> budget_;
  const std::unique_ptr<ShardSet<GroupShard>> shards_;
  ImportGate import_gate_;
  const OffsetRequests offsets_;
  const ShareRequests share_requests_;
};

}  // namespace dohle::coordinator
