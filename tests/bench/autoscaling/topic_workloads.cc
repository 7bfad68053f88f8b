#include "tests/bench/autoscaling/topic_workloads.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <numbers>
#include <numeric>
#include <random>
#include <utility>

namespace dohle::bench {
namespace {

constexpr int32_t kTopicHourSeconds = 3600;

// The standard defines the engine's results, but not those of the distributions.
class CurveRandom {
 public:
  explicit CurveRandom(uint32_t seed) : engine_(seed) {}
  double Uniform() { return (static_cast<double>(engine_()) + 0.5) / 4294967296.0; }
  double Exponential(double mean) { return -mean * std::log(Uniform()); }
  // The median is 1, and `deviation` is the standard deviation of the logarithm.
  double Lognormal(double deviation) {
    const double radius = std::sqrt(Exponential(2));
    return std::exp(deviation * radius * std::cos(2 * std::numbers::pi * Uniform()));
  }

 private:
  std::mt19937 engine_;
};

// Returns `before`, and `after` from the fifth minute on, for `seconds`.
std::function<double(int32_t)> Plateau(double before, double after, int32_t seconds = INT32_MAX) {
  return [=](int32_t second) { return second >= 300 && second - 300 < seconds ? after : before; };
}

}  // namespace

std::vector<double> GenerateBursts(uint32_t seed) {
  CurveRandom random(seed);
  std::vector<double> curve;
  while (std::ssize(curve) < kTopicHourSeconds) {
    const double height = random.Lognormal(0.35);
    for (double left = 5 + random.Exponential(20); left > 0; --left)
      curve.push_back(random.Uniform() < 0.3 ? 0 : height * random.Lognormal(0.7));
    curve.resize(curve.size() + static_cast<size_t>(5 + random.Exponential(35)));
  }
  curve.resize(kTopicHourSeconds);
  return curve;
}

TopicWorkload BurstWorkload(std::string name, std::vector<double> curve) {
  constexpr double kTarget = 0.7;
  const auto seconds = static_cast<int32_t>(curve.size());
  const double scale = 6 * kTarget * seconds / std::accumulate(curve.begin(), curve.end(), 0.0);
  const auto load = [curve = std::move(curve), scale](int32_t second) {
    return scale * curve[static_cast<size_t>(second)];
  };
  return {.name = std::move(name),
          .seconds = seconds,
          .load = load,
          .partitions = 6,
          .consumers = 6,
          .partition_target = kTarget};
}

TopicWorkload DeploymentWorkload(std::string name, std::vector<double> curve, int32_t step_seconds) {
  std::vector<double> sorted = curve;
  std::ranges::sort(sorted);
  const double scale = 12 / sorted[sorted.size() * 99 / 100];
  const int32_t seconds = static_cast<int32_t>(curve.size() - 1) * step_seconds;
  const auto consumers = std::clamp(static_cast<int32_t>(std::ceil(1.2 * scale * curve[0])), 1, 48);
  const auto load = [curve = std::move(curve), scale, step_seconds](int32_t second) {
    const auto index = static_cast<size_t>(second / step_seconds);
    return scale * std::lerp(curve[index], curve[index + 1],
                             static_cast<double>(second % step_seconds) / step_seconds);
  };
  return {std::move(name), seconds, load, 48, consumers};
}

TopicWorkload TopicStepWorkload(double factor) {
  return {fmt::format("A step to {} times the load", factor), 2 * kTopicHourSeconds, Plateau(3, 3 * factor),
          6, 4};
}

TopicWorkload TopicHotKeyWorkload() {
  return {.name = "One hot key",
          .seconds = kTopicHourSeconds,
          .load = Plateau(0.5, 2.2),
          .partitions = 4,
          .consumers = 4,
          .hot_share = 0.9,
          .partition_target = 0.2};
}

TopicWorkload SlowDatabaseWorkload() {
  return {.name = "Consumers behind a slow database",
          .seconds = kTopicHourSeconds,
          .load = Plateau(3, 12),
          .partitions = 6,
          .consumers = 4,
          .database_limit = 6};
}

std::vector<TopicWorkload> PartitionWorkloads(uint32_t seed) {
  using enum ConsumerPolicy;
  TopicWorkload with_target = TopicStepWorkload(4);
  with_target.name += ", with a target for bytes";
  with_target.partition_target = 0.7;
  TopicWorkload late_producers = TopicStepWorkload(4);
  late_producers.name += ", with producers that find new partitions after 5 min";
  late_producers.discovery_seconds = 300;
  TopicWorkload fixed_bursts = BurstWorkload("Bursts, with fixed consumers", GenerateBursts(seed));
  fixed_bursts.consumer_policy = kFixed;
  return {
      TopicStepWorkload(4),
      with_target,
      late_producers,
      {"A step to 4 times the load, with a consumer for each partition", 2 * kTopicHourSeconds,
       Plateau(3, 12), 4, 4},
      TopicStepWorkload(10),
      {"A rise to 8 times the load in two hours", 3 * kTopicHourSeconds,
       [](int32_t second) { return 4 + 28 * std::min(second / 7200.0, 1.0); }, 6, 5},
      BurstWorkload("Bursts", GenerateBursts(seed)),
      fixed_bursts,
      TopicHotKeyWorkload(),
      SlowDatabaseWorkload(),
      {"An import of 10 s, and no other writes", kTopicHourSeconds, Plateau(0, 400, 10), 4, 4, kFixed},
      {"Twice the load, with idle consumers", kTopicHourSeconds, Plateau(3, 6), 4, 8, kFixed},
      {"Fixed consumers are 15% too slow for 10 min", kTopicHourSeconds, Plateau(3.2, 4.7, 600), 4, 4,
       kFixed},
      {"Fixed consumers get twice their capacity for 5 min", kTopicHourSeconds, Plateau(2, 8, 300), 4, 4,
       kFixed},
      {"Fixed consumers get twice their capacity for 15 min", 2 * kTopicHourSeconds, Plateau(2, 8, 900), 4, 4,
       kFixed},
  };
}

std::vector<TopicWorkload> ConsumerWorkloads(uint32_t seed) {
  CurveRandom random(seed);
  std::vector<double> cycle, noise;
  for (int i = 0; i <= 72; ++i) {
    cycle.push_back((1.3 - std::cos(2 * std::numbers::pi * i / 72)) * random.Lognormal(0.05));
    noise.push_back(random.Lognormal(0.5));
  }
  TopicWorkload bursts = BurstWorkload("Bursts", GenerateBursts(seed));
  bursts.partitions = 48;
  return {
      {"A steady load", 2 * kTopicHourSeconds, Plateau(8, 8), 48, 4},
      {"A step to 4 times the load for an hour", 2 * kTopicHourSeconds, Plateau(3, 12, kTopicHourSeconds), 48,
       4},
      DeploymentWorkload("A cycle of six hours", cycle, 300),
      DeploymentWorkload("Noise", noise, 300),
      bursts,
      {.name = "A slow database for 30 min",
       .seconds = 2 * kTopicHourSeconds,
       .load = Plateau(3, 8, 1800),
       .partitions = 48,
       .consumers = 4,
       .database_limit = 6},
  };
}

}  // namespace dohle::bench
