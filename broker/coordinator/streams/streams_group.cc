#include "broker/coordinator/streams/streams_group.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/streams/streams_records.h"
#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

StreamsTask AsActiveTask(StreamsTask task) {
  task.role = TaskRole::kActive;
  return task;
}

std::vector<std::string> RequiredTopicNames(const Topology& topology) {
  return {topology.required_topics().begin(), topology.required_topics().end()};
}

}  // namespace

GroupState StreamsGroup::state() const {
  const bool ready = topology_ != nullptr && topology_->epoch() == epoch_inputs_.validated_topology_epoch;
  return ready || member_count() == 0 ? MemberGroup::state() : GroupState::kNotReady;
}

bool StreamsGroup::IsSubscribedTo(std::string_view topic) const {
  return member_count() > 0 && topology_ != nullptr && !topology_->ReadersOf(topic).empty();
}

std::vector<std::string_view> StreamsGroup::Subscriptions(const SubscriptionParser::Filter& keep) const {
  std::vector<std::string_view> topics = MemberGroup::Subscriptions(keep);
  std::erase_if(topics, [this](std::string_view topic) { return !IsSubscribedTo(topic); });
  return topics;
}

MemberSummary StreamsGroup::SummarizeMembers(const SubscriptionParser::Filter& keep) const {
  MemberSummary summary = MemberGroup::SummarizeMembers(keep);
  summary.topics = Subscriptions(keep);
  return summary;
}

std::vector<Record> StreamsGroup::Tombstones() const {
  std::vector<Record> records = MemberGroup::Tombstones();
  records.push_back(KeyedTombstone({kTopologyRecordType, id()}));
  return records;
}

Record StreamsGroup::EncodeEpoch() const { return StreamsEpochRecord(*this); }
Record StreamsGroup::EncodeMetadata(const Member& member) const { return StreamsMemberRecord(id(), member); }
Record StreamsGroup::EncodeTarget(const Member& member) const { return StreamsTargetRecord(id(), member); }
Record StreamsGroup::EncodeCurrent(const Member& member) const { return StreamsCurrentRecord(id(), member); }

size_t StreamsGroup::MemberBytes(std::string_view member_id, const Metadata& metadata) const {
  size_t bytes = BareMemberBytes(id().size(), member_id.size()) + metadata.client_id.size() +
                 metadata.client_host.size() + metadata.process_id.size();
  for (const auto* text : {&metadata.instance_id, &metadata.rack_id}) bytes += *text ? (*text)->size() : 0;
  if (metadata.endpoint) bytes += metadata.endpoint->host.size();
  for (const auto& [key, value] : metadata.client_tags) bytes += 128 + key.size() + value.size();
  return bytes;
}

const StreamsMember* StreamsGroup::BlockerOf(const Member& member, const StreamsTask& task) const {
  const auto is_neighbor = [&member](const Member* other) {
    return other != &member && other->metadata.process_id == member.metadata.process_id;
  };
  const StreamsTask active = AsActiveTask(task);
  const Member* owner = OwnerOf(active);
  if (owner != nullptr && (IsExclusive(task) ? owner != &member : is_neighbor(owner))) return owner;
  const auto holders = copies_.find(active);
  if (holders == copies_.end()) return nullptr;
  DOHLE_CHECK(!holders->second.empty());
  const auto found = std::ranges::find_if(holders->second, is_neighbor);
  return found == holders->second.end() ? nullptr : *found;
}

size_t StreamsGroup::NewTopologyBytes(const Topology& topology) const {
  return topology.memory_bytes() + NewTopicBytes(RequiredTopicNames(topology));
}

void StreamsGroup::SetTopology(std::shared_ptr<const Topology> topology) {
  std::swap(topology_, topology);
  const auto count = [this](const Topology* counted, bool add) {
    if (counted == nullptr) return;
    CountBytes(counted->memory_bytes(), add);
    CountTopics(RequiredTopicNames(*counted), add);
  };
  count(topology_.get(), true);
  count(topology.get(), false);
  runtime.configured = nullptr;
  runtime.configured_hash.reset();
  Remember([this, old = std::move(topology)] { SetTopology(old); });
}

void StreamsGroup::SetEpochInputs(const StreamsEpochInputs& inputs) {
  Remember([this, old = std::exchange(epoch_inputs_, inputs)] { SetEpochInputs(old); });
}

const ReportedOffsets& StreamsGroup::OffsetsOf(std::string_view member_id) const {
  static const ReportedOffsets kNone;
  const auto found = offsets_.find(member_id);
  return found == offsets_.end() ? kNone : found->second;
}

size_t StreamsGroup::OffsetBytes(std::string_view member_id, const ReportedOffsets& offsets) {
  const size_t count = offsets.current.size() + offsets.end.size();
  return count == 0 ? 0 : 192 + member_id.size() + count * (sizeof(TaskOffset) + kMaxSubtopologyIdBytes);
}

void StreamsGroup::SetOffsets(std::string_view member_id, ReportedOffsets offsets) {
  AdjustCounter(offset_bytes_, OffsetBytes(member_id, OffsetsOf(member_id)), false);
  const size_t bytes = OffsetBytes(member_id, offsets);
  AdjustCounter(offset_bytes_, bytes, true);
  if (bytes > 0) {
    offsets_.insert_or_assign(std::string(member_id), std::move(offsets));
  } else {
    offsets_.erase(std::string(member_id));
  }
  DOHLE_CHECK(offsets_.empty() == (offset_bytes_ == 0));
}

void StreamsGroup::Revert(WritePosition last_kept) {
  MemberGroup::Revert(last_kept);
  std::vector<std::string> gone;
  for (const auto& [member_id, offsets] : offsets_) {
    if (FindMember(member_id) == nullptr) gone.push_back(member_id);
  }
  for (const std::string& member_id : gone) SetOffsets(member_id, {});
}

void StreamsGroup::IndexMember(const Member& member, bool add) {
  if (member.metadata.endpoint) AdjustCounter(endpoint_count_, 1, add);
  for (const auto* tasks : {&member.current.assigned, &member.current.revoking}) {
    for (const OwnedUnit<StreamsTask>& owned : *tasks) {
      if (IsExclusive(owned.id)) continue;
      const auto entry = copies_.try_emplace(AsActiveTask(owned.id)).first;
      auto& holders = entry->second;
      if (add) {
        holders.push_back(&member);
        continue;
      }
      const auto held = std::ranges::find(holders, &member);
      DOHLE_CHECK(held != holders.end());
      holders.erase(held);
      if (holders.empty()) copies_.erase(entry);
    }
  }
  // A member is removed before each of its changes, and the table must not shrink and grow for that.
  if (add || member_count() == 0) ShrinkIfSparse(copies_);
}

}  // namespace dohle::coordinator
