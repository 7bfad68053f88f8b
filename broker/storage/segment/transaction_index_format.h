// Encodes and decodes one entry of a `.txnindex` file (see transaction_index.h). The functions are pure.
#pragma once

#include <string>

#include "broker/storage/segment/transaction_index.h"
#include "lib/kafka/endian.h"
#include "lib/kafka/writer.h"

namespace dohle::storage {

inline constexpr size_t kAbortedEntryBytes = 34;

inline std::string EncodeAbortedEntry(const AbortedTransactionEntry& entry) {
  kafka::Writer writer(kAbortedEntryBytes);
  writer.Int16(0);
  writer.Int64(entry.producer_id.value());
  for (const Offset offset : {entry.first_offset, entry.last_offset, entry.last_stable_offset})
    writer.Int64(offset.value());
  return writer.Finish().bytes;
}

// `entry` must point to a whole entry. The caller must check that its leading int16, the version, is 0.
inline AbortedTransactionEntry DecodeAbortedEntry(const char* entry) {
  const auto field = [entry](size_t i) { return kafka::LoadBigEndian<int64_t>(entry + 2 + 8 * i); };
  return {ProducerId(field(0)), Offset(field(1)), Offset(field(2)), Offset(field(3))};
}

}  // namespace dohle::storage
