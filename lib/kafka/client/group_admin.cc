#include "lib/kafka/client/group_admin.h"

#include <map>
#include <type_traits>

#include "absl/strings/match.h"
#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/serving_brokers.h"
#include "lib/kafka/messages/consumer_group_describe_request.h"
#include "lib/kafka/messages/consumer_group_describe_response.h"
#include "lib/kafka/messages/consumer_protocol_assignment.h"
#include "lib/kafka/messages/describe_groups_request.h"
#include "lib/kafka/messages/describe_groups_response.h"
#include "lib/kafka/messages/describe_share_group_offsets_request.h"
#include "lib/kafka/messages/describe_share_group_offsets_response.h"
#include "lib/kafka/messages/list_groups_request.h"
#include "lib/kafka/messages/list_groups_response.h"
#include "lib/kafka/messages/offset_fetch_request.h"
#include "lib/kafka/messages/offset_fetch_response.h"
#include "lib/kafka/messages/share_group_describe_request.h"
#include "lib/kafka/messages/share_group_describe_response.h"
#include "lib/kafka/messages/streams_group_describe_request.h"
#include "lib/kafka/messages/streams_group_describe_response.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/subscribed_topics.h"

namespace dohle::kafka::client {
namespace {

constexpr size_t kMaxGroupsPerRequest = 200;
// A cluster can advertise any number of brokers, so the limit for one response does not bound a listing.
constexpr size_t kMaxListingBytes = size_t{128} << 20;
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

// AskCoordinators() needs an overload of AddGroup() and of ResultOfGroup() for each API.
void AddGroup(const std::string& id, DescribeGroupsRequest& request) { request.groups.emplace_back(id); }
template <typename DescribeRequest>
void AddGroup(const std::string& id, DescribeRequest& request) {
  request.group_ids.emplace_back(id);
}
void AddGroup(const std::string& id, DescribeShareGroupOffsetsRequest& request) {
  auto& group = request.groups.emplace_back();
  group.group_id = id;
  group.topics.reset();  // Null requests all topics.
}
void AddGroup(const std::string& id, OffsetFetchRequest& request) {
  auto& group = request.groups.emplace_back();
  group.group_id = id;
  group.topics.reset();  // Null requests all topics.
}

StatusOr<GroupDescription> ResultOfGroup(const DescribeGroupsResponse::DescribedGroup& group) {
  DOHLE_RETURN_IF_ERROR(StatusOfEntry(group));
  GroupDescription description{std::string(group.group_id), std::string(group.group_state),
                               static_cast<int>(group.members.size())};
  if (group.protocol_type.view() == "consumer") {
    for (const auto& member : group.members) {
      SubscriptionParser parser;
      parser.AddSubscription(member.member_metadata.view());
      parser.AddAssignment(member.member_assignment.view());
      for (const std::string_view topic : parser.TakeTopics()) description.topics.emplace(topic);
      description.idle_members +=
          description.state == "Stable" && IsEmptyAssignment(member.member_assignment.view());
    }
  }
  return description;
}

StatusOr<GroupDescription> ResultOfGroup(const ConsumerGroupDescribeResponse::DescribedGroup& group) {
  DOHLE_RETURN_IF_ERROR(StatusFromKafka(group.error_code));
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
  return description;
}

StatusOr<GroupDescription> ResultOfGroup(const ShareGroupDescribeResponse::DescribedGroup& group) {
  DOHLE_RETURN_IF_ERROR(StatusFromKafka(group.error_code));
  GroupDescription description{std::string(group.group_id), std::string(group.group_state),
                               static_cast<int>(group.members.size())};
  for (const auto& member : group.members) {
    for (const Text& topic : member.subscribed_topic_names) description.topics.emplace(topic.view());
    description.idle_members += member.assignment.topic_partitions.empty();
  }
  return description;
}

StatusOr<GroupDescription> ResultOfGroup(const StreamsGroupDescribeResponse::DescribedGroup& group) {
  DOHLE_RETURN_IF_ERROR(StatusFromKafka(group.error_code));
  GroupDescription description{std::string(group.group_id), std::string(group.group_state),
                               static_cast<int>(group.members.size())};
  const auto has_tasks = [](const auto& tasks) {
    return !tasks.active_tasks.empty() || !tasks.standby_tasks.empty() || !tasks.warmup_tasks.empty();
  };
  for (const auto& member : group.members)
    description.idle_members += !has_tasks(member.assignment) && !has_tasks(member.target_assignment);
  if (group.members.empty() || !group.topology || !group.topology->subtopologies) return description;
  for (const auto& subtopology : *group.topology->subtopologies) {
    for (const Text& topic : subtopology.source_topics) description.topics.emplace(topic.view());
    for (const auto& topic : subtopology.repartition_source_topics)
      description.topics.emplace(topic.name.view());
  }
  return description;
}

StatusOr<std::vector<ShareOffset>> ResultOfGroup(
    const DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponseGroup& group) {
  DOHLE_RETURN_IF_ERROR(StatusOfEntry(group));
  std::vector<ShareOffset> offsets;
  for (const auto& topic : group.topics) {
    for (const auto& partition : topic.partitions) {
      ShareOffset& offset = offsets.emplace_back(
          ShareOffset{CopyTopicName(topic.topic_name), partition.partition_index, StatusOfEntry(partition)});
      if (!offset.status.ok() || partition.start_offset < 0) continue;
      offset.start_offset = partition.start_offset;
      if (partition.lag >= 0) offset.lag = partition.lag;
    }
  }
  return offsets;
}

// Before version 8, the response itself has the fields of its only group.
template <typename Group>
StatusOr<std::vector<CommittedOffset>> CommittedOffsetsIn(const Group& group) {
  DOHLE_RETURN_IF_ERROR(StatusFromKafka(group.error_code));
  std::vector<CommittedOffset> offsets;
  for (const auto& topic : group.topics) {
    for (const auto& partition : topic.partitions) {
      if (partition.error_code == 0 && partition.committed_offset < 0) continue;
      offsets.push_back({CopyTopicName(topic.name), partition.partition_index, partition.committed_offset,
                         std::string(View(partition.metadata)), StatusFromKafka(partition.error_code)});
    }
  }
  return offsets;
}

StatusOr<std::vector<CommittedOffset>> ResultOfGroup(
    const OffsetFetchResponse::OffsetFetchResponseGroup& group) {
  return CommittedOffsetsIn(group);
}

template <typename Member>
GroupMember& AddMember(const Member& described, const std::optional<Text>& instance_id,
                       GroupDescription& group) {
  GroupMember& member = group.member_details.emplace_back();
  member.id = described.member_id.view();
  if (instance_id) member.instance_id = instance_id->view();
  member.client_id = described.client_id.view();
  member.host = described.client_host.view();
  if (member.host.starts_with('/')) member.host.erase(0, 1);  // Java formats an address in this way.
  return member;
}

template <typename Assignment>
std::set<TopicPartition> PartitionsOfTopics(const Assignment& assignment) {
  std::set<TopicPartition> partitions;
  for (const auto& topic : assignment.topic_partitions) {
    for (const int32_t index : topic.partitions)
      partitions.insert({std::string(topic.topic_name), PartitionIndex(index)});
  }
  return partitions;
}

std::set<TopicPartition> AssignedPartitions(std::string_view bytes) {
  Reader reader(bytes);
  reader.Int16();  // Every version starts with the fields of version 0.
  ConsumerProtocolAssignment assignment;
  if (!Decode(reader, 0, &assignment).ok()) return {};
  std::set<TopicPartition> partitions;
  for (const auto& topic : assignment.assigned_partitions) {
    for (const int32_t index : topic.partitions)
      partitions.insert({std::string(topic.topic), PartitionIndex(index)});
  }
  return partitions;
}

// Maps each subtopology of a streams group to the topics that its tasks read.
using SubtopologySources = std::map<std::string_view, std::vector<std::string_view>>;

std::set<TopicPartition> PartitionsOfActiveTasks(const StreamsGroupDescribeResponse::Assignment& assignment,
                                                 SubtopologySources& sources) {
  std::set<TopicPartition> partitions;
  for (const auto& tasks : assignment.active_tasks) {
    for (const std::string_view topic : sources[tasks.subtopology_id.view()]) {
      for (const int32_t index : tasks.partitions)
        partitions.insert({std::string(topic), PartitionIndex(index)});
    }
  }
  return partitions;
}

// These functions set the fields that only GroupAdmin::DescribeMembers() returns.
void AddMembers(const DescribeGroupsResponse::DescribedGroup& described, GroupDescription& group) {
  group.assignor = described.protocol_data.view();
  for (const auto& entry : described.members) {
    GroupMember& member = AddMember(entry, entry.group_instance_id, group);
    member.protocol = "classic";
    // Kafka Connect, for example, has its own format.
    if (described.protocol_type.view() == "consumer")
      member.assignment = AssignedPartitions(entry.member_assignment.view());
  }
}

void AddMembers(const ConsumerGroupDescribeResponse::DescribedGroup& described, GroupDescription& group) {
  group.assignor = described.assignor_name.view();
  group.target_epoch = described.assignment_epoch;
  for (const auto& entry : described.members) {
    GroupMember& member = AddMember(entry, entry.instance_id, group);
    if (entry.member_type >= 0) member.protocol = entry.member_type == 0 ? "classic" : "consumer";
    member.epoch = entry.member_epoch;
    member.assignment = PartitionsOfTopics(entry.assignment);
    member.target_assignment = PartitionsOfTopics(entry.target_assignment);
  }
}

void AddMembers(const ShareGroupDescribeResponse::DescribedGroup& described, GroupDescription& group) {
  group.assignor = described.assignor_name.view();
  group.target_epoch = described.assignment_epoch;
  for (const auto& entry : described.members) {
    GroupMember& member = AddMember(entry, std::nullopt, group);
    member.protocol = "share";
    member.epoch = entry.member_epoch;
    member.assignment = PartitionsOfTopics(entry.assignment);
  }
}

void AddMembers(const StreamsGroupDescribeResponse::DescribedGroup& described, GroupDescription& group) {
  group.target_epoch = described.assignment_epoch;
  SubtopologySources sources;
  if (described.topology && described.topology->subtopologies) {
    for (const auto& subtopology : *described.topology->subtopologies) {
      std::vector<std::string_view>& topics = sources[subtopology.subtopology_id.view()];
      for (const Text& topic : subtopology.source_topics) topics.push_back(topic.view());
      for (const auto& topic : subtopology.repartition_source_topics) topics.push_back(topic.name.view());
    }
  }
  for (const auto& entry : described.members) {
    GroupMember& member = AddMember(entry, entry.instance_id, group);
    member.protocol = entry.is_classic ? "classic" : "streams";
    member.epoch = entry.member_epoch;
    member.assignment = PartitionsOfActiveTasks(entry.assignment, sources);
    member.target_assignment = PartitionsOfActiveTasks(entry.target_assignment, sources);
  }
}

// Asks the coordinator of each group, and returns the results in the order of `groups`. Evicts the cached
// coordinator of a group if its error suggests that the coordinator has moved. `thorough` requests the members of a
// description, or stable offsets.
template <typename Value, typename Request, typename Response>
env::Task<std::vector<StatusOr<Value>>> AskCoordinators(ClusterClient& client,
                                                        std::vector<std::string> groups,
                                                        VersionRange versions = Request::kVersions,
                                                        [[maybe_unused]] bool thorough = false) {
  const std::vector<StatusOr<NodeId>> coordinators = co_await client.FindCoordinators(groups);
  ItemResults<StatusOr<Value>> collected(groups.size());
  for (size_t i = 0; i < groups.size(); ++i) {
    collected.Expect(groups[i], i);
    if (!coordinators[i].ok()) collected.Set(groups[i], coordinators[i].status());
  }
  for (const GroupBatch& batch : BatchByCoordinator(coordinators)) {
    Request request;
    if constexpr (std::is_same_v<Request, OffsetFetchRequest>) request.require_stable = thorough;
    for (const size_t index : batch.indexes) AddGroup(groups[index], request);
    auto response =
        co_await client.Call<Response>(Route::Broker(batch.coordinator), std::move(request), versions);
    if (response.ok()) {
      for (const auto& group : response->message.groups) {
        StatusOr<Value> result = ResultOfGroup(group);
        if constexpr (std::is_same_v<Value, GroupDescription>) {
          if (thorough && result.ok()) AddMembers(group, *result);
        }
        collected.Set(group.group_id.view(), std::move(result));
      }
    } else {
      for (const size_t index : batch.indexes) collected.Set(groups[index], response.status());
    }
  }
  std::vector<StatusOr<Value>> results = collected.Finish();
  for (size_t i = 0; i < groups.size(); ++i) {
    if (!results[i].ok() && IsAboutCoordinator(results[i].status())) client.ForgetCoordinator(groups[i]);
  }
  co_return results;
}

// Uses the versions of OffsetFetch that take one group.
env::Task<StatusOr<std::vector<CommittedOffset>>> FetchOffsetsOfOneGroup(ClusterClient& client,
                                                                         std::string group, bool stable) {
  constexpr VersionRange kWithStableOffsets{7, 7}, kWithAllTopics{2, 7};
  OffsetFetchRequest request;
  request.group_id = Text::Copy(group);
  request.topics.reset();
  request.require_stable = stable;
  const VersionRange versions = stable ? kWithStableOffsets : kWithAllTopics;
  Route route = Route::Coordinator(group);
  const auto response =
      co_await client.Call<OffsetFetchResponse>(std::move(route), std::move(request), versions);
  if (stable && absl::IsUnimplemented(response.status()))
    co_return co_await FetchOffsetsOfOneGroup(client, group, /*stable=*/false);
  StatusOr<std::vector<CommittedOffset>> result =
      response.ok() ? CommittedOffsetsIn(response->message) : response.status();
  if (!result.ok() && IsAboutCoordinator(result.status())) client.ForgetCoordinator(group);
  co_return result;
}

env::Task<std::vector<StatusOr<std::vector<CommittedOffset>>>> FetchOffsetsOfGroups(
    ClusterClient& client, std::vector<std::string> groups, bool stable) {
  auto results =
      co_await AskCoordinators<std::vector<CommittedOffset>, OffsetFetchRequest, OffsetFetchResponse>(
          client, groups, kOffsetFetchVersions, stable);
  for (size_t i = 0; i < groups.size(); ++i) {
    // Kafka before 3.0 takes one group at a time. A malformed response may be the fault of a single group.
    if (absl::IsUnimplemented(results[i].status()) || absl::IsInvalidArgument(results[i].status()))
      results[i] = co_await FetchOffsetsOfOneGroup(client, groups[i], stable);
    if (!stable && results[i].ok())
      std::erase_if(*results[i], [](const CommittedOffset& offset) { return !offset.status.ok(); });
  }
  co_return results;
}

// An API that describes the groups of one type.
struct DescribeApi {
  const char* type;
  env::Task<std::vector<StatusOr<GroupDescription>>> (*describe)(ClusterClient&, std::vector<std::string>,
                                                                 VersionRange, bool thorough);
  VersionRange versions;
};

template <typename Request, typename Response>
constexpr DescribeApi DescribeApiFor(const char* type) {
  return {type, &AskCoordinators<GroupDescription, Request, Response>, Request::kVersions};
}

// The first API also serves the groups of an unknown type.
constexpr DescribeApi kDescribeApis[] = {
    DescribeApiFor<DescribeGroupsRequest, DescribeGroupsResponse>("classic"),
    DescribeApiFor<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse>("consumer"),
    DescribeApiFor<ShareGroupDescribeRequest, ShareGroupDescribeResponse>("share"),
    DescribeApiFor<StreamsGroupDescribeRequest, StreamsGroupDescribeResponse>("streams")};

const DescribeApi& DescribeApiOf(const std::string& type) {
  for (const DescribeApi& api : kDescribeApis) {
    if (absl::EqualsIgnoreCase(type, api.type)) return api;
  }
  return kDescribeApis[0];
}

}  // namespace

env::Task<GroupListings> GroupAdmin::ListGroups() {
  GroupListings listings;
  StatusOr<ClusterView> view = co_await ServingBrokers(client_);
  if (!view.ok()) {
    listings.status = view.status();
    co_return listings;
  }
  size_t bytes = 0;
  for (const BrokerAddress& broker : view->brokers) {
    ListGroupsRequest request;
    auto response = co_await client_.Call<ListGroupsResponse>(Route::Broker(broker.id), std::move(request));
    const Status status = response.ok() ? StatusFromKafka(response->message.error_code) : response.status();
    if (!status.ok()) {
      listings.status.Update(status);
      continue;
    }
    for (const auto& group : response->message.groups) {
      // The vector may reserve twice its size.
      bytes += 2 * sizeof(GroupListing) + group.group_id.size() + group.protocol_type.size() +
               group.group_state.size() + group.group_type.size();
      if (bytes > kMaxListingBytes) {
        listings = {
            {}, InvalidArgumentError("the cluster lists more than {} MiB of groups", kMaxListingBytes >> 20)};
        co_return listings;
      }
      listings.groups.push_back({std::string(group.group_id), std::string(group.protocol_type),
                                 std::string(group.group_state), std::string(group.group_type), broker.id});
    }
  }
  co_return listings;
}

env::Task<std::vector<StatusOr<GroupDescription>>> GroupAdmin::DescribeGroups(
    std::vector<std::string> groups) {
  return AskCoordinators<GroupDescription, DescribeGroupsRequest, DescribeGroupsResponse>(client_,
                                                                                          std::move(groups));
}

env::Task<std::vector<StatusOr<GroupDescription>>> GroupAdmin::DescribeConsumerGroups(
    std::vector<std::string> groups) {
  return AskCoordinators<GroupDescription, ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse>(
      client_, std::move(groups));
}

env::Task<std::vector<StatusOr<GroupDescription>>> GroupAdmin::DescribeListedGroups(
    std::vector<GroupListing> groups) {
  std::vector<StatusOr<GroupDescription>> results(groups.size());
  for (const DescribeApi& api : kDescribeApis) {
    std::vector<size_t> indexes;
    std::vector<std::string> ids;
    for (size_t i = 0; i < groups.size(); ++i) {
      if (&DescribeApiOf(groups[i].type) != &api) continue;
      indexes.push_back(i);
      ids.push_back(groups[i].id);
    }
    if (ids.empty()) continue;
    auto described = co_await api.describe(client_, std::move(ids), api.versions, /*thorough=*/false);
    for (size_t i = 0; i < indexes.size(); ++i) results[indexes[i]] = std::move(described[i]);
  }
  co_return results;
}

env::Task<StatusOr<GroupDescription>> GroupAdmin::DescribeMembers(std::string group, std::string type) {
  const DescribeApi& api = DescribeApiOf(type);
  std::vector<std::string> ids = {std::move(group)};
  auto described = co_await api.describe(client_, std::move(ids), api.versions, /*thorough=*/true);
  co_return std::move(described.front());
}

env::Task<std::vector<StatusOr<std::vector<ShareOffset>>>> GroupAdmin::FetchShareOffsets(
    std::vector<std::string> groups) {
  return AskCoordinators<std::vector<ShareOffset>, DescribeShareGroupOffsetsRequest,
                         DescribeShareGroupOffsetsResponse>(client_, std::move(groups));
}

env::Task<std::vector<StatusOr<std::vector<CommittedOffset>>>> GroupAdmin::FetchOffsets(
    std::vector<std::string> groups) {
  return FetchOffsetsOfGroups(client_, std::move(groups), /*stable=*/false);
}

env::Task<std::vector<StatusOr<std::vector<CommittedOffset>>>> GroupAdmin::FetchStableOffsets(
    std::vector<std::string> groups) {
  return FetchOffsetsOfGroups(client_, std::move(groups), /*stable=*/true);
}

}  // namespace dohle::kafka::client
