#include "tests/sim/shares/consumer.h"

#include <algorithm>
#include <utility>

#include "lib/base/log.h"
#include "lib/kafka/messages/metadata_request.h"
#include "lib/kafka/messages/metadata_response.h"
#include "lib/kafka/messages/share_group_heartbeat_request.h"
#include "lib/kafka/messages/share_group_heartbeat_response.h"

namespace dohle::sim::shares {
namespace {

using kafka::ErrorCode;
using Phase = MemberState::Phase;

constexpr absl::Duration kMetadataMaxAge = absl::Seconds(10);

}  // namespace

ShareConsumer::ShareConsumer(env::Env& env, ShareWorkload& workload, std::string name)
    : env_(env),
      workload_(workload),
      member_{.id = name, .version = static_cast<int16_t>(workload.random.Chance(0.2) ? 1 : 2)},
      client_(env, workload.brokers, std::move(name), workload.kind),
      subscription_(workload.all_topics) {
  if (workload.kind == ClientKind::kDefault) return;  // It finds the brokers in the metadata.
  for (int32_t broker = 1; broker <= std::ssize(workload.brokers); ++broker)
    sessions_.emplace_back(env, workload, member_, broker, workload.brokers[static_cast<size_t>(broker - 1)]);
}

void ShareConsumer::Start(env::Task<void> task) {
  ++running_tasks_;
  env::Spawn(client_.executor(), RunAndCount(std::move(task)));
}

env::Task<void> ShareConsumer::RunAndCount(env::Task<void> task) {
  co_await std::move(task);
  --running_tasks_;
}

env::Task<void> ShareConsumer::Run() {
  Start(KeepMembership());
  Start(KeepLeaders());
  for (Session& session : sessions_) Start(session.Run());
  const MonotonicTime end = client_.now() + workload_.BetweenMs(2000, 45'000);
  while (!closed_ && (client_.now() < end || !workload_.misbehaving || workload_.control.quiet)) {
    co_await Pause(workload_.control, workload_.BetweenMs(100, 900));
    Misbehave();
  }
  const bool killed = workload_.random.Chance(0.5);
  log::Debug("sim", "{} {}", member_.id, killed ? "is killed" : "leaves");
  ++workload_.history.events[killed ? "kills" : "leaves"];
  member_.phase = killed ? Phase::kKilled : Phase::kClosing;
  for (Session& session : sessions_) {
    if (killed) session.Disconnect();
  }
  while (running_tasks_ > 0) co_await env::Sleep(absl::Milliseconds(100));
  if (!killed) (void)co_await Heartbeat(/*leave=*/true);
}

void ShareConsumer::Misbehave() {
  if (workload_.Misbehave(0.03)) {
    member_.stalled_until = client_.now() + workload_.BetweenMs(1000, 9000);
    // The heartbeats continue if only the application is slow.
    if (workload_.random.Chance(0.4)) frozen_until_ = member_.stalled_until;
    log::Debug("sim", "{} stalls for {}", member_.id,
               absl::FormatDuration(member_.stalled_until - client_.now()));
    ++workload_.history.events["stalls"];
  }
  if (workload_.Misbehave(0.01)) {
    log::Debug("sim", "{} closes a connection", member_.id);
    sessions_[workload_.random.Below(sessions_.size())].Disconnect();
    ++workload_.history.events["closed connections"];
  }
  if (workload_.misbehaving && !workload_.random.Chance(0.02)) return;
  std::set<std::string> topics = workload_.all_topics;
  if (workload_.Misbehave(0.6)) topics.erase(std::next(topics.begin(), workload_.random.Between(0, 2)));
  if (std::exchange(subscription_, topics) != topics) subscription_sent_ = false;
}

env::Task<void> ShareConsumer::KeepMembership() {
  while (member_.phase == Phase::kRunning) {
    absl::Duration delay = frozen_until_ - client_.now();
    if (delay <= absl::ZeroDuration()) delay = co_await Heartbeat(/*leave=*/false);
    co_await env::Sleep(delay);
  }
}

env::Task<absl::Duration> ShareConsumer::Heartbeat(bool leave) {
  const RequestTarget coordinator = RequestTarget::CoordinatorOf(workload_.group);
  kafka::ShareGroupHeartbeatRequest request;
  request.group_id = kafka::Text::Copy(workload_.group);
  request.member_id = kafka::Text::Copy(member_.id);
  request.member_epoch = leave ? -1 : member_epoch_;
  if (!std::exchange(subscription_sent_, true)) {
    request.subscribed_topic_names.emplace();
    for (const std::string& topic : subscription_)
      request.subscribed_topic_names->push_back(kafka::Text::Copy(topic));
  }
  const auto response =
      co_await client_.Call<kafka::ShareGroupHeartbeatResponse>(coordinator, std::move(request), 1);
  if (leave) co_return absl::ZeroDuration();
  const bool lost = !response.ok() || workload_.Misbehave(0.05);
  const ErrorCode error =
      lost ? ErrorCode::kNotCoordinator : kafka::ErrorFromCode(response->message.error_code);
  if (error != ErrorCode::kNone) {
    subscription_sent_ = false;
    if (error == ErrorCode::kUnknownMemberId || error == ErrorCode::kFencedMemberEpoch) {
      if (std::exchange(member_epoch_, 0) == 0) workload_.Violation(client_, "The first heartbeat", error);
      member_.assigned.clear();
      ++workload_.history.events["expulsions"];
    } else if (error == ErrorCode::kNotCoordinator || error == ErrorCode::kCoordinatorNotAvailable) {
      client_.Forget(coordinator);
    } else if (error != ErrorCode::kCoordinatorLoadInProgress) {
      workload_.Violation(client_, "ShareGroupHeartbeat", error);
      // Every other error is fatal for the Java client.
      member_.assigned.clear();
      co_return absl::Hours(24);
    }
    co_return workload_.BetweenMs(100, 500);
  }
  member_epoch_ = response->message.member_epoch;
  if (response->message.assignment) {
    member_.assigned.clear();
    std::string text;
    for (const auto& topic : response->message.assignment->topic_partitions) {
      for (const int32_t index : topic.partitions) {
        const TopicPartition partition{workload_.NameOf(topic.topic_id), PartitionIndex(index)};
        member_.assigned.insert(partition);
        text += " " + ToString(partition);
      }
    }
    log::Debug("sim", "{} is assigned in epoch {}:{}", member_.id, member_epoch_, text);
  }
  co_return absl::Milliseconds(response->message.heartbeat_interval_ms);
}

env::Task<void> ShareConsumer::KeepLeaders() {
  MonotonicTime due_at;
  while (member_.phase == Phase::kRunning) {
    for (const TopicPartition& partition : member_.assigned)
      member_.leaders_outdated |= !member_.leaders.contains(partition);
    if (std::exchange(member_.leaders_outdated, false) || client_.now() >= due_at) {
      co_await LookUpLeaders();
      due_at = client_.now() + kMetadataMaxAge;
    }
    co_await Pause(workload_.control, absl::Milliseconds(200));
  }
}

env::Task<void> ShareConsumer::LookUpLeaders() {
  kafka::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace();
  for (const std::string& topic : workload_.all_topics)
    request.topics->emplace_back().name = kafka::Text::Copy(topic);
  const auto response =
      co_await client_.Call<kafka::MetadataResponse>(RequestTarget::Any(), std::move(request), 12);
  if (!response.ok()) {
    member_.leaders_outdated = true;
    co_return;
  }
  for (const auto& broker : response->message.brokers) {
    if (std::ranges::count(sessions_, broker.node_id, &Session::broker) > 0) continue;
    env::Endpoint endpoint{std::string(broker.host.view()), static_cast<uint16_t>(broker.port)};
    Start(sessions_.emplace_back(env_, workload_, member_, broker.node_id, std::move(endpoint)).Run());
  }
  for (const auto& topic : response->message.topics) {
    for (const auto& one : topic.partitions) {
      if (one.leader_id < 0) continue;
      const TopicPartition partition{std::string(topic.name->view()), PartitionIndex(one.partition_index)};
      workload_.history.partitions[partition].SawLeader(one.leader_epoch, one.leader_id, client_.now());
      MemberState::Leader& leader = member_.leaders[partition];
      if (one.leader_epoch >= leader.epoch) leader = {one.leader_id, one.leader_epoch};
    }
  }
}

}  // namespace dohle::sim::shares
