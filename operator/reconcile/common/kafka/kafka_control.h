// The interface through which the operator observes a Kafka cluster and executes the actions of planners.
// kafka_admin_control.h implements it with the Kafka protocol, and tests provide fakes.
//
// Implementations are not thread-safe. They must be used on one executor. In all methods, `bootstrap`
// holds the address of the cluster and the operator's credentials for it.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "lib/backup/messages.h"
#include "lib/base/error_cause.h"
#include "lib/base/status.h"
#include "lib/env/task.h"
#include "lib/kafka/client/log_admin.h"
#include "lib/kafka/health/observation.h"
#include "lib/kafka/loss.h"
#include "operator/reconcile/common/kafka/canary.h"
#include "operator/reconcile/common/kafka/features.h"
#include "operator/reconcile/common/kafka/kafka_action.h"
#include "operator/reconcile/common/kafka/kafka_address.h"
#include "operator/reconcile/common/kafka/topology.h"

namespace dohle::reconcile {

// Observe() returns this error if a broker responds but cannot confirm that the quorum has a leader. The metadata of
// such a broker is stale. `failure` is the error of DescribeQuorum, if it has failed.
inline Status NoQuorumLeaderError(const Status& failure = OkStatus()) {
  return MakeStatus(failure.ok() ? StatusCode::kUnavailable : failure.code(), ErrorCause::kNoQuorumLeader,
                    "the metadata quorum has no leader that responds{}{}", failure.ok() ? "" : ": ",
                    Message(failure));
}
inline bool IsNoQuorumLeader(const Status& status) { return CauseOf(status) == ErrorCause::kNoQuorumLeader; }

class KafkaControl {
 public:
  virtual ~KafkaControl() = default;
  // Returns a snapshot of the cluster. Returns kUnavailable or kDeadlineExceeded if no broker responds.
  // Returns the error of the request if the brokers, reassignments, topics or quorum cannot be described.
  // Also fails if the min.insync.replicas of a topic is needed but cannot be fetched and is not cached.
  // Other failures do not cause an error, and the affected fields keep their defaults. For example, a broker
  // that does not describe its log directories is marked as `silent`, and is not cordoned. The traffic of the
  // partitions is not measured here (see PartitionInfo::steady_traffic).
  virtual env::Task<StatusOr<Topology>> Observe(KafkaAddress bootstrap) = 0;
  // Returns the brokers that are not fenced, sorted by ID. It costs far less than Observe(). Like that method,
  // it fails or waits while the quorum has no leader.
  virtual env::Task<StatusOr<std::vector<NodeId>>> ServingBrokers(KafkaAddress /*bootstrap*/) {
    co_return MakeStatus(StatusCode::kUnimplemented, "the brokers cannot be listed");
  }
  // Succeeds if the broker reaches the leader of the metadata quorum within a few seconds. Returns
  // NoQuorumLeaderError() if the broker responds but the leader does not, and another error if the broker
  // does not respond. The call opens its own connection, because the shared one may be blocked by a request
  // that the broker has forwarded to the controller.
  virtual env::Task<Status> ConfirmQuorum(KafkaAddress /*broker*/) { co_return OkStatus(); }
  // Executes `action` and returns the cluster's error if it fails. A partially applied action is not rolled
  // back.
  virtual env::Task<Status> Execute(KafkaAddress bootstrap, KafkaAction action) = 0;
  // Returns the feature levels of the cluster, or an empty map if they cannot be fetched.
  virtual env::Task<Features> DescribeFeatures(KafkaAddress /*bootstrap*/) { co_return Features{}; }
  // Returns those of `topics` that have remote.storage.enable=true. Fails unless that is known for all of
  // them.
  virtual env::Task<StatusOr<std::vector<std::string>>> SelectTieredTopics(
      KafkaAddress /*bootstrap*/, std::vector<std::string> /*topics*/) {
    co_return UnavailableError("the settings of topics are unknown");
  }
  // Returns the state of the backup and of all restores.
  virtual env::Task<StatusOr<backup::BackupStatus>> DescribeBackup(KafkaAddress /*bootstrap*/) {
    co_return UnavailableError("the state of the backup is unknown");
  }
  // Returns all losses of records that the cluster has registered, including the acknowledged ones.
  virtual env::Task<StatusOr<std::vector<kafka::Loss>>> DescribeLosses(KafkaAddress /*bootstrap*/) {
    co_return std::vector<kafka::Loss>();
  }
  // See kafka::health::FindHangingTransactions().
  virtual env::Task<StatusOr<std::vector<kafka::health::HangingTransaction>>> FindHangingTransactions(
      KafkaAddress /*bootstrap*/, std::vector<kafka::client::PartitionWithLeader> /*partitions*/) {
    co_return std::vector<kafka::health::HangingTransaction>();
  }
  // Runs one canary probe (see canary.h) on a cluster of `brokers` brokers. The default implementation always
  // reports success.
  virtual env::Task<CanaryResult> RunCanaryProbe(KafkaAddress /*bootstrap*/, int32_t /*brokers*/) {
    co_return CanaryResult{};
  }
};

}  // namespace dohle::reconcile
