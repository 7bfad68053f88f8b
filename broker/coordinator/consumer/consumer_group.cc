#include "broker/coordinator/consumer/consumer_group.h"

#include <algorithm>
#include <utility>

#include "broker/coordinator/consumer/consumer_records.h"

namespace dohle::coordinator {

size_t ResolvedRegexBytes(std::string_view regex, const ResolvedRegex& resolved) {
  return 256 + regex.size() + NameListBytes(resolved.topics);
}

std::set<TimerId> ConsumerGroup::Timers() const {
  std::set<TimerId> timers = MemberGroup::Timers();
  for (const auto& [timer, member_id] : pending_members.by_timer()) timers.insert(timer);
  return timers;
}

std::vector<Record> ConsumerGroup::Tombstones() const {
  std::vector<Record> records = MemberGroup::Tombstones();
  for (const auto& [regex, resolved] : resolved_) records.push_back(RegexTombstone(id(), regex));
  records.push_back(KeyedTombstone({kPartitionMetadataRecordType, id()}));
  return records;
}

Record ConsumerGroup::EncodeEpoch() const { return GroupEpochRecord(id(), epoch(), metadata_hash()); }

Record ConsumerGroup::EncodeMetadata(const ConsumerMember& member) const {
  return MemberRecord(id(), member);
}

Record ConsumerGroup::EncodeTarget(const ConsumerMember& member) const {
  return TargetRecord(id(), member.id, member.target);
}

Record ConsumerGroup::EncodeCurrent(const ConsumerMember& member) const {
  return CurrentAssignmentRecord(id(), member);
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

Assignor ConsumerGroup::PreferredAssignor(const GroupConfig& config) const {
  std::optional<Assignor> preferred;
  size_t most_votes = 0;
  for (const std::string& name : config.consumer_assignors) {
    const auto found = assignor_counts_.find(name);
    const size_t votes = found == assignor_counts_.end() ? 0 : found->second;
    const std::optional<Assignor> assignor = FindAssignor(name);
    if (!assignor || (preferred && votes <= most_votes)) continue;
    preferred = assignor;
    most_votes = votes;
  }
  return preferred.value_or(Assignor::kUniform);
}

void ConsumerGroup::SetResolvedRegex(std::string_view regex, std::optional<ResolvedRegex> resolved) {
  std::string key(regex);
  std::optional<ResolvedRegex> replaced;
  if (resolved) {
    CountTopics(resolved->topics, true);
    CountBytes(ResolvedRegexBytes(key, *resolved), true);
  }
  if (const auto found = resolved_.find(key); found != resolved_.end()) {
    replaced = std::move(found->second);
    resolved_.erase(found);
    CountTopics(replaced->topics, false);
    CountBytes(ResolvedRegexBytes(key, *replaced), false);
  }
  if (resolved) resolved_.emplace(key, *std::move(resolved));
  Remember([this, name = std::move(key), old = std::move(replaced)]() mutable {
    SetResolvedRegex(name, std::move(old));
  });
}

void ConsumerGroup::Revert(WritePosition last_kept) {
  MemberGroup::Revert(last_kept);
  regex_checks.clear();
}

void ConsumerGroup::IndexMember(const ConsumerMember& member, bool add) {
  const ConsumerMemberMetadata& metadata = member.metadata;
  if (!metadata.regex.empty()) AdjustCount(regex_counts_, metadata.regex, add);
  if (metadata.assignor) AdjustCount(assignor_counts_, *metadata.assignor, add);
  if (!metadata.classic) return;
  AdjustCounter(classic_member_count_, 1, add);
  for (const MemberProtocol& protocol : metadata.classic->protocols)
    AdjustCount(classic_protocol_counts_, protocol.name, add);
}

}  // namespace dohle::coordinator
