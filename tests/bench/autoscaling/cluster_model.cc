#include "tests/bench/autoscaling/cluster_model.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <deque>
#include <memory>
#include <random>

namespace dohle::bench {
namespace {

namespace scaling = reconcile::autoscaling;

constexpr double kBrokerBytesPerSecond = 100e6, kCopyBytesPerSecond = 100e6, kDiskBytes = 4e12;
constexpr double kCopyCost = 0.1, kFollowerCost = 0.7, kStartSeconds = 60, kQueueSeconds = 120;
constexpr int kReplicas = 3;
constexpr double kStep = kModelStepSeconds;

int32_t ModelSize(double load) {
  return std::clamp(static_cast<int32_t>(std::ceil(load - 1e-9)), kModelMinBrokers, kModelMaxBrokers);
}

// All loads in this class are in multiples of one broker's capacity.
class ModelCluster {
 public:
  explicit ModelCluster(const ClusterWorkload& workload)
      : workload_(workload),
        desired_(workload.initial_brokers),
        brokers_(static_cast<size_t>(desired_), Broker{0, 1}),
        stored_bytes_(StoredBytesAt(scaling::kBusyTarget * workload.load(0))) {}

  int32_t desired() const { return desired_; }
  int32_t size() const { return static_cast<int32_t>(brokers_.size()); }

  void Scale(int32_t brokers, double now) {
    desired_ = brokers;
    while (size() < brokers) brokers_.push_back({now + kStartSeconds, 0});
  }

  // Copies replicas for one step, and returns their bytes.
  double Copy(double now) {
    double receivers = 0, leavers = 0, weight = 0;
    for (int32_t id = 0; id < size(); ++id) {
      const Broker& broker = brokers_[static_cast<size_t>(id)];
      weight += broker.weight;
      if (id < desired_ && broker.weight < 1 && now >= broker.starts) ++receivers;
      if (id >= desired_ && broker.weight > 0) ++leavers;
    }
    const double changing = receivers + leavers;
    copying_ = changing > 0;
    const double streams = std::min(changing, std::max(weight - leavers, 1.0));
    const double bytes_per_broker = stored_bytes_ / std::max<double>(desired_, weight) + 1;
    const double progress =
        streams * kCopyBytesPerSecond * kStep / std::max(changing, 1.0) / bytes_per_broker;
    double moved = 0;
    for (int32_t id = 0; id < size(); ++id) {
      Broker& broker = brokers_[static_cast<size_t>(id)];
      if (now < broker.starts) continue;
      const double next = std::clamp(broker.weight + (id < desired_ ? progress : -progress), 0.0, 1.0);
      moved += std::abs(next - broker.weight) * bytes_per_broker;
      broker.weight = next;
    }
    while (size() > desired_ && brokers_.back().weight == 0) brokers_.pop_back();
    return moved;
  }

  // Serves the load of one step, and returns true if it exceeds the capacity.
  bool Serve(double now) {
    const double load = scaling::kBusyTarget * workload_.load(now);
    const double capacity = (copying_ ? 1 - kCopyCost : 1) / BusiestShare();
    served_ = std::min(load + queued_ / kStep, capacity);
    queued_ = std::clamp(queued_ + (load - served_) * kStep, 0.0, kQueueSeconds * load);
    const double replay = workload_.replay ? scaling::kBusyTarget * workload_.replay(now) : 0;
    replayed_ = std::min(replay, capacity - served_);
    stored_bytes_ +=
        (StoredBytesAt(served_) - stored_bytes_) * std::min(kStep / workload_.local_seconds, 1.0);
    return load > capacity;
  }

  scaling::BrokerObservation Observe(double now) {
    scaling::BrokerObservation observed{.time_ms = static_cast<int64_t>(now * 1000),
                                        .shape = {.brokers = desired_, .max_replication_factor = kReplicas}};
    const double error = 1 + workload_.noise * std::normal_distribution<double>()(random_);
    const double weight = TotalWeight(), first_share = BusiestShare();
    for (const Broker& broker : brokers_) {
      observed.moving = observed.moving || broker.weight < 1;
      if (now < broker.starts) continue;
      const double share =
          &broker == &brokers_.front() ? first_share : (1 - first_share) * broker.weight / (weight - 1);
      double busy = share * (served_ + replayed_) + (copying_ ? kCopyCost : 0);
      // The other partitions are spread evenly, so their followers need no separate treatment.
      if (&broker == &brokers_[1] || &broker == &brokers_[2])
        busy += kFollowerCost * workload_.hot_share * served_;
      observed.readings.push_back(
          {.bytes_in_per_second = error * share * kBrokerBytesPerSecond * served_ / 2,
           .bytes_out_per_second = error * share * kBrokerBytesPerSecond * (served_ / 2 + replayed_),
           .processor_busy = busy > 0.999 ? 1 : std::min(busy * error, 1.0),
           .disk_used_bytes = stored_bytes_ * broker.weight / weight,
           .disk_bytes = kDiskBytes});
    }
    observed.moving = observed.moving || size() != desired_;
    if (observed.moving) observed.scale_in_blocker = "replicas are being moved";
    observed.move_ms += static_cast<int64_t>(1000 * stored_bytes_ / weight / kCopyBytesPerSecond);
    if (workload_.hot_share > 0)
      observed.partitions = [this] {
        return std::vector<scaling::PartitionShare>{{"orders-0", workload_.hot_share}};
      };
    return observed;
  }

 private:
  struct Broker {
    double starts = 0;
    double weight = 0;  // The fraction of its share of the replicas that it has.
  };

  double StoredBytesAt(double load) const {
    return load * kBrokerBytesPerSecond / 2 * kReplicas * workload_.local_seconds;
  }
  double TotalWeight() const {
    double weight = 0;
    for (const Broker& broker : brokers_) weight += broker.weight;
    return weight;
  }
  // The first broker leads the hot partition.
  double BusiestShare() const { return std::max(workload_.hot_share, 1 / TotalWeight()); }

  const ClusterWorkload& workload_;
  int32_t desired_;
  std::vector<Broker> brokers_;
  double stored_bytes_;
  double served_ = 0, replayed_ = 0, queued_ = 0;
  bool copying_ = false;
  std::mt19937_64 random_{1};
};

}  // namespace

ClusterPolicy NeverScale() {
  return [](const scaling::BrokerObservation& observed) { return observed.shape.brokers; };
}

ClusterPolicy DohlePolicy(std::vector<std::string>* log) {
  return [log, state = std::make_shared<scaling::BrokerScalingState>()](
             const scaling::BrokerObservation& observed) {
    const scaling::BrokerLimits limits{kModelMinBrokers, kModelMaxBrokers};
    const scaling::BrokerDecision decision = DecideBrokers(limits, observed, *state);
    if (!decision.change) return observed.shape.brokers;
    if (log != nullptr) {
      log->push_back(fmt::format("{} s: {} to {} brokers. {}", observed.time_ms / 1000, decision.change->from,
                                 decision.change->to, decision.note));
    }
    RecordChange(*decision.change, observed.time_ms, *state);
    return decision.change->to;
  };
}

ClusterPolicy HpaPolicy() {
  constexpr int64_t kPeriodMs = 15'000;
  constexpr size_t kScaleDownPeriods = 20;
  return [recent = std::make_shared<std::deque<int32_t>>()](const scaling::BrokerObservation& observed) {
    const int32_t brokers = observed.shape.brokers;
    if (observed.time_ms % kPeriodMs != 0) return brokers;
    // Pods that are not ready count as idle.
    double demand = 0;
    for (const scaling::BrokerReading& reading : observed.readings)
      demand += *reading.processor_busy / scaling::kBusyTarget;
    recent->push_back(std::abs(demand / brokers - 1) <= 0.1 ? brokers : ModelSize(demand));
    if (recent->size() > kScaleDownPeriods) recent->pop_front();
    if (recent->back() > brokers) return std::min(recent->back(), std::max(2 * brokers, brokers + 4));
    return std::min(brokers, std::ranges::max(*recent));
  };
}

ClusterPolicy OptimalPolicy(const ClusterWorkload& workload) {
  return [&workload](const scaling::BrokerObservation& observed) {
    if (observed.time_ms % 30'000 != 0) return observed.shape.brokers;
    const double now = static_cast<double>(observed.time_ms) / 1000;
    // Several new brokers copy from the same old ones, which takes longer than a single move.
    const double ahead = 3 * static_cast<double>(observed.move_ms) / 1000;
    double peak = 0;
    for (double seconds = 0; seconds <= ahead; seconds += 30)
      peak = std::max(peak, workload.load(now + seconds));
    return ModelSize(peak - std::max(workload.hot_share * peak - 1, 0.0));
  };
}

ClusterScore Simulate(const ClusterWorkload& workload, const ClusterPolicy& policy) {
  ModelCluster cluster(workload);
  ClusterScore score;
  double ideal_hours = 0;
  for (int64_t step = 0; static_cast<double>(step) * kStep < workload.seconds; ++step) {
    const double now = static_cast<double>(step) * kStep;
    const double moved_bytes = cluster.Copy(now);
    const bool overloaded = cluster.Serve(now);
    const int32_t brokers = policy(cluster.Observe(now));
    const bool changes = brokers != cluster.desired();
    cluster.Scale(brokers, now);
    score.brokers.push_back(cluster.size());
    if (now < workload.scored_from_seconds) continue;
    score.scored_seconds += kStep;
    score.overloaded_seconds += overloaded ? kStep : 0;
    score.broker_hours += cluster.size() * kStep / 3600;
    ideal_hours += ModelSize(workload.load(now)) * kStep / 3600;
    score.moved_bytes += moved_bytes;
    score.changes += changes ? 1 : 0;
    score.most_brokers = std::max(score.most_brokers, cluster.size());
  }
  score.cost = score.broker_hours / ideal_hours;
  return score;
}

}  // namespace dohle::bench
