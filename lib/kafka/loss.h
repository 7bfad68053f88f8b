// A Loss describes records that may have been committed, and that the cluster no longer serves. Every report about
// lost or set-aside records is derived from it. Apache Kafka has no equivalent.
//
// The metadata stores the losses as the settings of a third resource with the type of the user registry (see
// user_registry.h). Each key is an id, and each value is a formatted Loss. Only the controller adds entries. A
// client needs DescribeConfigs on the cluster to read them. With AlterConfigs on the cluster, it can acknowledge a
// loss by setting its key to kAcknowledgeLoss.
//
// The functions are pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/uuid.h"

namespace dohle::kafka {

inline constexpr std::string_view kLossesResourceName = "losses";
inline constexpr std::string_view kAcknowledgeLoss = "acknowledged";
// The metadata holds at most this many losses, and one more with the cause kNotListed.
inline constexpr int64_t kMaxLosses = 1000;

enum class LossCause : uint8_t {
  kUnknown,           // A newer version has written the loss.
  kUncleanElection,   // A leader was elected although another replica may have had more records.
  kDisksLost,         // The replicas that had all records have come back empty.
  kDiverged,          // A follower had records that its leader lacks.
  kLogShortened,      // The end of the log was damaged or missing at a start, and no replica had it.
  kMissingSegment,    // No replica has a segment in the middle of the log.
  kCorruptBatch,      // No replica has an intact copy of a batch.
  kStrayLog,          // A broker has found a log that the cluster does not use.
  kArchiveTruncated,  // A new leader lacks records that the archive has.
  kBackupTruncated,   // A new leader lacks records that the backup has.
  kPartialRestore,    // A restore has left out damaged objects.
  kUnconfirmed,       // Replicas are lost, and the leader is probably complete, but nothing proves that.
  kLostMarker,  // A transaction was aborted because no replica has its marker, which may have been a commit.
  kNotListed,   // The entry counts the losses for which the metadata had no room.
};

struct Loss {
  std::string topic = {};
  TopicId topic_id = {};  // It is zero if it is unknown.
  int32_t partition = -1;
  LossCause cause = LossCause::kUnknown;
  // The end is exclusive. Either offset is -1 if it is unknown.
  int64_t first_offset = -1;
  int64_t end_offset = -1;
  // The last leader epoch that can have written the records. Later epochs may have used their offsets again. It is
  // -1 if the offsets are not used again.
  int32_t leader_epoch = -1;
  int32_t broker = -1;  // The broker that has found the loss, or -1 for the controller.
  // The directory on `broker` that holds the records, or the key of their first object. It is empty if no copy
  // was kept.
  std::string set_aside = {};
  int64_t time_ms = 0;  // The Unix time at which the loss was found.

  // Only the controller sets the remaining fields.
  struct RestorePoint {
    int64_t sequence = -1;  // It is -1 if no point has the records.
    int64_t time_ms = 0;
    int64_t end_offset = -1;  // The point has the lost records below this offset.
    bool operator==(const RestorePoint&) const = default;
  };
  // The last restore point that has the records. It is unset without a backup, and until the backup was searched.
  std::optional<RestorePoint> restore_point = {};
  int64_t count = 1;            // The number of losses that the entry stands for. See kNotListed.
  int64_t acknowledged_ms = 0;  // The Unix time of the acknowledgement, or 0.
  std::string id = {};          // The key in the metadata. It is empty unless the loss was read from there.

  bool acknowledged() const { return acknowledged_ms > 0; }
  // Returns true if `set_aside` is a directory on `broker`.
  bool has_directory() const { return !set_aside.empty() && cause != LossCause::kArchiveTruncated; }
  // Returns true if the loss begins at the end of an elected log. The bucket may have further records, so a repeated
  // report can raise the first offset.
  bool can_be_narrowed() const {
    return cause == LossCause::kUncleanElection || cause == LossCause::kDisksLost ||
           cause == LossCause::kUnconfirmed;
  }
  bool operator==(const Loss&) const = default;
};

// Reports a loss that a broker has found. It is thread-safe, does not block, and may be called in a lane. It ignores
// a loss that is already known. The receiver fills in `broker`, and `time_ms` if that is 0.
using LossSink = std::function<void(Loss)>;

// Returns true for the topic of the operator's probes. No application reads it, so its losses are not reported.
constexpr bool HasDisposableRecords(std::string_view topic) { return topic == "__dohle_canary"; }

// Returns the key under which the metadata stores `loss`. Repeated reports of one loss have the same key. It does not
// depend on the first offset, which retention can raise.
std::string LossIdOf(const Loss& loss);

// Returns the body of the private request kLosses (see schema/dohle_losses.schema).
std::string EncodeLosses(std::span<const Loss> losses);
// Returns at most the first `max_losses` losses, or none if `bytes` is malformed. It is safe for untrusted input.
std::vector<Loss> DecodeLosses(std::string_view bytes, size_t max_losses);

// Returns the value for the metadata, which has less than 2 KiB. It consists of the topic's id, a space and the encoded
// loss (see setting_text.h). The id lets a reader find the losses of one topic without decoding all others.
std::string FormatLoss(const Loss& loss);
// Accepts any text, so that an unreadable entry still counts as a loss. Such a loss has only its id.
Loss ParseLoss(std::string_view text, std::string_view id = {});

// Returns a stable name, such as "unclean-election".
std::string_view LossCauseName(LossCause cause);
// Returns "21 to 39", "from 21 on", "up to 39" or "unknown".
std::string LostOffsetsText(const Loss& loss);
// Returns sentences for people that contain all facts except the id.
std::string DescribeLoss(const Loss& loss);

}  // namespace dohle::kafka
