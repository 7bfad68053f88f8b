#include "cli/group/group_requests.h"

#include "absl/strings/ascii.h"
#include "cli/configs/admin_calls.h"
#include "lib/kafka/client/group_admin.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/topic_admin.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/messages/consumer_group_describe_request.h"
#include "lib/kafka/messages/consumer_group_describe_response.h"
#include "lib/kafka/messages/consumer_protocol_assignment.h"
#include "lib/kafka/messages/delete_groups_request.h"
#include "lib/kafka/messages/delete_groups_response.h"
#include "lib/kafka/messages/describe_groups_request.h"
#include "lib/kafka/messages/describe_groups_response.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_commit_response.h"
#include "lib/kafka/messages/offset_delete_request.h"
#include "lib/kafka/messages/offset_delete_response.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/subscribed_topics.h"

namespace dohle::cli {
namespace {

using kafka::client::ClusterClient;
using kafka::client::GroupAdmin;
using kafka::client::Route;
using kafka::client::StatusFromKafka;

Status GroupFailure(std::string_view action, std::string_view id, const Status& status) {
  return WithAction(fmt::format("{} the group {}", action, id), status);
}

Status NoResultForGroup() { return absl::UnavailableError("the coordinator's response omits the group"); }

template <typename Member>
GroupMember& AddMember(const Member& described, const std::optional<kafka::Text>& instance_id, Group& group) {
  GroupMember& member = group.members.emplace_back();
  member.id = described.member_id.view();
  if (instance_id) member.instance_id = instance_id->view();
  member.client_id = described.client_id.view();
  member.host = described.client_host.view();
  if (member.host.starts_with('/')) member.host.erase(0, 1);  // Java formats an address in this way.
  return member;
}

std::set<TopicPartition> AssignedPartitions(
    const kafka::ConsumerGroupDescribeResponse::Assignment& assignment) {
  std::set<TopicPartition> partitions;
  for (const auto& topic : assignment.topic_partitions) {
    for (const int32_t index : topic.partitions)
      partitions.insert({std::string(topic.topic_name), PartitionIndex(index)});
  }
  return partitions;
}

std::set<TopicPartition> AssignedPartitions(std::string_view bytes) {
  kafka::Reader reader(bytes);
  reader.Int16();  // Every version starts with the fields of version 0.
  kafka::ConsumerProtocolAssignment assignment;
  if (!Decode(reader, 0, &assignment).ok()) return {};
  std::set<TopicPartition> partitions;
  for (const auto& topic : assignment.assigned_partitions) {
    for (const int32_t index : topic.partitions)
      partitions.insert({std::string(topic.topic), PartitionIndex(index)});
  }
  return partitions;
}

// Each of these functions fills a group of one kind, and returns kNotFound for any other group.
Status DescribeConsumerKind(Session& session, Group& group) {
  DOHLE_ASSIGN_OR_RETURN(const auto response,
                         session.Call<kafka::ConsumerGroupDescribeResponse>(
                             Route::Coordinator(group.id), kafka::ConsumerGroupDescribeRequest{{group.id}}));
  if (response.message.groups.empty()) return NoResultForGroup();
  const auto& described = response.message.groups[0];
  DOHLE_RETURN_IF_ERROR(StatusFromKafka(described.error_code));
  group.kind = "consumer";
  group.state = described.group_state.view();
  group.assignor = described.assignor_name.view();
  group.target_epoch = described.assignment_epoch;
  group.member_count = std::ssize(described.members);
  for (const auto& entry : described.members) {
    GroupMember& member = AddMember(entry, entry.instance_id, group);
    if (entry.member_type >= 0) member.protocol = entry.member_type == 0 ? "classic" : "consumer";
    member.epoch = entry.member_epoch;
    member.assignment = AssignedPartitions(entry.assignment);
    member.target_assignment = AssignedPartitions(entry.target_assignment);
    for (const kafka::Text& topic : entry.subscribed_topic_names) group.topics.emplace(topic.view());
    for (const TopicPartition& partition : *member.target_assignment) group.topics.insert(partition.topic);
  }
  return OkStatus();
}

Status DescribeClassicKind(Session& session, Group& group) {
  DOHLE_ASSIGN_OR_RETURN(const auto response,
                         session.Call<kafka::DescribeGroupsResponse>(
                             Route::Coordinator(group.id), kafka::DescribeGroupsRequest{{group.id}}));
  if (response.message.groups.empty()) return NoResultForGroup();
  const auto& described = response.message.groups[0];
  DOHLE_RETURN_IF_ERROR(StatusFromKafka(described.error_code));
  if (described.group_state.view() == "Dead") return absl::NotFoundError("");
  group.kind = "classic";
  group.state = described.group_state.view();
  group.assignor = described.protocol_data.view();
  group.member_count = std::ssize(described.members);
  kafka::SubscriptionParser subscriptions;
  for (const auto& entry : described.members) {
    GroupMember& member = AddMember(entry, entry.group_instance_id, group);
    member.protocol = "classic";
    if (described.protocol_type.view() != "consumer")
      continue;  // Kafka Connect, for example, has its own format.
    member.assignment = AssignedPartitions(entry.member_assignment.view());
    subscriptions.AddSubscription(entry.member_metadata);
  }
  for (const std::string_view topic : subscriptions.TakeTopics()) group.topics.emplace(topic);
  return OkStatus();
}

Group ListedGroup(const kafka::client::GroupListing& listing) {
  Group group;
  group.id = listing.id;
  group.kind = listing.type.empty() ? "classic" : absl::AsciiStrToLower(listing.type);
  group.state = listing.state;
  group.coordinator = listing.coordinator;
  return group;
}

Status DescribeOtherKind(Session& session, Group& group) {
  DOHLE_ASSIGN_OR_RETURN(ClusterClient * client, session.Connect());
  const auto listings = session.Wait(GroupAdmin(*client).ListGroups());
  for (const auto& listing : listings.groups) {
    if (listing.id != group.id) continue;
    group = ListedGroup(listing);
    if (group.kind == "classic" || group.kind == "consumer")
      return absl::UnavailableError("the group is changing");
    return OkStatus();
  }
  return listings.status.ok() ? absl::NotFoundError("") : listings.status;
}

Status AddOffsets(Session& session, ClusterClient& client, std::span<Group> groups) {
  std::vector<std::string> ids;
  for (const Group& group : groups) ids.push_back(group.id);
  const auto fetched = session.Wait(GroupAdmin(client).FetchOffsets(std::move(ids)));
  Status status;
  for (size_t i = 0; i < groups.size(); ++i) {
    Group& group = groups[i];
    if (group.kind == "share") continue;  // The share coordinator keeps the positions of such a group.
    status.Update(GroupFailure("read the offsets of", group.id, fetched[i].status()));
    if (!fetched[i].ok()) continue;
    group.offsets.emplace();
    for (const auto& committed : *fetched[i]) {
      (*group.offsets)[{committed.topic, PartitionIndex(committed.partition)}] = committed.offset;
      group.topics.insert(committed.topic);
    }
  }
  return status;
}

Status CountMembers(Session& session, ClusterClient& client, std::string_view kind,
                    std::vector<Group>& groups) {
  std::vector<std::string> ids;
  for (const Group& group : groups) {
    if (group.kind == kind) ids.push_back(group.id);
  }
  GroupAdmin admin(client);
  const auto results =
      session.Wait(kind == "classic" ? admin.DescribeGroups(ids) : admin.DescribeConsumerGroups(ids));
  auto next = results.begin();
  Status status;
  for (Group& group : groups) {
    if (group.kind != kind) continue;
    const auto& described = *next++;
    if (described.ok()) {
      group.state = described->state;
      group.member_count = described->members;
      group.topics.insert(described->topics.begin(), described->topics.end());
    } else if (!absl::IsNotFound(
                   described.status())) {  // It may have been deleted or converted since the listing.
      status.Update(GroupFailure("describe", group.id, described.status()));
    }
  }
  return status;
}

// No broker lists the groups of a partition without a leader, and no broker reports an error for them.
Status CheckGroupCoordinators(Session& session, ClusterClient& client) {
  const auto topics = session.Wait(
      kafka::client::TopicAdmin(client).DescribeTopics({std::string(kafka::kConsumerOffsetsTopic)}));
  if (!topics[0].ok()) return OkStatus();  // The topic does not exist yet, or the user may not describe it.
  for (const auto& partition : topics[0]->partitions) {
    if (partition.leader == kNoNode)
      return UnavailableError("{}-{} has no leader", topics[0]->name, partition.index);
  }
  return OkStatus();
}

}  // namespace

GroupList ReadAllGroups(Session& session) {
  const auto client = session.Connect();
  if (!client.ok()) return {{}, client.status()};
  GroupList list;
  list.status = session.Retry([&] {
    Status status = CheckGroupCoordinators(session, **client);
    const auto listings = session.Wait(GroupAdmin(**client).ListGroups());
    status.Update(listings.status);
    if (!status.ok())
      status = MakeStatus(status.code(), "The list of groups is incomplete: {}", Message(status));
    // Two brokers can list a group while it moves.
    std::map<std::string_view, const kafka::client::GroupListing*> by_id;
    for (const auto& listing : listings.groups) by_id[listing.id] = &listing;
    list.groups.clear();
    for (const auto& [id, listing] : by_id) list.groups.push_back(ListedGroup(*listing));
    for (const char* kind : {"classic", "consumer"})
      status.Update(CountMembers(session, **client, kind, list.groups));
    status.Update(AddOffsets(session, **client, list.groups));
    return status;
  });
  return list;
}

StatusOr<Group> ReadGroup(Session& session, const std::string& id) {
  DOHLE_ASSIGN_OR_RETURN(ClusterClient * client, session.Connect());
  Group group;
  const auto attempt = [&]() -> Status {
    group = {};
    group.id = id;
    Status status;
    for (const auto describe : {DescribeConsumerKind, DescribeClassicKind, DescribeOtherKind}) {
      status = describe(session, group);
      if (!absl::IsNotFound(status) && !absl::IsUnimplemented(status)) break;
    }
    if (absl::IsNotFound(status))
      return MakeStatus(StatusCode::kNotFound,
                        "The group {} does not exist. `{} group list` shows the groups.", id,
                        session.options().program);
    DOHLE_RETURN_IF_ERROR(GroupFailure("describe", id, status));
    return AddOffsets(session, *client, {&group, 1});
  };
  DOHLE_RETURN_IF_ERROR(session.Retry(attempt));
  group.coordinator = session.Wait(client->FindCoordinators({id}))[0].value_or(kNoNode);
  for (const GroupMember& member : group.members) {
    for (const TopicPartition& partition : member.assignment) group.topics.insert(partition.topic);
  }
  return group;
}

Status CommitGroupOffsets(Session& session, const std::string& id, const GroupOffsets& offsets) {
  constexpr kafka::VersionRange kWithTopicNames{2, 9};
  kafka::OffsetCommitRequest request;
  request.group_id = id;
  for (const auto& [partition, offset] : offsets) {
    if (request.topics.empty() || request.topics.back().name.view() != partition.topic)
      request.topics.emplace_back().name = partition.topic;
    request.topics.back().partitions.push_back({partition.partition.value(), offset});
  }
  const auto response =
      session.Call<kafka::OffsetCommitResponse>(Route::Coordinator(id), std::move(request), kWithTopicNames);
  if (!response.ok()) return GroupFailure("confirm the new offsets of", id, response.status());
  Status status;
  size_t stored = 0;
  for (const auto& topic : response->message.topics) {
    for (const auto& partition : topic.partitions) {
      stored += partition.error_code == 0;
      status.Update(StatusFromKafka(partition.error_code,
                                    fmt::format("{}-{}", topic.name.view(), partition.partition_index)));
    }
  }
  if (stored < offsets.size()) status.Update(NoResultForGroup());
  return GroupFailure(
      fmt::format("store {} of the {} new offsets of", offsets.size() - stored, offsets.size()), id, status);
}

Status DeleteGroupOffsets(Session& session, const std::string& id, const GroupOffsets& offsets) {
  kafka::OffsetDeleteRequest request;
  request.group_id = id;
  for (const auto& [partition, offset] : offsets) {
    if (request.topics.empty() || request.topics.back().name.view() != partition.topic)
      request.topics.emplace_back().name = partition.topic;
    request.topics.back().partitions.push_back({partition.partition.value()});
  }
  const auto attempt = [&]() -> Status {
    DOHLE_ASSIGN_OR_RETURN(const auto response,
                           session.Call<kafka::OffsetDeleteResponse>(Route::Coordinator(id), request));
    Status status = StatusFromKafka(response.message.error_code);
    for (const auto& topic : response.message.topics) {
      for (const auto& partition : topic.partitions)
        status.Update(StatusFromKafka(partition.error_code, topic.name));
    }
    return status;
  };
  return GroupFailure("delete offsets of", id, session.Retry(attempt));
}

Status DeleteGroup(Session& session, const std::string& id) {
  const Status status = session.Retry([&]() -> Status {
    DOHLE_ASSIGN_OR_RETURN(
        const auto response,
        session.Call<kafka::DeleteGroupsResponse>(Route::Coordinator(id), kafka::DeleteGroupsRequest{{id}}));
    return response.message.results.empty() ? NoResultForGroup()
                                            : StatusFromKafka(response.message.results[0].error_code);
  });
  return absl::IsNotFound(status) ? OkStatus() : GroupFailure("delete", id, status);
}

}  // namespace dohle::cli
