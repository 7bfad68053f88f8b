// UserTracker remembers what the operator knows about the Secrets and the statuses of one Cluster's Users. It
// decides which Secrets a pass reads and which statuses it writes, and thereby bounds the load on the API
// server. The operator has no permission to watch Secrets, so it polls the Secrets of unchanged Users in
// rotation, at a fixed total rate.
//
// The class does no I/O and is not thread-safe. All times are Unix times in milliseconds.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "operator/reconcile/common/failure_timer.h"
#include "operator/reconcile/controllers/user/user_plan.h"
#include "operator/reconcile/controllers/user/user_secret_store.h"

namespace dohle::reconcile {

// The limit for the Secrets of one pass. It keeps passes short, so a revocation never waits for a backlog.
inline constexpr size_t kMaxUserSecretsPerPass = 100;
// The Secrets of this many unchanged Users are read in each interval.
inline constexpr size_t kUserSecretsPerPoll = 10;
inline constexpr int64_t kUserPollIntervalMs = 10'000;

class UserTracker {
 public:
  // Forgets all Users except for `users`.
  void Retain(const std::vector<UserRef>& users);

  // Returns the owners whose Secrets this pass must synchronise, beginning with the Users that have changed.
  std::vector<PrincipalChange*> SelectSecrets(std::vector<PrincipalChange>& owners,
                                              const UserSnapshot& snapshot, const UserIssuer& issuer,
                                              int64_t now_ms);
  // Records the result of UserSecretStore::Sync(). After an error or a problem, the User is retried with back-off.
  void OnSynced(const PrincipalChange& owner, const UserIssuer& issuer,
                const StatusOr<UserSecretState>& result, int64_t now_ms);
  // Records the result of the changes that were made in Kafka for `owner`. Returns a problem to report if
  // those changes or the updates of the User's Secret have been failing for a minute.
  std::optional<UserProblem> LastingFailure(const PrincipalChange& owner, int64_t now_ms);
  // Returns the time at which SelectSecrets() will next return something, if nothing changes.
  int64_t next_due_ms() const { return next_due_ms_; }

  // Records that the operator does not maintain the Secret of `user` at present.
  void OnRefused(const UserResource& user) { entries_[user.meta.uid].refused = true; }
  // Returns true if the certificate of `user` has not been checked yet against the given revision of the
  // Cluster's certificate authorities. The replacement of an authority must then wait for this User. Invalid
  // and refused Users never delay a replacement.
  bool IsOutdated(const UserResource& user, const std::string& revision) const;

  // Returns the status that `user` has on the API server, including writes that the informer has not seen yet.
  const api::UserStatus& StatusOf(const UserResource& user) const;
  // Each of these two functions returns the new status of a User, or nothing if no write is necessary.
  std::optional<api::UserStatus> OwnerStatus(const PrincipalChange& owner, const UserSnapshot& snapshot,
                                             int64_t now_ms) const;
  std::optional<api::UserStatus> ProblemStatus(const UserResource& user, const UserProblem& problem,
                                               int64_t now_ms) const;
  void OnStatusWritten(const UserResource& user, api::UserStatus status);

 private:
  struct Entry {
    std::string inputs;    // Describes the inputs of the last attempt.
    std::string revision;  // The revision of the credentials in the last attempt that had a result.
    // The result for `inputs`, without the password. It is unset if there has been none yet.
    std::optional<UserSecretState> secret;
    int failures = 0;
    FailureTimer kafka_failure, secret_failure;
    int64_t synced_ms = 0;
    int64_t due_ms = INT64_MAX;  // The time of the next retry or renewal.
    bool refused = false;
    std::optional<api::UserStatus> written;
  };

  std::optional<api::UserStatus> IfChanged(const UserResource& user, api::UserStatus status,
                                           const std::optional<UserProblem>& problem, int64_t now_ms) const;

  std::map<std::string, Entry> entries_;  // The key is the User's uid.
  int64_t polled_ms_ = 0;
  int64_t next_due_ms_ = INT64_MAX;
};

// Returns true if Kafka has the SCRAM credential that was derived from the Secret with `password_version`.
bool HasPassword(const PrincipalChange& owner, const UserSnapshot& snapshot,
                 const std::string& password_version);

}  // namespace dohle::reconcile
