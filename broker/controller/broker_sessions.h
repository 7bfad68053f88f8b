// BrokerSessions tracks the session of each broker (KIP-631). A session begins with the first heartbeat and
// expires one session timeout after the last one. This state is not in the metadata log, so a new active
// controller starts without it.
//
// All times are milliseconds on the monotonic clock. This class is not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/controller/decision.h"
#include "lib/base/patience.h"

namespace dohle::controller {

class BrokerSessions {
 public:
  // The time for which a broker may be behind another broker without applying any metadata.
  static constexpr int64_t kMaxStallMs = 30'000;
  // The shorter time that applies if the broker has missed the result of its own handover. It grows for a
  // broker that has recently stood still and then continued (lib/base/patience.h).
  static constexpr int64_t kMaxStallAfterHandoverMs = 4000;

  // If `patient` is true, the session of a broker grows after a late heartbeat (lib/base/patience.h). Fencing a broker
  // changes all its partitions, so it would prolong the overload that has delayed the heartbeat.
  explicit BrokerSessions(int64_t session_timeout_ms, bool patient = false)
      : session_timeout_ms_(session_timeout_ms), patient_(patient) {}

  // Starts a new session for every unfenced broker. Call it when this controller becomes active. `silent` is
  // the previous active controller, which has already been unresponsive for `silent_ms`. If that node is also
  // a broker, its session is shortened by this time, but by at most a quarter of the session timeout.
  void Reset(const MetadataImage& image, int64_t now_ms, NodeId silent = kNoNode, int64_t silent_ms = 0);
  // Records a registration whose record has the offset `offset`. If `new_incarnation` is true, the state of
  // the previous process is discarded.
  void Register(NodeId broker, bool new_incarnation, Offset offset);
  void Remove(NodeId broker);
  // Returns the offset of the broker's registration record, or kNoOffset if it is not registered. If an
  // earlier controller wrote the record, this falls back to the broker epoch, which is the offset of the
  // first record in the same batch.
  Offset RegistrationOffset(const MetadataImage& image, NodeId broker) const;
  // Records a heartbeat. `metadata_offset` is the last offset of the metadata log that the broker has
  // applied.
  void Touch(NodeId broker, int64_t metadata_offset, int64_t now_ms);
  // Returns true if `broker`, which now reports `metadata_offset`, has stayed at that offset for kMaxStallMs
  // although another broker had applied more. A slow broker is not stalled as long as its offset changes, and no
  // broker is stalled merely because the quorum commits nothing.
  bool IsStalled(NodeId broker, int64_t metadata_offset, int64_t now_ms) const;
  // Records that `broker` has given up a leadership, and that it learns of its successor at `offset`. Until then, it
  // directs the clients to itself and refuses them.
  void NoteHandover(NodeId broker, Offset offset);
  // Ends the session of a broker that has exited or has been allowed to shut down. A new process can then
  // register without waiting for the timeout.
  void EndSession(NodeId broker);
  bool HasValidSession(NodeId broker, int64_t now_ms) const;
  // Returns the brokers that are unfenced in `image` but have no valid session.
  std::vector<NodeId> ExpiredBrokers(const MetadataImage& image, int64_t now_ms) const;
  // Returns the time at which the next session of an unfenced broker expires, or nullopt if there is no such
  // session.
  std::optional<int64_t> NextExpiryMs(const MetadataImage& image) const;

  // Records that a controlled shutdown has moved leaderships away from `broker`. `offset` is the last record
  // of these changes. The heartbeat that asked for the shutdown must have been passed to Touch().
  void SetControlledShutdownOffset(NodeId broker, Offset offset);
  // Returns whether all other active brokers have applied these changes, so that `broker` may shut down.
  bool AllBrokersPassedShutdownOffset(const MetadataImage& image, NodeId broker) const;
  // Returns a registered broker whose heartbeats have not shown that it has applied `offset`. It may be fenced.
  std::optional<NodeId> BrokerBefore(const MetadataImage& image, Offset offset) const;

  // Records that the record at `offset` deletes the topic `name`.
  void NoteDeletion(const std::string& name, Offset offset);
  // Assumes from now on that any topic may have been deleted up to `offset`. A new active controller calls it.
  void ForgetDeletions(Offset offset);
  // Returns a registered broker that may still know a deleted topic with this name. It may be fenced.
  std::optional<NodeId> BrokerBeforeDeletion(const MetadataImage& image, const std::string& name) const;

 private:
  struct State {
    std::optional<int64_t> last_contact_ms;
    Patience patience;
    int64_t metadata_offset = -1;
    std::optional<int64_t> behind_since_ms;  // The time since which another broker is known to be ahead.
    std::optional<Offset> controlled_shutdown_offset;
    Offset handover_offset = kNoOffset;
    Patience metadata_patience;  // It records how long the broker has stood still behind another one.
  };

  // Returns how long the session lasts after the last contact. `state.last_contact_ms` must be set.
  int64_t TimeoutMs(const State& state) const;

  int64_t session_timeout_ms_;
  bool patient_;
  std::map<NodeId, State> brokers_;
  std::map<NodeId, Offset> registration_offsets_;
  std::map<std::string, Offset> deletions_;  // The last deletion of each name after `forgotten_deletions_`.
  Offset forgotten_deletions_ = kNoOffset;
};

}  // namespace dohle::controller
