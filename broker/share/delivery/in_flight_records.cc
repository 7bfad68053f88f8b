#include "broker/share/delivery/in_flight_records.h"

#include <algorithm>

#include "lib/base/check.h"

namespace dohle::share {

void InFlightRecords::ExtendTo(Offset end) {
  if (end <= end_) return;
  const RecordRun run{.first = end_, .last = end - 1};
  runs_.emplace_hint(runs_.end(), run.last, run);
  Count(run, 1);
  end_ = end;
}

void InFlightRecords::DropBelow(Offset start) {
  if (start <= start_) return;
  SplitAt(start);
  auto kept = runs_.begin();
  for (; kept != runs_.end() && kept->first < start; ++kept) Count(kept->second, -1);
  runs_.erase(runs_.begin(), kept);
  start_ = start;
  end_ = std::max(end_, start);
  DOHLE_CHECK(runs_.empty() == (start_ == end_));
}

void InFlightRecords::DropFinished() {
  auto kept = runs_.begin();
  while (kept != runs_.end() && IsFinished(kept->second.state)) ++kept;
  DropBelow(kept == runs_.end() ? end_ : kept->second.first);
}

void InFlightRecords::Visit(Offset first, Offset last,
                            absl::FunctionRef<bool(const RecordRun&)> visit) const {
  for (auto it = runs_.lower_bound(first); it != runs_.end() && it->second.first <= last; ++it) {
    if (!visit(it->second)) return;
  }
}

void InFlightRecords::Change(Offset first, Offset last, absl::FunctionRef<void(RecordRun&)> change) {
  if (first > last) return;
  SplitAt(first);
  if (last < end_) SplitAt(last + 1);
  for (auto it = runs_.lower_bound(first); it != runs_.end() && it->first <= last; ++it) {
    RecordRun& run = it->second;
    Count(run, -1);
    change(run);
    Count(run, 1);
    DOHLE_CHECK(!run.acknowledgement || run.state == DeliveryState::kAcquired);
  }
}

void InFlightRecords::SplitAt(Offset offset) {
  if (offset <= start_ || offset >= end_) return;
  const auto it = runs_.lower_bound(offset);
  DOHLE_CHECK(it != runs_.end() && it->second.first <= offset);
  if (it->second.first == offset) return;
  RecordRun front = it->second;
  front.last = offset - 1;
  it->second.first = offset;
  runs_.emplace_hint(it, front.last, front);
}

void InFlightRecords::Count(const RecordRun& run, int64_t sign) {
  if (run.state == DeliveryState::kAvailable) available_ += sign * run.size();
  if (run.state == DeliveryState::kAcquired) acquired_ += sign * run.size();
}

}  // namespace dohle::share
