// Declares the internal types that the source files of Log share.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "broker/storage/batch_header.h"
#include "broker/storage/log.h"
#include "broker/storage/producer_state.h"

namespace dohle::storage {

// A sequence of complete batches that are contiguous in memory. It does not own the bytes.
struct Log::Batches {
  std::string_view bytes;
  std::vector<BatchHeader> headers;

  // Parses the complete batches at the start of `bytes`, and ignores an incomplete last batch. Returns
  // kDataLoss if a header is implausible.
  static StatusOr<Batches> Parse(std::string_view bytes);
  // Returns the transaction marker in the batch at byte `position`, or nothing if that batch is not a marker.
  std::optional<EndTransactionMarker> MarkerAt(const BatchHeader& header, size_t position) const {
    if (!header.control() || !header.has_producer()) return std::nullopt;
    return ParseEndTransactionMarker(bytes.substr(position, static_cast<size_t>(header.size())));
  }
};

}  // namespace dohle::storage
