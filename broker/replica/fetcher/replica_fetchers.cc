#include "broker/replica/fetcher/replica_fetchers.h"

#include <algorithm>
#include <utility>

namespace dohle::replica {
namespace {

constexpr int kMaxFetchersPerLeader = 1 << 16;
constexpr int kFetcherKinds = static_cast<int>(FetcherKind::kBulk) + 1;

// Distributes a topic's partitions over the fetchers. Unlike absl::Hash, the result is the same in every run.
int FetcherIndex(const TopicIdPartition& key, int fetchers) {
  const auto& bytes = key.topic_id.bytes();
  return static_cast<int>((static_cast<uint32_t>(key.partition.value()) + bytes[14] + bytes[3]) %
                          static_cast<uint32_t>(fetchers));
}

}  // namespace

ReplicaFetchers::ReplicaFetchers(FetcherOptions options, env::Env& env, FetcherCounters counters,
                                 ReplicationQuota* quota)
    : context_{std::move(options), env.transport, std::move(counters), quota,
               [this](FetcherId from, std::shared_ptr<Partition> partition, FetcherKind to) {
                 return Move(from, std::move(partition), to);
               }},
      env_(env) {}

std::shared_ptr<ReplicaFetcher> ReplicaFetchers::FetcherOf(const Change& change,
                                                           const TopicIdPartition& key) {
  return FetcherOf(change.leader, change.copies ? FetcherKind::kCopy : FetcherKind::kRegular, key);
}

std::shared_ptr<ReplicaFetcher> ReplicaFetchers::FetcherOf(NodeId leader, FetcherKind kind,
                                                           const TopicIdPartition& key) {
  // A fetcher that is created after Stop() would never be stopped.
  DOHLE_CHECK(!stopped_ && leader != kNoNode);
  const int share = FetcherIndex(key, std::clamp(per_leader_, 1, kMaxFetchersPerLeader));
  // The kinds are interleaved, so that an index stands for the same kind when num.replica.fetchers changes.
  const int index = kFetcherKinds * share + static_cast<int>(kind);
  std::shared_ptr<ReplicaFetcher>& fetcher = fetchers_[{leader, index}];
  if (fetcher == nullptr) {
    const size_t loop =
        static_cast<size_t>(leader.value() + share + (kind == FetcherKind::kRegular ? 0 : 1)) %
        env_.executors.size();
    fetcher =
        std::make_shared<ReplicaFetcher>(context_, *env_.executors[loop], FetcherId(leader, index), kind);
    fetcher->Start();
  }
  return fetcher;
}

env::Task<void> ReplicaFetchers::Follow(std::vector<Change> changes) {
  // The map is ordered by fetcher id and not by address, so that simulations are reproducible.
  std::map<FetcherId, std::vector<ReplicaFetcher::Change>> by_fetcher;
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (stopped_) co_return;
  for (Change& change : changes) {
    const TopicIdPartition key = KeyOf(*change.partition);
    std::shared_ptr<ReplicaFetcher> to = change.leader == kNoNode ? nullptr : FetcherOf(change, key);
    if (const auto found = placement_.find(key); found != placement_.end() && found->second.fetcher != to) {
      by_fetcher[found->second.fetcher->id()].push_back({change.partition, false});
      placement_.erase(found);
    }
    if (to == nullptr) continue;
    Placement& place = placement_[key];
    // A fetcher that keeps the partition also keeps its token, so that its request in flight stays valid.
    const bool stays = place.fetcher == to && place.partition.lock() == change.partition;
    const FetchOwner owner = stays ? place.owner : change.partition->follower().ChangeOwner();
    place = {to, change.partition, change.leader_epoch, owner};
    by_fetcher[to->id()].push_back({std::move(change.partition), true, change.leader_epoch, owner});
  }
  for (auto& [id, fetcher_changes] : by_fetcher) fetchers_.at(id)->PostChanges(std::move(fetcher_changes));
}

env::Task<void> ReplicaFetchers::Resize(int per_leader) {
  std::vector<Change> changes;
  env::LaneGuard in_lane = co_await lane_.Enter();
  if (stopped_ || std::exchange(per_leader_, per_leader) == per_leader) co_return;
  for (const auto& [key, place] : placement_) {
    const bool copies = place.fetcher->kind() == FetcherKind::kCopy;
    if (auto partition = place.partition.lock())
      changes.push_back({std::move(partition), place.fetcher->id().first, copies, place.leader_epoch});
  }
  // The order of a hash map would make simulations irreproducible.
  std::ranges::sort(changes, {}, [](const Change& change) { return change.partition->name(); });
  std::erase_if(changes, [&](const Change& change) {
    const TopicIdPartition key = KeyOf(*change.partition);
    return FetcherOf(change, key) == placement_.at(key).fetcher;
  });
  in_lane.Leave();
  co_await Follow(std::move(changes));
}

env::Task<bool> ReplicaFetchers::Move(FetcherId from, std::shared_ptr<Partition> partition, FetcherKind to) {
  const TopicIdPartition key = KeyOf(*partition);
  env::LaneGuard in_lane = co_await lane_.Enter();
  const auto found = placement_.find(key);
  if (stopped_ || found == placement_.end()) co_return false;
  Placement& place = found->second;
  // The partition may have a new leader by now, or it may have been replaced by a new replica with the same
  // name.
  if (place.fetcher->id() != from || place.partition.lock() != partition) co_return false;
  const std::shared_ptr<ReplicaFetcher> next = FetcherOf(from.first, to, key);
  DOHLE_CHECK(next->id() != from);
  if (place.fetcher->kind() != FetcherKind::kCopy) {
    const bool connected = co_await next->ExpectPartition();
    if (!connected) co_return false;
  }
  place.fetcher->PostChanges({{partition, false}});
  place.fetcher = next;
  place.owner = partition->follower().ChangeOwner();
  place.fetcher->PostChanges({{std::move(partition), true, place.leader_epoch, place.owner}});
  co_return true;
}

env::Task<std::vector<std::shared_ptr<ReplicaFetcher>>> ReplicaFetchers::All() {
  std::vector<std::shared_ptr<ReplicaFetcher>> all;
  env::LaneGuard in_lane = co_await lane_.Enter();
  for (const auto& [id, fetcher] : fetchers_) all.push_back(fetcher);
  co_return all;
}

env::Task<void> ReplicaFetchers::WakeAll() {
  const std::vector<std::shared_ptr<ReplicaFetcher>> all = co_await All();
  for (const auto& fetcher : all) fetcher->PostChanges({});
}

env::Task<void> ReplicaFetchers::Stop() {
  env::LaneGuard in_lane = co_await lane_.Enter();
  stopped_ = true;
  in_lane.Leave();
  const std::vector<std::shared_ptr<ReplicaFetcher>> all = co_await All();
  for (const auto& fetcher : all) co_await fetcher->Stop();
}

env::Task<FetchersHealth> ReplicaFetchers::Health() {
  FetchersHealth health;
  const std::vector<std::shared_ptr<ReplicaFetcher>> all = co_await All();
  for (const auto& fetcher : all) {
    FetcherView view = co_await fetcher->View();
    health.max_lag = std::max(health.max_lag, view.max_lag);
    health.failed_partitions += static_cast<int64_t>(view.failed_partitions);
    health.fetchers.push_back(std::move(view));
  }
  co_return health;
}

}  // namespace dohle::replica
