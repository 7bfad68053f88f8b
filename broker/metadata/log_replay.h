// LogReplay builds metadata images from the record batches of a snapshot or of the log. It implements
// metadata transactions (KIP-866): the records between BeginTransaction and EndTransaction become visible
// together, and AbortTransaction discards them.
//
// This class performs no I/O and is not thread-safe.
#pragma once

#include <optional>
#include <string_view>

#include "broker/metadata/control_records.h"
#include "broker/metadata/delta.h"
#include "lib/kafka/record_batch.h"

namespace dohle::metadata {

// The limit on the decompressed size of a batch. Apache Kafka's batches have at most 8 MiB
// (KafkaRaftClient.MAX_BATCH_SIZE_BYTES).
inline constexpr size_t kMaxBatchContentBytes = size_t{64} << 20;

class LogReplay {
 public:
  explicit LogReplay(ImagePtr base) : delta_(std::move(base)) {}
  // Returns a replay that starts from the empty image and does not list individual changes.
  static LogReplay ForFullImage();

  // Verifies the checksum of `batch` and applies its records. The caller must have validated the batch's size
  // fields. Returns kDataLoss if the batch is damaged or contradicts the image, and kUnimplemented if a
  // record has an unknown type. The replay must not be used after an error.
  Status Apply(const kafka::RecordBatchView& batch);
  // Applies one framed record that the leader has just appended. This does not change provenance(), so the
  // caller must call Advance() afterwards.
  Status ApplyRecord(std::string_view framed);
  void Advance(const Provenance& provenance) { provenance_ = provenance; }

  // Returns the image with all applied records, including those of an open transaction.
  const MetadataImage& image() const { return delta_.image(); }
  // Returns the image without the records of an open transaction.
  const MetadataImage& image_before_transaction() const {
    return before_transaction_ ? before_transaction_->image() : image();
  }
  bool in_transaction() const { return before_transaction_.has_value(); }
  const ControlState& control() const { return control_; }
  // Replaces the control state, and sets the kraft.version of the image to match it.
  void set_control(ControlState control);
  const Provenance& provenance() const { return provenance_; }
  // These accessors report the snapshot header and footer that have been read, and the header's timestamp.
  bool saw_header() const { return saw_header_; }
  bool saw_footer() const { return saw_footer_; }
  int64_t snapshot_timestamp_ms() const { return snapshot_timestamp_ms_; }

  // Returns the changes that were applied since the previous call. No transaction may be open.
  MetadataUpdate Take();
  void MarkFullImage() { delta_.MarkFullImage(); }

 private:
  MetadataDelta delta_;
  std::optional<MetadataDelta> before_transaction_;
  ControlState control_;
  Provenance provenance_;
  bool saw_header_ = false;
  bool saw_footer_ = false;
  int64_t snapshot_timestamp_ms_ = -1;
};

}  // namespace dohle::metadata
