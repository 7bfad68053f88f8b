// DeletedUsers finds out why the Users of one Cluster have disappeared, and deletes the Secrets of those that
// were deleted on purpose. The garbage collector cannot do that (see common/ownership/ownership.h).
//
// The class is not thread-safe. It must be used on one executor, and its tasks must not overlap.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "operator/reconcile/controllers/user/user_plan.h"
#include "operator/reconcile/controllers/user/user_secret_store.h"

namespace dohle::reconcile {

class DeletedUsers {
 public:
  struct Entry {
    std::string uid, name;  // They identify the User.
    k8s::ObjectName secret;
    std::string owner;  // The Secret is deleted only if its CredentialMark has this owner.
  };

  // The arguments must outlive this object.
  DeletedUsers(k8s::Client& api, UserSecretStore& secrets) : api_(api), secrets_(secrets) {}

  // Records that a User has disappeared. It may be called while a task is in progress.
  void Add(Entry entry);
  // Finds out whether the Users passed to Add() were deleted on purpose, or together with their namespace or
  // CRD. After an error, the causes stay unknown.
  env::Task<Status> FindCauses();
  // Returns the known causes by the uid of the User, until ForgetCauses() is called.
  const std::map<std::string, UserDeletion>& causes() const { return causes_; }
  void ForgetCauses() { causes_.clear(); }
  // Deletes a limited number of the Secrets whose Users were deleted on purpose. A Secret is kept if one of
  // `users` has since been restored with the same credentials.
  env::Task<Status> DeleteSecrets(const std::vector<UserRef>* users);
  // Returns true if no work is left.
  bool done() const { return unexplained_.empty() && deliberate_.empty(); }

 private:
  k8s::Client& api_;
  UserSecretStore& secrets_;
  std::map<std::string, Entry> unexplained_;  // The key is the uid of the User.
  std::vector<Entry> deliberate_;
  std::map<std::string, UserDeletion> causes_;
};

}  // namespace dohle::reconcile
