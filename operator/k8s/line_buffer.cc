#include "operator/k8s/line_buffer.h"

namespace dohle::k8s {

void LineBuffer::Append(std::string_view bytes) {
  // Compact the buffer only when at least half of it is consumed, which keeps the amortised cost linear.
  if (begin_ > 0 && begin_ >= buffered()) {
    bytes_.erase(0, begin_);
    scanned_ -= begin_;
    begin_ = 0;
  }
  bytes_.append(bytes);
}

bool LineBuffer::HasLine() {
  while (true) {
    scanned_ = bytes_.find('\n', scanned_);
    if (scanned_ == std::string::npos) {
      scanned_ = bytes_.size();
      return false;
    }
    const bool empty = scanned_ == begin_ || (scanned_ == begin_ + 1 && bytes_[begin_] == '\r');
    if (!empty) return true;
    begin_ = ++scanned_;
  }
}

std::optional<std::string> LineBuffer::TakeLine() {
  if (!HasLine()) return std::nullopt;
  std::string line = bytes_.substr(begin_, scanned_ - begin_);
  begin_ = ++scanned_;
  // A watch is idle most of the time, so release the memory that one large object may have needed.
  if (begin_ == bytes_.size()) Clear();
  return line;
}

std::string LineBuffer::TakeRest() {
  std::string rest = bytes_.substr(begin_);
  Clear();
  return rest;
}

void LineBuffer::Clear() {
  bytes_ = std::string();
  begin_ = scanned_ = 0;
}

}  // namespace dohle::k8s
