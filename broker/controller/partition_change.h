// Computes the change of one partition: its leader, its ISR, its eligible leader replicas (ELR, KIP-966), the
// completion of a reassignment, and the leader epoch. The rules follow Kafka's PartitionChangeBuilder. The
// functions are pure, and every PartitionChangeRecord is built here.
#pragma once

#include <optional>
#include <utility>

#include "broker/controller/decision.h"

namespace dohle::controller {

// The value of PartitionChangeRecord::leader that keeps both the leader and the leader epoch.
inline constexpr int32_t kKeepLeader = -2;

enum class Election : uint8_t {
  kPreferred,  // Elects the first replica if it can lead, and otherwise behaves like kOnline.
  kOnline,     // Keeps the leader, or elects from the ISR or the ELR, or compares all logs.
  kUnclean,    // Behaves like kOnline, but elects the best live replica as a last resort.
};

// A change of a broker's state that affects leaders and ISRs. It is not part of the image yet.
struct BrokerChange {
  // This broker loses its leadership and cannot be elected. It also leaves the ISR, unless it is the last
  // member, the ELR is disabled and no other replica is elected.
  NodeId removed = kNoNode;
  // True if `removed` shut down uncleanly. It may have lost acknowledged records, so it also leaves the ELR.
  bool unclean_shutdown = false;
  NodeId added = kNoNode;  // This broker is treated as active although the image shows it as fenced.
};

// A requested change of one partition. Fields that are not set keep their current values.
struct PartitionChange {
  Election election = Election::kOnline;
  BrokerChange broker;
  std::optional<Replicas> isr;  // Must consist of replicas.
  std::optional<Replicas> replicas;
  std::optional<Replicas> removing;
  std::optional<Replicas> adding;
  std::optional<metadata::LeaderRecoveryState> leader_recovery_state;
  std::optional<std::pair<NodeId, DirectoryId>> directory;  // Assigns a broker's replica to a log directory.
  bool raise_leader_epoch = false;                          // Raises the epoch even if the leader stays.
  // True if the leader confirms that the replicas which a reassignment keeps have synced their logs in this leader
  // epoch. A reassignment that only removes replicas waits for that, unless Apache Kafka has an in-sync replica.
  bool replicas_synced = false;
};

// Appends the PartitionChangeRecord for `change` and returns true, or returns false if the partition stays
// the same. As in Apache Kafka, a broker can lead if it is active and the log directory of its replica is
// online. A broker with a restart permit keeps its leadership, but is elected only if no other replica can
// lead. After the change, the leader is always a member of the ISR.
bool AppendPartitionChange(const DecisionContext& context, const PartitionView& partition,
                           const PartitionChange& change, RecordList* records);

// Returns kUnclean if the topic allows unclean elections, and kOnline otherwise.
inline Election AllowedElection(const ElectionSettings& settings) {
  return settings.unclean_election ? Election::kUnclean : Election::kOnline;
}
// Returns whether a reassignment of `partition` is in progress (KIP-455).
bool IsReassigning(const metadata::PartitionRegistration& partition);
// Returns whether `directory` is online on `broker`. An unassigned or migrating directory counts as online.
bool HasOnlineDirectory(const MetadataImage& image, NodeId broker, const DirectoryId& directory);

}  // namespace dohle::controller
