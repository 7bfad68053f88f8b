// Reads the records of a batch (format v2, KIP-98) one at a time. The batch may be compressed.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <optional>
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

  // Returns the headers, which borrow from `bytes`. The broker must not call this for records from clients,
  // because the memory for the result can far exceed the size of the request.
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
//   while (reader.Next(&record)) { ... }
//   DOHLE_RETURN_IF_ERROR(reader.status());
//
// A compressed batch is decompressed incrementally, so the reader needs memory only for the codec's window
// and the largest record. The decompressed records may take at most `max_size` bytes in total. That limit
// does not apply to an uncompressed batch. The reader validates the lengths and the offset of each record,
// and rejects bytes after the last record. It does not check the CRC. The class is not thread-safe.
class RecordReader {
 public:
  // The bytes of the batch must outlive the reader. Returns kInvalidArgument for an unknown codec or a
  // negative record count.
  static absl::StatusOr<RecordReader> Open(const RecordBatchView& batch, size_t max_size);

  // Reads the next record. Returns false at the end of the batch and on failure. For a compressed batch, the
  // views in `record` are valid only until the next call. Otherwise they are valid as long as the batch is.
  bool Next(Record* record);
  // Reads and checks the next record like Next(), but discards its content. The memory that it needs does not
  // depend on the size of the record.
  bool Skim(RecordOutline* outline);

  // Writes all bytes that are decompressed from now on to `compressor`, which must outlive the reader.
  void CopyDecompressedBytesTo(Compressor* compressor) { copy_to_ = compressor; }
  // Treats a record of more than `bytes` bytes, without its length field, as malformed.
  void LimitRecordSize(int32_t bytes) { max_record_bytes_ = bytes; }
  // Returns how many bytes have been decompressed so far. The result is 0 for an uncompressed batch.
  size_t decompressed_bytes() const { return decompressed_; }

  // Returns kInvalidArgument if the batch is malformed, kResourceExhausted if it exceeds `max_size`, or OK.
  const absl::Status& status() const { return status_; }
  // Returns whether the failure came from the codec rather than from a malformed record.
  bool decompression_failed() const { return decompression_failed_; }

 private:
  RecordReader(const RecordBatchView& batch, size_t max_size) : batch_(batch), max_size_(max_size) {}

  bool Fail(std::string_view what);
  // Decompresses more data until `available_` holds at least `size` bytes. Returns false if the data ends
  // earlier or an error occurs.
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
  int32_t max_record_bytes_ = INT32_MAX;
  std::unique_ptr<Decompressor> stream_;  // Null if the batch is not compressed.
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
