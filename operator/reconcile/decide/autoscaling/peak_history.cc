#include "operator/reconcile/decide/autoscaling/peak_history.h"

#include <algorithm>
#include <cmath>

namespace dohle::reconcile::autoscaling {
namespace {

// These limit the time between two peaks that count as recurring. Keeping brokers for a rarer peak would cost
// more than the short overload at its beginning.
constexpr int64_t kRelatedPauses = 8, kMaxRelatedMs = 24 * 3'600'000;

}  // namespace

void PeakHistory::Add(int64_t time_ms, double demand, int64_t pause_ms) {
  demand = std::ceil(10 * demand - 1e-9) / 10;
  const int64_t related_ms = std::max(std::min(kRelatedPauses * pause_ms, kMaxRelatedMs), pause_ms);
  while (!entries_.empty() && entries_.front().time_ms < time_ms - related_ms) entries_.pop_front();
  std::erase_if(recurring_, [&](const RecurringPeak& peak) { return peak.until_ms < time_ms; });

  const double lately = MaxSince(time_ms - pause_ms);
  const double again = entries_.empty() ? 0 : std::min(demand, entries_.front().demand);
  if (again > lately) {
    const auto last = std::find_if(entries_.rbegin(), entries_.rend(),
                                   [&](const Entry& entry) { return entry.demand >= again; });
    // The next gap may be somewhat longer than the last one.
    Expect({again, time_ms, time_ms + std::min((time_ms - last->time_ms) * 3 / 2, related_ms)});
  }
  while (!entries_.empty() && entries_.back().demand <= demand) entries_.pop_back();
  entries_.push_back({time_ms, demand});
}

void PeakHistory::Expect(const RecurringPeak& peak) {
  const auto covers = [](const RecurringPeak& a, const RecurringPeak& b) {
    return a.demand >= b.demand && a.until_ms >= b.until_ms;
  };
  if (std::ranges::any_of(recurring_, [&](const RecurringPeak& known) { return covers(known, peak); }))
    return;
  std::erase_if(recurring_, [&](const RecurringPeak& known) { return covers(peak, known); });
  recurring_.push_back(peak);
}

double PeakHistory::MaxSince(int64_t time_ms) const {
  const auto first = std::ranges::lower_bound(entries_, time_ms, {}, &Entry::time_ms);
  return first == entries_.end() ? 0 : first->demand;
}

std::optional<RecurringPeak> PeakHistory::recurring() const {
  if (recurring_.empty()) return std::nullopt;
  return std::ranges::max(recurring_, {}, &RecurringPeak::demand);
}

void PeakHistory::Restore(const RecurringPeak& peak) {
  entries_ = {{peak.seen_ms, peak.demand}};
  recurring_ = {peak};
}

}  // namespace dohle::reconcile::autoscaling
