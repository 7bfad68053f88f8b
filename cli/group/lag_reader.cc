#include "cli/group/lag_reader.h"

#include <algorithm>

#include "cli/group/log_ranges.h"

namespace dohle::cli {
namespace {

kafka::lag::ConsumerGroup MeasuredGroup(const Group& group, const std::set<std::string>& unreadable_topics) {
  kafka::lag::ConsumerGroup measured;
  measured.id = group.id;
  measured.type = kafka::lag::GroupTypeFromName(group.kind);
  measured.members = static_cast<int32_t>(std::max<int64_t>(group.member_count, 0));
  measured.incomplete = group.member_count < 0 || !group.offsets;
  if (!group.offsets) return measured;
  for (const std::string& topic : group.topics) {
    measured.topics.try_emplace(topic);
    if (unreadable_topics.contains(topic)) measured.incomplete = true;
  }
  for (const auto& [partition, offset] : *group.offsets)
    measured.topics[partition.topic][partition.partition.value()] = offset;
  for (const kafka::client::ShareOffset& offset : group.share_offsets)
    kafka::lag::AddShareOffset(offset, measured);
  std::set<std::string> assigned;
  for (const GroupMember& member : group.members) {
    for (const TopicPartition& partition : member.assignment) assigned.insert(partition.topic);
  }
  measured.AddMemberTopics(assigned);
  return measured;
}

Status FindUnreadBounds(const kafka::lag::LagSnapshot& snapshot) {
  for (const kafka::lag::TopicBounds& topic : snapshot.topics) {
    for (size_t i = 0; i < topic.partitions.size(); ++i) {
      if (topic.partitions[i]) continue;
      return UnavailableError("Cannot read the offsets of {}-{}: it has no leader that responds.",
                              topic.topic, i);
    }
  }
  return OkStatus();
}

}  // namespace

kafka::lag::ClusterLag ReadLag(Session& session, kafka::lag::LagMeter& meter, std::span<const Group> groups,
                               absl::Duration patience) {
  std::set<std::string> names;
  for (const Group& group : groups) names.insert(group.topics.begin(), group.topics.end());
  const env::MonotonicTime deadline = session.env().clock.Now() + patience;
  kafka::lag::ClusterLag result;
  const auto attempt = [&] {
    const ExistingTopics existing = ReadExistingTopics(session, names);
    std::vector<kafka::lag::TopicLeaders> topics;
    for (const auto& topic : existing.topics) topics.push_back(kafka::lag::LeadersOf(topic));
    std::vector<kafka::lag::ConsumerGroup> measured;
    for (const Group& group : groups) measured.push_back(MeasuredGroup(group, existing.unreadable));
    // A short interval of a watch must not make a healthy leader look unresponsive.
    const absl::Duration timeout = std::min(session.options().timeout, absl::Seconds(10));
    result = session.Wait(kafka::lag::MeasureAsClient(&meter, session.SharedClient(), std::move(topics),
                                                      std::move(measured), timeout));
    result.status = existing.status;
    result.status.Update(FindUnreadBounds(*result.snapshot));
    return session.env().clock.Now() < deadline ? result.status : OkStatus();
  };
  session.Retry(attempt).IgnoreError();  // The result contains the status.
  return result;
}

}  // namespace dohle::cli
