// GroupAdmin lists and describes groups of every type, and reads their offsets.
//
// admin.h describes the results, the errors and the threading of all admin operations.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/kafka/client/cluster_client.h"

namespace dohle::kafka::client {

struct GroupListing {
  std::string id;
  std::string protocol_type;  // For example, "consumer". Empty for a group that only commits offsets.
  std::string state;          // For example, "Stable" or "Empty". Not reported before Kafka 2.6.
  std::string type;           // For example, "Classic" or "Consumer". Not reported before Kafka 3.8.
  NodeId coordinator = kNoNode;
};
struct GroupListings {
  std::vector<GroupListing> groups;
  Status status;  // The first error. The groups of brokers that failed are missing from `groups`.
};
struct GroupMember {
  std::string id;
  std::optional<std::string> instance_id;
  std::string client_id;
  std::string host;
  std::string protocol;  // It names a kind of group, or is empty if the broker does not report it.
  int32_t epoch = -1;    // Classic groups have no epochs and no target assignments.
  std::set<TopicPartition> assignment;
  std::optional<std::set<TopicPartition>> target_assignment;
};

struct GroupDescription {
  std::string id;
  std::string state;
  int members = 0;
  // The topics to which a member is subscribed or assigned. A classic group reports none while it rebalances.
  std::set<std::string, std::less<>> topics = {};
  // The members that have no partition and wait for none. A classic group reports 0 while it rebalances.
  int idle_members = 0;
  // Only DescribeMembers() sets the following fields.
  std::string assignor = {};
  int32_t target_epoch = -1;
  std::vector<GroupMember> member_details = {};
};

struct CommittedOffset {
  std::string topic;
  int32_t partition = 0;
  int64_t offset = 0;
  std::string metadata = {};
  Status status = {};  // The error of the partition. Only FetchStableOffsets() returns such entries.
};

// The progress of a share group in one partition (KIP-932).
struct ShareOffset {
  std::string topic;
  int32_t partition = 0;
  Status status = {};  // The error if the state of this partition cannot be read.
  // All earlier records are finished. It is empty while the group has no position in the partition.
  std::optional<int64_t> start_offset = {};
  // The number of records that are not finished. It is not reported before Kafka 4.2.
  std::optional<int64_t> lag = {};
};

class GroupAdmin {
 public:
  // `client` must outlive this object, and this object must outlive all calls in progress.
  explicit GroupAdmin(ClusterClient& client) : client_(client) {}

  // Refreshes the list of brokers, and returns the groups of all of them.
  env::Task<GroupListings> ListGroups();
  // Describes classic groups. From Kafka 4.0 on, other groups and unknown groups are kNotFound. Earlier
  // versions describe an unknown group successfully, with the state "Dead".
  env::Task<std::vector<StatusOr<GroupDescription>>> DescribeGroups(std::vector<std::string> groups);
  // Describes groups that use the consumer rebalance protocol of KIP-848. Other groups are kNotFound.
  env::Task<std::vector<StatusOr<GroupDescription>>> DescribeConsumerGroups(std::vector<std::string> groups);
  // Describes each group with the API for its type. Only GroupListing::id and GroupListing::type are used.
  env::Task<std::vector<StatusOr<GroupDescription>>> DescribeListedGroups(std::vector<GroupListing> groups);
  // Describes one group with all its members. Returns kNotFound unless it has `type`, such as "consumer", except
  // that Kafka before 4.0 describes an unknown classic group as "Dead".
  env::Task<StatusOr<GroupDescription>> DescribeMembers(std::string group, std::string type);
  // Returns the progress of each share group in all of its partitions. A group that does not exist has none.
  env::Task<std::vector<StatusOr<std::vector<ShareOffset>>>> FetchShareOffsets(
      std::vector<std::string> groups);
  // Returns all committed offsets of each group. Partitions for which the broker reports an error are
  // omitted.
  env::Task<std::vector<StatusOr<std::vector<CommittedOffset>>>> FetchOffsets(
      std::vector<std::string> groups);
  // Works like FetchOffsets(), but includes the partitions with an error. From Kafka 2.5 on, a partition that has an
  // offset in an open transaction gets UNSTABLE_OFFSET_COMMIT (KIP-447).
  env::Task<std::vector<StatusOr<std::vector<CommittedOffset>>>> FetchStableOffsets(
      std::vector<std::string> groups);

 private:
  ClusterClient& client_;
};

}  // namespace dohle::kafka::client
