// UserSecretStore keeps the Secret of a User up to date on the API server. It reads Secrets only by name, and it
// changes or deletes only a Secret that has a CredentialMark for the name of the User.
//
// The class is not thread-safe and must be used on one executor. Calls for different Users may overlap.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "lib/env/env.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/controllers/user/user_secret.h"

namespace dohle::reconcile {

// The state of a User's Secret after a synchronisation.
struct UserSecretState {
  // It is set if the Secret is not up to date and will stay so until a person or the Cluster acts.
  std::optional<UserProblem> problem;
  std::string password;          // For the type SCRAM, the password in the Secret.
  std::string password_version;  // It changes whenever the password may have changed, and is not secret.
  int64_t expiry_ms = 0;         // For the type TLS, the Unix times of the certificate's expiry and renewal.
  int64_t renewal_ms = 0;
};

class UserSecretStore {
 public:
  // The arguments must outlive this object.
  UserSecretStore(env::Env& env, k8s::Client& api) : env_(env), api_(api) {}

  // Creates, updates or deletes the Secret of `user`, whose spec must be valid. `mark` comes from the User's
  // record in the registry. If the User was restored from a backup and its Secret is still missing, no Secret
  // is created, and the result reports a problem. An error is temporary, so the caller should try again soon.
  env::Task<StatusOr<UserSecretState>> Sync(UserRef user, CredentialMark mark, UserIssuer issuer);

  // Returns the CredentialMark::owner of the Secret of `user`, or "" if the Secret is missing or foreign.
  env::Task<StatusOr<std::string>> OwnerOf(UserRef user);
  // Deletes `secret` if it belongs to the User with the name `user`, and if its CredentialMark has this
  // `owner`.
  env::Task<Status> Delete(k8s::ObjectName secret, std::string user, std::string owner);

 private:
  struct Stored;

  // Returns a Stored without a uid if the Secret does not exist.
  env::Task<StatusOr<Stored>> Read(k8s::ObjectName name);
  env::Task<StatusOr<UserSecretState>> SyncOrFail(UserRef user, CredentialMark mark, UserIssuer issuer);
  env::Task<StatusOr<UserSecretState>> SyncPassword(UserRef user, const Stored* stored, CredentialMark mark);
  env::Task<StatusOr<UserSecretState>> SyncCertificate(UserRef user, const Stored* stored,
                                                       CredentialMark mark, UserIssuer issuer);
  // Makes the Secret hold `data`, unless it already does, and returns its version.
  env::Task<StatusOr<std::string>> Write(UserRef user, const Stored* stored, CredentialMark mark,
                                         UserSecretData data);

  env::Env& env_;
  k8s::Client& api_;
};

}  // namespace dohle::reconcile
