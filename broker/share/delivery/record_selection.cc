#include "broker/share/delivery/record_selection.h"

#include <algorithm>

namespace dohle::share {
namespace {

int32_t IsolationThreshold(const DeliverySettings& settings) {
  return std::max(2, (settings.delivery_count_limit + 1) / 2);
}

}  // namespace

bool IsIsolated(int16_t delivery_count, const DeliverySettings& settings) {
  return delivery_count >= IsolationThreshold(settings);
}

int64_t RecordSelection::RoomFor(const RecordRun& run) {
  const bool continues_batch = run.delivery_count > 0 && records_ > 0 && run.batch_first == last_batch_first_;
  const int64_t wanted = options_.max_records - records_;
  const int64_t room = options_.record_limit ? wanted : (wanted > 0 || continues_batch ? INT64_MAX : 0);
  const bool is_isolated = IsIsolated(run.delivery_count, settings_);
  const bool is_last_attempt = is_isolated && run.delivery_count >= settings_.delivery_count_limit - 1;
  if (is_isolated && records_ == 0) {
    const int halvings = std::min(62, run.delivery_count - IsolationThreshold(settings_) + 1);
    isolated_limit_ = is_last_attempt ? 1 : std::max<int64_t>(1, run.batch_records >> halvings);
  } else if (isolated_limit_ == 0) {
    return is_isolated ? 0 : room;
  } else if (!continues_batch || is_last_attempt) {
    return 0;
  }
  return std::min(room, isolated_limit_ - records_);
}

bool RecordSelection::Offer(const RecordRun& run, Offset first, Offset last) {
  const int64_t offered = last.value() - first.value() + 1;
  const int64_t taken = std::min(offered, RoomFor(run));
  if (taken <= 0) return false;
  const AcquiredRange range{first, first + (taken - 1), static_cast<int16_t>(run.delivery_count + 1)};
  AcquiredRange* previous = ranges_.empty() ? nullptr : &ranges_.back();
  const bool joins_previous =
      previous != nullptr && previous->last + 1 == first &&
      previous->delivery_count == range.delivery_count &&
      (run.delivery_count > 0 ? run.batch_first == last_batch_first_
                              : options_.record_limit || previous->size() < options_.batch_size);
  if (joins_previous) {
    previous->last = range.last;
  } else {
    ranges_.push_back(range);
  }
  records_ += taken;
  last_batch_first_ = run.delivery_count > 0 ? run.batch_first : kNoOffset;
  return taken == offered;
}

}  // namespace dohle::share
