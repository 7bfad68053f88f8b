#include "operator/reconcile/controllers/user/user_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <tuple>

#include "lib/base/check.h"
#include "operator/reconcile/controllers/user/user_access.h"

namespace dohle::reconcile {
namespace {

using kafka::UserRecord;

// This value replaces UserRecord::cluster_uid once it is known that the User disappeared together with its
// namespace or its CRD.
constexpr std::string_view kTornDown = "none";

UserRecord::Login LoginOf(const UserResource& user) {
  using enum UserRecord::Login;
  constexpr UserRecord::Login kLogins[] = {kIssuedCertificate, kExternalCertificate, kScram, kOAuth};
  return kLogins[static_cast<size_t>(user.type())];
}

template <typename T>
const T& EntryOrEmpty(const std::map<std::string, T>& entries, const std::string& username) {
  static const T kEmpty;
  const auto found = entries.find(username);
  return found == entries.end() ? kEmpty : found->second;
}

// Returns true if `user` still wants the principal of `record`. An invalid User always keeps its principal,
// because a mistake in a spec must not cut off a running application.
bool KeepsPrincipal(const UserResource& user, const std::string& username, const UserRecord& record) {
  return !user.errors.empty() || (user.Username() == username && LoginOf(user) == record.login);
}

// Returns the record that stays in the registry after a revocation, or nothing if the record can be deleted.
// The operator cannot invalidate credentials that it has not issued, such as external certificates, so the
// brokers need a record to keep refusing those.
std::optional<UserRecord> RecordAfterRevocation(UserRecord record) {
  DOHLE_CHECK(record.state == UserRecord::State::kRevoking);
  const bool issued =
      record.login == UserRecord::Login::kIssuedCertificate || record.login == UserRecord::Login::kScram;
  if (issued && record.certificates_after_ms == 0) return std::nullopt;
  record.state = UserRecord::State::kRevoked;
  return record;
}

PrincipalChange PlanRevocation(const std::string& username, const UserRecord& record,
                               const UserSnapshot& snapshot, int64_t now_ms) {
  DOHLE_CHECK(record.state != UserRecord::State::kRevoked);
  PrincipalChange change{.username = username, .record = record};
  if (record.state != UserRecord::State::kRevoking) {
    change.record.state = UserRecord::State::kRevoking;
    change.record.revoked_ms = now_ms;
    change.write_record = true;
  }
  if (record.login == UserRecord::Login::kScram) {
    // The snapshot may be too old to show a credential that the previous pass has created.
    change.delete_scram = {kafka::ScramMechanism::kSha512};
    if (EntryOrEmpty(snapshot.scram, username).contains(kafka::ScramMechanism::kSha256))
      change.delete_scram.push_back(kafka::ScramMechanism::kSha256);
  }
  change.quotas = QuotaChange(username, EntryOrEmpty(snapshot.quotas, username), {});
  change.delete_acls = EntryOrEmpty(snapshot.acls, username);
  const int64_t age_ms = now_ms - change.record.revoked_ms;
  const auto must_stay = [&](const kafka::Acl& acl) {
    return acl.permission != kafka::AclPermission::kAllow && age_ms >= 0 && age_ms < kDenialGraceMs;
  };
  // Do not complete the revocation in the pass that starts it. The snapshot may not show the latest ACLs, so
  // a later pass must confirm that none is left.
  if (std::erase_if(change.delete_acls, must_stay) == 0 && !change.write_record)
    change.last_record = {username, RecordAfterRevocation(change.record)};
  return change;
}

// `previous` is the revoked record of the principal, or null.
UserRecord NewRecord(const UserResource& user, const UserRecord* previous, const UserOrigins& origins) {
  DOHLE_CHECK(previous == nullptr || previous->state == UserRecord::State::kRevoked);
  UserRecord record{.login = LoginOf(user), .owner = user.meta.uid, .generation = user.meta.generation};
  // If the User's credentials come from another Kafka cluster, as after a restore, keep them. This cluster
  // never had them, so it cannot have revoked them.
  if (previous == nullptr && !user.mark.owner.empty() && user.mark.cluster_id != origins.cluster_id) {
    record.owner = user.mark.owner;
    record.generation = user.mark.generation;
  }
  if (previous == nullptr) return record;
  const bool inherits_certificates =
      previous->login == UserRecord::Login::kExternalCertificate && previous->user_uid != user.meta.uid;
  record.certificates_after_ms =
      inherits_certificates ? previous->revoked_ms : previous->certificates_after_ms;
  return record;
}

PrincipalChange PlanOwner(const UserRef& user, const UserRecord* stored, const UserSnapshot& snapshot,
                          const UserOrigins& origins) {
  // The invalid fields of a spec have their defaults, which could grant more than its author meant.
  DOHLE_CHECK(user->errors.empty() && !user->meta.deleting());
  PrincipalChange change{.username = user->Username(), .user = user};
  DOHLE_CHECK(stored == nullptr || stored->state != UserRecord::State::kRevoking);
  const bool is_new = stored == nullptr || stored->state == UserRecord::State::kRevoked;
  change.record = is_new ? NewRecord(*user, stored, origins) : *stored;
  change.record.state = UserRecord::State::kActive;
  change.record.name = user->meta.name.name;
  change.record.user_uid = user->meta.uid;
  change.record.cluster_uid = origins.cluster_uid;
  change.record.secret = user->needs_secret() ? user->SecretName().name : "";
  change.write_record = is_new || change.record != *stored;
  // The operator manages only the SCRAM-SHA-512 password. Delete a SCRAM-SHA-256 password, which would be a
  // second way to log in with the User's permissions.
  if (change.record.login == UserRecord::Login::kScram &&
      EntryOrEmpty(snapshot.scram, change.username).contains(kafka::ScramMechanism::kSha256)) {
    change.delete_scram = {kafka::ScramMechanism::kSha256};
  }
  if (snapshot.has_authorizer) {
    const std::vector<kafka::Acl> desired = DesiredAcls(*user);
    const std::vector<kafka::Acl>& present = EntryOrEmpty(snapshot.acls, change.username);
    change.create_acls = AclsWithout(desired, present);
    change.delete_acls = AclsWithout(present, desired);
  }
  change.quotas =
      QuotaChange(change.username, EntryOrEmpty(snapshot.quotas, change.username), DesiredQuotas(*user));
  return change;
}

enum class Fate { kKeep, kSuspend, kRevoke };

// Decides what happens to the principal of `record`. `user` is the User that has the record's name, or null.
// Adds the facts that are missing for a final decision to `plan`.
Fate FateOf(const std::string& username, const UserRecord& record, const UserRef& user,
            const UserOrigins& origins, UserPlan* plan) {
  DOHLE_CHECK(user == nullptr || user->meta.name.name == record.name);
  // A revocation is never reversed, because some of the ACLs that restrict the principal may already be deleted.
  if (record.state == UserRecord::State::kRevoking) return Fate::kRevoke;
  const auto keep_if = [&](bool same_user) {
    return same_user && KeepsPrincipal(*user, username, record) ? Fate::kKeep : Fate::kRevoke;
  };
  if (user != nullptr && user->meta.uid == record.user_uid) return keep_if(true);
  const auto deletion = origins.deletions.find(record.user_uid);
  const bool deliberate =
      deletion != origins.deletions.end() && deletion->second == UserDeletion::kDeliberate;
  const bool same_cluster = record.cluster_uid == origins.cluster_uid;
  if (deliberate && same_cluster) return Fate::kRevoke;
  if (user != nullptr && user->mark.owner == record.owner) return keep_if(true);
  // In doubt, the principal is suspended. That denies access just as a revocation does, but it can be undone.
  if (same_cluster) plan->unexplained.push_back(record);
  if (same_cluster || user == nullptr || !user->errors.empty()) return Fate::kSuspend;
  if (deliberate) return Fate::kRevoke;
  if (!user->needs_secret()) return keep_if(record.cluster_uid == kTornDown);
  const auto secret = origins.secret_owners.find(user->meta.uid);
  if (secret != origins.secret_owners.end()) return keep_if(secret->second == record.owner);
  plan->unidentified.push_back(user);
  return Fate::kSuspend;
}

// Plans the revocations and suspensions. Returns the user names that are already taken, each with the name of
// the User that holds it. That name is empty if no User can get the principal in this pass.
std::map<std::string, std::string> PlanRecords(const std::map<std::string, UserRef>& by_name,
                                               const UserSnapshot& snapshot, const UserOrigins& origins,
                                               int64_t now_ms, UserPlan* plan) {
  std::map<std::string, std::string> holders;
  for (const auto& [username, stored] : snapshot.records) {
    if (stored.state == UserRecord::State::kRevoked) continue;
    UserRecord record = stored;
    const auto deletion = origins.deletions.find(record.user_uid);
    if (deletion != origins.deletions.end() && deletion->second == UserDeletion::kSideEffect)
      record.cluster_uid = kTornDown;
    const UserRef& user = EntryOrEmpty(by_name, record.name);
    const Fate fate = FateOf(username, record, user, origins, plan);
    const bool reserved = fate == Fate::kKeep || (fate == Fate::kSuspend && user == nullptr);
    holders[username] = reserved ? record.name : "";
    if (fate == Fate::kRevoke)
      plan->revocations.push_back(PlanRevocation(username, stored, snapshot, now_ms));
    record.state = UserRecord::State::kSuspended;
    if (fate == Fate::kSuspend && record != stored)
      plan->suspensions.push_back({.username = username, .record = record, .write_record = true});
  }
  return holders;
}

// Two changes of one principal would overwrite each other's record, and could reactivate a revoked one.
void CheckOneChangePerPrincipal(const UserPlan& plan) {
  std::set<std::string_view> usernames;
  for (const auto* changes : {&plan.revocations, &plan.suspensions, &plan.owners}) {
    for (const PrincipalChange& change : *changes) {
      const bool is_first = usernames.insert(change.username).second;
      DOHLE_CHECK(is_first);
    }
  }
}

UserProblem UsernameConflict(const std::string& username, const std::string& holder, bool holder_exists) {
  if (holder_exists) {
    return {kReasonResourceConflict,
            fmt::format("The User {} already manages the user name {}. Delete one of the two Users, or "
                        "change its user name.",
                        holder, username)};
  }
  return {kReasonResourceConflict,
          fmt::format("The user name {} is reserved for the User {}, which may still be restored. To release "
                      "the name, create that User and delete it again.",
                      username, holder)};
}

}  // namespace

UserPlan PlanUsers(const std::vector<UserRef>& users, const UserSnapshot& snapshot,
                   const UserOrigins& origins, int64_t now_ms) {
  std::vector<UserRef> oldest_first;
  std::map<std::string, UserRef> by_name;
  for (const UserRef& user : users) {
    if (user->meta.deleting()) continue;
    oldest_first.push_back(user);
    by_name[user->meta.name.name] = user;
  }
  // The oldest User gets a contested name, so that every pass and every operator chooses the same one.
  std::ranges::sort(oldest_first, [](const UserRef& a, const UserRef& b) {
    return std::tie(a->meta.creation_time_ms, a->meta.name) <
           std::tie(b->meta.creation_time_ms, b->meta.name);
  });

  UserPlan plan;
  std::map<std::string, std::string> holders = PlanRecords(by_name, snapshot, origins, now_ms, &plan);
  for (const UserRef& user : oldest_first) {
    if (!user->errors.empty()) {
      plan.refused.emplace_back(user, UserProblem{kReasonInvalidSpec, user->errors});
      continue;
    }
    const auto& [username, holder] = *holders.try_emplace(user->Username(), user->meta.name.name).first;
    if (holder == user->meta.name.name) {
      const auto stored = snapshot.records.find(username);
      plan.owners.push_back(
          PlanOwner(user, stored == snapshot.records.end() ? nullptr : &stored->second, snapshot, origins));
    } else if (!holder.empty()) {
      plan.refused.emplace_back(user, UsernameConflict(username, holder, by_name.contains(holder)));
    }
  }
  CheckOneChangePerPrincipal(plan);
  return plan;
}

}  // namespace dohle::reconcile
