// Controller implements the active controller of the cluster. Each operation takes a Kafka request and
// returns the response. It computes the records with pure functions of the newest image (see create_topics.h,
// configs.h and their siblings), appends them to the metadata log, and responds when they are committed and
// published (see decision_runner.h). The error codes and messages match those of Apache Kafka.
//
// The operations may be called on any executor, but not from inside a lane. The controller's own state is
// guarded by the metadata lane. A request must outlive the returned task. The response may refer to strings
// in the request, but to nothing else.
//
// A status other than OK means that the whole request failed. kUnavailable corresponds to NOT_CONTROLLER:
// this node is not the active controller, or the log cannot be written. kInvalidArgument means that the
// request is too large.
//
// The caller is responsible for authorization, quotas and throttling, and filters the request beforehand. It
// also fills in the configurations in a CreateTopics response, because only the server knows their synonyms
// and defaults. The controller leaves them null.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "absl/time/time.h"
#include "broker/controller/controller_config.h"
#include "broker/metadata/metadata_log.h"
#include "lib/env/env.h"
#include "lib/kafka/messages/declarations.h"

namespace dohle::kafka {
struct Principal;
}  // namespace dohle::kafka

namespace dohle::controller {

class BrokerSessions;
class DecisionRunner;
class KeyGrowthIntents;
class PeriodicTasks;
struct KeyReport;
struct TokenChange;
struct TokenChangeResult;

// The evidence on which a broker is fenced before its session expires.
enum class FenceReason {
  kExited,  // Its connections have closed.
  kSilent,  // Its pings have stopped.
};

class Controller {
 public:
  // `log`, `validator` and `env` must outlive this object.
  Controller(ControllerConfig config, metadata::MetadataLog& log, const ConfigValidator& validator,
             env::Env& env);
  ~Controller();

  // Makes this node the active controller. Call it each time that the node becomes the leader of the metadata
  // quorum, with the `epoch` of that leadership. The operations fail with kUnavailable until it has
  // succeeded, and in every other epoch.
  //
  // If the log has no metadata yet, it writes the bootstrap records of a new cluster. It also writes this
  // controller's registration if that is missing or out of date. Every unfenced broker gets a new session.
  // The session of `former`, the previous leader of the quorum, is shorter, because that node has probably
  // been unresponsive for the quorum's fetch timeout already.
  env::Task<Status> Activate(LeaderEpoch epoch, NodeId former = kNoNode);
  // Deactivates the controller, so that the operations fail with kUnavailable. It may be called from any
  // thread and does not block.
  void Resign();
  // Returns true between Activate() and Resign(). It may be called from any thread.
  bool is_active() const;
  // Returns the ControllerRegistration request (KIP-919) that a standby controller must send to the active
  // one. Returns nullopt if the registration in `image` is up to date, or if metadata.version does not
  // support it. It may be called from any thread.
  std::optional<kafka::ControllerRegistrationRequest> RegistrationFor(
      const metadata::MetadataImage& image) const;

  // Serves the requests of clients that need nothing but the metadata, such as those for topics, elections,
  // reassignments, ACLs, quotas and credentials. Pass their decisions to DecisionRunner::ServeClient().
  DecisionRunner& runner() { return *runner_; }

  // ---- Partitions
  //
  // Changes the ISR or the recovery state at the request of a partition's leader (KIP-497, KIP-841, KIP-903,
  // KIP-966). `version` is the API version of the request. Version 2 has no broker epochs in the ISR.
  env::Task<StatusOr<kafka::AlterPartitionResponse>> AlterPartition(
      const kafka::AlterPartitionRequest& request, int16_t version);

  // Adds partitions. If a topic keeps the order of its keys, this waits a few seconds at most for the brokers, and
  // returns while the new partitions are still closed (see key_growth.h). `client` is as in DecisionRunner::Run().
  env::Task<StatusOr<kafka::CreatePartitionsResponse>> CreatePartitions(
      const kafka::CreatePartitionsRequest& request, std::string client = {});
  env::Task<Status> ReportKeys(const KeyReport& report);

  // ---- Configurations and features
  //
  // `client` names the sender, as in DecisionRunner::Run().
  env::Task<StatusOr<kafka::IncrementalAlterConfigsResponse>> IncrementalAlterConfigs(
      const kafka::IncrementalAlterConfigsRequest& request, std::string client = {});
  env::Task<StatusOr<kafka::AlterConfigsResponse>> AlterConfigs(const kafka::AlterConfigsRequest& request,
                                                                std::string client = {});
  // `version` is the API version of the request. Version 0 uses a different field to allow a downgrade.
  env::Task<StatusOr<kafka::UpdateFeaturesResponse>> UpdateFeatures(
      const kafka::UpdateFeaturesRequest& request, int16_t version);

  // ---- Delegation tokens (KIP-48)
  //
  // These functions create a token, and renew or expire one. See delegation_tokens.h for their arguments.
  env::Task<StatusOr<kafka::CreateDelegationTokenResponse>> CreateDelegationToken(
      const kafka::CreateDelegationTokenRequest& request, const kafka::Principal& requester);
  env::Task<StatusOr<TokenChangeResult>> ChangeDelegationToken(const TokenChange& change);

  // ---- Brokers
  env::Task<StatusOr<kafka::BrokerRegistrationResponse>> RegisterBroker(
      const kafka::BrokerRegistrationRequest& request);
  env::Task<StatusOr<kafka::BrokerHeartbeatResponse>> BrokerHeartbeat(
      const kafka::BrokerHeartbeatRequest& request);
  env::Task<StatusOr<kafka::UnregisterBrokerResponse>> UnregisterBroker(
      const kafka::UnregisterBrokerRequest& request);
  env::Task<StatusOr<kafka::ControllerRegistrationResponse>> RegisterController(
      const kafka::ControllerRegistrationRequest& request);
  env::Task<StatusOr<kafka::UnregisterControllerResponse>> UnregisterController(
      const kafka::UnregisterControllerRequest& request);
  env::Task<StatusOr<kafka::AllocateProducerIdsResponse>> AllocateProducerIds(
      const kafka::AllocateProducerIdsRequest& request);

  // Records which log directory holds each replica of a broker (KIP-858).
  env::Task<StatusOr<kafka::AssignReplicasToDirsResponse>> AssignReplicasToDirs(
      const kafka::AssignReplicasToDirsRequest& request);
  // Fences a broker that has failed, without waiting for its session to expire. Does nothing if the broker is
  // already fenced, or if `epoch` is no longer its broker epoch.
  env::Task<Status> FenceBroker(NodeId broker, BrokerEpoch epoch, FenceReason reason = FenceReason::kExited);
  // Makes the heartbeats of `broker` fence it for as long as the other brokers can serve all its partitions. kNoNode
  // ends that. Returns the previous value. It may be called from any thread, also on a standby controller.
  NodeId SetLossyBroker(NodeId broker) { return NodeId(lossy_broker_.exchange(broker.value())); }
  // Sets the function that returns the nodes which cannot reach a voter. Restart permits depend on it. Call this method
  // before the first request. The function must be thread-safe, and must stay valid while requests arrive.
  using Reachability = std::function<std::vector<NodeId>(NodeId voter)>;
  void SetReachability(Reachability unable_to_reach) { unable_to_reach_ = std::move(unable_to_reach); }

  // ---- Periodic tasks
  //
  // Runs the tasks that are due: it fences brokers whose sessions have expired, moves leaderships back to the
  // preferred replicas, and elects leaders for leaderless partitions, uncleanly where that is enabled.
  // Returns the time to wait before the next call. The server calls it in a loop while this controller is
  // active.
  env::Task<StatusOr<absl::Duration>> RunPeriodicTasks();

  // Returns the number of brokers that this controller has fenced because their sessions expired or their pings
  // stopped. It may be called from any thread.
  int64_t timed_out_sessions() const { return timed_out_sessions_; }

  // ---- Quorum
  //
  // Describes the metadata quorum. It may be called from any thread and does not block. The response has the
  // error NOT_LEADER_OR_FOLLOWER unless this node leads the quorum.
  kafka::DescribeQuorumResponse DescribeQuorum(const kafka::DescribeQuorumRequest& request) const;

 private:
  const ControllerConfig config_;
  metadata::MetadataLog& log_;
  const std::unique_ptr<DecisionRunner> runner_;
  std::atomic<int64_t> timed_out_sessions_ = 0;
  std::atomic<int32_t> lossy_broker_ = kNoNode.value();
  Reachability unable_to_reach_;
  // The following members are used only by decisions, which run in the metadata lane.
  BrokerSessions* const sessions_;  // `runner_` owns them.
  const std::unique_ptr<PeriodicTasks> periodic_tasks_;
  const std::unique_ptr<KeyGrowthIntents> intents_;
};

}  // namespace dohle::controller
