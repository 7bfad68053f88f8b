// Decides the lifecycle of brokers: registration, heartbeats, fencing and controlled shutdown (KIP-631,
// KIP-841, KIP-858, KIP-966). It also decides the registration of controllers. The functions are pure, and
// BrokerHeartbeats holds the only state that is not in the metadata image.
#pragma once

#include <map>
#include <optional>

#include "broker/controller/api_error.h"
#include "broker/controller/decision.h"
#include "lib/kafka/messages/broker_heartbeat_request.h"
#include "lib/kafka/messages/broker_heartbeat_response.h"
#include "lib/kafka/messages/broker_registration_request.h"
#include "lib/kafka/messages/broker_registration_response.h"
#include "lib/kafka/messages/controller_registration_request.h"
#include "lib/kafka/messages/unregister_broker_response.h"

namespace dohle::controller {

// BrokerHeartbeats tracks the session of each broker. A session begins with the first heartbeat and expires
// one session timeout after the last one. This state is not in the metadata log, so a new active controller
// starts afresh.
//
// All times are milliseconds on the monotonic clock. This class is not thread-safe.
class BrokerHeartbeats {
 public:
  explicit BrokerHeartbeats(int64_t session_timeout_ms) : session_timeout_ms_(session_timeout_ms) {}

  // Starts a new session for every unfenced broker. Call it when this controller becomes active. `silent` is
  // the previous active controller, which has already been unresponsive for `silent_ms`. If that node is also
  // a broker, its session is shortened by this time, but by at most a quarter of the session timeout.
  void Reset(const MetadataImage& image, int64_t now_ms, NodeId silent = kNoNode, int64_t silent_ms = 0);
  // Records a registration. If `new_incarnation` is true, the state of the previous process is discarded.
  void Register(NodeId broker, bool new_incarnation);
  void Remove(NodeId broker) { brokers_.erase(broker); }
  // Records a heartbeat. `metadata_offset` is the last offset of the metadata log that the broker has
  // applied.
  void Touch(NodeId broker, int64_t metadata_offset, int64_t now_ms);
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
  // of these changes.
  void SetControlledShutdownOffset(NodeId broker, Offset offset);
  // Returns whether all other active brokers have applied these changes, so that `broker` may shut down.
  bool AllBrokersPassedShutdownOffset(const MetadataImage& image, NodeId broker) const;

 private:
  struct State {
    std::optional<int64_t> last_contact_ms;
    int64_t metadata_offset = -1;
    std::optional<Offset> moved_offset;
  };

  int64_t session_timeout_ms_;
  std::map<NodeId, State> brokers_;
};

// Validates a broker's registration. A new incarnation is first removed from the ISRs, and also from the
// eligible leader replicas if it did not shut down cleanly. Its broker epoch is the offset of the first
// record of the batch that contains the registration.
Decision<kafka::BrokerRegistrationResponse> RegisterBroker(const DecisionContext& context,
                                                           const BrokerHeartbeats& heartbeats,
                                                           const kafka::BrokerRegistrationRequest& request);

struct HeartbeatDecision {
  RecordList records;
  kafka::BrokerHeartbeatResponse response;
  bool more = false;  // Has the same meaning as Decision::more.
  // If true, the caller must pass the offset of the last record to BrokerHeartbeats::SetControlledShutdownOffset().
  bool moves_leaders = false;
  // True if the broker was unfenced, but the resulting elections did not fit into one batch. The caller must
  // then run ElectForLeaderless().
  bool has_more_elections = false;
};
// Decides whether a heartbeat fences, unfences or shuts down the broker, and records its offline and cordoned
// log directories. `registration_offset` is the offset of the broker's registration record. The broker is
// unfenced only after it has applied that record.
HeartbeatDecision DecideHeartbeat(const DecisionContext& context, const BrokerHeartbeats& heartbeats,
                                  Offset registration_offset, const kafka::BrokerHeartbeatRequest& request);

// Appends the records that remove `broker` from all ISRs and fence it. Returns false if they do not fit into
// one batch, and the caller must then call it again after the write. The fencing record comes last, so that a
// new controller repeats the work if the current one fails halfway.
[[nodiscard]] bool FenceBroker(const DecisionContext& context, NodeId broker, RecordList* records);

// Removes `broker` from all ISRs and deletes its registration. Responds with BROKER_ID_NOT_REGISTERED if
// there is no such broker.
Decision<kafka::UnregisterBrokerResponse> UnregisterBroker(const DecisionContext& context, NodeId broker);

// Returns the request that registers the controller with `config`. Returns nullopt if `image` already has an
// identical registration, or if its metadata.version does not support controller registrations.
std::optional<kafka::ControllerRegistrationRequest> NeededRegistration(const MetadataImage& image,
                                                                       const ControllerConfig& config);
// Appends the registration record of a controller (KIP-919). Returns UNSUPPORTED_VERSION if metadata.version
// is too old.
ApiError RegisterController(const DecisionContext& context,
                            const kafka::ControllerRegistrationRequest& request, RecordList* records);
// Returns STALE_BROKER_EPOCH unless `broker` is currently registered with `epoch`.
ApiError CheckBrokerEpoch(const MetadataImage& image, NodeId broker, BrokerEpoch epoch);

}  // namespace dohle::controller
