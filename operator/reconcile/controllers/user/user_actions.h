// Reads the security state of a Kafka cluster and applies the changes of a UserPlan, with one batch of requests
// for each kind of change. The functions run on the executor of `admin`, and their arguments must outlive them.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "lib/env/blocking_pool.h"
#include "lib/kafka/client/security_admin.h"
#include "operator/reconcile/controllers/user/user_plan.h"

namespace dohle::reconcile {

// Kafka never reveals a stored password, but it does report the number of SCRAM iterations. The operator uses
// a number that differs from the default of Kafka's tools, so it notices when one of them has replaced a
// User's password.
inline constexpr int32_t kUserScramIterations = kafka::kMinScramIterations + 1;

// Returns true for an error that a retry will probably resolve, and that therefore belongs in no status.
inline bool IsTransientKafkaFailure(const Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || absl::IsCancelled(status);
}

// Fills all members of `snapshot` except for `records`.
env::Task<Status> ObserveAccess(kafka::client::SecurityAdmin* admin, UserSnapshot* snapshot);

// Applies `changes`, and stores each error in PrincipalChange::failure. `can_act` is called before each batch,
// and the remaining changes fail with kCancelled once it returns false.
env::Task<void> ApplyPrincipalChanges(kafka::client::SecurityAdmin* admin,
                                      std::vector<PrincipalChange>* changes, std::function<bool()> can_act);

struct NewPassword {
  PrincipalChange* owner = nullptr;
  std::string password;
  std::string version;  // The value for UserRecord::password_version.
};
// Derives the SCRAM credentials from `passwords` on `pool`, and stores them in Kafka. It then records each
// password's version in the user registry. Errors are reported as in ApplyPrincipalChanges().
env::Task<void> StorePasswords(kafka::client::SecurityAdmin* admin, env::BlockingPool* pool,
                               std::vector<NewPassword> passwords, std::function<bool()> can_act);

}  // namespace dohle::reconcile
