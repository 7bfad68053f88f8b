#include "broker/archive/journal/window.h"

#include <algorithm>

namespace dohle::archive {

bool Window::HasPoint(int64_t sequence) const {
  return std::ranges::any_of(spans, [&](const auto& span) {
    return std::ranges::binary_search(span->points, sequence, {}, &PointSummary::sequence);
  });
}

std::vector<PointRun> BrokenRuns(const UnusableObjects* objects) {
  std::vector<PointRun> runs;
  if (objects == nullptr) return runs;
  for (const auto& [id, entry] : *objects) {
    DOHLE_CHECK(runs.empty() || runs.back().after <= id.sequence);
    if (runs.empty() || runs.back().end <= id.sequence) runs.push_back({id.sequence, id.sequence});
    runs.back().end = std::max(runs.back().end, entry.end);
  }
  return runs;
}

PointSummary Window::Assess(PointSummary point) const {
  const auto run = std::ranges::upper_bound(broken, point.sequence, {}, &PointRun::end);
  point.broken = run != broken.end() && run->after < point.sequence;
  return point;
}

RestorablePeriod Window::Restorable() const {
  const auto is_complete = [this](const PointSummary& point) { return Assess(point).complete(); };
  RestorablePeriod period;
  for (const auto& span : spans) {
    for (const PointSummary& point : span->points) {
      if (period.first_complete.sequence >= 0) break;
      if (is_complete(point)) period.first_complete = point;
    }
    const auto last = std::find_if(span->points.rbegin(), span->points.rend(), is_complete);
    if (last != span->points.rend()) period.last_complete = *last;
    if (!span->points.empty()) period.last = Assess(span->points.back());
  }
  return period;
}

int64_t Window::OldestUpload() const {
  int64_t oldest = kEndlessSequence;
  for (const auto& span : spans) oldest = std::min(oldest, span->oldest_upload);
  return oldest;
}

std::vector<int64_t> PossibleStarts(const Window& window, const WindowLimits& limits,
                                    const ArchiveRules& rules) {
  int64_t needed = rules.window_keeps_held_points ? limits.oldest_held_point : kEndlessSequence;
  RestorablePeriod period = window.Restorable();
  // If no point is complete, the last one that only lacks an object stays, because the object may be restored.
  if (period.last_complete.sequence < 0) period = Window{.spans = window.spans}.Restorable();
  const int64_t last = (period.last_complete.sequence >= 0 ? period.last_complete : period.last).sequence;
  if (!limits.backup_has_ended && rules.window_keeps_last_complete) needed = std::min(needed, last);
  std::vector<int64_t> starts;
  for (size_t next = 1; next <= window.spans.size(); ++next) {
    if (window.spans[next - 1]->expiry_age_ms > limits.age_ms) break;
    if (next == window.spans.size()) {
      if (limits.backup_has_ended && needed == kEndlessSequence) starts.push_back(kEndlessSequence);
      break;
    }
    const int64_t base = window.spans[next]->base;
    if (base >= needed) break;
    // A base between a reset and its source does not name the objects that the reset has brought back.
    const auto is_split = [&](const CatalogReset& reset) {
      return reset.point <= base && base < reset.sequence;
    };
    if (!rules.window_keeps_reset_source || std::ranges::none_of(window.resets, is_split))
      starts.push_back(base);
  }
  return starts;
}

}  // namespace dohle::archive
