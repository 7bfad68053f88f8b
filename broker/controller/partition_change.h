// Computes the change of one partition: its leader, its ISR, its eligible leader replicas (ELR, KIP-966), the
// completion of a reassignment, and the leader epoch. The rules follow Kafka's PartitionChangeBuilder. The
// functions are pure, and every PartitionChangeRecord is built here.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "broker/controller/decision.h"

namespace dohle::controller {

enum class Election : uint8_t {
  kPreferred,  // Elects the first replica if it can lead, and otherwise behaves like kOnline.
  kOnline,     // Keeps the current leader if possible, and otherwise elects from the ISR or the ELR.
  kUnclean,    // Behaves like kOnline, but elects any live replica as a last resort.
};

// Describes a requested change of one partition. MakePartitionChange() fills in the defaults.
struct PartitionChange {
  const metadata::PartitionRegistration& partition;
  TopicId topic_id;
  PartitionIndex index;
  int16_t metadata_version = 0;
  int32_t min_isr = 1;
  bool elr_enabled = false;
  // Returns whether a broker is healthy enough to lead this partition.
  std::function<bool(NodeId)> acceptable_leader;
  // Returns the log directory for a new replica on a broker.
  std::function<DirectoryId(NodeId)> default_directory;
  // Returns whether a broker may be stopped at any moment. Such a broker keeps its leadership, but is elected
  // only if no other replica can lead. An empty function means that there is no such broker.
  std::function<bool(NodeId)> holds_restart_permit;
  Election election = Election::kOnline;
  // The requested values. Fields that are not set keep their current values.
  std::optional<metadata::Replicas> isr;
  std::optional<metadata::Replicas> replicas;
  std::optional<metadata::Replicas> removing;
  std::optional<metadata::Replicas> adding;
  std::optional<metadata::LeaderRecoveryState> leader_recovery_state;
  std::optional<std::pair<NodeId, DirectoryId>> directory;  // Assigns a broker's replica to a log directory.
  // A broker that shut down uncleanly. It may have lost acknowledged records, so it is removed from the ELR.
  NodeId unclean_shutdown = kNoNode;
};

// Returns the PartitionChangeRecord for `change`, or nullopt if the partition stays the same.
std::optional<VersionedRecord> BuildPartitionChange(const PartitionChange& change);

// Returns a change for `partition` that requests nothing yet. As in Apache Kafka, a broker is an acceptable
// leader if it is active and the log directory of its replica is online. `rules` are the topic's settings.
// `context` and `partition` must outlive the result.
PartitionChange MakePartitionChange(const DecisionContext& context, const ElectionSettings& rules,
                                    const TopicId& topic, PartitionIndex index,
                                    const metadata::PartitionRegistration& partition);
// Returns whether a reassignment of `partition` is in progress (KIP-455).
bool IsReassigning(const metadata::PartitionRegistration& partition);
// Returns whether `directory` is online on `broker`. An unassigned or migrating directory counts as online.
bool HasOnlineDirectory(const MetadataImage& image, NodeId broker, const DirectoryId& directory);

}  // namespace dohle::controller
