#include "operator/reconcile/controllers/user/user_actions.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/env/for_each_bounded.h"
#include "lib/kafka/client/kafka_status.h"
#include "operator/reconcile/controllers/user/user_access.h"

namespace dohle::reconcile {
namespace {

using kafka::client::ScramChange;
using kafka::client::SecurityAdmin;
using kafka::client::UserRecordChange;

constexpr size_t kScramSaltBytes = 24;
constexpr size_t kPasswordsSaltedAtOnce = 2;

// The items of one admin call, and the principal that each of them belongs to.
template <typename Item>
class PrincipalBatch {
 public:
  using Call = env::Task<std::vector<Status>> (SecurityAdmin::*)(std::vector<Item>);

  PrincipalBatch(SecurityAdmin* admin, Call call, const std::function<bool()>& can_act)
      : admin_(admin), call_(call), can_act_(can_act) {}

  // Adds `item`, unless an earlier change of `principal` has failed.
  void Add(PrincipalChange& principal, Item item) {
    if (principal.failure.ok()) AddDespiteFailure(principal, std::move(item));
  }
  void AddDespiteFailure(PrincipalChange& principal, Item item) {
    principals_.push_back(&principal);
    items_.push_back(std::move(item));
  }

  // Sends the items, and leaves the batch empty.
  env::Task<void> Send() {
    std::vector<Status> statuses(items_.size(),
                                 absl::CancelledError("this operator is no longer the leader"));
    if (can_act_()) statuses = co_await (admin_->*call_)(std::move(items_));
    DOHLE_CHECK(statuses.size() == principals_.size());
    for (size_t i = 0; i < statuses.size(); ++i) principals_[i]->failure.Update(statuses[i]);
    items_.clear();
    principals_.clear();
  }

 private:
  SecurityAdmin* const admin_;
  const Call call_;
  const std::function<bool()>& can_act_;
  std::vector<Item> items_;
  std::vector<PrincipalChange*> principals_;
};

env::Task<void> ApplyAclChanges(SecurityAdmin* admin, std::vector<PrincipalChange>* changes,
                                std::function<bool()> can_act) {
  std::vector<PrincipalChange*> registered;
  for (PrincipalChange& change : *changes) {
    if (change.failure.ok()) registered.push_back(&change);
  }
  // Create the DENY ACLs before the ALLOW ACLs, so that a new permission is never in effect without its
  // restrictions.
  PrincipalBatch<kafka::Acl> creations(admin, &SecurityAdmin::CreateAcls, can_act);
  for (const bool allowing : {false, true}) {
    for (PrincipalChange* change : registered) {
      for (const kafka::Acl& acl : change->create_acls) {
        if ((acl.permission == kafka::AclPermission::kAllow) == allowing) creations.Add(*change, acl);
      }
    }
    co_await creations.Send();
  }
  // Removing an ALLOW ACL is always safe, even after a failure. A DENY ACL is removed last, and only if all
  // other changes of its principal have succeeded.
  PrincipalBatch<kafka::Acl> deletions(admin, &SecurityAdmin::DeleteAcls, can_act);
  for (const bool allowing : {true, false}) {
    for (PrincipalChange* change : registered) {
      for (const kafka::Acl& acl : change->delete_acls) {
        if ((acl.permission == kafka::AclPermission::kAllow) != allowing) continue;
        if (allowing || change->failure.ok()) deletions.AddDespiteFailure(*change, acl);
      }
    }
    co_await deletions.Send();
  }
}

env::Task<void> DeriveCredential(env::BlockingPool* pool, const NewPassword* password, ScramChange* change) {
  auto derive = [user = password->owner->username, text = password->password] {
    ScramChange derived{user, kafka::ScramMechanism::kSha512, kUserScramIterations,
                        kafka::SecureRandomBytes(kScramSaltBytes)};
    derived.salted_password = kafka::SaltPassword(derived.mechanism, text, derived.salt, derived.iterations);
    return derived;
  };
  *change = co_await env::RunBlocking<ScramChange>(*pool, std::move(derive));
}

}  // namespace

env::Task<Status> ObserveAccess(SecurityAdmin* admin, UserSnapshot* snapshot) {
  StatusOr<std::vector<kafka::Acl>> acls = co_await admin->DescribeAcls();
  snapshot->has_authorizer = acls.ok();
  if (acls.ok()) {
    for (kafka::Acl& acl : *acls) {
      if (!acl.principal.starts_with(kUserPrincipalPrefix)) continue;
      std::vector<kafka::Acl>& own = snapshot->acls[acl.principal.substr(kUserPrincipalPrefix.size())];
      own.push_back(std::move(acl));
    }
  } else if (kafka::client::KafkaError(acls.status()) != kafka::ErrorCode::kSecurityDisabled) {
    co_return acls.status();
  }
  DOHLE_CO_ASSIGN_OR_RETURN(snapshot->quotas, co_await admin->DescribeUserQuotas());
  DOHLE_CO_ASSIGN_OR_RETURN(snapshot->scram, co_await admin->DescribeScramUsers());
  co_return OkStatus();
}

env::Task<void> ApplyPrincipalChanges(SecurityAdmin* admin, std::vector<PrincipalChange>* changes,
                                      std::function<bool()> can_act) {
  // Write the record in the user registry first. If the operator crashes afterwards, its successor knows that
  // it must manage everything that was granted to the principal.
  PrincipalBatch<UserRecordChange> records(admin, &SecurityAdmin::AlterUserRecords, can_act);
  for (PrincipalChange& change : *changes) {
    DOHLE_CHECK(change.user != nullptr || change.create_acls.empty());
    DOHLE_CHECK(change.delete_scram.size() <= 2);
    if (change.write_record) records.Add(change, {change.username, change.record});
  }
  co_await records.Send();

  // One request can change only one mechanism of a user.
  PrincipalBatch<ScramChange> credentials(admin, &SecurityAdmin::AlterScramUsers, can_act);
  for (const size_t i : {0, 1}) {
    for (PrincipalChange& change : *changes) {
      if (i < change.delete_scram.size()) credentials.Add(change, {change.username, change.delete_scram[i]});
    }
    co_await credentials.Send();
  }

  co_await ApplyAclChanges(admin, changes, can_act);

  PrincipalBatch<kafka::client::UserQuotaChange> quotas(admin, &SecurityAdmin::AlterUserQuotas, can_act);
  for (PrincipalChange& change : *changes) {
    if (!change.quotas.values.empty()) quotas.Add(change, change.quotas);
  }
  co_await quotas.Send();

  for (PrincipalChange& change : *changes) {
    if (change.last_record) records.Add(change, *change.last_record);
  }
  co_await records.Send();
}

env::Task<void> StorePasswords(SecurityAdmin* admin, env::BlockingPool* pool,
                               std::vector<NewPassword> passwords, std::function<bool()> can_act) {
  std::vector<ScramChange> derived(passwords.size());
  const auto derive = [&](size_t i) { return DeriveCredential(pool, &passwords[i], &derived[i]); };
  co_await env::ForEachBounded(passwords.size(), kPasswordsSaltedAtOnce, derive);
  PrincipalBatch<ScramChange> credentials(admin, &SecurityAdmin::AlterScramUsers, can_act);
  for (size_t i = 0; i < passwords.size(); ++i) credentials.Add(*passwords[i].owner, std::move(derived[i]));
  co_await credentials.Send();

  PrincipalBatch<UserRecordChange> records(admin, &SecurityAdmin::AlterUserRecords, can_act);
  for (const NewPassword& password : passwords) {
    PrincipalChange& owner = *password.owner;
    DOHLE_CHECK(owner.record.state == kafka::UserRecord::State::kActive);
    // The version is recorded after the credential, so a crash in between only repeats the write.
    owner.record.password_version = password.version;
    records.Add(owner, {owner.username, owner.record});
  }
  co_await records.Send();
}

}  // namespace dohle::reconcile
