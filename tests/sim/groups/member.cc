#include "tests/sim/groups/member.h"

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/str_join.h"
#include "lib/base/log.h"
#include "tests/sim/consumer.h"

namespace dohle::sim::groups {

Subscription DrawSubscription(GroupWorkload& workload) {
  Subscription subscription;
  for (const char* topic : {kGrowingTopic, kFixedTopic, kLateTopic, kDoomedTopic}) {
    if (workload.equal_subscriptions || workload.random.Chance(0.6)) subscription.topics.insert(topic);
  }
  if (subscription.topics.empty()) subscription.topics.insert(kGrowingTopic);
  if (workload.random.Chance(0.25)) subscription.regex = absl::StrJoin(subscription.topics, "|");
  return subscription;
}

Member::Member(env::Env& env, GroupWorkload& workload, std::string name, Identity identity)
    : workload_(workload), client_(env, workload.brokers, std::move(name)), identity_(std::move(identity)) {}

void Member::Assign(std::set<TopicPartition> assigned) {
  if (assigned == assigned_) return;
  assigned_ = std::move(assigned);
  std::string text;
  for (const TopicPartition& partition : assigned_) {
    owned_.try_emplace(partition, Position{++acquisitions_, std::nullopt});
    text += " " + ToString(partition);
  }
  log::Debug("sim", "{} is assigned in epoch {}:{}", name(), identity_.epoch, text);
  RecordTenures();
}

void Member::Revoke() {
  log::Debug("sim", "{} revokes {} partitions", name(), owned_.size() - assigned_.size());
  std::erase_if(owned_, [this](const auto& entry) { return !assigned_.contains(entry.first); });
  RecordTenures();
}

void Member::LoseAll() {
  assigned_.clear();
  clean_heartbeat_.reset();
  lease_end_ = lost_at_ = now();
  Revoke();
}

bool Member::Seek(const TopicPartition& partition, uint64_t acquisition, int64_t offset) {
  const auto found = owned_.find(partition);
  if (found == owned_.end() || found->second.acquisition != acquisition) return false;
  found->second.offset = offset;
  return true;
}

void Member::ExtendLease(const Attempt& heartbeat, const Attempt& commit) {
  if (heartbeat.lookups != commit.lookups || commit.lookups != lookups_ || heartbeat.sent_at < lost_at_)
    return;
  // The margin covers the rounding of the coordinator's timers.
  constexpr int32_t kLeaseMs = std::min(kSessionTimeoutMs, kRebalanceTimeoutMs) - 10;
  lease_end_ = std::max(lease_end_, heartbeat.sent_at + absl::Milliseconds(kLeaseMs));
  RecordTenures();
}

void Member::RecordTenures() {
  std::map<TopicPartition, size_t> still_open;
  for (const auto& [partition, index] : open_tenures_) {
    Tenure& tenure = workload_.history.partitions[partition].tenures[index];
    if (tenure.until <= now()) continue;
    tenure.until = owned_.contains(partition) ? lease_end_ : now();
    if (owned_.contains(partition)) still_open[partition] = index;
  }
  for (const auto& [partition, position] : owned_) {
    if (!has_lease() || still_open.contains(partition) || partition.topic == kDoomedTopic) continue;
    std::vector<Tenure>& tenures = workload_.history.partitions[partition].tenures;
    still_open[partition] = tenures.size();
    tenures.push_back({name(), now(), lease_end_});
    ++workload_.history.events["tenures"];
  }
  open_tenures_ = std::move(still_open);
}

env::Task<StatusOr<int64_t>> Member::FetchOffset(TopicPartition partition) {
  StatusOr<int64_t> offset = co_await FetchCommitted(&client_, kGroupId, partition);
  if (!offset.ok()) ++lookups_;
  co_return offset;
}

bool Member::HandleCoordinatorError(kafka::ErrorCode error) {
  using kafka::ErrorCode;
  if (error != ErrorCode::kNotCoordinator && error != ErrorCode::kCoordinatorNotAvailable &&
      error != ErrorCode::kCoordinatorLoadInProgress) {
    return false;
  }
  client_.Forget(coordinator_);
  ++lookups_;
  return true;
}

void Member::OnJoined(bool consumer_group) {
  log::Debug("sim", "{} has joined a {} group as {} in epoch {}", name(),
             consumer_group ? "consumer" : "classic", identity_.member_id, identity_.epoch);
  GroupHistory& history = workload_.history;
  ++history.events["joins"];
  if (history.consumer_group == !consumer_group) ++history.events[consumer_group ? "upgrades" : "downgrades"];
  history.consumer_group = consumer_group;
}

void Member::Violation(std::string_view request, kafka::ErrorCode error) {
  workload_.history.violations.push_back(
      fmt::format("{} of {} failed with {} at {:.3f} s{}", request, name(), kafka::Name(error),
                  absl::ToDoubleSeconds(now() - MonotonicTime()),
                  has_lease() ? ", although the member had not timed out" : ""));
}

}  // namespace dohle::sim::groups
