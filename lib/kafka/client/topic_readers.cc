#include "lib/kafka/client/topic_readers.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "lib/base/text_list.h"
#include "lib/kafka/client/admin.h"
#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/client/serving_coordinators.h"
#include "lib/kafka/growth_announcement.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/key_order.h"
#include "lib/kafka/messages/consumer_group_describe_request.h"
#include "lib/kafka/messages/consumer_group_describe_response.h"
#include "lib/kafka/messages/describe_cluster_request.h"
#include "lib/kafka/messages/describe_cluster_response.h"
#include "lib/kafka/messages/describe_groups_request.h"
#include "lib/kafka/messages/describe_groups_response.h"
#include "lib/kafka/messages/list_offsets_request.h"
#include "lib/kafka/messages/list_offsets_response.h"
#include "lib/kafka/messages/offset_fetch_request.h"
#include "lib/kafka/messages/offset_fetch_response.h"
#include "lib/kafka/messages/streams_group_describe_request.h"
#include "lib/kafka/messages/streams_group_describe_response.h"
#include "lib/kafka/replica_id.h"
#include "lib/kafka/subscribed_topics.h"

namespace dohle::kafka::client {
namespace {

using ReadingGroup = TopicReaders::Group;
using ReadersById = std::map<std::string, ReadingGroup, std::less<>>;

constexpr size_t kMaxReadersPerRequest = 200;
constexpr size_t kMaxShownGroupIdBytes = 100;
constexpr VersionRange kReaderOffsetVersions{8, 9};  // These versions take several groups and topic names.

// Kafka Streams names its internal topics APPLICATION-NAME-SUFFIX. The application's id is also its group id.
bool HasStreamsInternalName(std::string_view topic) {
  for (const std::string_view suffix :
       {"-changelog", "-repartition", "-subscription-registration-topic", "-subscription-response-topic"}) {
    if (topic.ends_with(suffix)) return topic.find('-') < topic.size() - suffix.size();
  }
  return topic.ends_with("-topic") && topic.find("-KTABLE-FK-JOIN-SUBSCRIPTION-") != std::string_view::npos;
}

// Quix Streams names its internal topics KIND__GROUP--INPUT--STORE, possibly behind the name of a workspace.
bool HasQuixInternalName(std::string_view topic) {
  return topic.find("changelog__") != std::string_view::npos ||
         topic.find("repartition__") != std::string_view::npos;
}

// Kafka Streams commits the version 1 or 2 and a timestamp or -1 with each offset, encoded in base64.
bool IsStreamsOffsetMetadata(std::string_view metadata) {
  constexpr size_t kEncodedBytes = 12;
  return metadata.size() >= kEncodedBytes && (metadata.starts_with("AQAA") || metadata.starts_with("AgAA") ||
                                              metadata.starts_with("Af//") || metadata.starts_with("Av//"));
}

// Returns the groups whose id occurs in `topic` between punctuation marks or the ends of the name.
std::vector<ReadingGroup*> GroupsNamedIn(std::string_view topic, ReadersById& readers) {
  const auto is_word = [topic](size_t at) {
    return at < topic.size() && absl::ascii_isalnum(static_cast<unsigned char>(topic[at]));
  };
  std::vector<ReadingGroup*> groups;
  for (size_t begin = 0; begin < topic.size(); ++begin) {
    if (!is_word(begin) || (begin > 0 && is_word(begin - 1))) continue;
    for (size_t end = begin + 1; end <= topic.size(); ++end) {
      if (is_word(end) || !is_word(end - 1)) continue;
      const auto found = readers.find(topic.substr(begin, end - begin));
      if (found != readers.end()) groups.push_back(&found->second);
    }
  }
  return groups;
}

void AskAbout(const std::string& id, ConsumerGroupDescribeRequest& request) {
  request.group_ids.emplace_back(id);
}
void AskAbout(const std::string& id, DescribeGroupsRequest& request) { request.groups.emplace_back(id); }
void AskAbout(const std::string& id, StreamsGroupDescribeRequest& request) {
  request.group_ids.emplace_back(id);
}
void AskAbout(const std::string& id, OffsetFetchRequest& request) {
  auto& group = request.groups.emplace_back();
  group.group_id = id;
  group.topics.reset();  // Null requests all topics.
}

Status LearnFrom(const DescribeGroupsResponse::DescribedGroup& group, ReadingGroup& reader) {
  reader.streams = reader.streams || group.protocol_data.view() == "stream";
  reader.rebalancing = !group.members.empty() && group.protocol_data.view().empty();
  reader.lists_all_inputs = !group.members.empty() && !reader.rebalancing;
  for (const auto& member : group.members) {
    reader.streams =
        reader.streams || member.client_id.view().find("-StreamThread-") != std::string_view::npos;
    SubscriptionParser parser;
    parser.AddSubscription(member.member_metadata.view());
    parser.AddAssignment(member.member_assignment.view());
    for (const std::string_view topic : parser.TakeTopics()) reader.topics.emplace(topic);
  }
  return OkStatus();
}

Status LearnFrom(const ConsumerGroupDescribeResponse::DescribedGroup& group, ReadingGroup& reader) {
  reader.lists_all_inputs = !group.members.empty();
  for (const auto& member : group.members) {
    for (const Text& topic : member.subscribed_topic_names) reader.topics.emplace(topic.view());
    for (const auto& topic : member.target_assignment.topic_partitions)
      reader.topics.emplace(topic.topic_name.view());
  }
  return OkStatus();
}

Status LearnFrom(const StreamsGroupDescribeResponse::DescribedGroup& group, ReadingGroup& reader) {
  if (!group.topology || !group.topology->subtopologies)
    return group.members.empty() ? OkStatus() : UnavailableError("its topology is not known yet");
  reader.lists_all_inputs = true;
  for (const auto& part : *group.topology->subtopologies) {
    for (const Text& topic : part.source_topics) reader.topics.emplace(topic.view());
    for (const auto* topics : {&part.repartition_source_topics, &part.state_changelog_topics}) {
      for (const auto& topic : *topics) reader.topics.emplace(topic.name.view());
    }
  }
  return OkStatus();
}

Status LearnFrom(const OffsetFetchResponse::OffsetFetchResponseGroup& group, ReadingGroup& reader) {
  for (const auto& topic : group.topics) {
    reader.topics.emplace(topic.name.view());
    for (const auto& partition : topic.partitions)
      reader.streams = reader.streams || IsStreamsOffsetMetadata(View(partition.metadata));
  }
  return OkStatus();
}

// Sends one kind of request about `ids` to their coordinator, and adds the results to `readers`.
template <typename Request, typename Response>
env::Task<Status> ExamineReaders(ClusterClient& client, NodeId coordinator, std::vector<std::string> ids,
                                 VersionRange versions, ReadersById* readers) {
  Status first_error;
  for (const Slice slice : SplitByCount(ids.size(), kMaxReadersPerRequest)) {
    Request request;
    for (size_t i = slice.begin; i < slice.end; ++i) AskAbout(ids[i], request);
    const auto response =
        co_await client.Call<Response>(Route::Broker(coordinator), std::move(request), versions);
    if (!response.ok()) co_return response.status();
    if (response->message.groups.size() != slice.end - slice.begin)
      co_return UnavailableError("the response of broker {} omits some groups", coordinator.value());
    for (const auto& group : response->message.groups) {
      const auto reader = readers->find(group.group_id.view());
      if (reader == readers->end()) continue;
      // A group that is not found may have changed its type since it was listed, so that is an error too.
      Status status = StatusFromKafka(group.error_code);
      if (status.ok()) status = LearnFrom(group, reader->second);
      if (status.ok()) continue;
      first_error.Update(UnavailableError("group {} cannot be examined: {}",
                                          reader->first.substr(0, kMaxShownGroupIdBytes), Message(status)));
    }
  }
  co_return first_error;
}

// ListGroups silently omits groups unless the principal may describe the cluster.
env::Task<Status> CheckMayListAllGroups(ClusterClient& client) {
  constexpr int32_t kDescribeOperation = 1 << 8;  // The bit of AclOperation.DESCRIBE.
  DescribeClusterRequest request;
  request.include_cluster_authorized_operations = true;
  const auto response = co_await client.Call<DescribeClusterResponse>(Route::Any(), std::move(request));
  if (!response.ok()) co_return response.status();
  DOHLE_CO_RETURN_IF_ERROR(StatusFromKafka(response->message.error_code));
  if ((response->message.cluster_authorized_operations & kDescribeOperation) != 0) co_return OkStatus();
  co_return absl::PermissionDeniedError("listing all groups needs the permission to describe the cluster");
}

env::Task<Status> ProbeGroups(ClusterClient& client, NodeId coordinator, std::vector<std::string> ids) {
  ReadersById probes;
  for (const std::string& id : ids) probes.try_emplace(id);
  co_return co_await ExamineReaders<OffsetFetchRequest, OffsetFetchResponse>(client, coordinator, ids,
                                                                             kReaderOffsetVersions, &probes);
}

env::Task<StatusOr<std::vector<NodeId>>> FindGroupCoordinators(ClusterClient& client,
                                                               const std::vector<TopicDescription>& topics) {
  const auto log = std::ranges::find(topics, kConsumerOffsetsTopic, &TopicDescription::name);
  return FindServingCoordinators(client, log == topics.end() ? TopicDescription() : *log, kGrowthGroupPrefix,
                                 &ProbeGroups);
}

// Marks every group whose id is a prefix of the internal topic `name`, and returns the longest match or null.
const ReadingGroup* MarkOwnersOf(std::string_view name, ReadersById& readers) {
  ReadingGroup* owner = nullptr;
  for (size_t end = name.find('-'); end != std::string_view::npos; end = name.find('-', end + 1)) {
    const auto found = readers.find(name.substr(0, end));
    if (found == readers.end()) continue;
    owner = &found->second;
    owner->streams = true;
  }
  return owner;
}

// Returns true if `owner` is known to read a real input, and a topic from which an internal topic can have got
// `partitions` partitions.
bool HasInputFor(const ReadingGroup& owner, size_t partitions, const TopicReaders& result) {
  const auto matches = [&](const std::string& topic) {
    const auto found = result.partitions.find(topic);
    return found != result.partitions.end() && found->second == partitions;
  };
  return std::ranges::any_of(owner.topics, matches) &&
         !std::ranges::all_of(owner.topics, HasStreamsInternalName);
}

// Records that `topic` belongs to an application that may have further inputs.
void NoteStopped(const std::string& topic, TopicReaders* result) {
  const auto found = result->partitions.find(topic);
  if (found == result->partitions.end()) return;
  if (result->largest_of_stopped.empty() || found->second > result->partitions.at(result->largest_of_stopped))
    result->largest_of_stopped = topic;
}

// Returns the topics that are named like a changelog or after a group, but are not configured like a changelog. Kafka
// Streams sets cleanup.policy=compact and message.timestamp.type on its changelogs, and all others need compaction too.
env::Task<std::set<std::string>> FindOrdinaryTopics(Admin* admin, const std::vector<TopicDescription>* topics,
                                                    ReadersById* readers) {
  std::vector<std::string> names;
  for (const TopicDescription& topic : *topics) {
    if (HasStreamsInternalName(topic.name) ? topic.name.ends_with("-changelog")
                                           : !GroupsNamedIn(topic.name, *readers).empty())
      names.push_back(topic.name);
  }
  std::set<std::string> ordinary;
  if (names.empty()) co_return ordinary;
  const std::vector<StatusOr<TopicConfigs>> settings = co_await admin->DescribeTopicConfigs(names);
  for (size_t i = 0; i < settings.size(); ++i) {
    if (!settings[i].ok()) continue;
    if (HasStreamsInternalName(names[i]) && settings[i]->contains("message.timestamp.type")) continue;
    const auto policy = settings[i]->find("cleanup.policy");
    if (policy == settings[i]->end() || !absl::StrContains(policy->second, "compact"))
      ordinary.insert(names[i]);
  }
  co_return ordinary;
}

env::Task<void> ExplainInternalTopics(Admin* admin, const std::vector<TopicDescription>* topics,
                                      ReadersById* readers, TopicReaders* result) {
  for (const TopicDescription& topic : *topics) result->partitions[topic.name] = topic.partitions.size();
  const std::set<std::string> ordinary = co_await FindOrdinaryTopics(admin, topics, readers);
  for (const TopicDescription& topic : *topics) {
    const bool is_state = !ordinary.contains(topic.name) && !IsInternalTopic(topic.name);
    if (is_state || absl::StrContains(topic.name, "changelog")) {
      for (ReadingGroup* group : GroupsNamedIn(topic.name, *readers)) group->changelogs.insert(topic.name);
    }
    if (!HasStreamsInternalName(topic.name) || !is_state) continue;
    const ReadingGroup* owner = MarkOwnersOf(topic.name, *readers);
    if (owner != nullptr && owner->rebalancing) continue;  // The rebalance is already an obstacle.
    if (owner == nullptr || !owner->lists_all_inputs ||
        !HasInputFor(*owner, topic.partitions.size(), *result))
      NoteStopped(topic.name, result);
  }
  // A join needs no internal topic if its table is restored from the input.
  for (const auto& entry : *readers) {
    const ReadingGroup& group = entry.second;
    if (!group.streams || group.lists_all_inputs || group.rebalancing) continue;
    for (const std::string& topic : group.topics) NoteStopped(topic, result);
  }
}

struct GroupsOfCoordinator {
  std::vector<std::string> classic, consumer, streams, all;
};

env::Task<Status> CollectReaders(ClusterClient& client, ReadersById* readers, TopicReaders* result) {
  Admin admin(client);
  DOHLE_CO_ASSIGN_OR_RETURN(const auto before, co_await admin.ListTopics());
  Status status = co_await CheckMayListAllGroups(client);
  const StatusOr<std::vector<NodeId>> earlier = co_await FindGroupCoordinators(client, before);
  status.Update(earlier.status());
  const GroupListings listings = co_await admin.ListGroups();
  status.Update(listings.status);
  DOHLE_CO_ASSIGN_OR_RETURN(const auto topics, co_await admin.ListTopics());
  const StatusOr<std::vector<NodeId>> coordinators = co_await FindGroupCoordinators(client, topics);
  status.Update(coordinators.status());
  if (coordinators != earlier)
    status.Update(UnavailableError("a group coordinator has moved while the groups were listed"));

  std::map<NodeId, GroupsOfCoordinator> by_coordinator;
  for (const GroupListing& group : listings.groups) {
    const bool streams = absl::EqualsIgnoreCase(group.type, "streams");
    const bool consumer = absl::EqualsIgnoreCase(group.type, "consumer");
    const bool classic = (group.type.empty() || absl::EqualsIgnoreCase(group.type, "classic")) &&
                         (group.protocol_type.empty() || group.protocol_type == "consumer");
    if ((!streams && !consumer && !classic) ||
        !readers->emplace(group.id, ReadingGroup{group.id, streams}).second)
      continue;
    GroupsOfCoordinator& groups = by_coordinator[group.coordinator];
    (streams ? groups.streams : consumer ? groups.consumer : groups.classic).push_back(group.id);
    groups.all.push_back(group.id);
  }
  for (const auto& entry : by_coordinator) {
    const Status classic = co_await ExamineReaders<DescribeGroupsRequest, DescribeGroupsResponse>(
        client, entry.first, entry.second.classic, DescribeGroupsRequest::kVersions, readers);
    const Status consumer =
        co_await ExamineReaders<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse>(
            client, entry.first, entry.second.consumer, ConsumerGroupDescribeRequest::kVersions, readers);
    const Status streams = co_await ExamineReaders<StreamsGroupDescribeRequest, StreamsGroupDescribeResponse>(
        client, entry.first, entry.second.streams, StreamsGroupDescribeRequest::kVersions, readers);
    const Status offsets = co_await ExamineReaders<OffsetFetchRequest, OffsetFetchResponse>(
        client, entry.first, entry.second.all, kReaderOffsetVersions, readers);
    status.Update(classic);
    status.Update(consumer);
    status.Update(streams);
    status.Update(offsets);
  }
  co_await ExplainInternalTopics(&admin, &topics, readers, result);
  co_return status;
}

// Returns the cause if `group` keeps state for each partition of `topic`.
std::optional<std::string> FindChangelogDependency(const TopicReaders& readers, const ReadingGroup& group,
                                                   std::string_view topic) {
  const auto count = [&readers](std::string_view name) {
    const auto found = readers.partitions.find(name);
    return found == readers.partitions.end() ? 0 : found->second;
  };
  if (!group.topics.contains(topic)) return std::nullopt;
  for (const std::string& changelog : group.changelogs) {
    // Compaction alone is weak evidence, so the two topics must also have the same number of partitions.
    if (changelog == topic ||
        (!absl::StrContains(changelog, "changelog") && count(changelog) != count(topic)))
      continue;
    return fmt::format(
        "the group {} reads the topic and seems to keep its state in {}, so it stops or loses state if the "
        "number of partitions changes",
        group.id.substr(0, kMaxShownGroupIdBytes), changelog);
  }
  return std::nullopt;
}

// Returns the cause if the names of the topics alone show that a stream processor depends on `topic`.
std::optional<std::string> FindDependencyByName(const TopicReaders& readers, std::string_view topic) {
  if (IsInternalTopic(topic)) return "the brokers find their state in this topic by its number of partitions";
  if (HasStreamsInternalName(topic) || HasQuixInternalName(topic)) {
    return fmt::format(
        "the topic is named like an internal topic of a {} Streams application, which stops if the number of "
        "partitions changes",
        HasQuixInternalName(topic) ? "Quix" : "Kafka");
  }
  // The application may be stopped, and its offsets may have expired.
  const std::string as_input = fmt::format("--{}--", topic);
  for (const auto& [name, partitions] : readers.partitions) {
    if (!absl::StrContains(name, "changelog__") || !absl::StrContains(name, as_input)) continue;
    return fmt::format(
        "a Quix Streams application keeps state for the topic in {}, and cannot start if the number of "
        "partitions changes",
        name);
  }
  return std::nullopt;
}

// Adds the producers at risk that the replicas of `topic` on `broker` have seen to `producers`.
env::Task<Status> AskForProducersAtRisk(ClusterClient& client, NodeId broker, std::string topic,
                                        std::vector<int32_t> partitions, std::set<std::string>* producers) {
  ListOffsetsRequest request;
  request.replica_id = kDebuggingReplicaId;
  request.history_format = Text::Copy(kProducersAtRiskFormat);
  request.topics.emplace_back().name = topic;
  for (const int32_t index : partitions)
    request.topics[0].partitions.push_back({.partition_index = index, .timestamp = -1});
  const auto response = co_await client.Call<ListOffsetsResponse>(Route::Broker(broker), std::move(request));
  if (!response.ok()) co_return response.status();
  for (const auto& entry : response->message.topics) {
    for (const auto& partition : entry.partitions) {
      DOHLE_CO_RETURN_IF_ERROR(StatusFromKafka(partition.error_code));
      if (!partition.history) continue;
      for (const std::string_view name : NonEmptyParts(partition.history->view(), '\n'))
        producers->emplace(name);
    }
  }
  co_return OkStatus();
}

}  // namespace

env::Task<std::optional<GrowthObstacle>> FindProducerObstacle(ClusterClient& client, std::string topic) {
  constexpr size_t kMaxShownProducers = 5;
  Admin admin(client);
  std::vector<std::string> names{topic};
  const auto described = co_await admin.DescribeTopics(std::move(names));
  Status status = described.front().status();
  // A follower may have been the leader when an idle producer last wrote.
  std::map<NodeId, std::vector<int32_t>> by_broker;
  for (size_t i = 0; status.ok() && i < described.front()->partitions.size(); ++i) {
    const PartitionDescription& partition = described.front()->partitions[i];
    for (const NodeId broker : partition.isr) by_broker[broker].push_back(partition.index);
  }
  std::set<std::string> producers;
  for (const auto& entry : by_broker) {
    const Status asked = co_await AskForProducersAtRisk(client, entry.first, topic, entry.second, &producers);
    status.Update(asked);
  }
  if (producers.empty() && status.ok()) co_return std::nullopt;
  if (producers.empty())
    co_return GrowthObstacle{false,
                             fmt::format("the producers of the topic are unknown ({})", Message(status))};
  std::vector<std::string> shown(producers.begin(), producers.end());
  shown.resize(std::min(shown.size(), kMaxShownProducers));
  co_return GrowthObstacle{
      true,
      fmt::format("the producer{} {} cannot follow the pause of a growth, so some keys could be read out "
                  "of order, or be refused if the topic refuses late records",
                  shown.size() == 1 ? "" : "s", fmt::join(shown, ", "))};
}

env::Task<TopicReaders> FindTopicReaders(ClusterClient& client) {
  ReadersById by_id;
  TopicReaders readers;
  readers.status = co_await CollectReaders(client, &by_id, &readers);
  for (auto& entry : by_id) readers.groups.push_back(std::move(entry.second));
  co_return readers;
}

std::optional<GrowthObstacle> FindGrowthObstacle(const TopicReaders& readers, std::string_view topic) {
  if (auto cause = FindDependencyByName(readers, topic)) return GrowthObstacle{true, *std::move(cause)};
  std::optional<GrowthObstacle> doubt;
  for (const ReadingGroup& group : readers.groups) {
    const bool reads = group.topics.contains(topic);
    const std::string id = group.id.substr(0, kMaxShownGroupIdBytes);
    if (group.streams && reads) {
      return GrowthObstacle{true,
                            fmt::format("the Kafka Streams application {} reads the topic, and it stops "
                                        "if its state stores or joins depend on the number of partitions",
                                        id)};
    }
    if (auto cause = FindChangelogDependency(readers, group, topic))
      return GrowthObstacle{true, *std::move(cause)};
    // A plain consumer of other topics is no obstacle, so that one unstable group cannot block all growth.
    if (group.rebalancing && (reads || group.streams || !group.changelogs.empty() || group.topics.empty()) &&
        !doubt)
      doubt = {false, fmt::format("the readers of the topic are unknown while group {} rebalances", id)};
  }
  if (!readers.status.ok()) {
    return GrowthObstacle{false,
                          fmt::format("the readers of the topic are unknown ({})", Message(readers.status))};
  }
  if (doubt || readers.largest_of_stopped.empty()) return doubt;
  const auto partitions = readers.partitions.find(topic);
  if (partitions == readers.partitions.end())
    return GrowthObstacle{false, "the topic has not been listed yet"};
  if (partitions->second > readers.partitions.at(readers.largest_of_stopped)) return std::nullopt;
  return GrowthObstacle{
      true,
      fmt::format(
          "a stopped Kafka Streams application may read the topic without having an offset for it. The "
          "topic {} seems to belong to that application, and has at least as many partitions. If there is "
          "such an application, start it so that its inputs become known",
          readers.largest_of_stopped)};
}

}  // namespace dohle::kafka::client
