#include "tests/sim/groups/member.h"

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/str_join.h"
#include "lib/base/log.h"
#include "lib/kafka/messages/offset_commit_request.h"
#include "lib/kafka/messages/offset_commit_response.h"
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
    : workload_(workload),
      client_(env, workload.brokers, std::move(name), workload.kind),
      identity_(std::move(identity)) {}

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

bool Member::Seek(const TopicPartition& partition, uint64_t acquisition, int64_t offset,
                  int32_t leader_epoch) {
  const auto found = owned_.find(partition);
  if (found == owned_.end() || found->second.acquisition != acquisition) return false;
  found->second.offset = offset;
  found->second.leader_epoch = leader_epoch;
  return true;
}

void Member::ExtendLease(const Attempt& heartbeat, const Attempt& commit) {
  if (heartbeat.lookups != commit.lookups || commit.lookups != lookups_ || heartbeat.sent_at < lost_at_)
    return;
  // The margin covers the rounding of the coordinator's timers.
  const int32_t lease_ms = std::min(workload_.session_timeout_ms, workload_.rebalance_timeout_ms) - 10;
  lease_end_ = std::max(lease_end_, heartbeat.sent_at + absl::Milliseconds(lease_ms));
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

env::Task<StatusOr<int64_t>> Member::FetchOffset(TopicPartition partition, int32_t* leader_epoch) {
  StatusOr<int64_t> offset =
      co_await FetchCommitted(&client_, workload_.group, partition, /*require_stable=*/false, leader_epoch);
  if (!offset.ok()) ++lookups_;
  co_return offset;
}

env::Task<bool> Member::CommitPositions() {
  using kafka::ErrorCode;
  kafka::OffsetCommitRequest request;
  request.group_id = kafka::Text::Copy(workload_.group);
  request.member_id = kafka::Text::Copy(identity_.member_id);
  request.generation_id_or_member_epoch = identity_.epoch;
  if (identity_.instance_id) request.group_instance_id = kafka::Text::Copy(*identity_.instance_id);
  std::map<TopicPartition, int64_t> offsets;
  for (const auto& [partition, position] : owned_) {
    if (!position.offset) continue;
    offsets[partition] = *position.offset;
    if (request.topics.empty() || request.topics.back().name.view() != partition.topic)
      request.topics.emplace_back().name = kafka::Text::Copy(partition.topic);
    auto& one = request.topics.back().partitions.emplace_back();
    one.partition_index = partition.partition.value();
    one.committed_offset = *position.offset;
    one.committed_leader_epoch = position.leader_epoch;
  }
  if (offsets.empty()) co_return true;
  const std::optional<Member::Attempt> heartbeat = clean_heartbeat_;
  const Member::Attempt attempt = BeginAttempt();
  auto response = co_await Call<kafka::OffsetCommitResponse>(std::move(request), 9);
  const auto record = [&](const TopicPartition& partition, OffsetOperation::Kind kind) {
    workload_.history.partitions[partition].offsets.push_back(
        {kind, name(), offsets.at(partition), attempt.sent_at, now()});
  };
  if (!response.ok()) {
    for (const auto& [partition, offset] : offsets)
      record(partition, OffsetOperation::Kind::kUncertainCommit);
    co_return false;
  }
  size_t accepted = 0;
  for (const auto& topic : response->message.topics) {
    for (const auto& one : topic.partitions) {
      const ErrorCode error = kafka::ErrorFromCode(one.error_code);
      // KIP-1251 lets a member commit the partitions that it owns while its epoch changes.
      if (error == ErrorCode::kStaleMemberEpoch && has_lease()) Violation("OffsetCommit", error);
      // A commit that has failed in the coordinator's log cannot take effect after a later one.
      if (HandleCoordinatorError(error) || error != ErrorCode::kNone) continue;
      record({std::string(topic.name.view()), PartitionIndex(one.partition_index)},
             OffsetOperation::Kind::kAcknowledgedCommit);
      ++workload_.history.events["commits"];
      ++accepted;
      if (heartbeat) ExtendLease(*heartbeat, attempt);
    }
  }
  co_return accepted == offsets.size();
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
  using enum kafka::ErrorCode;
  if (error != kUnknownMemberId && error != kFencedMemberEpoch && error != kStaleMemberEpoch)
    has_failed_ = true;
  workload_.history.violations.push_back(
      fmt::format("{} of {} failed with {} at {:.3f} s{}", request, name(), kafka::Name(error),
                  absl::ToDoubleSeconds(now() - MonotonicTime()),
                  has_lease() ? ", although the member had not timed out" : ""));
}

}  // namespace dohle::sim::groups
