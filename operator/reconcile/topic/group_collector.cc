#include "operator/reconcile/topic/group_collector.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/match.h"

namespace dohle::reconcile {

env::Task<Status> GroupCollector::Refresh(kafka::client::ClusterClient* client) {
  kafka::client::Admin admin(*client);
  const kafka::client::GroupListings listings = co_await admin.ListGroups();
  Status status = listings.status;
  std::set<std::string> listed;
  for (const kafka::client::GroupListing& listing : listings.groups) {
    // Share groups (KIP-932) have no committed offsets.
    if (!absl::EqualsIgnoreCase(listing.type, "share")) listed.insert(listing.id);
  }
  // No broker lists a group while its coordinator changes, so the known groups are queried as well.
  std::vector<std::string> ids(listed.begin(), listed.end());
  for (const auto& [id, group] : groups_) {
    if (!listed.contains(id)) ids.push_back(id);
  }
  auto offsets = co_await admin.FetchOffsets(ids);
  // The client forgets a coordinator that has failed, so a second attempt finds the new coordinator.
  const bool retry = std::ranges::any_of(offsets, [](const auto& result) { return !result.ok(); });
  if (retry) offsets = co_await admin.FetchOffsets(ids);
  for (size_t i = 0; i < ids.size(); ++i) {
    const bool has_none = offsets[i].ok() ? offsets[i]->empty() : absl::IsNotFound(offsets[i].status());
    if (has_none && !listed.contains(ids[i])) {
      groups_.erase(ids[i]);
      client->ForgetCoordinator(ids[i]);
    } else if (offsets[i].ok()) {
      Group& group = groups_[ids[i]];
      group.offsets = *std::move(offsets[i]);
      group.stale = false;
    } else {
      if (const auto known = groups_.find(ids[i]); known != groups_.end()) known->second.stale = true;
      status.Update(offsets[i].status());
    }
  }
  co_await Describe(&admin, &listings.groups);
  co_return status;
}

env::Task<void> GroupCollector::Describe(kafka::client::Admin* admin,
                                         const std::vector<kafka::client::GroupListing>* listings) {
  std::vector<std::string> ids, consumer_protocol_ids;
  for (const kafka::client::GroupListing& listing : *listings) {
    const auto group = groups_.find(listing.id);
    if (group == groups_.end()) continue;
    if (listing.state == "Empty") {
      group->second.description = {};
    } else if (absl::EqualsIgnoreCase(listing.type, "consumer")) {
      consumer_protocol_ids.push_back(listing.id);
    } else {
      ids.push_back(listing.id);
    }
  }
  auto descriptions = co_await admin->DescribeGroups(ids);
  auto more = co_await admin->DescribeConsumerGroups(consumer_protocol_ids);
  std::ranges::move(more, std::back_inserter(descriptions));
  std::ranges::move(consumer_protocol_ids, std::back_inserter(ids));
  for (size_t i = 0; i < ids.size(); ++i) {
    if (!descriptions[i].ok()) continue;
    kafka::client::GroupDescription& known = groups_[ids[i]].description;
    // A group that is rebalancing reports members but no subscriptions.
    if (descriptions[i]->members > 0 && descriptions[i]->topics.empty())
      descriptions[i]->topics = known.topics;
    known = *std::move(descriptions[i]);
  }
}

void GroupCollector::MarkStale() {
  for (auto& [id, group] : groups_) group.stale = true;
}

std::vector<kafka::lag::ConsumerGroup> GroupCollector::groups() const {
  std::vector<kafka::lag::ConsumerGroup> groups;
  for (const auto& [id, known] : groups_) {
    kafka::lag::ConsumerGroup& group = groups.emplace_back();
    group.id = id;
    group.members = known.description.members;
    group.idle_members = known.description.idle_members;
    group.stale = known.stale;
    for (const std::string& topic : known.description.topics) group.topics.try_emplace(topic);
    for (const kafka::client::CommittedOffset& committed : known.offsets) {
      group.topics[committed.topic][committed.partition] = committed.offset;
    }
  }
  return groups;
}

}  // namespace dohle::reconcile
