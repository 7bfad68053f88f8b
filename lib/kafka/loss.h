// A Loss describes records that may have been committed, and that the cluster no longer serves. Every report about
// lost or set-aside records is derived from it. Apache Kafka has no equivalent.
//
// A loss is recorded where it is decided: the controller elects a leader without proof that it is complete, or a broker
// gives up a range of offsets. People see the entries of one partition as one loss, which is certain or possible.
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

// The cause selects the sentence that describes a loss, and lets a component recognise its own entries.
enum class LossCause : uint8_t {
  kUnknown,           // The entry is unreadable, or a newer version has written it.
  kIncompleteLeader,  // The replicas that had the records were damaged or absent when a leader was elected.
  kUnconfirmed,       // The leader is probably complete, but nothing proves that.
  kNoIntactCopy,      // A batch is corrupt or missing on every replica.
  kSetAside,          // A broker has set aside records that the partition may lack.
  kStrayLog,          // A broker has found a log that the cluster does not use.
  kArchiveTruncated,  // A new leader lacks records that the archive has.
  kBackupTruncated,   // A new leader lacks records that the backup has.
  kPartialRestore,    // A restore has left out damaged objects.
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
  int64_t count = 1;            // The number of losses that the entry stands for. See kNotListed.
  int64_t acknowledged_ms = 0;  // The Unix time of the acknowledgement, or 0.
  std::string id = {};          // The key in the metadata. It is empty unless the loss was read from there.

  bool acknowledged() const { return acknowledged_ms > 0; }
  // Returns true if `set_aside` is a directory on `broker`.
  bool has_directory() const { return !set_aside.empty() && cause != LossCause::kArchiveTruncated; }
  // Returns true if the records are known to have been committed. Otherwise, the loss is only possible.
  bool is_certain() const {
    return end_offset >= 0 && cause != LossCause::kSetAside && cause != LossCause::kLostMarker;
  }
  // Returns true if the loss begins at the end of an elected log. The bucket may have further records, so a repeated
  // report can raise the first offset.
  bool can_be_narrowed() const {
    return end_offset < 0 && (cause == LossCause::kIncompleteLeader || cause == LossCause::kUnconfirmed);
  }
  bool operator==(const Loss&) const = default;
};

// The entries of one partition, which people see and acknowledge as one loss.
struct MergedLoss {
  // The id changes whenever an entry is added, so that an acknowledgement covers only what its sender has seen.
  std::string id;
  bool is_certain = false;  // True if that is so for some entry.
  // These offsets enclose those of all entries. Either is -1 if it is unknown.
  int64_t first_offset = -1;
  int64_t end_offset = -1;
  std::vector<Loss> entries;  // There is at least one. The oldest is first, and kSetAside comes last.
};

// Merges the entries of each partition, but never an acknowledged one with another. The certain losses come first, and
// those that are unconfirmed or only counted come last.
std::vector<MergedLoss> MergeLosses(std::vector<Loss> losses);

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

// Returns a stable name, such as "incomplete-leader".
std::string_view LossCauseName(LossCause cause);
// Returns "certain" or "possible".
inline std::string_view LossKindName(bool is_certain) { return is_certain ? "certain" : "possible"; }
// Returns "21 to 39", "from 21 on", "up to 39" or "unknown".
std::string LostOffsetsText(const Loss& loss);
// Returns sentences for people that contain all facts except the id.
std::string DescribeLoss(const Loss& loss);

}  // namespace dohle::kafka
