#include "tests/bench/autoscaling/cluster_workloads.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <numbers>
#include <numeric>
#include <random>
#include <utility>

namespace dohle::bench {
namespace {

constexpr double kHourSeconds = 3600, kDaySeconds = 24 * kHourSeconds;
constexpr double kQuietLoad = 2.5, kEventSeconds = 600;

// Returns a trace whose values `next` computes from the hour of the day.
Trace Generate(int days, double step_seconds, const std::function<double(double hour)>& next) {
  Trace trace{step_seconds};
  for (double seconds = 0; seconds <= days * kDaySeconds; seconds += step_seconds)
    trace.values.push_back(next(std::fmod(seconds, kDaySeconds) / kHourSeconds));
  return trace;
}

// Returns 1 at the hour `peak`, and falls to 0 within a few times `width` hours.
double Hump(double hour, double peak, double width) {
  return std::exp(-std::pow(std::remainder(hour - peak, 24) / width, 2));
}

Curve DuringEvent(double otherwise, double load, double seconds) {
  return [=](double now) { return now >= kEventSeconds && now < kEventSeconds + seconds ? load : otherwise; };
}

}  // namespace

Trace DailyCycle(int days, uint64_t seed) {
  std::mt19937_64 random(seed);
  std::lognormal_distribution<double> noise(0, 0.05);
  return Generate(days, 1800, [&](double hour) {
    return noise(random) *
           (1.2 + 5.5 * Hump(hour, 8.5, 2) + 7 * Hump(hour, 13.5, 3.5) + 9.5 * Hump(hour, 20.5, 3.7));
  });
}

Trace Surges(int days, uint64_t seed) {
  std::mt19937_64 random(seed);
  std::lognormal_distribution<double> noise(0, 0.3);
  std::uniform_real_distribution<double> uniform(0, 1);
  double surge = 0, decay = 0;
  return Generate(days, 300, [&](double hour) {
    surge *= decay;
    if (uniform(random) < 1.6 * 300 / kDaySeconds) {
      // The heights are spread evenly on a logarithmic scale. Most surges fade within minutes, and a few last for hours.
      surge += 5 * std::pow(10, uniform(random));
      decay = 0.95 * std::sqrt(uniform(random));
    }
    return noise(random) * (0.5 + 1.5 * Hump(hour, 17, 4) + surge);
  });
}

Trace NoisyLoad(int days, uint64_t seed) {
  std::mt19937_64 random(seed);
  std::gamma_distribution<double> noise(1.3);
  return Generate(days, 300, [&](double hour) { return noise(random) * (1 + 0.7 * Hump(hour, 18, 5)); });
}

ClusterWorkload FromTrace(std::string name, Trace trace, bool tiered) {
  std::vector<double> sorted = trace.values;
  std::ranges::sort(sorted);
  const double scale = 12 / sorted[sorted.size() * 99 / 100];
  const auto count = static_cast<double>(sorted.size());
  const double mean = scale * std::accumulate(sorted.begin(), sorted.end(), 0.0) / count;
  ClusterWorkload workload{.name = std::move(name), .seconds = (count - 1) * trace.step_seconds};
  workload.initial_brokers = std::max(static_cast<int32_t>(std::ceil(mean)), kModelMinBrokers);
  if (!tiered) workload.local_seconds = kHourSeconds;
  workload.load = [trace = std::move(trace), scale](double seconds) {
    const size_t index = std::min(static_cast<size_t>(seconds / trace.step_seconds), trace.values.size() - 2);
    const double part = std::min(seconds / trace.step_seconds - static_cast<double>(index), 1.0);
    return scale * std::lerp(trace.values[index], trace.values[index + 1], part);
  };
  return workload;
}

ClusterWorkload LoadStep(double factor) {
  // With a higher load, the cluster would get a fourth broker in advance, as room for the loss of one.
  constexpr double kLoadBefore = 2.7;
  return {fmt::format("A step to {} times the load", factor), 2 * kHourSeconds,
          DuringEvent(kLoadBefore, 3 * factor, kDaySeconds)};
}

ClusterWorkload HourlyJob() {
  return {.name = "An hourly job of three minutes, from the third on",
          .seconds = kDaySeconds,
          .load = [](double now) { return DuringEvent(kQuietLoad, 7, 180)(std::fmod(now, kHourSeconds)); },
          .scored_from_seconds = 2 * kHourSeconds};
}

ClusterWorkload ShortReplay() {
  return {.name = "A replay of 90 s",
          .seconds = kHourSeconds,
          .load = [](double) { return kQuietLoad; },
          .replay = DuringEvent(0, 9 - kQuietLoad, 90)};
}

ClusterWorkload ShortBurst() {
  return {"A burst of writes of 90 s", kHourSeconds, DuringEvent(kQuietLoad, 9, 90)};
}

ClusterWorkload HotKey() {
  return {.name = "One hot key",
          .seconds = kHourSeconds,
          .load = DuringEvent(1, 7, kDaySeconds),
          .hot_share = 0.95};
}

}  // namespace dohle::bench
