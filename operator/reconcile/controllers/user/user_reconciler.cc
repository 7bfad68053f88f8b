#include "operator/reconcile/controllers/user/user_reconciler.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <set>

#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/for_each_bounded.h"
#include "lib/env/limited_log.h"
#include "operator/api/encode.h"
#include "operator/k8s/requests.h"
#include "operator/reconcile/common/conditions.h"

namespace dohle::reconcile {
namespace {

using kafka::client::SecurityAdmin;

constexpr size_t kUserRequestsInFlight = 16;
// A pass that has changed Kafka is repeated after this time, because it may have read outdated state.
constexpr absl::Duration kUserConfirmationDelay = absl::Milliseconds(500);
constexpr absl::Duration kUserRetryDelay = absl::Seconds(2);
constexpr size_t kMaxUsernamesInEvent = 10;
// The limit for the status writes of one pass. Like kMaxUserSecretsPerPass, it keeps passes short.
constexpr size_t kMaxUserStatusesPerPass = 200;

UserProblem OutageProblem(const UserCluster& cluster) {
  return {kReasonClusterNotReady, cluster.outage, /*unknown=*/true};
}

// Without internal TLS, nothing proves which broker listens at a Pod's IP address, so this function compares
// the cluster id. If the address had passed to another Cluster, a pass would revoke all Users of that Cluster
// and give this Cluster's Users access to it.
env::Task<Status> CheckUserClusterId(kafka::client::ClusterClient* client, std::string expected) {
  DOHLE_CO_ASSIGN_OR_RETURN(const kafka::client::ClusterView view, co_await client->RefreshView());
  if (view.cluster_id == expected) co_return OkStatus();
  co_return absl::UnavailableError("the broker at the Cluster's address belongs to another cluster");
}

std::vector<std::string> SuspendedUsersOf(const UserSnapshot& snapshot) {
  std::vector<std::string> names;
  for (const auto& [username, record] : snapshot.records) {
    if (record.state == kafka::UserRecord::State::kSuspended) names.push_back(record.name);
  }
  return names;
}

}  // namespace

UserReconciler::UserReconciler(env::Env& env, k8s::Client& api, KafkaClients& kafka, EventSink& events,
                               std::function<bool()> can_act)
    : env_(env),
      api_(api),
      kafka_(kafka),
      events_(events),
      can_act_(std::move(can_act)),
      secrets_(env, api),
      deleted_(api, secrets_) {}

void UserReconciler::OnDeleted(const UserResource& user) {
  deleted_.Add({user.meta.uid, user.meta.name.name, user.SecretName(),
                user.mark.owner.empty() ? user.meta.uid : user.mark.owner});
}

env::Task<runtime::Reconciled> UserReconciler::RunOnce(UserCluster cluster, std::vector<UserRef> users) {
  Status failure = co_await deleted_.FindCauses();
  // While Users are missing from the cache, delete no Secrets. One of those Users may have been restored and
  // may use the Secret of a deleted User.
  const bool keep_secrets = cluster.lacks_users;
  runtime::Reconciled result = co_await ObserveAndConverge(std::move(cluster), users);
  if (!keep_secrets) failure.Update(co_await deleted_.DeleteSecrets(&users));
  if (!failure.ok()) co_return failure;
  if (result.ok() && !deleted_.done()) co_return kUserConfirmationDelay;
  co_return result;
}

env::Task<runtime::Reconciled> UserReconciler::ObserveAndConverge(UserCluster cluster,
                                                                  std::vector<UserRef> users) {
  tracker_.Retain(users);
  idle_ = !cluster.meta && users.empty();
  if (!cluster.meta || !cluster.address || cluster.cluster_id.empty()) {
    UserProblem problem = {kReasonClusterNotReady, "The Cluster has no ready broker."};
    if (!cluster.meta) {
      problem = {kReasonClusterNotFound,
                 fmt::format("There is no Cluster {} in this namespace. Create it, or recreate the User with "
                             "another spec.cluster.",
                             users.empty() ? "" : users.front()->spec.cluster)};
      owner_uids_.clear();
      suspended_.clear();
      pending_revocations_ = 0;
    }
    DOHLE_CO_RETURN_IF_ERROR(co_await ReportOutage(&cluster, &users, std::move(problem)));
    if (users.empty() && pending_revocations_ == 0) co_return std::nullopt;
    co_return kUserRetryDelay;
  }
  DOHLE_CO_ASSIGN_OR_RETURN(const std::shared_ptr<KafkaClient> client, kafka_.Get(*cluster.address));
  SecurityAdmin admin(client->client);
  UserSnapshot snapshot;
  Status observed = co_await CheckUserClusterId(&client->client, cluster.cluster_id);
  if (observed.ok()) {
    auto records = co_await admin.DescribeUserRecords();
    observed = records.status();
    if (observed.ok()) {
      snapshot.records = *std::move(records);
      suspended_ = SuspendedUsersOf(snapshot);
    }
  }
  const auto is_revoked = [](const auto& entry) {
    return entry.second.state == kafka::UserRecord::State::kRevoked;
  };
  idle_ = users.empty() && (observed.ok() || absl::IsUnimplemented(observed)) &&
          std::ranges::all_of(snapshot.records, is_revoked);
  if (idle_) {
    // If the last User was deleted right after its creation, a lagging broker may not show its record yet.
    // Check once more later. Nothing else would start another pass, so that User would keep its access.
    const bool may_be_outdated = !owner_uids_.empty();
    owner_uids_.clear();
    pending_revocations_ = 0;
    if (may_be_outdated) co_return absl::Milliseconds(kUserPollIntervalMs);
    co_return std::nullopt;
  }
  if (observed.ok()) observed = co_await ObserveAccess(&admin, &snapshot);
  if (observed.ok() && cluster.lacks_users) co_await DropUnconfirmedRecords(&cluster, &users, &snapshot);
  const bool lasts = read_failure_.Record(observed, env_.clock.Now().nanoseconds() / 1'000'000);
  if (observed.ok()) co_return co_await Converge(&admin, &cluster, &users, &snapshot);
  UserProblem problem = {IsTransientKafkaFailure(observed) ? kReasonClusterNotReady : kReasonKafkaError,
                         fmt::format("Cannot read the users of the Cluster: {}", Message(observed)),
                         /*unknown=*/lasts && IsTransientKafkaFailure(observed)};
  DOHLE_CO_RETURN_IF_ERROR(co_await ReportOutage(&cluster, &users, std::move(problem)));
  // Do not treat the outage as an error if there is nothing to do. Most Clusters have no Users, and the
  // Cluster's own status already reports the outage.
  if (users.empty() && pending_revocations_ == 0) co_return absl::Milliseconds(kUserPollIntervalMs);
  co_return observed;
}

env::Task<void> UserReconciler::DropUnconfirmedRecords(const UserCluster* cluster,
                                                       const std::vector<UserRef>* users,
                                                       UserSnapshot* snapshot) {
  std::map<std::string_view, bool> deleting;
  for (const UserRef& user : *users) deleting[user->meta.uid] = user->meta.deleting();
  for (auto it = snapshot->records.begin(); it != snapshot->records.end();) {
    const kafka::UserRecord& record = it->second;
    const auto cached = deleting.find(record.user_uid);
    bool known = (cached != deleting.end() && cached->second) ||
                 deleted_.causes().contains(record.user_uid) ||
                 record.state == kafka::UserRecord::State::kRevoking;
    if (!known && cached == deleting.end() && record.state == kafka::UserRecord::State::kActive) {
      const k8s::ObjectName name{cluster->meta->name.ns, record.name};
      const StatusOr<k8s::Json> user = co_await api_.Get(k8s::kUsers, name);
      known = absl::IsNotFound(user.status());
    }
    it = known ? std::next(it) : snapshot->records.erase(it);
  }
}

env::Task<UserPlan> UserReconciler::Plan(const UserCluster* cluster, const std::vector<UserRef>* users,
                                         const UserSnapshot* snapshot) {
  UserOrigins origins{cluster->meta->uid, cluster->cluster_id, deleted_.causes(), {}};
  UserPlan plan = PlanUsers(*users, *snapshot, origins, env_.clock.WallTimeMs());
  if (plan.unexplained.empty() && plan.unidentified.empty()) co_return plan;
  for (const kafka::UserRecord& record : plan.unexplained)
    deleted_.Add({record.user_uid, record.name, {cluster->meta->name.ns, record.secret}, record.owner});
  // A principal stays suspended while a request fails, and the next pass tries again.
  const Status explained = co_await deleted_.FindCauses();
  explained.IgnoreError();
  origins.deletions = deleted_.causes();
  plan.unidentified.resize(std::min(plan.unidentified.size(), kMaxUserSecretsPerPass));
  for (const UserRef& user : plan.unidentified) {
    const StatusOr<std::string> owner = co_await secrets_.OwnerOf(user);
    if (!owner.ok()) break;
    origins.secret_owners[user->meta.uid] = *owner;
  }
  co_return PlanUsers(*users, *snapshot, origins, env_.clock.WallTimeMs());
}

env::Task<Status> UserReconciler::Suspend(SecurityAdmin* admin, const UserCluster* cluster,
                                          std::vector<PrincipalChange>* suspensions) {
  if (suspensions->empty()) co_return OkStatus();
  co_await ApplyPrincipalChanges(admin, suspensions, can_act_);
  for (const PrincipalChange& change : *suspensions) DOHLE_CO_RETURN_IF_ERROR(change.failure);
  const std::string others =
      suspensions->size() == 1 ? "" : fmt::format(" and {} more", suspensions->size() - 1);
  events_.Warning(k8s::kClusters, *cluster->meta, "UsersSuspended", "Suspend",
                  fmt::format("Suspended the access of the missing User {}{}. The credentials of a User work "
                              "again when it is restored.",
                              suspensions->front().record.name, others));
  co_return OkStatus();
}

env::Task<runtime::Reconciled> UserReconciler::Converge(SecurityAdmin* admin, const UserCluster* cluster,
                                                        const std::vector<UserRef>* users,
                                                        const UserSnapshot* snapshot) {
  DOHLE_CHECK(cluster->meta.has_value() && !cluster->cluster_id.empty());
  UserPlan plan = co_await Plan(cluster, users, snapshot);
  // Access is removed before any is granted, so that slow work on Secrets cannot delay a revocation.
  Status failure = co_await Revoke(admin, cluster, &plan.revocations);
  failure.Update(co_await Suspend(admin, cluster, &plan.suspensions));
  if (plan.revocations.empty() && plan.suspensions.empty()) deleted_.ForgetCauses();
  if (cluster->lacks_users) {
    // Grant nothing while Users are missing from the cache, because the principal that a User wants may
    // belong to one of them.
    owner_uids_.clear();
    failure.Update(co_await ReportOutage(cluster, users, OutageProblem(*cluster)));
    if (!failure.ok()) co_return failure;
    co_return plan.revocations.empty() ? absl::Milliseconds(kUserPollIntervalMs) : kUserConfirmationDelay;
  }
  co_await ApplyPrincipalChanges(admin, &plan.owners, can_act_);

  const std::vector<PrincipalChange*> selected =
      tracker_.SelectSecrets(plan.owners, *snapshot, cluster->issuer, env_.clock.WallTimeMs());
  std::vector<NewPassword> passwords;
  const auto sync = [&](size_t i) { return SyncSecret(selected[i], cluster, snapshot, &passwords); };
  co_await env::ForEachBounded(selected.size(), kUserRequestsInFlight, sync);
  bool changed = !plan.revocations.empty() || !passwords.empty();
  co_await StorePasswords(admin, &env_.blocking_pool, std::move(passwords), can_act_);
  for (const PrincipalChange* owner : selected) {
    if (!owner->failure.ok())
      tracker_.OnSynced(*owner, cluster->issuer, owner->failure, env_.clock.WallTimeMs());
  }

  const int64_t now_ms = env_.clock.WallTimeMs();
  StatusWrites writes;
  owner_uids_.clear();
  for (const PrincipalChange& owner : plan.owners) {
    owner_uids_.push_back(owner.user->meta.uid);
    changed = changed || (owner.changes_kafka() && owner.failure.ok());
    if (!cluster->outage.empty()) {
      // During an outage of the quorum, a broker still responds, but its metadata is stale. The User's state
      // is therefore reported as unknown.
      failure.Update(owner.failure);
      if (auto unknown = tracker_.ProblemStatus(*owner.user, OutageProblem(*cluster), now_ms))
        writes.emplace_back(owner.user, *std::move(unknown));
    } else if (const std::optional<UserProblem> lasting = tracker_.LastingFailure(owner, now_ms)) {
      failure.Update(owner.failure);
      if (auto stuck = tracker_.ProblemStatus(*owner.user, *lasting, now_ms))
        writes.emplace_back(owner.user, *std::move(stuck));
    } else if (IsTransientKafkaFailure(owner.failure)) {
      failure.Update(owner.failure);
    } else if (auto status = tracker_.OwnerStatus(owner, *snapshot, now_ms)) {
      writes.emplace_back(owner.user, *std::move(status));
    }
  }
  for (const auto& [user, problem] : plan.refused) {
    tracker_.OnRefused(*user);
    if (auto status = tracker_.ProblemStatus(*user, problem, now_ms))
      writes.emplace_back(user, *std::move(status));
  }
  const bool has_backlog = writes.size() > kMaxUserStatusesPerPass;
  failure.Update(co_await WriteStatuses(std::move(writes)));
  const absl::Duration due =
      absl::Milliseconds(std::max<int64_t>(tracker_.next_due_ms() - env_.clock.WallTimeMs(), 0));
  if (!failure.ok()) co_return failure;
  if (has_backlog) co_return absl::ZeroDuration();
  co_return std::min(due, changed ? kUserConfirmationDelay : absl::Milliseconds(kUserPollIntervalMs));
}

env::Task<Status> UserReconciler::Revoke(SecurityAdmin* admin, const UserCluster* cluster,
                                         std::vector<PrincipalChange>* revocations) {
  pending_revocations_ = revocations->size();
  co_await ApplyPrincipalChanges(admin, revocations, can_act_);
  Status failure;
  std::vector<std::string_view> revoked;
  for (const PrincipalChange& change : *revocations) {
    failure.Update(change.failure);
    if (change.failure.ok() && change.write_record) revoked.push_back(change.username);
    if (change.failure.ok() && change.last_record) --pending_revocations_;
  }
  if (!revoked.empty()) {
    const size_t named = std::min(revoked.size(), kMaxUsernamesInEvent);
    events_.Normal(
        k8s::kClusters, *cluster->meta, "UsersRevoked", "Revoke",
        fmt::format("Revoked the access of {}{}.", fmt::join(revoked.begin(), revoked.begin() + named, "; "),
                    named == revoked.size() ? "" : fmt::format(" and {} more", revoked.size() - named)));
  }
  if (!failure.ok()) {
    events_.Warning(k8s::kClusters, *cluster->meta, "RevocationFailed", "Revoke",
                    fmt::format("Cannot revoke the access of a deleted User yet: {}", Message(failure)));
  }
  co_return failure;
}

env::Task<void> UserReconciler::SyncSecret(PrincipalChange* owner, const UserCluster* cluster,
                                           const UserSnapshot* snapshot,
                                           std::vector<NewPassword>* passwords) {
  // Credentials must not exist before the record and the ACLs that restrict them.
  DOHLE_CHECK(owner->user != nullptr && owner->failure.ok());
  const CredentialMark mark{owner->record.name, cluster->cluster_id, owner->record.owner,
                            owner->record.generation};
  // The User has brought its credentials from another cluster, and their record was only just written. Keep
  // the User's annotation until a later pass sees that record. If a lagging broker hides the record, the next
  // pass needs the old annotation to write the same record again.
  const bool unconfirmed =
      !snapshot->records.contains(owner->username) && mark.owner != owner->user->meta.uid;
  if (unconfirmed) co_return;
  Status marked;
  if (owner->user->mark != mark) {
    marked = co_await k8s::SetAnnotation(&api_, k8s::kUsers, owner->user->meta, kCredentialAnnotation,
                                         mark.Text());
  }
  StatusOr<UserSecretState> state = UserSecretState();
  if (marked.ok()) {
    state = co_await secrets_.Sync(owner->user, mark, cluster->issuer);
  } else {
    state = marked;
  }
  tracker_.OnSynced(*owner, cluster->issuer, state, env_.clock.WallTimeMs());
  if (!state.ok()) {
    log::LimitedWarning("operator", "Cannot synchronise the Secret of the User {}: {}. Retrying.",
                        ToString(owner->user->meta.name), Message(state.status()));
  } else if (!state->password.empty() && !HasPassword(*owner, *snapshot, state->password_version)) {
    passwords->push_back({owner, state->password, state->password_version});
  }
}

env::Task<Status> UserReconciler::ReportOutage(const UserCluster* cluster, const std::vector<UserRef>* users,
                                               UserProblem problem) {
  if (!cluster->outage.empty()) problem = OutageProblem(*cluster);
  StatusWrites writes;
  std::set<std::string_view> vanished(owner_uids_.begin(), owner_uids_.end());
  for (const UserRef& user : *users) {
    if (user->meta.deleting()) continue;
    vanished.erase(user->meta.uid);
    // While the Cluster only restarts, the credentials stay valid. Keep a status that is up to date, so that
    // a restart does not cause two status writes for every User.
    const api::UserStatus& present = tracker_.StatusOf(*user);
    const api::Condition* ready = api::FindCondition(present.conditions, kReadyCondition);
    const bool is_current = ready != nullptr && present.observed_generation == user->meta.generation &&
                            ready->reason != kReasonClusterNotFound;
    if (problem.reason == kReasonClusterNotReady && is_current && !problem.unknown) continue;
    const UserProblem own = user->errors.empty() ? problem : UserProblem{kReasonInvalidSpec, user->errors};
    if (auto status = tracker_.ProblemStatus(*user, own, env_.clock.WallTimeMs()))
      writes.emplace_back(user, *std::move(status));
  }
  if (vanished.size() > pending_revocations_) {
    pending_revocations_ = vanished.size();
    events_.Warning(k8s::kClusters, *cluster->meta, "RevocationFailed", "Revoke",
                    "Cannot revoke the access of a deleted User until a broker is reachable.");
  }
  co_return co_await WriteStatuses(std::move(writes));
}

env::Task<Status> UserReconciler::WriteStatuses(StatusWrites writes) {
  Status error;
  const auto write = [&](size_t i) {
    return WriteStatus(writes[i].first, std::move(writes[i].second), &error);
  };
  co_await env::ForEachBounded(std::min(writes.size(), kMaxUserStatusesPerPass), kUserRequestsInFlight,
                               write);
  co_return error;
}

env::Task<void> UserReconciler::WriteStatus(UserRef user, api::UserStatus status, Status* error) {
  const Status applied =
      co_await k8s::ApplyStatus(&api_, k8s::kUsers, user->meta, api::EncodeStatus(api::FieldsOf(status)));
  if (!applied.ok()) {
    if (!absl::IsNotFound(applied)) error->Update(applied);
    co_return;
  }
  const api::Condition& ready = *api::FindCondition(status.conditions, kReadyCondition);
  // ClusterNotReady causes no event. Users are usually applied together with their Cluster, and their
  // warnings would crowd out the Cluster's own events while it starts.
  if (ready.status != "True" && ready.reason != kReasonClusterNotReady)
    events_.Warning(k8s::kUsers, user->meta, ready.reason, "Reconcile", ready.message);
  tracker_.OnStatusWritten(*user, std::move(status));
}

}  // namespace dohle::reconcile
