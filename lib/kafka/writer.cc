#include "lib/kafka/writer.h"

#include <algorithm>

#include "lib/base/status.h"

namespace dohle::kafka {
namespace {

absl::Status EncodingFailure(const char* reason) {
  return InvalidArgumentError("the message cannot be encoded because {}", reason);
}

}  // namespace

uint64_t EncodedMessage::size() const {
  uint64_t size = bytes.size();
  for (const Splice& splice : splices) {
    const auto* view = std::get_if<std::string_view>(&splice.what);
    size += view != nullptr ? view->size() : std::get<env::FileSlice>(splice.what).length;
  }
  return size;
}

absl::StatusOr<std::string> Flatten(const EncodedMessage& message) {
  if (message.error != nullptr) return EncodingFailure(message.error);
  std::string flat;
  size_t done = 0;
  for (const Splice& splice : message.splices) {
    flat.append(message.bytes, done, splice.position - done);
    done = splice.position;
    if (const auto* view = std::get_if<std::string_view>(&splice.what)) {
      flat.append(*view);
      continue;
    }
    const auto& slice = std::get<env::FileSlice>(splice.what);
    const size_t start = flat.size();
    flat.resize(start + slice.length);
    DOHLE_ASSIGN_OR_RETURN(const size_t n,
                           slice.file->ReadAt(slice.position, flat.data() + start, slice.length));
    if (n != slice.length) return DataLossError("file ends {} bytes early", slice.length - n);
  }
  flat.append(message.bytes, done);
  return flat;
}

absl::StatusOr<std::string> TakeBytes(EncodedMessage message) {
  if (message.error != nullptr) return EncodingFailure(message.error);
  DOHLE_CHECK(message.splices.empty());
  return std::move(message.bytes);
}

std::string BytesOrDie(absl::StatusOr<std::string> encoded) {
  DOHLE_CHECK(encoded.ok());
  return *std::move(encoded);
}

std::string_view ShortenErrorMessage(std::string_view message) {
  if (message.size() <= kMaxStringBytes) return message;
  size_t size = kMaxStringBytes;
  while (size > 0 && (static_cast<uint8_t>(message[size]) & 0xC0u) == 0x80) --size;
  return message.substr(0, size);
}

EncodedMessage Writer::Finish() {
  buffer_.resize(used_);
  used_ = 0;
  EncodedMessage message{std::exchange(buffer_, {}), std::exchange(splices_, {}),
                         std::exchange(error_, nullptr)};
  if (message.size() > uint64_t{std::numeric_limits<int32_t>::max()})
    message.error = "it is larger than 2 GiB";
  if (message.error != nullptr) {
    message.bytes.clear();
    message.splices.clear();
  }
  return message;
}

void Writer::Part(const Records::Part& part) {
  if (const auto* view = std::get_if<std::string_view>(&part)) {
    if (view->size() < kMinSpliceSize) return Raw(*view);
    splices_.push_back({used_, *view});
  } else if (const auto* bytes = std::get_if<std::string>(&part)) {
    Raw(*bytes);
  } else {
    splices_.push_back({used_, std::get<env::FileSlice>(part)});
  }
}

void Writer::LongUvarint(uint64_t value) {
  Reserve(10);
  while (value >= 0x80) {
    buffer_[used_++] = static_cast<char>(value | 0x80);
    value >>= 7;
  }
  buffer_[used_++] = static_cast<char>(value);
}

void Writer::Grow(size_t size) { buffer_.resize(used_ + std::max({size, used_, size_t{64}})); }

}  // namespace dohle::kafka
