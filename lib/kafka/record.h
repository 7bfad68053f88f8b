// The records within a batch (format v2, KIP-98), read one after the other, from compressed batches too.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "lib/base/ids.h"
#include "lib/kafka/record_batch.h"

namespace dohle::kafka {

class Compressor;

struct RecordHeader {
  std::string_view key;
  std::optional<std::string_view> value;

  friend bool operator==(const RecordHeader&, const RecordHeader&) = default;
};

// The headers of a record as they are stored. A header takes as little as two bytes, so a list of parsed
// headers could be 20 times as large as the record.
struct EncodedHeaders {
  int32_t count = 0;
  std::string_view bytes;

  // Returns the headers, which borrow from `bytes`. The broker must not call this for records from clients.
  std::vector<RecordHeader> Decode() const;

  friend bool operator==(const EncodedHeaders&, const EncodedHeaders&) = default;
};

struct Record {
  Offset offset;
  int64_t timestamp_ms = kNoTimestamp;
  std::optional<std::string_view> key;
  std::optional<std::string_view> value;
  EncodedHeaders headers;

  friend bool operator==(const Record&, const Record&) = default;
};

// The properties of a record that can be determined without holding the record in memory.
struct RecordOutline {
  Offset offset;
  int64_t timestamp_ms = kNoTimestamp;
  bool has_key = false;
};

// Iterates over the records of one batch:
//
//   DOHLE_ASSIGN_OR_RETURN(RecordReader reader, RecordReader::Open(batch, max_size));
//   Record record;
//   while (reader.Next(&record)) …
//   DOHLE_RETURN_IF_ERROR(reader.status());
//
// A compressed batch is decompressed piece by piece: memory is the codec's window and the largest record. The
// whole must not have more than `max_size` bytes. Checks all that a record claims: its sizes, its offset
// within the batch, and that nothing is left behind the last one. Doesn't check the CRC.
class RecordReader {
 public:
  // The batch must outlive the reader. Fails for an unknown codec.
  static absl::StatusOr<RecordReader> Open(const RecordBatchView& batch, size_t max_size);

  // False at the end or on failure. What `record` views is gone with the next call, unless the batch is
  // not compressed: then it lives as long as the batch.
  bool Next(Record* record);
  // Reads and checks the next record like Next(), but discards its content. The memory that it needs does not
  // depend on the size of the record.
  bool Skim(RecordOutline* outline);

  // Writes all bytes that are decompressed from now on to `compressor`, which must outlive the reader.
  void CopyDecompressedBytesTo(Compressor* compressor) { copy_to_ = compressor; }
  // Returns how many bytes have been decompressed so far. The result is 0 for an uncompressed batch.
  size_t decompressed_bytes() const { return decompressed_; }

  // OK; kInvalidArgument: malformed; kResourceExhausted: more than max_size.
  const absl::Status& status() const { return status_; }
  // Whether it was the codec that failed, and no record.
  bool decompression_failed() const { return decompression_failed_; }

 private:
  RecordReader(const RecordBatchView& batch, size_t max_size) : batch_(batch), max_size_(max_size) {}

  bool Fail(std::string_view what);
  // Whether `size` bytes lie at available_; reads more if need be. At the end of the data fewer may lie
  // there.
  bool Fill(size_t size);
  // Makes `buffer_` start with the available bytes, and leaves room for more. The caller needs `size` bytes.
  bool MakeRoom(size_t size);
  // Reads the length of the next record. Returns false at the end of the batch and on failure.
  bool BeginRecord(size_t* length);
  bool Parse(size_t length, Record* record);
  // Checks the offset of the record that was just read, and computes its offset and its timestamp.
  bool EndRecord(int32_t offset_delta, int64_t timestamp_delta, Offset* offset, int64_t* timestamp_ms);

  // These methods read a record in pieces. `left` is the number of the record's bytes that are still unread.
  bool SkimLargeRecord(size_t left, RecordOutline* outline);
  template <typename Number>
  bool ReadNumber(size_t& left, Number* number);
  bool Discard(size_t& left, size_t bytes);
  bool DiscardField(size_t& left, bool* present);

  struct FreeBuffer {
    void operator()(char* buffer) const { std::free(buffer); }
  };

  RecordBatchView batch_;
  size_t max_size_;
  std::unique_ptr<Decompressor> stream_;  // null if the batch is not compressed
  // The decompressed bytes are kept here. Unlike a string, realloc neither copies nor clears a large buffer.
  std::unique_ptr<char, FreeBuffer> buffer_;
  size_t capacity_ = 0;
  Compressor* copy_to_ = nullptr;
  std::string_view available_;  // The unparsed bytes of buffer_ or of the batch.
  size_t decompressed_ = 0;
  int32_t index_ = 0;
  int64_t last_delta_ = -1;
  absl::Status status_;
  bool decompression_failed_ = false;
};

}  // namespace dohle::kafka
