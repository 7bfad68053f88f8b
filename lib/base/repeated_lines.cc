#include "lib/base/repeated_lines.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace dohle::log {

std::optional<int64_t> RepeatedLines::Admit(size_t hash, int64_t now_seconds) {
  if (lines_.size() >= kMaxLines) {
    std::erase_if(lines_, [](const auto& entry) { return entry.second.written < kBurst; });
    if (lines_.size() > kMaxLines / 2) lines_.clear();
  }
  Line& line = lines_[hash];
  // The difference is negative if the clock has been set back.
  if (std::abs(now_seconds - std::exchange(line.seen_at, now_seconds)) >= kForgetSeconds) line.written = 0;
  if (line.written >= kBurst) {
    const int minutes = std::min(1 << std::min<int64_t>(line.written - kBurst, 6), 60);
    if (now_seconds - line.written_at < minutes * 60) {
      ++line.omitted;
      return std::nullopt;
    }
  }
  ++line.written;
  line.written_at = now_seconds;
  return std::exchange(line.omitted, 0);
}

}  // namespace dohle::log
