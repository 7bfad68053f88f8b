// An Observation is the known state of a Kafka cluster at one moment. It is the input of Assess(), and consists of plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/base/uuid.h"
#include "lib/kafka/loss.h"

namespace dohle::kafka::health {

using NodeList = absl::InlinedVector<NodeId, 4>;

enum class BrokerState : uint8_t {
  kOnline,   // The broker has responded during this observation.
  kFenced,   // The controller has taken the broker out of service.
  kSilent,   // The metadata lists the broker as serving, but it has not responded.
  kUnknown,  // The broker was not asked, or it has refused the login.
};

struct LogDir {
  std::string path;
  bool online = true;
  int64_t total_bytes = -1;  // This size and the next belong to the file system, and are -1 if unknown.
  int64_t free_bytes = -1;
  bool cordoned = false;  // If true, the directory gets no new replicas (KIP-1066).
};

struct Broker {
  NodeId id = kNoNode;
  BrokerState state = BrokerState::kUnknown;
  std::string address = {};           // It has the form "host:port", or is empty if it is unknown.
  std::string rack = {};              // It is empty if the broker has no rack.
  std::vector<LogDir> log_dirs = {};  // It is empty if they are unknown.
};

struct Voter {
  NodeId id = kNoNode;
  int64_t ms_since_caught_up = -1;  // The time since it had the leader's whole log, or -1 if it never had.
};

enum class QuorumState : uint8_t {
  kUnknown,   // The quorum could not be described, for example for lack of a permission.
  kLed,       // The leader has described the quorum.
  kNoLeader,  // Brokers respond, but they reach no leader.
};

struct Quorum {
  QuorumState state = QuorumState::kUnknown;
  NodeId leader = kNoNode;
  std::vector<Voter> voters = {};  // It is empty unless the state is kLed.
};

// The response of a partition's leader to a client.
enum class LeaderResponse : uint8_t {
  kUnknown,
  kServes,
  kRefuses,  // The broker is the elected leader, but does not act as the leader yet.
  kRefills,  // It refuses because it first copies committed records from the bucket.
};

struct Partition {
  int32_t index = 0;
  NodeId leader = kNoNode;
  NodeList replicas = {};  // During a reassignment, these are the old and the new replicas.
  NodeList in_sync = {};
  NodeList adding = {};  // The replicas that a reassignment adds. The next field has those that it removes.
  NodeList removing = {};
  LeaderResponse response = LeaderResponse::kUnknown;
  int16_t leader_dir = -1;  // An index into the leader's `log_dirs`, or -1 if it is unknown.
  int64_t end_offset = -1;  // The high watermark, or -1 if it is unknown.
  int64_t bytes = -1;       // The size of the largest replica, or -1 if it is unknown.
};

struct Topic {
  std::string name;
  TopicId id = {};
  bool internal = false;
  // The effective min.insync.replicas, if it is known. It is needed only if a partition is under-replicated.
  std::optional<int32_t> min_in_sync = {};
  std::vector<Partition> partitions = {};  // They are sorted by index.
};

// A transaction that is open in a partition although no coordinator will end it (KIP-664).
struct HangingTransaction {
  TopicPartition partition;
  int64_t start_offset = -1;
};

// One of Kafka's internal topics that does not exist. The brokers try to create it when a client first needs it.
struct MissingInternalTopic {
  std::string name;
  std::string setting;             // The broker setting for its replication factor.
  int32_t replication_factor = 0;  // The lowest value of that setting on any broker.
  bool is_default = false;         // True if no administrator has set that value.
};

struct Observation {
  std::string cluster_id = {};
  // It is an error if no broker has returned the metadata. All other fields are then empty.
  Status status = {};
  std::vector<Broker> brokers = {};  // They are sorted by id. Kafka before 4.0 omits the fenced brokers.
  Quorum quorum = {};
  std::vector<Topic> topics = {};  // The topics that the principal may describe, sorted by name.
  // True if `adding` and `removing` are known. Otherwise a new replica looks like one that has fallen behind.
  bool reassignments_known = true;
  std::vector<Loss> losses = {};                              // They include the acknowledged losses.
  std::vector<HangingTransaction> hanging_transactions = {};  // They are sorted by partition.
  // The observer may omit a topic for whose replicas the cluster has enough brokers.
  std::vector<MissingInternalTopic> missing_internal_topics = {};
  // The errors of the parts that could not be read. Each message is a sentence that names its part.
  std::vector<Status> failures = {};

  // Returns true if the leaders and the in-sync replicas are only the last known ones. A broker without a
  // controller keeps serving its old metadata, so they must then be shown as unknown.
  bool stale() const { return !status.ok() || quorum.state == QuorumState::kNoLeader; }
};

}  // namespace dohle::kafka::health
