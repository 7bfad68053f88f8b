// The messages with which tools, the operator and the brokers inspect a backup and restore from it, and the
// records that the active controller keeps of each restore.
//
// Each message is a JSON object with the names of the members. Unknown members are ignored, and absent ones
// keep their defaults, so the two sides may have different versions. Enumerators are numbers, so new ones must
// be appended. A point is the sequence of its commit, times are Unix milliseconds, and -1 means none. The
// functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/error_cause.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"

namespace dohle::backup {

using TextMap = std::map<std::string, std::string>;

// ---- The records in the metadata (see lib/kafka/restore_properties.h)

// The backup of another cluster. The nodes read it with their own endpoint and credentials, which a request cannot
// choose, because it could otherwise make the nodes send their credentials to any server.
struct Bucket {
  std::string url;
  // If one of these is empty, the setting dohle.restore.* applies. The directory is one of the nodes.
  std::string region;
  std::string encryption_keys_dir;

  friend bool operator==(const Bucket&, const Bucket&) = default;
};

// Offsets of one partition that a restore leaves out, because it cannot read their objects. It is encoded as an
// array of its members, so that many fit into one setting.
struct Omission {
  int32_t partition = 0;
  int64_t first_offset = 0;
  int64_t end_offset = 0;  // It is exclusive.
  // The number of transactions that were open at `first_offset`, and the first offset of the oldest one. Their
  // markers may be among the lost offsets, so the restore aborts them.
  int32_t open_transactions = 0;
  int64_t first_open_offset = -1;

  friend auto operator<=>(const Omission&, const Omission&) = default;
};

// The origin of a topic that is being restored, or has been.
struct TopicRestore {
  int64_t point = -1;
  int64_t time_ms = -1;
  int64_t requested_time_ms = -1;
  std::string source_topic;
  TopicId source_topic_id;
  // The id of the source's __consumer_offsets. It is zero if no offsets are imported.
  TopicId offsets_topic_id;
  TopicId share_state_topic_id;  // The same for __share_group_state.
  bool group_offsets = false;    // True if offsets were requested, even if the source had none.
  bool with_cluster = false;   // True if the source is dohle.restore.url, and not the cluster's own archive.
  bool adopts_chunks = false;  // True if the topic is tiered, and the catalog has been reset to the point.
  // The partitions that lack their newest records, such as "0-2,7", in the topic and in __consumer_offsets.
  std::string stale_partitions;
  std::string stale_offsets_partitions;
  int32_t lowered_replication_factor = 0;  // It is set if there were too few brokers for the archived one.
  int32_t first_leader_epoch = -1;         // The leader epoch with which the partitions were created.
  bool allow_partial = false;              // True if the restore may leave out unreadable objects.
  std::vector<Omission> omissions;         // They are sorted, and do not overlap.
  // True if that list is full. Only the brokers' logs name further omissions.
  bool omissions_overflow = false;
  // If the point's metadata was unreadable, this is the time of the point whose settings the topic has got.
  int64_t older_metadata_ms = -1;
  // The settings that the source had inherited, and that the restore has set on the topic to preserve them.
  std::vector<std::string> inherited_settings;
  std::optional<Bucket> bucket;  // It is set if the source is the backup of another cluster.
  Uuid archive_id;
  int64_t replacement_id = 0;  // See Request.
  bool from_mirror = false;  // True if the source was a mirror, whose producer ids belong to another cluster.

  bool imports_offsets() const { return !offsets_topic_id.is_zero(); }
  bool partial() const {
    return !stale_partitions.empty() || !stale_offsets_partitions.empty() || !omissions.empty() ||
           omissions_overflow || older_metadata_ms >= 0;
  }
  friend bool operator==(const TopicRestore&, const TopicRestore&) = default;
};

struct ClusterRestore {
  enum class Phase {
    kSelecting,   // Nothing has been restored, so the settings can still be corrected.
    kCreating,    // The controller writes the metadata of the point.
    kTakingOver,  // The metadata is complete, and the journal may start.
    kFilling,     // The brokers serve clients, and each topic becomes available when it is complete.
    kComplete,
  };
  Phase phase = Phase::kSelecting;
  int64_t point = -1;
  int64_t time_ms = -1;
  Uuid archive_id;
  bool same_archive = false;  // True if the cluster continues the archive from which it is restored.
  bool secrets_omitted = false;
  bool partial = false;
  int64_t first_producer_id = 0;   // All lower ids were assigned before the restore.
  std::vector<std::string> notes;  // Each sentence describes a difference from the original cluster.
  std::string waiting_for;         // If it is not empty, it explains why the restore is waiting.
  std::string error;               // The controller keeps retrying.

  friend bool operator==(const ClusterRestore&, const ClusterRestore&) = default;
};

// ---- Requests of tools and of the operator

enum class Operation {
  kStatus,  // The first two need DESCRIBE on the cluster, and the others need ALTER.
  kList,
  kVerify,
  kPlanTopic,
  kRestoreTopic,  // Repeating the request changes nothing, and returns the progress.
};

struct Request {
  Operation operation = Operation::kStatus;
  // These select a point. The number takes precedence, and the default is the latest point.
  int64_t point = -1;
  int64_t time_ms = -1;
  bool allow_partial = false;
  std::string topic;         // The name of the topic at the point.
  std::string target_topic;  // If it is empty, the topic gets its old name.
  bool group_offsets = false;
  // kPlanTopic returns the attachments with these keys.
  std::vector<std::string> attachment_keys;
  // The caller chooses this number at random, and repeats the request until the verification is done.
  int64_t verification_id = 0;
  bool read_data = true;         // If it is false, kVerify only checks that the objects exist.
  std::optional<Bucket> bucket;  // kPlanTopic and kRestoreTopic read it instead of the cluster's own backup.
  // Unless it is zero, kRestoreTopic deletes an existing target topic. The caller chooses this number at random, so
  // that a repeated request does not delete the restored topic.
  int64_t replacement_id = 0;
};

struct StalePartitions {
  std::string topic;
  std::string partitions;  // For example, "0-2,7".
  std::string cause;
  std::string advice;  // A sentence that tells the user what to do.
};

struct RestoreProgress {
  std::string topic;
  TopicRestore origin;
  bool complete = false;
  int32_t partitions = 0;
  int32_t complete_partitions = 0;
  // These cover the partitions whose leaders have reported. They are zero once the restore is complete.
  int64_t bytes = 0;
  int64_t total_bytes = 0;
  std::string error;  // The leaders keep retrying. Deleting the topic cancels the restore.
};

struct BackupStatus {
  bool enabled = false;
  std::string url;
  std::string owner;
  // The first and the last complete point, and the last point of any kind.
  int64_t first_time_ms = -1;
  int64_t last_time_ms = -1;
  int64_t last_point_time_ms = -1;
  std::vector<StalePartitions> stale;  // The partitions that the last point does not cover.
  bool secrets_omitted = false;
  std::string error;  // If it is set, the times are unknown.
  // It is set while uploads or commits fail, or while an unusable object keeps the points from being complete. It
  // states the cause and the remedy.
  std::string problem;
  std::optional<ClusterRestore> cluster_restore;
  // The topics of a cluster restore leave this list when they are complete, unless they are partial.
  std::vector<RestoreProgress> restores;
};

// A run of consecutive points.
struct Period {
  int64_t first_point = -1;
  int64_t last_point = -1;
  int64_t first_time_ms = -1;
  int64_t last_time_ms = -1;
  bool complete = true;
};

struct PlannedTopic {
  std::string name;
  TopicId id;
  int32_t partitions = 0;
  int32_t replication_factor = 0;
  int64_t bytes = 0;
  TextMap settings;  // Only kPlanTopic returns them.
};

// Describes a point, or the part of it that a restore would use.
struct Plan {
  int64_t point = -1;
  int64_t time_ms = -1;
  std::string owner;  // The current owner of the archive.
  int32_t metadata_version = 0;
  bool secrets_omitted = false;
  std::vector<PlannedTopic> topics;
  std::vector<StalePartitions> stale;
  TextMap attachments;  // See lib/kafka/attachments.h.
};

struct Verification {
  int64_t point = -1;
  int64_t time_ms = -1;
  bool done = false;
  int64_t objects = 0;
  int64_t total_objects = 0;
  int64_t bytes = 0;
  int64_t total_bytes = 0;
  std::string error;  // The point is intact if the verification is done and this is empty.
};

// `dohle-broker backup plan` prints this message too, with a plan or an error.
struct Response {
  int32_t error_code = 0;  // A StatusCode.
  std::string error;
  ErrorCause error_cause = ErrorCause::kOther;
  bool pending = false;  // True if the controller is still working. Call() then repeats the request.
  std::optional<BackupStatus> status;        // For kStatus.
  std::vector<Period> periods;               // For kList, with the oldest first.
  std::optional<Plan> plan;                  // For kPlanTopic, and for kList if a point exists.
  std::optional<Verification> verification;  // For kVerify.
  std::optional<RestoreProgress> restore;    // For kRestoreTopic.
};

// The path at which `dohle-broker backup plan --listen` serves its Response.
inline constexpr std::string_view kPlanPath = "/plan";

// ---- Reports of the brokers

// The progress of one leader. It must be repeated until the restore ends, because controllers forget it.
struct PartitionReport {
  TopicId topic_id;  // The id of the new topic.
  // If it is true, the partition and the epoch are those of __consumer_offsets, which imports for the topic.
  bool offsets = false;
  int32_t partition = 0;
  int32_t leader_epoch = -1;
  bool done = false;
  int64_t bytes = 0;
  int64_t total_bytes = 0;
  std::string error;
  std::optional<Omission> omission;  // The leader waits until the controller has recorded this omission.
  bool offsets_damaged = false;      // True if the import has skipped unreadable objects.
};

struct BrokerReport {
  std::vector<PartitionReport> partitions;
  int32_t broker = -1;
  TextMap retention;  // The retention and the cleanup policy that topics inherit on this broker.
};

// These exist for TopicRestore, ClusterRestore, Request, Response and BrokerReport. Parse() is safe for
// untrusted input, and returns nothing if `text` is malformed. An enumerator may be unknown.
template <typename Message>
std::string Encode(const Message& message);
template <typename Message>
std::optional<Message> Parse(std::string_view text);

// These functions return sentences that tell the user what a restore lacks because of damage.
std::string DescribeOlderMetadata(int64_t time_ms);
std::string DescribeOmission(std::string_view topic, const Omission& omission);
std::vector<std::string> DescribeDamage(std::string_view topic, const TopicRestore& origin);

// These two functions preserve the cause of an error.
Response ErrorResponse(const Status& error);
// Returns the error of the response as a status, or kInternal if `text` is malformed.
StatusOr<Response> ParseResponse(std::string_view text);

// Converts a time of RFC 3339, such as 2027-01-05T09:30:00Z. Returns kInvalidArgument for any other text.
StatusOr<int64_t> ParseTime(std::string_view text);
std::string FormatTime(int64_t time_ms);

}  // namespace dohle::backup
