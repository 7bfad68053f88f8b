// A deterministic model of one topic and one consumer group in virtual time, for tests and benchmarks. The consumers
// have a speed, commit at an interval, and pause during a rebalance. The class is not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <vector>

#include "lib/kafka/lag/lag_snapshot.h"

namespace dohle::kafka::lag {

class ModelGroup {
 public:
  static constexpr char kGroup[] = "billing", kTopic[] = "orders";

  // A caller may change these between two steps.
  struct Behaviour {
    double speed = 100;            // The records per second that one consumer can read.
    double shared_limit = 1e18;    // The records per second that all consumers together can read.
    double commit_seconds = 5;     // Each consumer has its own phase.
    double rebalance_seconds = 3;  // All consumers pause for this long when the members or partitions change.
    // If true, a consumer finishes the backlog of one partition before it turns to the next one.
    bool reads_in_turn = false;
    // If it is positive, a consumer takes up to this many records at a time, and commits only after it has processed
    // them all, as the Java consumer does.
    double poll_records = 0;
    double discovery_seconds = 0;    // The producers write to new partitions only after this time.
    std::set<int32_t> blocked = {};  // The partitions in which the consumers make no progress.
  };
  Behaviour behaviour;

  ModelGroup(int32_t partitions, int32_t consumers);

  // Starts a rebalance if a number changes. The number of partitions must not decrease.
  void Resize(int32_t partitions, int32_t consumers);
  // Advances the time by `seconds`, in which producers write `per_second` records in each second. The share
  // `hot_share` of them goes to partition 0, and the rest is spread evenly.
  void Step(double seconds, double per_second, double hot_share = 0);
  // Returns what a LagMeter would measure now, without a verdict.
  LagSnapshot Measure() const;

  double now_seconds() const { return now_seconds_; }
  int32_t partitions() const { return static_cast<int32_t>(partitions_.size()); }
  int32_t consumers() const { return static_cast<int32_t>(next_commits_.size()); }
  // Returns for how long the oldest record has waited that no consumer has processed. Commits do not affect it.
  double WaitSeconds() const;

 private:
  struct Arrival {
    double end, time_seconds;  // The records below `end` had arrived at this time.
  };
  struct Partition {
    double end = 0, read = 0, committed = 0;
    double discovered_seconds = 0;      // From this time on, the producers write to it.
    std::deque<Arrival> arrivals = {};  // It covers the uncommitted records.
  };
  double AgeSeconds(const Partition& partition, double offset) const;
  // A consumer has the partitions from its own first one up to that of the next consumer, as with Kafka's default
  // assignor. The first consumers get one more if the partitions do not divide evenly.
  size_t FirstPartition(size_t consumer) const;
  double Unread(size_t partition) const;
  double UnreadBy(size_t consumer) const;
  void Read(size_t consumer, double records);

  double now_seconds_ = 0, paused_until_seconds_ = 0;
  std::vector<Partition> partitions_;
  std::vector<double> next_commits_;  // The time of each consumer's next commit.
  std::vector<double> polled_;        // The records that each consumer has polled, but not processed.
};

}  // namespace dohle::kafka::lag
