#include "lib/base/log_limits.h"

#include <cstdlib>
#include <utility>

namespace dohle::log {

bool RateLimit::IsWindowOpen(absl::Duration now) const {
  // Time goes backwards when the clock is set back, or when a process starts another simulation.
  return windows_ > 0 && now >= window_start_ && now - window_start_ < window_.Delay(windows_ - 1);
}

bool RateLimit::Admit(absl::Duration now) {
  if (!IsWindowOpen(now)) {
    ++windows_;
    window_start_ = now;
    lines_ = 0;
  }
  if (++lines_ <= max_lines_) return true;
  ++suppressed_;
  return false;
}

std::optional<int64_t> RepeatedLines::Admit(size_t hash, int64_t now_seconds) {
  // Most lines occur only once, and they would otherwise make the heap grow for hours.
  constexpr size_t kSweepIntervalLines = 256;
  if (lines_.size() % kSweepIntervalLines == 0 && !lines_.contains(hash)) {
    std::erase_if(lines_, [&](const auto& entry) {
      return entry.second.copies < kBurst && now_seconds - entry.second.seen_at >= kForgetSeconds;
    });
  }
  if (lines_.size() >= kMaxLines) {
    std::erase_if(lines_, [](const auto& entry) { return entry.second.copies < kBurst; });
    if (lines_.size() > kMaxLines / 2) lines_.clear();
  }
  Line& line = lines_[hash];
  // The difference is negative if the clock has been set back.
  if (std::abs(now_seconds - std::exchange(line.seen_at, now_seconds)) >= kForgetSeconds)
    return std::exchange(line, Line{.copies = 1, .seen_at = now_seconds}).limit.TakeSuppressed();
  if (++line.copies >= kBurst && !line.limit.Admit(absl::Seconds(now_seconds))) return std::nullopt;
  return line.limit.TakeSuppressed();
}

}  // namespace dohle::log
