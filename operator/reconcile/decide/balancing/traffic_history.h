// Turns samples of each partition's traffic into the steady rates that the balance planner uses. Pure. The
// history lives in memory and takes about 100 bytes for each partition.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/string_map.h"
#include "operator/reconcile/common/kafka/topology.h"

namespace dohle::reconcile {

// The rates of one partition during one round.
struct TrafficSample {
  std::string topic;
  int32_t partition = 0;
  ClientTraffic traffic;
};

// A rate that follows lasting changes and ignores spikes, pauses and noise. Its value changes only when five
// of the last seven samples lie more than 3 % above it, or five lie more than 3 % below it. It then becomes
// their median.
class SteadyRate {
 public:
  static constexpr size_t kWindow = 7, kMajority = 5;

  // Returns a rate that is known to have been zero so far. A default-constructed rate is unknown.
  static SteadyRate Idle();

  void Add(double sample);
  // Returns whether there have been at least kMajority samples.
  bool known() const { return count_ >= kMajority; }
  // Returns 0 while the rate is unknown.
  double value() const { return value_; }
  // Estimates by how much value() is about to change. If the last two samples are both clearly above or both
  // clearly below the value, returns the distance to the nearer one. Otherwise returns 0.
  double ExpectedChange() const;

 private:
  std::array<float, kWindow> samples_ = {};  // The most recent sample comes first.
  float value_ = 0;
  uint8_t count_ = 0;
};

// The traffic of one Kafka cluster. Rates belong to partitions, so they survive leader changes, reassignments
// and broker restarts. Not thread-safe.
class TrafficHistory {
 public:
  // If a partition still has too few samples after this many rounds, the brokers' metrics are probably
  // unreachable. It then counts as idle, so that replicas and leaders are at least balanced by their number.
  static constexpr int kMaxRoundsUnknown = 15;

  // Records one round of samples from all brokers. The round is left out of the steady rates if a broker with
  // replicas is down, because clients may be stalled.
  void AddRound(const Topology& topology, const std::vector<TrafficSample>& samples);

  // Sets the traffic of all partitions of `topology`, and Topology::traffic_pending.
  //
  // Partitions that exist at the first call are unknown until they have been measured, because they may have
  // been balanced by their traffic before the operator restarted. Topics that appear later start as idle. A
  // busy topic that gains partitions becomes unknown again, because its traffic is about to be divided
  // differently.
  //
  // After a large change of the steady rates (more than 2% of all traffic), some partitions may still show
  // their old rates, because a partition has no sample in a round in which its leader changes. The planner
  // must not act on such a mixture. The traffic therefore stays pending for up to three rounds, as long as
  // the latest samples show that another large change will follow. A leader change alone does not make the
  // traffic pending.
  void Fill(Topology* topology);

 private:
  struct Partition {
    SteadyRate in, out;
    ClientTraffic recent;
  };
  struct Topic {
    TopicId id;
    std::vector<Partition> partitions;  // Indexed by partition.
    int64_t unknown_since_round = 0;
  };

  // Adds the topics and partitions that are new in `topology`, and forgets deleted topics.
  void Track(const Topology& topology);
  // Updates `changing_` after a round that changed the rates by `change` bytes per second in total.
  void RecordChange(double change);

  StringMap<Topic> topics_;
  int64_t rounds_ = 0;
  std::optional<int64_t> change_round_;  // The round in which the last large change of the rates began.
  bool changing_ = false;                // True while some rates have not yet followed that change.
  bool started_ = false;
};

}  // namespace dohle::reconcile
