#include "broker/archive/journal/window.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/rule.h"

namespace dohle::archive {
namespace {

bool IsInRun(const std::vector<PointRun>& runs, int64_t sequence) {
  const auto run = std::ranges::upper_bound(runs, sequence, {}, &PointRun::end);
  return run != runs.end() && run->after < sequence;
}

}  // namespace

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

int64_t Window::EndOfSpan(int64_t base) const {
  for (const auto& span : spans) {
    if (span->base > base) return span->base;
  }
  return kEndlessSequence;
}

SpanDamage Window::DamageOf(int64_t base) const {
  const auto found = std::ranges::find(damage, base, &SpanDamage::base);
  return found == damage.end() ? SpanDamage{.base = base} : *found;
}

void Window::UpdateDamage(const std::vector<SpanDamage>& findings) {
  if (damage.empty() && findings.empty()) return;
  std::vector<SpanDamage> updated;
  unreplayable.clear();
  // True if the previous span can be replayed to its end. That yields the same state as the next base, so an
  // unreadable base does no harm then.
  bool reaches_base = false;
  for (size_t i = 0; i < spans.size(); ++i) {
    const auto found = std::ranges::find(findings, spans[i]->base, &SpanDamage::base);
    const SpanDamage span = found == findings.end() ? DamageOf(spans[i]->base) : *found;
    if (!span.intact()) updated.push_back(span);
    const int64_t first = span.base_unreadable && !reaches_base ? span.base + 1 : span.unreadable_commit;
    reaches_base = first == kEndlessSequence;
    if (!reaches_base)
      unreplayable.push_back({first - 1, i + 1 < spans.size() ? spans[i + 1]->base + 1 : kEndlessSequence});
  }
  damage = std::move(updated);
  DOHLE_CHECK(unreplayable.size() <= damage.size());
}

bool Window::CanReplay(int64_t sequence) const { return !IsInRun(unreplayable, sequence); }

PointSummary Window::Assess(PointSummary point) const {
  point.unreplayable = !CanReplay(point.sequence);
  point.broken = point.unreplayable || IsInRun(broken, point.sequence);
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

std::vector<int64_t> PossibleStarts(const Window& window, const WindowLimits& limits) {
  int64_t needed = DOHLE_RULE(window_keeps_held_points) ? limits.oldest_held_point : kEndlessSequence;
  RestorablePeriod period = window.Restorable();
  // The last complete restore point must not expire. If there is none, keep the last one that would be
  // complete if no object were missing or damaged, because the administrator may still recover those objects.
  if (period.last_complete.sequence < 0) period = Window{.spans = window.spans}.Restorable();
  const int64_t last = (period.last_complete.sequence >= 0 ? period.last_complete : period.last).sequence;
  if (!limits.backup_has_ended && DOHLE_RULE(window_keeps_last_complete)) needed = std::min(needed, last);
  std::vector<int64_t> starts;
  for (size_t next = 1; next <= window.spans.size(); ++next) {
    if (window.spans[next - 1]->expiry_age_ms > limits.age_ms) break;
    if (next == window.spans.size()) {
      if (limits.backup_has_ended && needed == kEndlessSequence) starts.push_back(kEndlessSequence);
      break;
    }
    const int64_t base = window.spans[next]->base;
    if (base >= needed) break;
    // If a cluster restore has reset the catalog to an earlier restore point, the window must not start
    // between that restore point and the reset. A base in between does not refer to the objects that the
    // reset has brought back, so the garbage collector would delete them.
    const auto is_split = [&](const CatalogReset& reset) {
      return reset.point <= base && base < reset.sequence;
    };
    if (!DOHLE_RULE(window_keeps_reset_source) || std::ranges::none_of(window.resets, is_split))
      starts.push_back(base);
  }
  return starts;
}

}  // namespace dohle::archive
