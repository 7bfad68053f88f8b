#include "operator/reconcile/autoscaling/rate_history.h"

#include <algorithm>
#include <array>
#include <cmath>

#include "lib/base/check.h"

namespace dohle::reconcile::autoscaling {

void RateHistory::Add(int64_t from_ms, int64_t to_ms, double per_second) {
  if (!intervals_.empty()) from_ms = std::max(from_ms, intervals_.back().to_ms);
  if (to_ms <= from_ms || !std::isfinite(per_second) || per_second < 0) return;
  intervals_.push_back({from_ms, to_ms, per_second});
  while (intervals_.size() > max_intervals_ || intervals_.front().to_ms < to_ms - keep_ms_) {
    intervals_.pop_front();
    DOHLE_CHECK(!intervals_.empty());  // The newest interval is always kept.
  }
}

std::optional<double> RateHistory::Mean(int64_t from_ms, int64_t to_ms) const {
  constexpr double kMinKnownFraction = 0.9;
  double total = 0, known_ms = 0;
  for (auto it = intervals_.rbegin(); it != intervals_.rend() && it->to_ms > from_ms; ++it) {
    const int64_t overlap_ms = std::min(it->to_ms, to_ms) - std::max(it->from_ms, from_ms);
    if (overlap_ms <= 0) continue;
    known_ms += static_cast<double>(overlap_ms);
    total += it->per_second * static_cast<double>(overlap_ms);
  }
  if (to_ms <= from_ms || known_ms <= kMinKnownFraction * static_cast<double>(to_ms - from_ms))
    return std::nullopt;
  DOHLE_CHECK(known_ms <= static_cast<double>(to_ms - from_ms));  // The intervals do not overlap.
  return total / known_ms;
}

std::optional<RateHistory::Thirds> RateHistory::LastThirds(int64_t window_ms) const {
  if (intervals_.empty()) return std::nullopt;
  const int64_t end = end_ms();
  std::array<double, 3> means{};
  for (int i = 0; i < 3; ++i) {
    const std::optional<double> mean = Mean(end - window_ms * (i + 1) / 3, end - window_ms * i / 3);
    if (!mean) return std::nullopt;
    means[static_cast<size_t>(i)] = *mean;
  }
  std::sort(means.begin(), means.end());
  return Thirds{means[0], means[1]};
}

}  // namespace dohle::reconcile::autoscaling
