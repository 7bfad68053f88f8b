#include "broker/server/network/response_pieces.h"

#include <utility>
#include <variant>

#include "broker/server/network/limits.h"
#include "lib/env/memory_file.h"

namespace dohle::server {

void ResponsePieces::Add(const kafka::EncodedMessage& message) {
  const std::string_view bytes = message.bytes;
  size_t position = 0;
  for (const kafka::Splice& splice : message.splices) {
    if (splice.position > position) pieces_.push_back({bytes.substr(position, splice.position - position)});
    position = splice.position;
    if (const auto* slice = std::get_if<env::FileSlice>(&splice.what)) {
      if (const std::string_view in_memory = env::BytesInMemory(*slice); !in_memory.empty()) {
        pieces_.push_back({in_memory});
      } else if (slice->length > 0 && !TryCopy(*slice)) {
        pieces_.push_back({{}, slice});
      }
    } else if (const auto* view = std::get_if<std::string_view>(&splice.what)) {
      if (!view->empty()) pieces_.push_back({*view});
    }
  }
  if (position < bytes.size()) pieces_.push_back({bytes.substr(position)});
}

void ResponsePieces::ChargeOnce() {
  if (charged_bytes_ > 0) return;
  charged_bytes_ = copied_bytes_ + pieces_.size() * sizeof(ResponsePiece);
  memory_.Charge(charged_bytes_);
}

void ResponsePieces::SkipWrittenBytes(size_t* first, size_t bytes) {
  while (bytes > 0) {
    ResponsePiece& piece = pieces_[*first];
    if (bytes < piece.bytes.size()) {
      piece.bytes.remove_prefix(bytes);
      return;
    }
    bytes -= piece.bytes.size();
    ++*first;
  }
}

bool ResponsePieces::TryCopy(const env::FileSlice& slice) {
  if (slice.length > kMaxCopiedSliceBytes || copied_bytes_ + slice.length > kMaxCopiedBytes) return false;
  if (memory_.memory_is_short()) return false;
  auto bytes = std::make_unique_for_overwrite<char[]>(slice.length);
  const StatusOr<size_t> got = slice.file->ReadAtIfCached(slice.position, bytes.get(), slice.length);
  if (!got.ok() || *got != slice.length) return false;
  copied_bytes_ += slice.length;
  pieces_.push_back({std::string_view(bytes.get(), slice.length)});
  copies_.push_back(std::move(bytes));
  return true;
}

}  // namespace dohle::server
