#include "broker/coordinator/streams/streams_membership.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/streams/streams_records.h"
#include "broker/coordinator/streams/task_assignor.h"
#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

// Returns nothing while the topics are not ready, so that the members give up all tasks.
std::vector<SubtopologySpec> AssignableSubtopologies(const StreamsGroup& group) {
  const ConfiguredTopology* configured = group.configured();
  if (configured == nullptr || configured->problem) return {};
  DOHLE_CHECK(configured->topology == group.topology());
  std::vector<SubtopologySpec> specs;
  for (const Topology::Subtopology& part : configured->topology->subtopologies())
    specs.push_back(
        {part.subtopology_id, configured->task_counts[specs.size()], !part.state_changelog_topics.empty()});
  return specs;
}

}  // namespace

StreamsMembership::StreamsMembership(ShardCore& core, const ConsumerMetadata* metadata)
    : Membership(core, metadata,
                 {StreamsGroup::kRecordTypes.current, StreamsGroup::kRecordTypes.target,
                  StreamsGroup::kRecordTypes.target_epoch, StreamsGroup::kRecordTypes.member,
                  StreamsGroup::kRecordTypes.epoch, StreamsGroup::kTopologyRecordType}) {}

void StreamsMembership::Configure(StreamsGroup& group) const {
  StreamsRuntime& runtime = group.runtime;
  const int64_t hash = RefreshTopics(group);
  if (group.topology() == nullptr || runtime.configured_hash == hash) return;
  StatusOr<ConfiguredTopology> configured =
      ConfigureTopology(group.topology(), [&group](std::string_view name) -> std::optional<int32_t> {
        const auto topic = group.cache.topics.find(name);
        if (topic == group.cache.topics.end()) return std::nullopt;
        return topic->second.partition_count;
      });
  if (configured.ok()) {
    runtime.configured = std::make_shared<const ConfiguredTopology>(*std::move(configured));
  } else {
    runtime.configured = configured.status();
  }
  runtime.configured_hash = hash;
  runtime.configured_at = core_.now.monotonic;
}

void StreamsMembership::StartInitialDelay(StreamsGroup& group) const {
  env::MonotonicTime& ends = group.runtime.initial_delay_ends;
  if (core_.now.monotonic >= ends) ends = core_.After(SettingsOf(group).initial_rebalance_delay_ms);
  group.cache.next_target_at = std::max(group.cache.next_target_at, ends);
}

std::string_view StreamsMembership::AssignmentDelayReason(StreamsGroup& group) const {
  if (core_.now.monotonic < group.runtime.initial_delay_ends)
    return "Assignment delayed due to the configured initial rebalance delay.";
  // Kafka Streams stops processing while it sees this status, so the coordinator's own short pauses are not reported.
  if (group.epoch() != group.assignment_epoch() && SettingsOf(group).assignment_interval_ms.value_or(0) > 0)
    return "Assignment delayed due to the configured assignment interval.";
  return {};
}

size_t StreamsMembership::TargetSize(StreamsGroup& group) const {
  const size_t standbys = std::min(static_cast<size_t>(SettingsOf(group).num_standby_replicas),
                                   std::max<size_t>(group.member_count(), 1) - 1);
  size_t size = 0;
  for (const SubtopologySpec& spec : AssignableSubtopologies(group))
    size += static_cast<size_t>(spec.task_count) * (spec.stateful ? 1 + standbys : 1);
  return size;
}

std::optional<TargetChanges<StreamsMember>> StreamsMembership::ComputeTarget(StreamsGroup& group) const {
  const std::vector<const Member*> members = group.SortedMembers();
  std::vector<TaskMemberSpec> specs;
  for (const Member* member : members)
    specs.push_back({member->metadata.process_id, &member->target, group.OffsetsOf(member->id).current});
  std::vector<StreamsTasks> targets =
      AssignTasks(AssignableSubtopologies(group), specs, SettingsOf(group).num_standby_replicas);
  DOHLE_CHECK(targets.size() == members.size());
  TargetChanges<Member> result{.work = members.size()};
  for (size_t i = 0; i < members.size(); ++i) {
    result.work += targets[i].size() + specs[i].offsets.size();
    if (targets[i] != members[i]->target) result.changes.push_back({members[i], std::move(targets[i])});
  }
  return result;
}

bool StreamsMembership::PrepareEpoch(Writer& writer) {
  StreamsGroup& group = writer.group();
  Configure(group);
  const bool ready = group.configured() != nullptr && !group.configured()->problem;
  StreamsEpochInputs inputs = group.epoch_inputs();
  inputs.validated_topology_epoch = ready ? group.topology()->epoch() : -1;
  inputs.standby_replicas = SettingsOf(group).num_standby_replicas;
  inputs.rack_aware_tags = SettingsOf(group).rack_aware_tags;
  if (inputs == group.epoch_inputs()) return false;
  writer.Change().SetEpochInputs(inputs);
  return true;
}

void StreamsMembership::RemoveMember(Writer& writer, const Member& member) {
  if (member.metadata.endpoint) NoteEndpointChange(writer.group());
  writer.group().SetOffsets(member.id, {});
  writer.RemoveMember(member);
}

int64_t StreamsMembership::WantedIntervalMs(StreamsGroup& group, const Member&) const {
  const env::MonotonicTime now = core_.now.monotonic;
  int64_t interval_ms = INT32_MAX;
  if (!AssignmentDelayReason(group).empty())
    interval_ms = absl::ToInt64Milliseconds(group.cache.next_target_at - now) + 1;
  // The broker is creating the topics, and only a heartbeat notices that they exist.
  if (group.configured() != nullptr && group.configured()->Has(StreamsStatusCode::kMissingInternalTopics))
    interval_ms = std::min(interval_ms, IntervalForStepMs(group.runtime.configured_at, now));
  return interval_ms;
}

bool StreamsMembership::HasOwnedAllSince(StreamsGroup& group, const Member& member,
                                         const kafka::OffsetCommitRequest& request, int32_t epoch) const {
  const Topology* topology = group.topology().get();
  if (topology == nullptr) return false;
  for (const auto& topic : request.topics) {
    // Kafka Streams lets only one subtopology read a topic.
    const std::span<const Topology::Source> readers = topology->ReadersOf(topic.name);
    if (readers.empty()) return false;
    StreamsTask task{
        TaskRole::kActive,
        std::string(topology->subtopologies()[readers.back().subtopology].subtopology_id.view())};
    for (const auto& partition : topic.partitions) {
      task.partition = partition.partition_index;
      const OwnedUnit<StreamsTask>* owned = member.current.Find(task);
      if (owned == nullptr || owned->epoch > epoch) return false;
    }
  }
  return true;
}

StatusOr<StreamsMemberMetadata> StreamsMembership::DecodeMetadata(std::string_view value) const {
  return DecodeStreamsMemberRecord(value);
}

StatusOr<StreamsTasks> StreamsMembership::DecodeTarget(std::string_view value) const {
  return DecodeStreamsTargetRecord(value);
}

StatusOr<StreamsGroup::Assignment> StreamsMembership::DecodeCurrent(std::string_view value) const {
  return DecodeStreamsCurrentRecord(value);
}

Status StreamsMembership::RestoreRecord(const GroupRecordKey& key, std::string_view value,
                                        StreamsGroup& group, std::vector<Record>*) const {
  if (key.type != StreamsGroup::kTopologyRecordType) return ApplyStreamsEpochRecord(value, group);
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<const Topology> topology, Topology::FromRecord(std::string(value)));
  group.SetTopology(std::move(topology));
  return OkStatus();
}

void NoteEndpointChange(StreamsGroup& group) {
  int32_t& epoch = group.runtime.endpoint_epoch;
  epoch = epoch == INT32_MAX ? 1 : epoch + 1;
}

}  // namespace dohle::coordinator
