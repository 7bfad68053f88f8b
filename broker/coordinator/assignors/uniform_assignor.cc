// Topics with the same subscribers form a pool, whose partitions are interchangeable. The assignor first
// decides how many partitions of each pool every member gets, and only then which ones. A member therefore
// never swaps one partition of a pool for another. If all members have the same subscription, there is only
// one pool, and a single round finds a balanced assignment with the fewest moves.

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <queue>
#include <set>
#include <tuple>
#include <utility>

#include "broker/coordinator/assignors/ownership.h"
#include "lib/base/check.h"

namespace dohle::coordinator {
namespace {

using Rank = Ownership::Rank;

// Long chains of overlapping subscriptions even out slowly, so the time needs a limit. The next computation
// continues from the result. Apache Kafka stops after 16 rounds.
constexpr int kMaxBalancingRounds = 32;

bool HeartbeatsEarlier(const AssignorInput::Member& a, const AssignorInput::Member& b) {
  return std::tie(a.next_heartbeat_ms, a.member_id) < std::tie(b.next_heartbeat_ms, b.member_id);
}

struct TopicPool {
  // One member's numbers of partitions in the pool.
  struct Share {
    int64_t held = 0;     // The partitions that the ownership table gives to the member.
    int64_t planned = 0;  // The partitions that the member will get.
  };

  const std::vector<size_t>& cohorts() const { return topics.front()->cohorts; }

  std::vector<Ownership::Topic*> topics;
  size_t subscribers = 0;
  int64_t unowned = 0;
  std::map<Rank, Share> shares;
};

// Returns the pools, starting with those that have the fewest subscribers and thus the least freedom.
std::vector<TopicPool> FormPools(Ownership& ownership) {
  std::vector<TopicPool> pools;
  std::map<std::vector<size_t>, size_t> pool_of_cohorts;
  for (Ownership::Topic& topic : ownership.topics()) {
    if (topic.owners.empty()) continue;
    const auto [entry, added] = pool_of_cohorts.try_emplace(topic.cohorts, pools.size());
    if (added) pools.emplace_back().subscribers = ownership.CountSubscribers(topic);
    TopicPool& pool = pools[entry->second];
    pool.topics.push_back(&topic);
    for (const Rank owner : topic.owners) {
      if (owner == Ownership::kNobody) {
        ++pool.unowned;
      } else {
        TopicPool::Share& share = pool.shares[owner];
        share.planned = ++share.held;
      }
    }
  }
  std::ranges::stable_sort(pools, {}, &TopicPool::subscribers);
  return pools;
}

// Decides the planned shares. A member's load is the sum of its planned shares in all pools.
class SharePlanner {
 public:
  SharePlanner(const Ownership& ownership, const std::vector<TopicPool>& pools)
      : ownership_(ownership), loads_(ownership.members()), cohorts_(ownership.cohorts().size()) {
    for (const TopicPool& pool : pools) {
      for (const auto& [rank, share] : pool.shares) loads_[rank] += share.planned;
    }
    for (Rank rank = 0; rank < loads_.size(); ++rank)
      cohorts_[ownership.cohort_of(rank)].emplace(loads_[rank], rank);
  }

  // Gives each unowned partition to the subscriber with the lowest load.
  void Fill(TopicPool& pool) {
    if (pool.unowned == 0) return;
    LoadQueue receivers = Receivers(pool);
    for (; pool.unowned > 0; --pool.unowned) Receive(pool, receivers);
  }

  // Moves partitions from the highest to the lowest load until they differ by at most one. With
  // `spare_held`, only the partitions that get a new owner anyway can move. Returns whether any moved.
  bool Balance(TopicPool& pool, bool spare_held) {
    const auto can_give = [spare_held](const TopicPool::Share& share) {
      return share.planned > (spare_held ? share.held : 0);
    };
    LoadQueue receivers = Receivers(pool);
    LoadQueue donors;  // The loads are negated, so the highest load with the lowest rank is on top.
    for (const auto& [rank, share] : pool.shares) {
      if (can_give(share) && loads_[rank] > receivers.top().first + 1) donors.emplace(-loads_[rank], rank);
    }
    bool moved = false;
    // A donor's lower load is not reflected in `receivers`. That is harmless, because the donor had the
    // highest load, so no other donor exceeds it by two.
    while (!donors.empty() && -donors.top().first > receivers.top().first + 1) {
      const Rank donor = donors.top().second;
      donors.pop();
      Receive(pool, receivers);
      if (can_give(Change(pool, donor, -1))) donors.emplace(-loads_[donor], donor);
      moved = true;
    }
    return moved;
  }

 private:
  using Load = std::pair<int64_t, Rank>;
  using LoadQueue = std::priority_queue<Load, std::vector<Load>, std::greater<>>;

  // Returns the member with the lowest load of each cohort that subscribes to the pool.
  LoadQueue Receivers(const TopicPool& pool) const {
    LoadQueue receivers;
    for (const size_t cohort : pool.cohorts()) receivers.push(*cohorts_[cohort].begin());
    return receivers;
  }

  void Receive(TopicPool& pool, LoadQueue& receivers) {
    const Rank receiver = receivers.top().second;
    receivers.pop();
    Change(pool, receiver, +1);
    receivers.push(*cohorts_[ownership_.cohort_of(receiver)].begin());
  }

  const TopicPool::Share& Change(TopicPool& pool, Rank rank, int64_t difference) {
    std::set<Load>& cohort = cohorts_[ownership_.cohort_of(rank)];
    auto node = cohort.extract({loads_[rank], rank});
    DOHLE_CHECK(!node.empty());
    node.value().first = loads_[rank] += difference;
    cohort.insert(std::move(node));
    TopicPool::Share& share = pool.shares[rank];
    share.planned += difference;
    return share;
  }

  const Ownership& ownership_;
  std::vector<int64_t> loads_;           // The index is the rank.
  std::vector<std::set<Load>> cohorts_;  // The members of each cohort, ordered by load.
};

// Takes partitions from the members that hold more than planned. It starts at the ends of all topics alike.
// Otherwise a new member would get all its partitions from one topic, whose traffic may be unusual.
void ReleaseSurplus(TopicPool& pool) {
  struct Candidate {
    double position_in_topic;
    Rank* owner;
    TopicPool::Share* share;
  };
  std::vector<Candidate> candidates;
  for (Ownership::Topic* topic : pool.topics) {
    for (size_t i = 0; i < topic->owners.size(); ++i) {
      Rank& owner = topic->owners[i];
      if (owner == Ownership::kNobody) continue;
      TopicPool::Share& share = pool.shares[owner];
      if (share.held <= share.planned) continue;
      const double position = (static_cast<double>(i) + 0.5) / static_cast<double>(topic->owners.size());
      candidates.push_back({position, &owner, &share});
    }
  }
  std::ranges::stable_sort(candidates, std::greater<>(), &Candidate::position_in_topic);
  for (const Candidate& candidate : candidates) {
    if (candidate.share->held == candidate.share->planned) continue;
    --candidate.share->held;
    *candidate.owner = Ownership::kNobody;
  }
}

// Deals the unowned partitions in turn to the members that hold less than planned, which spreads each topic.
void DealUnowned(TopicPool& pool) {
  std::deque<std::pair<Rank, int64_t>> missing;
  for (const auto& [rank, share] : pool.shares) {
    if (share.held < share.planned) missing.emplace_back(rank, share.planned - share.held);
  }
  for (Ownership::Topic* topic : pool.topics) {
    for (Rank& owner : topic->owners) {
      if (owner != Ownership::kNobody) continue;
      DOHLE_CHECK(!missing.empty());
      const auto [rank, count] = missing.front();
      missing.pop_front();
      owner = rank;
      if (count > 1) missing.emplace_back(rank, count - 1);
    }
  }
  DOHLE_CHECK(missing.empty());
}

}  // namespace

std::vector<ChangedTarget> AssignUniformly(const AssignorInput& input) {
  Ownership ownership(input, &HeartbeatsEarlier);
  ownership.KeepPreviousTargets();
  std::vector<TopicPool> pools = FormPools(ownership);
  SharePlanner planner(ownership, pools);
  for (TopicPool& pool : pools) planner.Fill(pool);
  for (const bool spare_held : {true, false}) {
    bool moved = true;
    for (int round = 0; moved && round < kMaxBalancingRounds; ++round) {
      moved = false;
      for (TopicPool& pool : pools) moved |= planner.Balance(pool, spare_held);
    }
  }
  for (TopicPool& pool : pools) {
    ReleaseSurplus(pool);
    DealUnowned(pool);
  }
  return ownership.Changes();
}

}  // namespace dohle::coordinator
