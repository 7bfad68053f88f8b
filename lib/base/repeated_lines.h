// Keeps a retry loop from filling the log with one line.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>

namespace dohle::log {

// Admits the first kBurst copies of a line. After that, it admits one copy after a minute, and doubles that
// interval up to an hour. A line that has not occurred for kForgetSeconds counts as new. The class is not
// thread-safe.
class RepeatedLines {
 public:
  static constexpr int64_t kBurst = 20;
  static constexpr int64_t kForgetSeconds = 120;
  static constexpr size_t kMaxLines = 4096;  // Limits the number of different lines that are remembered.

  // Counts the line that has the given hash. Returns nothing if the line must be omitted. Otherwise returns the
  // number of copies that were omitted since it was last written.
  std::optional<int64_t> Admit(size_t hash, int64_t now_seconds);

 private:
  struct Line {
    int64_t written = 0, omitted = 0;
    int64_t written_at = 0, seen_at = 0;
  };
  std::unordered_map<size_t, Line> lines_;
};

}  // namespace dohle::log
