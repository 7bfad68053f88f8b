// ContentReader reads an ObjectContent from front to back and verifies its checksum. It withholds the last
// piece of damaged content, so that even a store that ignores checksums cannot complete the object.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "lib/base/status.h"
#include "lib/object_store/object_store.h"

namespace dohle::object_store {

inline uint64_t SizeOf(const ObjectContent& content) { return content.file.length + content.bytes.size(); }

// The class is not thread-safe.
class ContentReader {
 public:
  enum class Mode { kMayBlock, kOnlyCached };

  // `content` must outlive the reader.
  explicit ContentReader(const ObjectContent& content) : content_(content) {}

  // Copies the next piece into `buffer` and returns its size. The size is 0 at the end, and with kOnlyCached
  // also if the call would have to wait for the disk. Returns kUnavailable if the file cannot be read or the
  // checksum differs.
  StatusOr<size_t> Read(std::span<char> buffer, Mode mode);
  bool at_end() const { return position_ == SizeOf(content_); }

 private:
  const ObjectContent& content_;
  uint64_t position_ = 0;
  uint32_t crc32c_ = 0;
};

}  // namespace dohle::object_store
