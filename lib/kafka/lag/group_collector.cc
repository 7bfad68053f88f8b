#include "lib/kafka/lag/group_collector.h"

#include <algorithm>
#include <set>
#include <utility>

#include "lib/kafka/internal_topics.h"

namespace dohle::kafka::lag {
namespace {

using client::ShareOffset;

template <typename Results>
bool AnyFetchFailed(const Results& results) {
  return std::ranges::any_of(results, [](const auto& result) { return !result.ok(); });
}

// Apache Kafka reports a state that it cannot read like a partition in which the group has no position yet. A
// position never disappears, so the earlier response distinguishes the two cases.
void MarkLostPositions(const std::vector<ShareOffset>& before, std::vector<ShareOffset>& now) {
  std::set<std::pair<std::string_view, int32_t>> positioned;
  for (const ShareOffset& offset : before) {
    if (offset.start_offset || !offset.status.ok()) positioned.emplace(offset.topic, offset.partition);
  }
  for (ShareOffset& offset : now) {
    if (!offset.start_offset && positioned.contains({offset.topic, offset.partition}))
      offset.status.Update(UnavailableError("the state of the share partition cannot be read"));
  }
}

}  // namespace

TopicLeaders LeadersOf(const client::TopicDescription& topic) {
  TopicLeaders leaders{topic.name, topic.id, {}};
  for (const client::PartitionDescription& partition : topic.partitions)
    leaders.leaders.push_back(partition.leader);
  return leaders;
}

void AddShareOffset(const ShareOffset& offset, ConsumerGroup& group) {
  // An old lag would hide the records that have arrived since.
  group.share_progress[offset.topic][offset.partition] = {
      .known = offset.status.ok(), .reported_lag = group.stale ? std::nullopt : offset.lag};
  if (offset.start_offset) group.topics[offset.topic][offset.partition] = *offset.start_offset;
  if (!offset.status.ok()) group.topics.try_emplace(offset.topic);
}

env::Task<Status> GroupCollector::RefreshWithTopics(client::ClusterClient* client,
                                                    std::optional<std::vector<TopicLeaders>>* topics) {
  Status status = co_await Refresh(client);
  client::TopicAdmin admin(*client);
  const StatusOr<std::vector<client::TopicDescription>> listed = co_await admin.ListTopics();
  if (!listed.ok()) co_return listed.status();
  std::set<std::string> consumed;
  for (const ConsumerGroup& group : groups()) {
    for (const auto& [topic, offsets] : group.topics) consumed.insert(topic);
  }
  topics->emplace();
  for (const client::TopicDescription& topic : *listed) {
    TopicLeaders leaders = LeadersOf(topic);
    if (topic.name == kConsumerOffsetsTopic && std::ranges::count(leaders.leaders, kNoNode) > 0)
      status.Update(UnavailableError("some groups have no coordinator"));
    if (!topic.internal || consumed.contains(topic.name)) (*topics)->push_back(std::move(leaders));
  }
  co_return status;
}

env::Task<Status> GroupCollector::Refresh(client::ClusterClient* client) {
  client::Admin admin(*client);
  const client::GroupListings listings = co_await admin.ListGroups();
  Status status = listings.status;
  GroupTypes listed;
  for (const client::GroupListing& listing : listings.groups)
    listed[listing.id] = GroupTypeFromName(listing.type);
  // No broker lists a group while its coordinator changes, so the known groups are queried as well.
  GroupTypes queried = listed;
  for (const auto& [id, group] : groups_) queried.try_emplace(id, group.type);
  std::vector<std::string> ids, share_ids;
  for (const auto& [id, type] : queried) (type == GroupType::kShare ? share_ids : ids).push_back(id);

  // The client forgets a coordinator that has failed, so a second attempt finds the new coordinator.
  auto offsets = co_await admin.FetchOffsets(ids);
  if (AnyFetchFailed(offsets)) offsets = co_await admin.FetchOffsets(ids);
  for (size_t i = 0; i < ids.size(); ++i)
    status.Update(StoreOffsets(client, listed, ids[i], std::move(offsets[i]), &Group::offsets));

  auto shared = co_await admin.FetchShareOffsets(share_ids);
  if (AnyFetchFailed(shared)) shared = co_await admin.FetchShareOffsets(share_ids);
  for (size_t i = 0; i < share_ids.size(); ++i) {
    // A cluster can list share groups although it has turned their APIs off.
    if (absl::IsUnimplemented(shared[i].status())) shared[i].emplace();
    const auto known = groups_.find(share_ids[i]);
    if (shared[i].ok() && known != groups_.end()) MarkLostPositions(known->second.share_offsets, *shared[i]);
    status.Update(StoreOffsets(client, listed, share_ids[i], std::move(shared[i]), &Group::share_offsets));
  }
  DropSurplusStaleGroups(client);
  co_await Describe(&admin, &listings.groups);
  co_return status;
}

// A broker could list new groups in each round and then fail for them, so that stale groups pile up.
void GroupCollector::DropSurplusStaleGroups(client::ClusterClient* client) {
  size_t fresh = 0, stale = 0;
  for (const auto& [id, group] : groups_)
    (group.stale ? stale : fresh) += 1 + group.offsets.size() + group.share_offsets.size();
  most_fresh_entries_ = std::max(most_fresh_entries_, fresh);
  constexpr size_t kAlwaysKept = 1000;
  if (stale <= 2 * most_fresh_entries_ + kAlwaysKept) return;
  for (const auto& [id, group] : groups_) {
    if (group.stale) client->ForgetCoordinator(id);
  }
  std::erase_if(groups_, [](const auto& entry) { return entry.second.stale; });
}

template <typename Offsets>
Status GroupCollector::StoreOffsets(client::ClusterClient* client, const GroupTypes& listed,
                                    const std::string& id, StatusOr<Offsets> response,
                                    Offsets Group::* field) {
  const auto listing = listed.find(id);
  const bool has_none = response.ok() ? response->empty() : absl::IsNotFound(response.status());
  if (has_none && listing == listed.end()) {
    groups_.erase(id);
    client->ForgetCoordinator(id);
    return OkStatus();
  }
  if (!response.ok()) {
    if (const auto known = groups_.find(id); known != groups_.end()) {
      known->second.stale = true;
    } else {
      client->ForgetCoordinator(id);
    }
    return response.status();
  }
  Group& group = groups_[id];
  if (listing != listed.end()) group.type = listing->second;
  // The id may have belonged to a group of another type.
  group.offsets.clear();
  group.share_offsets.clear();
  group.*field = *std::move(response);
  group.stale = false;
  return OkStatus();
}

env::Task<void> GroupCollector::Describe(client::Admin* admin,
                                         const std::vector<client::GroupListing>* listings) {
  std::vector<client::GroupListing> active;
  for (const client::GroupListing& listing : *listings) {
    const auto group = groups_.find(listing.id);
    if (group == groups_.end()) continue;
    if (listing.state == "Empty") {
      group->second.description = {};
    } else {
      active.push_back(listing);
    }
  }
  auto descriptions = co_await admin->DescribeListedGroups(active);
  for (size_t i = 0; i < active.size(); ++i) {
    if (!descriptions[i].ok()) continue;
    client::GroupDescription& known = groups_[active[i].id].description;
    // A group that is rebalancing reports members but no subscriptions.
    if (descriptions[i]->members > 0 && descriptions[i]->topics.empty())
      descriptions[i]->topics = known.topics;
    known = *std::move(descriptions[i]);
  }
}

void GroupCollector::MarkStale() {
  for (auto& [id, group] : groups_) group.stale = true;
}

std::vector<ConsumerGroup> GroupCollector::groups() const {
  std::vector<ConsumerGroup> groups;
  for (const auto& [id, known] : groups_) {
    ConsumerGroup& group = groups.emplace_back();
    group.id = id;
    group.type = known.type;
    group.members = known.description.members;
    group.idle_members = known.description.idle_members;
    group.stale = known.stale;
    for (const client::CommittedOffset& committed : known.offsets) {
      group.topics[committed.topic][committed.partition] = committed.offset;
    }
    for (const ShareOffset& offset : known.share_offsets) AddShareOffset(offset, group);
    group.AddMemberTopics(known.description.topics);
  }
  return groups;
}

}  // namespace dohle::kafka::lag
