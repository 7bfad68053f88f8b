#include "lib/object_store/content_reader.h"

#include <algorithm>

#include "lib/base/crc32c.h"

namespace dohle::object_store {

StatusOr<size_t> ContentReader::Read(std::span<char> buffer, Mode mode) {
  const env::FileSlice& slice = content_.file;
  size_t size = 0;
  if (position_ < slice.length) {
    const size_t wanted = std::min<uint64_t>(buffer.size(), slice.length - position_);
    const uint64_t from = slice.position + position_;
    const StatusOr<size_t> got = mode == Mode::kMayBlock
                                     ? slice.file->ReadAt(from, buffer.data(), wanted)
                                     : slice.file->ReadAtIfCached(from, buffer.data(), wanted);
    size = got.value_or(0);
    if (size == 0 && mode == Mode::kOnlyCached) return size;
    if (!got.ok()) return UnavailableError("{}", Message(got.status()));
    if (size == 0) return UnavailableError("the local file was truncated during the upload");
  } else {
    size = content_.bytes.copy(buffer.data(), buffer.size(), position_ - slice.length);
  }
  position_ += size;
  if (!content_.crc32c) return size;
  crc32c_ = Crc32cExtend(crc32c_, {buffer.data(), size});
  if (at_end() && crc32c_ != *content_.crc32c)
    return UnavailableError("the local content does not match its checksum");
  return size;
}

}  // namespace dohle::object_store
