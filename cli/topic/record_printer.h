// RecordPrinter prints the records of Fetch responses that an application would see. It verifies each batch,
// and skips control batches and aborted transactions (KIP-98). The class is not thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "cli/topic/record_format.h"
#include "lib/kafka/messages/fetch_response.h"

namespace dohle::cli {

// The part of a partition that remains to be printed.
struct UnreadRange {
  int64_t next = 0;
  int64_t end = INT64_MAX;  // The record at this offset is not printed.
};

// Passes the records of `data` that lie in `range` to `visit` until it returns false, and advances `range.next`.
// An incomplete last batch is ignored. Fails at a damaged batch, and at one that decompresses to more than
// `max_batch_bytes`.
Status VisitRecords(const kafka::FetchResponse::PartitionData& data, size_t max_batch_bytes,
                    UnreadRange& range, absl::FunctionRef<bool(const kafka::Record&)> visit);

class RecordPrinter {
 public:
  // The printer passes the text of at most `max_records` records to `write`, in pieces of about 64 KiB.
  RecordPrinter(RecordFormat format, int64_t max_records, std::function<Status(std::string_view)> write)
      : format_(std::move(format)), write_(std::move(write)), remaining_(max_records) {}

  // Makes the printer pass each key and value that it shows to `decode`. If that fails, the printer shows the bytes,
  // and passes a sentence with the reason to `note`. It reports each reason once, and at most 100 of them.
  void DecodeWith(std::function<decode::DecodedField(const decode::EncodedField&)> decode,
                  std::function<void(std::string_view)> note);

  // Prints the records of `data` that lie in `range`, and advances `range.next`. An incomplete last batch is
  // ignored. Returns the error of `write`, or kDataLoss after printing the records before a damaged batch.
  Status Print(std::string_view topic, const kafka::FetchResponse::PartitionData& data, UnreadRange& range);

  // Returns how many more records may be printed.
  int64_t remaining() const { return remaining_; }

 private:
  decode::DecodedField Decode(std::string_view topic, int32_t partition, const kafka::Record& record,
                              decode::RecordPart part);
  Status Flush();

  RecordFormat format_;
  std::function<Status(std::string_view)> write_;
  std::function<decode::DecodedField(const decode::EncodedField&)> decode_;
  std::function<void(std::string_view)> note_;
  std::set<std::string> reported_reasons_;
  int64_t remaining_;
  std::string buffer_;
  Status write_status_;
};

}  // namespace dohle::cli
