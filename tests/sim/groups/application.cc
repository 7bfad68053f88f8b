#include "tests/sim/groups/application.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "lib/base/log.h"
#include "tests/sim/consumer.h"

namespace dohle::sim::groups {

Application::Application(env::Env& env, GroupWorkload& workload, std::string name, Member::Identity identity)
    : workload_(workload),
      member_(env, workload, name, std::move(identity)),
      fetcher_(env, workload.brokers, name),
      consumer_protocol_(workload.random.Chance(workload.consumer_protocol_chance)),
      // A static member that restarts between the two rounds of a cooperative rebalance never starts the
      // second one. That is a weakness of the classic protocol, so static members rebalance eagerly.
      membership_(consumer_protocol_ ? MakeConsumerMembership(member_)
                                     : MakeClassicMembership(member_, !member_.identity().instance_id &&
                                                                          workload.random.Chance(0.6))),
      stubborn_(consumer_protocol_ && workload.random.Chance(0.15)) {}

MemberSnapshot Application::Snapshot() {
  MemberSnapshot snapshot{member_.name(), member_.identity().subscription.topics, {}};
  for (const auto& [partition, position] : member_.owned()) snapshot.owned.insert(partition);
  return snapshot;
}

env::Task<void> Application::Run() {
  log::Debug("sim", "{} starts with the {} protocol", member_.name(),
             consumer_protocol_ ? "consumer" : "classic");
  env::Spawn(fetcher_.executor(), KeepMembership());
  const MonotonicTime end = member_.now() + workload_.BetweenMs(1000, 25'000);
  while (member_.now() < end || workload_.settling || workload_.control.quiet) {
    co_await Pause(workload_.control, workload_.BetweenMs(20, 300));
    co_await PauseNowAndThen();
    co_await Poll();
  }
  const bool killed = workload_.random.Chance(0.3);
  log::Debug("sim", "{} {}", member_.name(), killed ? "is killed" : "leaves");
  ++workload_.history.events[killed ? "kills" : "leaves"];
  if (!killed) (void)co_await member_.CommitPositions();
  ending_ = true;
  member_.LoseAll();
  while (heartbeating_) co_await env::Sleep(absl::Milliseconds(10));
  member_.LoseAll();  // The last heartbeat may have brought an assignment.
  if (!killed) co_await membership_->Leave();
}

env::Task<void> Application::KeepMembership() {
  while (!ending_) {
    if (member_.now() >= paused_until_) co_await membership_->Step();
    co_await env::Sleep(absl::Milliseconds(workload_.control.quiet ? 500 : 50));
  }
  heartbeating_ = false;
}

env::Task<void> Application::PauseNowAndThen() {
  if (workload_.Misbehave(0.005)) {
    paused_until_ = member_.now() + workload_.BetweenMs(1000, 12'000);
    log::Debug("sim", "{} pauses for {}", member_.name(),
               absl::FormatDuration(paused_until_ - member_.now()));
    ++workload_.history.events["pauses"];
    co_await env::Sleep(paused_until_ - member_.now());
  }
}

env::Task<void> Application::Poll() {
  if (refused_revocation_ && member_.owned().empty()) stubborn_ = false;
  if (member_.revoking() && stubborn_) refused_revocation_ = true;
  if (member_.revoking() && !stubborn_) {
    (void)co_await member_.CommitPositions();
    member_.Revoke();
  }
  if (member_.owned().empty()) co_return;
  const auto chosen =
      std::next(member_.owned().begin(), workload_.random.Between(0, std::ssize(member_.owned()) - 1));
  if (chosen->first.topic != kDoomedTopic) co_await Read(chosen->first, chosen->second);
  if (workload_.random.Chance(0.4)) (void)co_await member_.CommitPositions();
}

env::Task<void> Application::Read(TopicPartition partition, Member::Position position) {
  PartitionHistory& history = workload_.history.partitions[partition];
  if (!position.offset) {
    const MonotonicTime sent_at = member_.now();
    const StatusOr<int64_t> committed = co_await member_.FetchOffset(partition);
    if (!committed.ok()) co_return;
    position.offset = std::max<int64_t>(0, *committed);
    if (!member_.Seek(partition, position.acquisition, *position.offset)) co_return;
    history.offsets.push_back(
        {OffsetOperation::Kind::kFetch, member_.name(), *position.offset, sent_at, member_.now()});
  }
  const StatusOr<Fetched> fetched = co_await FetchFrom(&fetcher_, partition, *position.offset, 0);
  if (!fetched.ok() || fetched->records.empty()) co_return;
  const int64_t end = fetched->records.back().offset + 1;
  if (member_.Seek(partition, position.acquisition, end))
    history.processed.push_back({member_.name(), fetched->records.front().offset, end});
}

}  // namespace dohle::sim::groups
