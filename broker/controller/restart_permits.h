// Restart permits prevent two nodes from being stopped together if a partition or the metadata quorum needs
// one of them. A client, such as the operator, requests a permit from the active controller before it stops a
// broker or a dedicated controller.
//
// The client requests the permit by setting the node's dynamic configuration kRestartPermit to a duration. The
// permit is therefore replicated and survives a controller failover. It ends when the active controller deletes
// the setting after that duration, when the node registers with a new incarnation ID, or when a client deletes
// the setting. The functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "broker/controller/decision.h"

namespace dohle::controller {

// The name of the setting. Its value is the duration of the permit in milliseconds.
inline constexpr std::string_view kRestartPermit = "dohle.restart.permit.ms";
// The longest duration of a permit. The limit keeps a forgotten permit from blocking other restarts for long.
inline constexpr int64_t kMaxPermitMs = 15 * 60 * 1000;
// A voter does not count towards the majority if it was last caught up longer ago than this.
inline constexpr int64_t kVoterLagLimitMs = 5'000;

// Returns whether `broker` holds a permit and may therefore be stopped at any moment.
bool HoldsPermit(const DecisionContext& context, NodeId broker);

// Checks whether `broker` may have a permit for `duration_ms`, which must not exceed kMaxPermitMs. A value of zero or
// less releases the permit and is always accepted.
//
// The check assumes that these nodes are down: `broker`, all other permit holders, all brokers that are
// fenced or shutting down, and all voters that a node other than `broker` cannot reach. Each partition with `broker` in
// its ISR must then keep min.insync.replicas replicas in sync, and the quorum must keep a majority of voters that are
// caught up.
//
// Some partitions and quorums cannot tolerate any restart, because the replication factor is not above
// min.insync.replicas or because there are at most two voters. In that case, the permit is granted only if no
// other node holds one and all other replicas or voters are available.
//
// Returns POLICY_VIOLATION with the reason if the permit is denied, and INVALID_CONFIG if `duration_ms` is not a
// number.
ApiError CheckPermit(const DecisionContext& context, NodeId broker, std::string_view duration_ms);

// Appends the record that deletes the permit of `broker`, if it has one. Call it when the node has restarted
// or is unregistered.
void AppendEndOfPermit(const MetadataImage& image, NodeId broker, RecordList* records);

// Measures the permits on the monotonic clock of the active controller. A new controller grants each permit its whole
// duration again, because it cannot know how much has passed. The class is not thread-safe.
class PermitTimers {
 public:
  // Starts the timers of the permits that `records` grant or extend.
  void OnRecords(const DecisionContext& context, const RecordList& records);
  // Appends the records that delete the expired permits. Returns the monotonic time at which the next permit expires, if
  // there is one.
  std::optional<int64_t> Expire(const DecisionContext& context, RecordList* records);

 private:
  std::map<std::string, int64_t> granted_ms_;  // The key is the name of the node's configuration resource.
};

}  // namespace dohle::controller
