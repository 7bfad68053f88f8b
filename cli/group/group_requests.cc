#include "cli/group/group_requests.h"

#include "absl/strings/ascii.h"
#include "cli/configs/admin_calls.h"
#include "lib/kafka/client/group_admin.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/client/topic_admin.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/messages/alter_share_group_offsets_request.h"
#include "lib/kafka/messages/alter_share_group_offsets_response.h"
#include "lib/kafka/messages/delete_groups_request.h"
#include "lib/kafka/messages/delete_groups_response.h"
#include "lib/kafka/messages/delete_share_group_offsets_request.h"
#include "lib/kafka/messages/delete_share_group_offsets_response.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_commit_response.h"
#include "lib/kafka/messages/offset_delete_request.h"
#include "lib/kafka/messages/offset_delete_response.h"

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

// Fills a group of `kind`, and returns kNotFound for any other group.
Status DescribeKind(Session& session, ClusterClient& client, const char* kind, Group& group) {
  DOHLE_ASSIGN_OR_RETURN(kafka::client::GroupDescription described,
                         session.Wait(GroupAdmin(client).DescribeMembers(group.id, kind)));
  if (described.state == "Dead") return absl::NotFoundError("");
  group.kind = kind;
  group.state = described.state;
  group.assignor = described.assignor;
  group.target_epoch = described.target_epoch;
  group.member_count = described.members;
  group.members = std::move(described.member_details);
  group.topics.insert(described.topics.begin(), described.topics.end());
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

// Finds a group whose protocol the cluster has turned off. Its members remain unknown.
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

void AddFetchedOffset(const kafka::client::CommittedOffset& committed, Group& group) {
  (*group.offsets)[{committed.topic, PartitionIndex(committed.partition)}] = committed.offset;
  group.topics.insert(committed.topic);
}

void AddFetchedOffset(const kafka::client::ShareOffset& offset, Group& group) {
  const TopicPartition partition{offset.topic, PartitionIndex(offset.partition)};
  if (offset.start_offset) (*group.offsets)[partition] = *offset.start_offset;
  group.share_offsets.push_back(offset);
  group.topics.insert(offset.topic);
}

// `fetched` has one result for each of `groups`.
template <typename Results>
Status AddFetchedOffsets(const Results& fetched, const std::vector<Group*>& groups) {
  Status status;
  for (size_t i = 0; i < groups.size(); ++i) {
    status.Update(GroupFailure("read the offsets of", groups[i]->id, fetched[i].status()));
    if (!fetched[i].ok()) continue;
    groups[i]->offsets.emplace();
    for (const auto& offset : *fetched[i]) AddFetchedOffset(offset, *groups[i]);
  }
  return status;
}

Status AddOffsets(Session& session, ClusterClient& client, std::span<Group> groups) {
  std::vector<Group*> committing, sharing;
  std::vector<std::string> ids, share_ids;
  for (Group& group : groups) {
    (group.kind == "share" ? sharing : committing).push_back(&group);
    (group.kind == "share" ? share_ids : ids).push_back(group.id);
  }
  GroupAdmin admin(client);
  Status status = AddFetchedOffsets(session.Wait(admin.FetchOffsets(std::move(ids))), committing);
  auto shared = session.Wait(admin.FetchShareOffsets(std::move(share_ids)));
  // A cluster that has turned share groups off still lists and deletes them.
  for (auto& result : shared) {
    if (absl::IsUnimplemented(result.status())) result.emplace();
  }
  status.Update(AddFetchedOffsets(shared, sharing));
  return status;
}

Status CountMembers(Session& session, ClusterClient& client, std::vector<Group>& groups) {
  std::vector<kafka::client::GroupListing> listings;
  for (const Group& group : groups) listings.push_back({.id = group.id, .type = group.kind});
  const auto results = session.Wait(GroupAdmin(client).DescribeListedGroups(std::move(listings)));
  Status status;
  for (size_t i = 0; i < groups.size(); ++i) {
    Group& group = groups[i];
    const auto& described = results[i];
    if (described.ok()) {
      group.state = described->state;
      group.member_count = described->members;
      group.topics.insert(described->topics.begin(), described->topics.end());
    } else if (!absl::IsNotFound(described.status()) && !absl::IsUnimplemented(described.status())) {
      // A group may have been deleted or converted since the listing, and its protocol may be turned off.
      status.Update(GroupFailure("describe", group.id, described.status()));
    }
  }
  return status;
}

// Returns the first error in the response to a request that stores `offsets`, which are nested in `topics`.
template <typename Topics, typename Topic>
Status CheckOffsetsStored(const std::string& id, const GroupOffsets& offsets, Status status,
                          const Topics& topics, kafka::Text Topic::* name) {
  size_t stored = 0;
  for (const auto& topic : topics) {
    for (const auto& partition : topic.partitions) {
      stored += partition.error_code == 0;
      status.Update(StatusFromKafka(partition.error_code,
                                    fmt::format("{}-{}", (topic.*name).view(), partition.partition_index)));
    }
  }
  if (stored < offsets.size()) status.Update(NoResultForGroup());
  return GroupFailure(
      fmt::format("store {} of the {} new offsets of", offsets.size() - stored, offsets.size()), id, status);
}

Status AlterShareOffsets(Session& session, const std::string& id, const GroupOffsets& offsets) {
  using Response = kafka::AlterShareGroupOffsetsResponse;
  kafka::AlterShareGroupOffsetsRequest request;
  request.group_id = id;
  for (const auto& [partition, offset] : offsets) {
    if (request.topics.empty() || request.topics.back().topic_name.view() != partition.topic)
      request.topics.emplace_back().topic_name = partition.topic;
    request.topics.back().partitions.push_back({partition.partition.value(), offset});
  }
  const auto response = session.Call<Response>(Route::Coordinator(id), std::move(request));
  if (!response.ok()) return GroupFailure("confirm the new offsets of", id, response.status());
  return CheckOffsetsStored(id, offsets, StatusFromKafka(response->message.error_code),
                            response->message.responses,
                            &Response::AlterShareGroupOffsetsResponseTopic::topic_name);
}

Status DeleteShareOffsets(Session& session, const std::string& id, const GroupOffsets& offsets) {
  kafka::DeleteShareGroupOffsetsRequest request;
  request.group_id = id;
  for (const auto& [partition, offset] : offsets) {
    if (request.topics.empty() || request.topics.back().topic_name.view() != partition.topic)
      request.topics.emplace_back().topic_name = partition.topic;
  }
  const auto attempt = [&]() -> Status {
    DOHLE_ASSIGN_OR_RETURN(const auto response, session.Call<kafka::DeleteShareGroupOffsetsResponse>(
                                                    Route::Coordinator(id), request));
    Status status = StatusFromKafka(response.message.error_code);
    for (const auto& topic : response.message.responses)
      status.Update(StatusFromKafka(topic.error_code, topic.topic_name));
    return status;
  };
  return GroupFailure("delete offsets of", id, session.Retry(attempt));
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
    status.Update(CountMembers(session, **client, list.groups));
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
    const auto is_other_kind = [&status] {
      return absl::IsNotFound(status) || absl::IsUnimplemented(status);
    };
    for (const char* kind : {"consumer", "classic", "share", "streams"}) {
      status = DescribeKind(session, *client, kind, group);
      if (!is_other_kind()) break;
    }
    if (is_other_kind()) status = DescribeOtherKind(session, group);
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

Status CommitGroupOffsets(Session& session, const Group& group, const GroupOffsets& offsets) {
  const std::string& id = group.id;
  if (group.kind == "share") return AlterShareOffsets(session, id, offsets);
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
  return CheckOffsetsStored(id, offsets, OkStatus(), response->message.topics,
                            &kafka::OffsetCommitResponse::OffsetCommitResponseTopic::name);
}

Status DeleteGroupOffsets(Session& session, const Group& group, const GroupOffsets& offsets) {
  const std::string& id = group.id;
  if (group.kind == "share") return DeleteShareOffsets(session, id, offsets);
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
