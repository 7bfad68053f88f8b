// Splits a byte stream that arrives in arbitrary pieces into lines, which are the events of a watch. The
// class is not thread-safe.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace dohle::k8s {

class LineBuffer {
 public:
  explicit LineBuffer(size_t max_line_bytes) : max_line_bytes_(max_line_bytes) {}

  void Append(std::string_view bytes);
  // Returns true if a complete, non-empty line is buffered.
  bool HasLine();
  // Removes and returns the next complete line without its newline, or returns nothing if there is none.
  // Empty lines are skipped.
  std::optional<std::string> TakeLine();
  // Removes and returns all buffered bytes, including an incomplete line.
  std::string TakeRest();
  void Clear();
  // Returns true if no complete line is buffered and the incomplete line exceeds `max_line_bytes`. The caller
  // should then abandon the stream.
  bool too_long() { return !HasLine() && buffered() > max_line_bytes_; }

  size_t buffered() const { return bytes_.size() - begin_; }

 private:
  const size_t max_line_bytes_;
  std::string bytes_;
  size_t begin_ = 0;    // The bytes before this position have been consumed.
  size_t scanned_ = 0;  // There is no newline between begin_ and this position.
};

}  // namespace dohle::k8s
