#include "operator/reconcile/user/user_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "lib/base/check.h"
#include "operator/reconcile/user/user_access.h"

namespace dohle::reconcile {
namespace {

using kafka::UserRecord;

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

// A mistake in a spec must not cut off a running application, so an invalid User keeps what it has.
bool KeepsPrincipal(const UserResource& user, const std::string& username, const UserRecord& record) {
  return !user.errors.empty() || (user.Username() == username && LoginOf(user) == record.login);
}

// Returns the record that remains of a revoked principal. The operator cannot invalidate credentials that it
// has not issued, so the brokers must keep refusing those.
std::optional<UserRecord> RecordAfterRevocation(UserRecord record) {
  const bool issued =
      record.login == UserRecord::Login::kIssuedCertificate || record.login == UserRecord::Login::kScram;
  if (issued && record.certificates_after_ms == 0) return std::nullopt;
  record.state = UserRecord::State::kRevoked;
  return record;
}

PrincipalChange PlanRevocation(const std::string& username, const UserRecord& record,
                               const UserSnapshot& snapshot, int64_t now_ms) {
  PrincipalChange change{.username = username, .record = record};
  if (record.state == UserRecord::State::kActive) {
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
  // A later pass confirms that nothing is left, because the snapshot may not show the latest ACLs either.
  if (std::erase_if(change.delete_acls, must_stay) == 0 && !change.write_record)
    change.last_record = {username, RecordAfterRevocation(change.record)};
  return change;
}

// `previous` is the revoked record of the principal, or null.
UserRecord NewRecord(const UserResource& user, const UserRecord* previous) {
  UserRecord record{.login = LoginOf(user), .owner = user.meta.uid, .generation = user.meta.generation};
  if (previous == nullptr) return record;
  const bool inherits_certificates =
      previous->login == UserRecord::Login::kExternalCertificate && previous->owner != user.meta.uid;
  record.certificates_after_ms =
      inherits_certificates ? previous->revoked_ms : previous->certificates_after_ms;
  return record;
}

PrincipalChange PlanOwner(const UserRef& user, const UserRecord* stored, const UserSnapshot& snapshot) {
  PrincipalChange change{.username = user->Username(), .user = user};
  change.write_record = stored == nullptr || stored->state == UserRecord::State::kRevoked;
  change.record = change.write_record ? NewRecord(*user, stored) : *stored;
  DOHLE_CHECK(change.record.owner == user->meta.uid && change.record.state == UserRecord::State::kActive);
  // A password for the other mechanism would be a second key to the User's permissions.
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

}  // namespace

UserPlan PlanUsers(const std::vector<UserRef>& users, const UserSnapshot& snapshot, int64_t now_ms) {
  std::vector<UserRef> oldest_first;
  std::map<std::string_view, const UserResource*> by_uid;
  for (const UserRef& user : users) {
    if (user->meta.deleting()) continue;
    oldest_first.push_back(user);
    by_uid[user->meta.uid] = user.get();
  }
  std::ranges::sort(oldest_first, [](const UserRef& a, const UserRef& b) {
    return std::tie(a->meta.creation_time_ms, a->meta.name) <
           std::tie(b->meta.creation_time_ms, b->meta.name);
  });

  UserPlan plan;
  std::map<std::string, const UserResource*> holders;  // The value is null during a revocation.
  for (const auto& [username, record] : snapshot.records) {
    if (record.state == UserRecord::State::kRevoked) continue;
    const auto owner = by_uid.find(record.owner);
    const bool kept = record.state == UserRecord::State::kActive && owner != by_uid.end() &&
                      KeepsPrincipal(*owner->second, username, record);
    holders[username] = kept ? owner->second : nullptr;
    if (!kept) plan.revocations.push_back(PlanRevocation(username, record, snapshot, now_ms));
  }
  for (const UserRef& user : oldest_first) {
    if (!user->errors.empty()) {
      plan.refused.emplace_back(user, UserProblem{user_reason::kInvalidSpec, user->errors});
      continue;
    }
    const auto& [username, holder] = *holders.try_emplace(user->Username(), user.get()).first;
    if (holder == user.get()) {
      const auto stored = snapshot.records.find(username);
      plan.owners.push_back(
          PlanOwner(user, stored == snapshot.records.end() ? nullptr : &stored->second, snapshot));
    } else if (holder != nullptr) {
      plan.refused.emplace_back(
          user, UserProblem{user_reason::kUsernameConflict,
                            fmt::format("The User {} already manages the user name {}. Delete one of the two "
                                        "Users, or change its user name.",
                                        holder->meta.name.name, username)});
    }
  }
  return plan;
}

}  // namespace dohle::reconcile
