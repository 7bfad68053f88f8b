#include "broker/coordinator/streams/streams_describe.h"

#include <algorithm>
#include <span>
#include <utility>

#include "broker/coordinator/membership/epoch_kind.h"
#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

using StreamsDescription = kafka::StreamsGroupDescribeResponse;
using ServedPartitions = std::vector<kafka::StreamsGroupHeartbeatResponse::TopicPartition>;

std::vector<kafka::Text> OwnSorted(const std::vector<kafka::Text>& names) {
  std::vector<kafka::Text> sorted;
  for (const kafka::Text& name : names) sorted.push_back(Own(name));
  std::ranges::sort(sorted);
  return sorted;
}

// `ready` is null unless all topics exist. Until then, the topics have the sizes that the members have asked for.
std::vector<StreamsDescription::TopicInfo> DescribeInternalTopics(
    const std::vector<Topology::InternalTopic>& topics, const ConfiguredTopology* ready) {
  std::vector<StreamsDescription::TopicInfo> described;
  for (const Topology::InternalTopic& topic : topics) {
    const int32_t partitions =
        ready != nullptr ? ready->internal_topics.at(topic.name).partitions : topic.partitions;
    described.push_back({Own(topic.name), partitions, topic.replication_factor});
    for (const auto& config : topic.topic_configs)
      described.back().topic_configs.push_back({Own(config.key), Own(config.value)});
  }
  std::ranges::stable_sort(described, {}, &StreamsDescription::TopicInfo::name);
  return described;
}

StreamsDescription::Topology DescribeTopology(const StreamsGroup& group) {
  StreamsDescription::Topology described;
  described.subtopologies.emplace();
  if (group.topology() == nullptr) return described;  // Admin clients fail if the field is null.
  described.epoch = group.topology()->epoch();
  const ConfiguredTopology* ready = group.configured();
  if (ready != nullptr && ready->problem) ready = nullptr;
  DOHLE_CHECK(ready == nullptr || ready->topology == group.topology());
  for (const Topology::Subtopology& part : group.topology()->subtopologies()) {
    described.subtopologies->push_back({Own(part.subtopology_id), OwnSorted(part.source_topics),
                                        OwnSorted(part.repartition_sink_topics),
                                        DescribeInternalTopics(part.state_changelog_topics, ready),
                                        DescribeInternalTopics(part.repartition_source_topics, ready)});
  }
  return described;
}

std::vector<StreamsDescription::TaskOffset> DescribeTaskOffsets(const TaskOffsets& offsets) {
  std::vector<StreamsDescription::TaskOffset> described;
  for (const auto& [task, offset] : offsets)
    described.push_back({Own(task.subtopology), task.partition, offset});
  return described;
}

StreamsDescription::Member DescribeStreamsMember(const StreamsMember& member,
                                                 const ReportedOffsets& offsets) {
  const StreamsMemberMetadata& metadata = member.metadata;
  StreamsDescription::Member described{.member_id = Own(member.id),
                                       .member_epoch = member.current.epoch,
                                       .instance_id = OwnOptional(metadata.instance_id),
                                       .rack_id = OwnOptional(metadata.rack_id),
                                       .client_id = Own(metadata.client_id),
                                       .client_host = Own(metadata.client_host),
                                       .topology_epoch = metadata.topology_epoch,
                                       .process_id = Own(metadata.process_id)};
  if (metadata.endpoint) described.user_endpoint = {Own(metadata.endpoint->host), metadata.endpoint->port};
  for (const auto& [key, value] : metadata.client_tags)
    described.client_tags.push_back({Own(key), Own(value)});
  described.task_offsets = DescribeTaskOffsets(offsets.current);
  described.task_end_offsets = DescribeTaskOffsets(offsets.end);
  for (const auto& task : member.current.assigned)
    ListTask(task.id, TasksInRole(described.assignment, task.id.role));
  for (const StreamsTask& task : member.target)
    ListTask(task, TasksInRole(described.target_assignment, task.role));
  return described;
}

struct InputTopic {
  std::string_view name;
  int32_t partition_count = 0;
};

// Returns the existing input topics of each subtopology, with the largest topics first.
std::vector<std::vector<InputTopic>> InputsBySubtopology(const StreamsGroup& group) {
  DOHLE_CHECK(group.topology() != nullptr);
  std::vector<std::vector<InputTopic>> inputs(group.topology()->subtopologies().size());
  for (const Topology::Source& source : group.topology()->sources()) {
    if (const auto topic = group.cache.topics.find(source.topic); topic != group.cache.topics.end())
      inputs[source.subtopology].push_back({source.topic, topic->second.partition_count});
  }
  for (std::vector<InputTopic>& topics : inputs)
    std::ranges::stable_sort(topics, std::greater(), &InputTopic::partition_count);
  return inputs;
}

// Adds the partitions that `tasks` read from `inputs`. The tasks must all have the same subtopology, and be in
// ascending order. The time is proportional to the size of the result.
void AddServedPartitions(std::span<const InputTopic> inputs, std::span<const OwnedUnit<StreamsTask>> tasks,
                         ServedPartitions& served) {
  DOHLE_CHECK(!tasks.empty() && tasks.front().id.subtopology == tasks.back().id.subtopology);
  for (const InputTopic& topic : inputs) {
    std::vector<int32_t> partitions;
    for (size_t i = 0; i < tasks.size() && tasks[i].id.partition < topic.partition_count; ++i)
      partitions.push_back(tasks[i].id.partition);
    if (partitions.empty()) return;
    served.push_back({Own(topic.name), std::move(partitions)});
  }
}

}  // namespace

StreamsDescription::DescribedGroup DescribeStreams(std::string_view group_id, const Group* any) {
  auto described = StartDescription<StreamsDescription::DescribedGroup>(StreamsGroup::kType, group_id, any);
  if (described.error_code != 0) return described;
  DOHLE_CHECK(any != nullptr && any->type() == StreamsGroup::kType);
  const auto& group = static_cast<const StreamsGroup&>(*any);
  described.topology = DescribeTopology(group);
  described.assignor_name = "sticky";
  for (const StreamsMember* member : group.SortedMembers())
    described.members.push_back(DescribeStreamsMember(*member, group.OffsetsOf(member->id)));
  return described;
}

size_t StreamsDescriptionBytes(const StreamsDescription::DescribedGroup& group) {
  const auto pairs_bytes = [](const std::vector<StreamsDescription::KeyValue>& pairs) {
    size_t bytes = 0;
    for (const auto& pair : pairs) bytes += sizeof(pair) + pair.key.size() + pair.value.size();
    return bytes;
  };
  size_t bytes = 0;
  if (!group.topology) return bytes;
  for (const auto& part : *group.topology->subtopologies) {
    bytes += sizeof(part);
    for (const auto* names : {&part.source_topics, &part.repartition_sink_topics}) {
      for (const kafka::Text& name : *names) bytes += sizeof(name) + name.size();
    }
    for (const auto* topics : {&part.state_changelog_topics, &part.repartition_source_topics}) {
      for (const auto& topic : *topics)
        bytes += sizeof(topic) + topic.name.size() + pairs_bytes(topic.topic_configs);
    }
  }
  for (const auto& member : group.members) {
    bytes += sizeof(member) + member.member_id.size() + member.client_id.size() + member.process_id.size() +
             (member.rack_id ? member.rack_id->size() : 0) +
             (member.user_endpoint ? member.user_endpoint->host.size() : 0) + pairs_bytes(member.client_tags);
    bytes += (member.instance_id ? member.instance_id->size() : 0) +
             (member.task_offsets.size() + member.task_end_offsets.size()) *
                 (sizeof(StreamsDescription::TaskOffset) + kMaxSubtopologyIdBytes);
    for (const TaskRole role : kTaskRoles) {
      for (const auto* assignment : {&member.assignment, &member.target_assignment}) {
        for (const auto& ids : TasksInRole(*assignment, role))
          bytes += sizeof(ids) + ids.subtopology_id.size() + ids.partitions.size() * sizeof(int32_t);
      }
    }
  }
  return bytes;
}

std::vector<kafka::StreamsGroupHeartbeatResponse::EndpointToPartitions> DescribeEndpoints(
    const StreamsGroup& group) {
  std::vector<kafka::StreamsGroupHeartbeatResponse::EndpointToPartitions> endpoints;
  if (group.endpoint_count() == 0) return endpoints;
  const std::vector<std::vector<InputTopic>> inputs = InputsBySubtopology(group);
  for (const StreamsMember* member : group.SortedMembers()) {
    const std::optional<UserEndpoint>& endpoint = member->metadata.endpoint;
    if (!endpoint) continue;
    auto& entry = endpoints.emplace_back();
    entry.user_endpoint = {Own(endpoint->host), endpoint->port};
    const auto& tasks = member->current.assigned;
    for (auto first = tasks.begin(); first != tasks.end();) {
      const auto end = std::find_if(first, tasks.end(), [first](const auto& task) {
        return task.id.role != first->id.role || task.id.subtopology != first->id.subtopology;
      });
      if (const std::optional<size_t> index = group.topology()->IndexOf(first->id.subtopology)) {
        AddServedPartitions(
            inputs[*index], {first, end},
            first->id.role == TaskRole::kActive ? entry.active_partitions : entry.standby_partitions);
      }
      first = end;
    }
  }
  return endpoints;
}

}  // namespace dohle::coordinator
