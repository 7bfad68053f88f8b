// SimNetwork is the world outside the nodes of a simulated quorum. It has a virtual clock with a queue of
// events, the state of the links, and the only source of randomness. The class is not thread-safe.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <utility>

#include "lib/base/ids.h"
#include "lib/base/xoshiro.h"

namespace dohle::raft {

// The behaviour of all network links and disks. A test may change it at any time.
struct SimConditions {
  int64_t min_delay_ms = 1;
  int64_t max_delay_ms = 3;
  double loss = 0;
  double duplicates = 0;
  int64_t min_sync_ms = 1;  // The range of the duration of a disk sync.
  int64_t max_sync_ms = 4;
};

class SimNetwork {
 public:
  explicit SimNetwork(uint64_t seed) : random_(seed) {}

  // Schedules `run`. Events with the same time run in the order in which they were scheduled.
  void After(int64_t delay_ms, std::function<void()> run) {
    queue_.emplace(now_ms_ + delay_ms, std::move(run));
  }
  // Runs the next event, and returns false if there is none up to `end_ms`.
  bool RunNext(int64_t end_ms) {
    if (queue_.empty() || queue_.begin()->first > end_ms) return false;
    const auto event = queue_.extract(queue_.begin());
    now_ms_ = event.key();
    ++events_;
    event.mapped()();
    return true;
  }
  void set_now_ms(int64_t now_ms) { now_ms_ = now_ms; }
  int64_t now_ms() const { return now_ms_; }
  uint64_t events() const { return events_; }

  // Drops all messages in one direction until Heal() is called.
  void Cut(NodeId from, NodeId to) { cut_.insert({from, to}); }
  void Heal() { cut_.clear(); }
  bool IsCut(NodeId from, NodeId to) const { return cut_.contains({from, to}); }
  SimConditions& conditions() { return conditions_; }

  uint64_t NextSeed() { return random_.Next(); }
  // Returns a random number between `from` and `to`, inclusive.
  int64_t Random(int64_t from, int64_t to) { return to <= from ? from : random_.Between(from, to); }
  // Returns true with the probability `p`.
  bool Chance(double p) { return random_.Chance(p); }
  int64_t DelayMs() { return Random(conditions_.min_delay_ms, conditions_.max_delay_ms); }
  int64_t SyncMs() { return Random(conditions_.min_sync_ms, conditions_.max_sync_ms); }

 private:
  Xoshiro random_;
  SimConditions conditions_;
  std::set<std::pair<NodeId, NodeId>> cut_;
  std::multimap<int64_t, std::function<void()>> queue_;
  int64_t now_ms_ = 1000;
  uint64_t events_ = 0;
};

}  // namespace dohle::raft
