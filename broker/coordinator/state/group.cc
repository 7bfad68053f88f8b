#include "broker/coordinator/state/group.h"

#include <iterator>
#include <utility>

namespace dohle::coordinator {

std::string_view ToString(GroupState state) {
  constexpr std::string_view kNames[] = {"Empty", "PreparingRebalance", "CompletingRebalance", "Stable",
                                         "Dead",  "Assigning",          "Reconciling",         "NotReady"};
  static_assert(std::size(kNames) == static_cast<size_t>(GroupState::kLast) + 1);
  return kNames[static_cast<size_t>(state)];
}

std::string_view ToString(GroupType type) {
  constexpr std::string_view kNames[] = {"classic", "consumer", "share", "streams"};
  static_assert(std::size(kNames) == static_cast<size_t>(GroupType::kLast) + 1);
  return kNames[static_cast<size_t>(type)];
}

void Group::Remember(absl::AnyInvocable<void()> restore) {
  if (position_ == kLoaded) return;
  DOHLE_CHECK(undo_.empty() || undo_.back().position <= position_);
  undo_.push_back({position_, std::move(restore)});
}

void Group::Commit(WritePosition committed) {
  while (!undo_.empty() && undo_.front().position <= committed) undo_.pop_front();
}

void Group::Revert(WritePosition last_kept) {
  position_ = kLoaded;  // The setters must not remember the values that are being discarded.
  for (; !undo_.empty() && undo_.back().position > last_kept; undo_.pop_back()) undo_.back().restore();
}

}  // namespace dohle::coordinator
