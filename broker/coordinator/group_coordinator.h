// The group coordinator of a broker: drives the shards (group_shard.h) of those partitions of
// __consumer_offsets that the broker leads. Answers as Apache Kafka 4.3.1's GroupCoordinatorService does for
// the classic protocol.
//
// Each shard lives in a lane. Requests of all shards run concurrently; a member that waits for others
// (JoinGroup, SyncGroup) waits outside of the lane. Appends of one shard follow each other: what is decided
// while one is under way goes into the next batch.
//
// Any thread, on an executor; never from inside a lane. Requests (and the buffers that they borrow from) must
// live until their task returns; responses own what they carry. Whatever happens, a response is returned:
// errors are in it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/group_config.h"
#include "lib/base/ids.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/clock.h"
#include "lib/env/executor.h"
#include "lib/env/random.h"
#include "lib/env/task.h"

namespace dohle::kafka {
struct DeleteGroupsResponse;
struct DescribeGroupsResponse;
struct HeartbeatRequest;
struct HeartbeatResponse;
struct JoinGroupRequest;
struct JoinGroupResponse;
struct LeaveGroupRequest;
struct LeaveGroupResponse;
struct ListGroupsRequest;
struct ListGroupsResponse;
struct OffsetCommitRequest;
struct OffsetCommitResponse;
struct OffsetDeleteRequest;
struct OffsetDeleteResponse;
struct OffsetFetchRequest;
struct OffsetFetchResponse;
struct SyncGroupRequest;
struct SyncGroupResponse;
}  // namespace dohle::kafka

namespace dohle::coordinator {

class GroupBudget;
class PartitionLog;
class ShardDriver;
class TopicLookup;
struct DeletedTopic;
struct GroupView;

struct RequestOrigin {
  std::string_view client_id;    // empty if the request has none
  std::string_view client_host;  // "/127.0.0.1": the address as Java prints it
};

// A snapshot of the coordinator's counters for metrics.
struct CoordinatorStats {
  size_t memory_bytes = 0;  // The memory that all groups have reserved.
  size_t memory_limit_bytes = 0;
  uint64_t memory_refusals = 0;     // The number of additions that a memory limit has refused.
  uint64_t unreadable_records = 0;  // The number of records that were skipped while shards were loaded.
};

// Whether topics may be read (or described) by whoever asks. Empty: all of them.
using TopicFilter = std::function<bool(std::string_view topic)>;

// Decides whether a partly built response may stay in memory. The coordinator calls the function on the
// caller's executor before it pauses, and passes the estimated memory of the response so far. If the result
// is false, the coordinator returns an empty response that must not be sent. An empty function allows any
// size.
using ResponseGate = std::function<bool(size_t response_bytes)>;

class GroupCoordinator {
 public:
  struct Parts {
    env::Clock& clock;
    env::Random& random;
    env::BlockingPool& blocking_pool;  // where partitions are replayed
    PartitionLog& log;
    const TopicLookup& topics;
    std::vector<env::Executor*> executors;  // timers of shard i run on executors[i % size]; at least one
  };
  GroupCoordinator(const GroupConfig& config, Parts parts);
  // No task of it may be under way. Shards that are led are left as they are: resign first.
  ~GroupCoordinator();

  // __consumer_offsets is there and has so many partitions, however many the configuration asks for. None of
  // them may be led; from the thread that tells of leadership.
  void OnTopicFound(int32_t partitions);
  // Leadership, in the order of the metadata log. Return at once: loading goes on by itself, and until it is
  // done requests are answered with COORDINATOR_LOAD_IN_PROGRESS. Resigning answers all who wait with
  // NOT_COORDINATOR.
  void OnElected(PartitionIndex partition, LeaderEpoch leader_epoch);
  void OnResigned(PartitionIndex partition, LeaderEpoch leader_epoch);
  // Its topic is gone. Another one of that name begins at epoch 0 again.
  void OnDeleted(PartitionIndex partition);
  // Topics are gone from the metadata: their offsets go too.
  void OnTopicsDeleted(std::vector<DeletedTopic> topics);
  // A transaction's marker is committed in this partition of __consumer_offsets.
  env::Task<void> OnTransactionEnded(PartitionIndex partition, ProducerId producer, bool commit);

  // Which partition keeps a group: FindCoordinator answers with its leader.
  PartitionIndex PartitionFor(std::string_view group_id) const;

  // Authorisation of groups is the caller's; that of topics is asked for by `may_read`.
  //
  // JoinGroup and SyncGroup call `on_consumed`, if it is set, before they wait for other members. They do not
  // use `origin` and `request` afterwards, so the caller may free them.
  env::Task<kafka::JoinGroupResponse> JoinGroup(RequestOrigin origin, const kafka::JoinGroupRequest& request,
                                                int16_t version, std::function<void()> on_consumed = nullptr);
  env::Task<kafka::SyncGroupResponse> SyncGroup(const kafka::SyncGroupRequest& request, int16_t version,
                                                std::function<void()> on_consumed = nullptr,
                                                RequestOrigin origin = {});
  env::Task<kafka::HeartbeatResponse> Heartbeat(const kafka::HeartbeatRequest& request, int16_t version);
  env::Task<kafka::LeaveGroupResponse> LeaveGroup(const kafka::LeaveGroupRequest& request, int16_t version);
  env::Task<kafka::OffsetCommitResponse> OffsetCommit(const kafka::OffsetCommitRequest& request,
                                                      int16_t version, TopicFilter may_read,
                                                      RequestOrigin origin = {});
  // A group, topic or partition that the request repeats appears in the response only once.
  // `may_describe_group`: groups that it refuses are answered with GROUP_AUTHORIZATION_FAILED.
  env::Task<kafka::OffsetFetchResponse> OffsetFetch(const kafka::OffsetFetchRequest& request, int16_t version,
                                                    TopicFilter may_describe_group, TopicFilter may_describe,
                                                    ResponseGate may_hold = nullptr);
  env::Task<kafka::OffsetDeleteResponse> OffsetDelete(const kafka::OffsetDeleteRequest& request,
                                                      TopicFilter may_read);
  // Without authorized_operations, which the caller fills in. Answers in no order, and once for each distinct
  // group.
  env::Task<kafka::DescribeGroupsResponse> DescribeGroups(std::vector<std::string_view> group_ids,
                                                          int16_t version, ResponseGate may_hold = nullptr);
  env::Task<kafka::ListGroupsResponse> ListGroups(const kafka::ListGroupsRequest& request,
                                                  ResponseGate may_hold = nullptr);
  env::Task<kafka::DeleteGroupsResponse> DeleteGroups(std::vector<std::string_view> group_ids);

  // Calls `visitor` for every group of every loaded shard, including empty groups. The visitor runs in the
  // shard's lane and should only copy data. The task regularly leaves the lane and yields its executor.
  using GroupVisitor = std::function<void(PartitionIndex partition, const GroupView& group)>;
  env::Task<void> VisitGroups(GroupVisitor visitor);

  // Any thread may call this.
  CoordinatorStats Stats() const;

  int32_t partition_count() const { return static_cast<int32_t>(shards()->size()); }

 private:
  using Shards = std::vector<ShardDriver*>;  // by partition

  std::shared_ptr<const Shards> shards() const { return shards_.load(std::memory_order_acquire); }
  ShardDriver* Find(PartitionIndex partition) const;  // null: there is no such partition
  ShardDriver& ShardFor(std::string_view group_id) const;

  const GroupConfig config_;
  Parts parts_;
  const std::shared_ptr<GroupBudget> budget_;
  // All that there ever were: requests may be under way in one that isn't in `shards_` any more.
  std::vector<std::shared_ptr<ShardDriver>> drivers_;
  std::atomic<std::shared_ptr<const Shards>> shards_;
};

}  // namespace dohle::coordinator
