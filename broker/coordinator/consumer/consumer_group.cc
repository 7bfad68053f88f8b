#include "broker/coordinator/consumer/consumer_group.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/consumer/consumer_records.h"
#include "broker/coordinator/state/shrink_table.h"
#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

void AdjustCounter(size_t& counter, size_t amount, bool add) {
  DOHLE_CHECK(add || counter >= amount);
  counter = add ? counter + amount : counter - amount;
}

// Returns true if `key` has appeared in `counts` or disappeared from it.
bool AdjustCount(ConsumerGroup::Counts& counts, const std::string& key, bool add) {
  if (add) return ++counts[key] == 1;
  const auto found = counts.find(key);
  DOHLE_CHECK(found != counts.end());
  if (--found->second > 0) return false;
  counts.erase(found);
  return true;
}

// Makes `member` the holder of `key`, or ends its claim. The claim of another member is never ended.
template <typename Index, typename Key>
void AdjustClaim(Index& index, const Key& key, const ConsumerMember& member, bool add) {
  if (add) {
    index[key] = &member;
  } else if (const auto found = index.find(key); found != index.end() && found->second == &member) {
    index.erase(found);
  }
}

// Each subscribed topic is a key in the group's counts and in its cache of topics.
size_t SubscribedTopicBytes(std::string_view topic) { return 256 + 2 * topic.size(); }

}  // namespace

size_t ResolvedRegexBytes(std::string_view regex, const ResolvedRegex& resolved) {
  size_t bytes = 256 + regex.size();
  for (const std::string& topic : resolved.topics) bytes += 48 + topic.size();
  return bytes;
}

GroupState ConsumerGroup::state() const {
  if (members_.empty()) return GroupState::kEmpty;
  if (epoch_ != assignment_epoch_) return GroupState::kAssigning;
  const auto stable = stable_members_by_epoch_.find(assignment_epoch_);
  const bool reconciled = stable != stable_members_by_epoch_.end() && stable->second == members_.size();
  return reconciled ? GroupState::kStable : GroupState::kReconciling;
}

MemberSummary ConsumerGroup::SummarizeMembers(const SubscriptionParser::Filter& keep) const {
  MemberSummary summary{.topics = Subscriptions(keep), .assigned_ms = assignment_timestamp_ms_};
  for (const ConsumerMember* member : SortedMembers()) {
    summary.idle_members += member->current.assigned.empty() && member->target.empty();
    summary.client_ids.push_back(member->metadata.client_id);
  }
  return summary;
}

std::vector<std::string_view> ConsumerGroup::Subscriptions(const SubscriptionParser::Filter& keep) const {
  std::vector<std::string_view> topics;
  for (const auto& [topic, count] : topic_counts_) {
    if (keep(topic)) topics.push_back(topic);
  }
  return topics;
}

ErrorCode ConsumerGroup::ValidateFetch(std::string_view member_id, int32_t member_epoch) const {
  if (member_id.empty() && member_epoch < 0) return ErrorCode::kNone;
  const ConsumerMember* member = FindMember(member_id);
  if (member == nullptr) return ErrorCode::kUnknownMemberId;
  if (member_epoch == member->current.epoch) return ErrorCode::kNone;
  return member->is_classic() ? ErrorCode::kIllegalGeneration : ErrorCode::kStaleMemberEpoch;
}

std::set<TimerId> ConsumerGroup::Timers() const {
  std::set<TimerId> timers;
  for (const auto& [member_id, member] : members_)
    timers.insert({member->session.session_timer, member->session.rebalance_timer});
  for (const auto& [timer, member_id] : pending_members.by_timer()) timers.insert(timer);
  return timers;
}

std::vector<Record> ConsumerGroup::Tombstones() const { return ConsumerGroupTombstones(*this); }

const ConsumerMember* ConsumerGroup::FindMember(std::string_view member_id) const {
  const auto found = members_.find(member_id);
  return found == members_.end() ? nullptr : found->second.get();
}

const ConsumerMember* ConsumerGroup::FindStaticMember(std::string_view instance_id) const {
  const auto found = static_members_.find(instance_id);
  return found == static_members_.end() ? nullptr : found->second;
}

const ConsumerMember* ConsumerGroup::OwnerOf(const AssignedPartition& partition) const {
  const auto found = owners_.find(partition);
  return found == owners_.end() ? nullptr : found->second;
}

std::vector<const ConsumerMember*> ConsumerGroup::UnorderedMembers() const {
  std::vector<const ConsumerMember*> all;
  all.reserve(members_.size());
  for (const auto& [member_id, member] : members_) all.push_back(member.get());
  return all;
}

std::vector<const ConsumerMember*> ConsumerGroup::SortedMembers() const {
  std::vector<const ConsumerMember*> all = UnorderedMembers();
  std::ranges::sort(all, {}, &ConsumerMember::id);
  return all;
}

const ResolvedRegex* ConsumerGroup::FindResolvedRegex(std::string_view regex) const {
  const auto found = resolved_.find(regex);
  return found == resolved_.end() ? nullptr : &found->second;
}

bool ConsumerGroup::Subscribes(const ConsumerMember& member, std::string_view topic) const {
  const std::vector<std::string>& named = member.metadata.topics;
  if (std::binary_search(named.begin(), named.end(), topic)) return true;
  const ResolvedRegex* resolved =
      member.metadata.regex.empty() ? nullptr : FindResolvedRegex(member.metadata.regex);
  return resolved != nullptr && std::binary_search(resolved->topics.begin(), resolved->topics.end(), topic);
}

size_t ConsumerGroup::NewTopicBytes(const std::vector<std::string>& topics) const {
  size_t bytes = 0;
  for (const std::string& topic : topics) {
    if (!topic_counts_.contains(topic)) bytes += SubscribedTopicBytes(topic);
  }
  return bytes;
}

ConsumerMember& ConsumerGroup::FindOrAddMember(std::string_view member_id) {
  if (const auto found = members_.find(member_id); found != members_.end()) return *found->second;
  auto added = std::make_unique<ConsumerMember>();
  ConsumerMember& member = *added;
  member.id = member_id;
  members_.emplace(member.id, std::move(added));
  IndexMetadata(member, member.metadata, true);
  IndexCurrent(member, true);
  Remember([this, key = member.id] { RemoveMember(key); });
  return member;
}

const ConsumerMember& ConsumerGroup::SetMetadata(std::string_view member_id,
                                                 ConsumerMemberMetadata metadata) {
  ConsumerMember& member = FindOrAddMember(member_id);
  std::swap(member.metadata, metadata);
  // The new topics are counted first, so that a topic in both subscriptions never leaves the counts.
  CountTopics(member.metadata.topics, true);
  CountTopics(metadata.topics, false);
  IndexMetadata(member, metadata, false);
  IndexMetadata(member, member.metadata, true);
  Remember(
      [this, key = member.id, old = std::move(metadata)]() mutable { SetMetadata(key, std::move(old)); });
  return member;
}

const ConsumerMember& ConsumerGroup::SetCurrent(std::string_view member_id, CurrentAssignment current) {
  ConsumerMember& member = FindOrAddMember(member_id);
  IndexCurrent(member, false);
  std::swap(member.current, current);
  IndexCurrent(member, true);
  ShrinkIfSparse(owners_);
  Remember([this, key = member.id, old = std::move(current)]() mutable { SetCurrent(key, std::move(old)); });
  return member;
}

const ConsumerMember& ConsumerGroup::SetTarget(std::string_view member_id, AssignedPartitions target) {
  ConsumerMember& member = FindOrAddMember(member_id);
  AdjustCounter(target_partition_count_, member.target.size(), false);
  std::swap(member.target, target);
  AdjustCounter(target_partition_count_, member.target.size(), true);
  Remember([this, key = member.id, old = std::move(target)]() mutable { SetTarget(key, std::move(old)); });
  return member;
}

void ConsumerGroup::RemoveMember(std::string_view member_id) {
  const auto found = members_.find(member_id);
  if (found == members_.end()) return;
  std::unique_ptr<ConsumerMember> member = std::move(found->second);
  members_.erase(found);
  CountTopics(member->metadata.topics, false);
  IndexMetadata(*member, member->metadata, false);
  IndexCurrent(*member, false);
  AdjustCounter(target_partition_count_, member->target.size(), false);
  DOHLE_CHECK(!members_.empty() || (owners_.empty() && static_members_.empty() && regex_counts_.empty()));
  DOHLE_CHECK(classic_member_count_ <= members_.size() && unstable_member_count_ <= members_.size());
  // The tables keep their capacity, which memory_bytes() does not count.
  ShrinkIfSparse(members_);
  ShrinkIfSparse(static_members_);
  ShrinkIfSparse(owners_);
  Remember([this, old = std::move(member)] {
    SetMetadata(old->id, std::move(old->metadata));
    SetTarget(old->id, std::move(old->target));
    SetCurrent(old->id, std::move(old->current));
  });
}

void ConsumerGroup::SetEpoch(int32_t epoch, int64_t metadata_hash) {
  Remember([this, old = epoch_, old_hash = metadata_hash_] { SetEpoch(old, old_hash); });
  epoch_ = epoch;
  metadata_hash_ = metadata_hash;
}

void ConsumerGroup::SetAssignmentEpoch(int32_t epoch, int64_t timestamp_ms) {
  Remember([this, old = assignment_epoch_, old_ms = assignment_timestamp_ms_] {
    SetAssignmentEpoch(old, old_ms);
  });
  assignment_epoch_ = epoch;
  assignment_timestamp_ms_ = timestamp_ms;
}

void ConsumerGroup::SetResolvedRegex(std::string_view regex, std::optional<ResolvedRegex> resolved) {
  std::string key(regex);
  std::optional<ResolvedRegex> replaced;
  if (resolved) {
    CountTopics(resolved->topics, true);
    AdjustCounter(bytes_, ResolvedRegexBytes(key, *resolved), true);
  }
  if (const auto found = resolved_.find(key); found != resolved_.end()) {
    replaced = std::move(found->second);
    resolved_.erase(found);
    CountTopics(replaced->topics, false);
    AdjustCounter(bytes_, ResolvedRegexBytes(key, *replaced), false);
  }
  if (resolved) resolved_.emplace(key, *std::move(resolved));
  Remember([this, name = std::move(key), old = std::move(replaced)]() mutable {
    SetResolvedRegex(name, std::move(old));
  });
}

void ConsumerGroup::Revert(WritePosition last_kept) {
  Group::Revert(last_kept);
  cache.regex_checks.clear();
  if (members_.empty() || state() == GroupState::kStable) cache.rebalancing_since.reset();
}

void ConsumerGroup::IndexMetadata(const ConsumerMember& member, const ConsumerMemberMetadata& metadata,
                                  bool add) {
  AdjustCounter(bytes_, ConsumerMemberBytes(id().size(), member.id.size(), metadata), add);
  if (metadata.instance_id) AdjustClaim(static_members_, *metadata.instance_id, member, add);
  if (!metadata.regex.empty()) AdjustCount(regex_counts_, metadata.regex, add);
  if (metadata.assignor) AdjustCount(assignor_counts_, *metadata.assignor, add);
  if (!metadata.classic) return;
  AdjustCounter(classic_member_count_, 1, add);
  for (const MemberProtocol& protocol : metadata.classic->protocols)
    AdjustCount(classic_protocol_counts_, protocol.name, add);
}

void ConsumerGroup::IndexCurrent(const ConsumerMember& member, bool add) {
  const CurrentAssignment& current = member.current;
  for (const OwnedPartition& owned : current.assigned) AdjustClaim(owners_, owned.id, member, add);
  for (const OwnedPartition& owned : current.revoking) AdjustClaim(owners_, owned.id, member, add);
  if (current.state != ReconciliationState::kStable) return AdjustCounter(unstable_member_count_, 1, add);
  size_t& stable_count = stable_members_by_epoch_[current.epoch];
  AdjustCounter(stable_count, 1, add);
  if (stable_count == 0) stable_members_by_epoch_.erase(current.epoch);
}

void ConsumerGroup::CountTopics(const std::vector<std::string>& topics, bool add) {
  for (const std::string& topic : topics) {
    if (!AdjustCount(topic_counts_, topic, add)) continue;
    AdjustCounter(bytes_, SubscribedTopicBytes(topic), add);
    cache.topics_version.reset();
  }
}

}  // namespace dohle::coordinator
