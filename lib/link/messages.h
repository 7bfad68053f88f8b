// The records that the active controller keeps of the link, the reports of the brokers, and the messages with which
// tools and the operator inspect and promote topics. A *mirror* is a read-only topic that the link copies from the
// *source* cluster.
//
// broker_messages.h encodes the messages that only the nodes read. The programs also print the others, which are
// therefore encoded as lib/base/json_members.h describes. Either way, the two sides may have different versions.
// Enumerators are numbers, so new ones must be appended. Times are Unix milliseconds, and -1 means unknown. The
// functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/ids.h"

namespace dohle::link {

enum class Reason {
  // These concern the whole link.
  kNotConfigured,      // Mirrors exist, but the cluster has no link any more.
  kInvalidSettings,    // A pattern, an address or the client's properties cannot be used.
  kSourceUnreachable,  // No connection succeeds, or a partition has no reachable leader.
  kLoginRefused,       // The TLS handshake or the SASL login has failed.
  kOtherCluster,       // The address leads to another cluster id than before, or to this cluster.
  // These concern a topic, one of its partitions, or a group.
  kNotAuthorized,
  kNameExists,        // A local topic of that name is not a copy of the source's topic.
  kCannotCreate,      // The controller cannot create the mirror, add its partitions or apply a setting.
  kTopicDeleted,      // The source no longer has the topic.
  kTopicRecreated,    // The source's topic has another id.
  kTopicTruncated,    // The source has lost or replaced records that were copied.
  kCorruptBatch,      // A batch is damaged, malformed or has an old format.
  kMissedTombstones,  // A compacted mirror was behind for longer than delete.retention.ms.
  kCannotWrite,       // The local disk is full or has failed, or the partition has no leader.
  kOffsetsNotCopied,  // The offsets of a group cannot be read or stored.
  kSourceWritten,     // The source has received records since the promotion.
};

// Returns a name such as "SourceUnreachable", which is also the reason of a condition and the label of a metric.
std::string_view Name(Reason reason);

struct Problem {
  Reason reason = Reason::kSourceUnreachable;
  std::string topic = {};  // It is empty unless the problem concerns one topic.
  int32_t partition = -1;
  std::string message = {};  // These sentences name the object, and state the cause and the remedy.

  friend bool operator==(const Problem&, const Problem&) = default;
};

// ---- The records in the metadata (see lib/kafka/link_properties.h)

enum class Phase {
  kCopying,
  kPromoting,    // A promotion is requested, and waits for the records. It can be cancelled.
  kFinishing,    // All records have arrived, and the offsets are imported again. New records undo this phase.
  kFailingOver,  // The leaders have stopped copying, and abort the open transactions. It cannot be undone.
  kPromoted,     // The topic is writable. Only TopicStatus uses this phase and the next one.
  kNotCopied,    // The source has a matching topic, but no mirror exists.
};

// Returns a name such as "Copying".
std::string_view Name(Phase phase);

// A group that consumes a mirror before this time has passed since a growth reads the new partitions from their beginning.
inline constexpr int64_t kGrowthWindowMs = 300'000;

struct Mirror {
  std::string cluster_id;
  TopicId topic_id;  // The id in the source. It is zero if the source has no topic ids.
  Phase phase = Phase::kCopying;
  // It grows with each change of the phase. A report counts only for the step that it names.
  int64_t step = 0;
  // Every record that the source had at this time has arrived. It begins as the time of the mirror's creation, and
  // is renewed only for compacted topics, whenever it is older than a quarter of delete.retention.ms.
  int64_t complete_ms = -1;
  int64_t missed_offsets = 0;  // The source's retention has deleted these offsets before they were copied.
  // It is set once the source's topic has turned out to differ from the mirror. Neither records nor offsets are
  // copied from then on.
  std::optional<Problem> stopped;
  // The link has last added partitions at this time. They begin at the index `grown_from`, which stays the same for
  // growths within kGrowthWindowMs of each other.
  int64_t grown_ms = -1;
  int32_t grown_from = 0;
  // It is set once all coordinators have imported the offsets of all groups, to TopicImport::imported_groups. From then
  // on, a missing offset counts as missing on the source too while the source does not respond.
  int64_t imported_groups = -1;

  friend bool operator==(const Mirror&, const Mirror&) = default;
};

struct Promotion {
  std::string cluster_id;
  TopicId topic_id;
  int64_t time_ms = -1;
  bool failover = false;
  int64_t end_offsets = 0;  // The sum of the source's offsets that had been copied, over all partitions.
  int64_t missed_offsets = 0;
};

// ---- Reports of the brokers

struct LedPartition {
  int32_t partition = 0;
  int32_t leader_epoch = -1;

  friend bool operator==(const LedPartition&, const LedPartition&) = default;
};

// Offsets that the source had deleted before they were copied. The end is exclusive.
struct Skip {
  int32_t partition = 0;
  int64_t first_offset = 0;
  int64_t end_offset = 0;

  friend bool operator==(const Skip&, const Skip&) = default;
};

// The state of the partitions of one mirror that a broker leads. The figures cover all of `partitions`.
struct CopyReport {
  TopicId topic_id;  // The id of the mirror.
  int64_t step = -1;
  std::vector<LedPartition> partitions;
  int64_t end_offsets = 0;   // The sum of the local high watermarks, without the markers of a failover.
  int64_t lag_records = -1;  // The offsets up to the source's high watermarks, as they were last seen.
  bool current = false;      // True if a confirmed leader has recently responded for every partition.
  int64_t behind_ms = -1;    // Every record that the source had this long ago is committed here.
  // The source's responses prove that for this long, its end has not moved and has equalled the local high
  // watermark. It is -1 while a partition is behind, has a problem, or is not known to be a prefix of the source's.
  int64_t quiet_ms = -1;
  int32_t open_transactions = 0;
  bool ended = false;  // True in kFailingOver, once no transaction is open and the whole log is replicated.
  std::vector<Skip> skips;        // They are repeated until a report has succeeded.
  std::vector<Problem> problems;  // It has at most a few for each reason.

  friend bool operator==(const CopyReport&, const CopyReport&) = default;
};

struct GroupStatus {
  enum class State {
    kCopied,       // The local offsets equal those that the source had at the last import.
    kBehind,       // The group is ahead of the records that have arrived.
    kMoved,        // The group has committed here, so its offsets are its own.
    kUncommitted,  // Its members on the source read a mirror's topic, but it has no offsets there.
    kExcluded,     // Its members on the source read a mirror's topic, but dohle.link.groups leaves it out.
  };
  std::string name;
  State state = State::kCopied;
  bool active_on_source = false;  // True if it has members there.

  friend bool operator==(const GroupStatus&, const GroupStatus&) = default;
};

// Returns a name such as "Copied".
std::string_view Name(GroupStatus::State state);

// The result of the last import for a mirror. That import began in `step`. In kCopying, a broker omits the entry unless
// it has a blocker or a new value for the mirror's record.
struct TopicImport {
  TopicId topic_id;
  int64_t step = -1;
  // It is empty if all offsets are final and replicated. Otherwise, a sentence names a group and the obstacle.
  // In kCopying, it names only an obstacle that has lasted for two imports.
  std::string blocker;
  // If no group lacks an offset that the source has, this is the CRC-32C of dohle.link.groups.
  int64_t imported_groups = -1;

  friend bool operator==(const TopicImport&, const TopicImport&) = default;
};

// The state of the groups that a broker coordinates.
struct ImportReport {
  std::vector<LedPartition> shards;  // The partitions of __consumer_offsets that the import has covered.
  std::vector<TopicImport> topics;
  std::vector<GroupStatus> groups;  // It has at most kMaxListedGroups entries.
  int32_t group_count = 0;
  std::vector<Problem> problems;

  friend bool operator==(const ImportReport&, const ImportReport&) = default;
};
inline constexpr size_t kMaxListedGroups = 1000;

// A broker repeats its report while any mirror exists, because controllers forget it.
struct BrokerReport {
  int32_t broker = -1;
  std::vector<CopyReport> topics;
  ImportReport offsets;

  friend bool operator==(const BrokerReport&, const BrokerReport&) = default;
};

// ---- Requests of tools and of the operator

// Each operation may be repeated, and changes either all of its topics or none.
enum class Operation {
  kStatus,
  kPromote,  // Makes the topics writable as soon as everything has arrived.
  kCancelPromotion,
  kFailOver,  // Makes the topics writable without contacting the source.
  kRecopy,    // Lets the link copy a topic again that was promoted, and has then been deleted here.
};

struct Request {
  Operation operation = Operation::kStatus;
  std::vector<std::string> topics = {};  // These are exact names. The response describes all topics.
};

struct TopicStatus {
  std::string name;
  Phase phase = Phase::kNotCopied;
  int32_t partitions = 0;
  // These two are unknown unless every partition has a leader with a recent response from the source.
  int64_t lag_records = -1;
  int64_t lag_ms = -1;
  // These describe what a failover may lose.
  int64_t last_known_lag_records = -1;
  int64_t complete_ms = -1;  // Every record that the source had at this time has arrived.
  int32_t open_transactions = 0;
  int64_t missed_offsets = 0;
  // Each sentence states why a promotion could not complete now, whether or not one is requested.
  std::vector<std::string> blockers;
  std::vector<std::string> warnings;   // The result of TopicWarnings() for a mirror.
  std::optional<Promotion> promotion;  // It is set in kPromoted, unless the topic has been deleted since.
};

struct LinkStatus {
  std::string bootstrap_servers;  // It is empty if the active controller has no link.
  std::string source_cluster_id;
  // True if the controller has recently listed the source's topics, so that `topics` has all that match.
  bool source_listed = false;
  std::vector<TopicStatus> topics;  // They are sorted by name.
  std::vector<GroupStatus> groups;  // They are sorted by name, and limited to kMaxListedGroups.
  int32_t group_count = 0;
  std::vector<Problem> problems;  // The problems of the whole link come first.
  // The values of dohle.link.topics and dohle.link.exclude.topics to which `source_listed` refers.
  std::string topics_pattern, exclude_pattern;
};

// These exist for Promotion, Request and LinkStatus. Parse() is safe for untrusted input, and
// returns nothing if `text` is malformed. An enumerator may be unknown.
template <typename Message>
std::string Encode(const Message& message);
template <typename Message>
std::optional<Message> Parse(std::string_view text);

}  // namespace dohle::link
