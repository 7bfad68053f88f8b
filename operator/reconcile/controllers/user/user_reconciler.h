// Reconciles all Users of one Cluster together. A pass has these stages:
//
//   1. It reads the user registry, the ACLs, the quotas and the SCRAM users, with one request each.
//   2. PlanUsers() decides what to change.
//   3. It revokes the principals of deleted Users, and then updates those of the other Users.
//   4. It synchronises the Secrets that UserTracker selects, and stores new passwords.
//   5. It writes the statuses that have changed.
//
// All state is only in memory, and everything is observed again after a restart. The class is not thread-safe.
// It must be used on one executor, its passes must not overlap, and it must outlive them.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/env/env.h"
#include "operator/reconcile/common/event_sink.h"
#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/controllers/user/deleted_users.h"
#include "operator/reconcile/controllers/user/user_actions.h"
#include "operator/reconcile/controllers/user/user_tracker.h"
#include "operator/runtime/controller.h"

namespace dohle::reconcile {

// The Cluster that a group of Users refers to.
struct UserCluster {
  std::optional<k8s::ObjectMeta> meta;  // It is unset if the Cluster does not exist or is being deleted.
  std::optional<KafkaAddress> address;  // It is unset while no broker is ready.
  UserIssuer issuer;
  std::string cluster_id;  // Kafka's id of the cluster, or "" if the Cluster's status has none yet.
  std::string outage;  // Explains why the Cluster cannot be observed, or is "". Its Users are then not Ready.
  // True if the operator ignores some Users of the namespace, for example because it exceeds its limits. The
  // cached Users may then be outdated or incomplete.
  bool lacks_users = false;
};

class UserReconciler {
 public:
  // The objects that are passed by reference must outlive the reconciler. `can_act` is called before each batch
  // of changes in Kafka, so that an operator that has lost its leadership stops acting.
  UserReconciler(env::Env& env, k8s::Client& api, KafkaClients& kafka, EventSink& events,
                 std::function<bool()> can_act);

  // Runs one pass. `users` must be all Users of the Cluster, because every other principal that has a record in
  // the user registry is revoked or suspended. With `cluster.lacks_users`, the pass only removes the access of Users
  // whose deletion the API server confirms.
  env::Task<runtime::Reconciled> RunOnce(UserCluster cluster, std::vector<UserRef> users);

  // Records that `user` has disappeared. It may be called during a pass.
  void OnDeleted(const UserResource& user);

  // Returns true if the last pass found neither a User nor a principal to revoke.
  bool idle() const { return idle_ && deleted_.done(); }
  // Returns the number of principals that are known to need a revocation, or whose revocation is incomplete.
  size_t pending_revocations() const { return pending_revocations_; }
  // Returns the names of the Users whose principals were suspended when Kafka was last observed.
  const std::vector<std::string>& suspended() const { return suspended_; }
  const UserTracker& tracker() const { return tracker_; }

 private:
  using StatusWrites = std::vector<std::pair<UserRef, api::UserStatus>>;

  env::Task<runtime::Reconciled> ObserveAndConverge(UserCluster cluster, std::vector<UserRef> users);
  // This method is used while the cache may lack Users. It removes each record from `snapshot` whose User may
  // still exist, so that the plan revokes only the Users that are certainly deleted.
  env::Task<void> DropUnconfirmedRecords(const UserCluster* cluster, const std::vector<UserRef>* users,
                                         UserSnapshot* snapshot);
  // Calls PlanUsers(), and calls it again after it has looked up the facts that were missing.
  env::Task<UserPlan> Plan(const UserCluster* cluster, const std::vector<UserRef>* users,
                           const UserSnapshot* snapshot);
  env::Task<Status> Suspend(kafka::client::SecurityAdmin* admin, const UserCluster* cluster,
                            std::vector<PrincipalChange>* suspensions);
  env::Task<runtime::Reconciled> Converge(kafka::client::SecurityAdmin* admin, const UserCluster* cluster,
                                          const std::vector<UserRef>* users, const UserSnapshot* snapshot);
  env::Task<Status> Revoke(kafka::client::SecurityAdmin* admin, const UserCluster* cluster,
                           std::vector<PrincipalChange>* revocations);
  env::Task<void> SyncSecret(PrincipalChange* owner, const UserCluster* cluster, const UserSnapshot* snapshot,
                             std::vector<NewPassword>* passwords);
  // Reports `problem` in the statuses of `users`, because the Cluster cannot be reached or does not exist.
  env::Task<Status> ReportOutage(const UserCluster* cluster, const std::vector<UserRef>* users,
                                 UserProblem problem);
  env::Task<Status> WriteStatuses(StatusWrites writes);
  env::Task<void> WriteStatus(UserRef user, api::UserStatus status, Status* error);

  env::Env& env_;
  k8s::Client& api_;
  KafkaClients& kafka_;
  EventSink& events_;
  const std::function<bool()> can_act_;
  UserSecretStore secrets_;
  DeletedUsers deleted_;
  UserTracker tracker_;
  FailureTimer read_failure_;            // Measures the failures to read the users from Kafka.
  std::vector<std::string> owner_uids_;  // The Users that owned a principal when Kafka was last observed.
  std::vector<std::string> suspended_;
  size_t pending_revocations_ = 0;
  bool idle_ = false;
};

}  // namespace dohle::reconcile
