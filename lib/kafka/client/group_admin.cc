#include "lib/kafka/client/group_admin.h"

#include <algorithm>
#include <map>

#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/member_topics.h"
#include "lib/kafka/client/serving_brokers.h"
#include "lib/kafka/messages/consumer_group_describe_request.h"
#include "lib/kafka/messages/consumer_group_describe_response.h"
#include "lib/kafka/messages/describe_groups_request.h"
#include "lib/kafka/messages/describe_groups_response.h"
#include "lib/kafka/messages/list_groups_request.h"
#include "lib/kafka/messages/list_groups_response.h"
#include "lib/kafka/messages/offset_fetch_request.h"
#include "lib/kafka/messages/offset_fetch_response.h"

namespace dohle::kafka::client {
namespace {

constexpr size_t kMaxGroupsPerRequest = 200;
constexpr VersionRange kOffsetFetchVersions{8, 9};  // These versions take several groups and topic names.

bool IsAboutCoordinator(const Status& status) {
  const std::optional<ErrorCode> error = KafkaError(status);
  return !error || *error == ErrorCode::kNotCoordinator || *error == ErrorCode::kCoordinatorNotAvailable;
}

// The groups for one request to a coordinator, as indexes into the caller's list.
struct GroupBatch {
  NodeId coordinator;
  std::vector<size_t> indexes;
};

std::vector<GroupBatch> BatchByCoordinator(const std::vector<StatusOr<NodeId>>& coordinators) {
  std::map<NodeId, std::vector<size_t>> by_node;
  for (size_t i = 0; i < coordinators.size(); ++i) {
    if (coordinators[i].ok()) by_node[*coordinators[i]].push_back(i);
  }
  std::vector<GroupBatch> batches;
  for (const auto& [node, indexes] : by_node) {
    for (const Slice slice : SplitByCount(indexes.size(), kMaxGroupsPerRequest)) {
      batches.push_back({node,
                         {indexes.begin() + static_cast<ptrdiff_t>(slice.begin),
                          indexes.begin() + static_cast<ptrdiff_t>(slice.end)}});
    }
  }
  return batches;
}

// Moves the results of a batch from `found` to `results`, or stores the request's error. Evicts the cached
// coordinator of a group if the error suggests that the coordinator has moved.
template <typename Result>
void StoreResults(ClusterClient& client, const std::vector<std::string>& groups, const GroupBatch& batch,
                  const Status& request, StringMap<Result>& found, std::vector<Result>& results) {
  for (const size_t index : batch.indexes) {
    const auto it = found.find(std::string_view(groups[index]));
    if (it != found.end()) {
      results[index] = std::move(it->second);
    } else if (!request.ok()) {
      results[index] = request;
    }
    if (!results[index].ok() && IsAboutCoordinator(results[index].status())) {
      client.ForgetCoordinator(groups[index]);
    }
  }
}

// Returns the error that each group keeps unless a response includes it.
template <typename Result>
std::vector<Result> InitialResults(const std::vector<StatusOr<NodeId>>& coordinators) {
  std::vector<Result> results;
  for (const StatusOr<NodeId>& coordinator : coordinators) {
    results.push_back(coordinator.ok()
                          ? MakeStatus(StatusCode::kUnavailable, "the response does not include the group")
                          : coordinator.status());
  }
  return results;
}

}  // namespace

env::Task<GroupListings> GroupAdmin::ListGroups() {
  GroupListings listings;
  StatusOr<ClusterView> view = co_await ServingBrokers(client_);
  if (!view.ok()) {
    listings.status = view.status();
    co_return listings;
  }
  for (const BrokerAddress& broker : view->brokers) {
    ListGroupsRequest request;
    auto response = co_await client_.Call<ListGroupsResponse>(Route::Broker(broker.id), std::move(request),
                                                              ListGroupsRequest::kVersions);
    const Status status = response.ok() ? StatusFromKafka(response->message.error_code) : response.status();
    if (!status.ok()) {
      listings.status.Update(status);
      continue;
    }
    for (const auto& group : response->message.groups) {
      listings.groups.push_back({std::string(group.group_id), std::string(group.protocol_type),
                                 std::string(group.group_state), std::string(group.group_type), broker.id});
    }
  }
  co_return listings;
}

env::Task<std::vector<StatusOr<GroupDescription>>> GroupAdmin::DescribeGroups(
    std::vector<std::string> groups) {
  using Result = StatusOr<GroupDescription>;
  const std::vector<StatusOr<NodeId>> coordinators = co_await client_.FindCoordinators(groups);
  auto results = InitialResults<Result>(coordinators);
  for (const GroupBatch& batch : BatchByCoordinator(coordinators)) {
    DescribeGroupsRequest request;
    for (const size_t index : batch.indexes) request.groups.emplace_back(groups[index]);
    auto response = co_await client_.Call<DescribeGroupsResponse>(
        Route::Broker(batch.coordinator), std::move(request), DescribeGroupsRequest::kVersions);
    StringMap<Result> found;
    if (response.ok()) {
      for (const auto& group : response->message.groups) {
        const Status status = StatusFromKafka(group.error_code, View(group.error_message));
        GroupDescription description{std::string(group.group_id), std::string(group.group_state),
                                     static_cast<int>(group.members.size())};
        if (group.protocol_type.view() == "consumer") {
          for (const auto& member : group.members) {
            AddMemberTopics(member.member_metadata.view(), member.member_assignment.view(),
                            &description.topics);
            description.idle_members +=
                description.state == "Stable" && IsEmptyAssignment(member.member_assignment.view());
          }
        }
        found.emplace(std::string(group.group_id), status.ok() ? Result(std::move(description)) : status);
      }
    }
    StoreResults(client_, groups, batch, response.status(), found, results);
  }
  co_return results;
}

env::Task<std::vector<StatusOr<GroupDescription>>> GroupAdmin::DescribeConsumerGroups(
    std::vector<std::string> groups) {
  using Result = StatusOr<GroupDescription>;
  const std::vector<StatusOr<NodeId>> coordinators = co_await client_.FindCoordinators(groups);
  auto results = InitialResults<Result>(coordinators);
  for (const GroupBatch& batch : BatchByCoordinator(coordinators)) {
    ConsumerGroupDescribeRequest request;
    for (const size_t index : batch.indexes) request.group_ids.emplace_back(groups[index]);
    auto response = co_await client_.Call<ConsumerGroupDescribeResponse>(
        Route::Broker(batch.coordinator), std::move(request), ConsumerGroupDescribeRequest::kVersions);
    StringMap<Result> found;
    if (response.ok()) {
      for (const auto& group : response->message.groups) {
        const Status status = StatusFromKafka(group.error_code);
        GroupDescription description{std::string(group.group_id), std::string(group.group_state),
                                     static_cast<int>(group.members.size())};
        for (const auto& member : group.members) {
          for (const Text& topic : member.subscribed_topic_names) description.topics.emplace(topic.view());
          // The target also reveals the topics of a regular expression that are not assigned yet.
          bool idle = true;
          for (const auto* assignment : {&member.assignment, &member.target_assignment}) {
            for (const auto& assigned : assignment->topic_partitions) {
              description.topics.emplace(assigned.topic_name.view());
              idle = idle && assigned.partitions.empty();
            }
          }
          description.idle_members += idle;
        }
        found.emplace(std::string(group.group_id), status.ok() ? Result(std::move(description)) : status);
      }
    }
    StoreResults(client_, groups, batch, response.status(), found, results);
  }
  co_return results;
}

env::Task<std::vector<StatusOr<std::vector<CommittedOffset>>>> GroupAdmin::FetchOffsets(
    std::vector<std::string> groups) {
  using Result = StatusOr<std::vector<CommittedOffset>>;
  const std::vector<StatusOr<NodeId>> coordinators = co_await client_.FindCoordinators(groups);
  auto results = InitialResults<Result>(coordinators);
  for (const GroupBatch& batch : BatchByCoordinator(coordinators)) {
    OffsetFetchRequest request;
    for (const size_t index : batch.indexes) {
      auto& group = request.groups.emplace_back();
      group.group_id = groups[index];
      group.topics.reset();  // Null requests all topics.
    }
    auto response = co_await client_.Call<OffsetFetchResponse>(Route::Broker(batch.coordinator),
                                                               std::move(request), kOffsetFetchVersions);
    StringMap<Result> found;
    if (response.ok()) {
      for (const auto& group : response->message.groups) {
        const Status status = StatusFromKafka(group.error_code);
        std::vector<CommittedOffset> offsets;
        for (const auto& topic : group.topics) {
          for (const auto& partition : topic.partitions) {
            if (partition.error_code != 0 || partition.committed_offset < 0) continue;
            offsets.push_back(
                {std::string(topic.name), partition.partition_index, partition.committed_offset});
          }
        }
        found.emplace(std::string(group.group_id), status.ok() ? Result(std::move(offsets)) : status);
      }
    }
    StoreResults(client_, groups, batch, response.status(), found, results);
  }
  co_return results;
}

}  // namespace dohle::kafka::client
