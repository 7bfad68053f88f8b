// Reads and writes the Secrets that a Cluster's certificates depend on. The operator may not list or watch
// Secrets, so this class gets them by name and keeps the last version that it has seen.
//
// ClusterSecrets is not thread-safe. It must be used on one executor, and its tasks must not overlap.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/reconcile/observe/state/cluster_resource.h"

namespace dohle::reconcile {

// The decoded content of a Secret. It must never appear in a log or a status.
using SecretFiles = std::map<std::string, std::string, std::less<>>;

// Returns the value of `key`, or "" if there is none. The result points into `files`.
std::string_view FileOf(const SecretFiles& files, std::string_view key);

struct StoredSecret {
  k8s::ObjectMeta meta;
  std::string type;
  SecretFiles files;
  std::shared_ptr<const k8s::Json> body;

  // Returns true if the operator may treat the Secret as its own and overwrite it. That includes a Secret of
  // the operator's type that has no controlling owner, so that a Secret which was restored from a backup is
  // accepted.
  bool BelongsTo(const ClusterResource& cluster) const;
};
using StoredSecrets = std::map<std::string, StoredSecret>;  // The key is the name of the Secret.

class ClusterSecrets {
 public:
  // `client` must outlive this object.
  explicit ClusterSecrets(k8s::Client& client) : client_(client) {}

  // Reads the Secrets `names` in the namespace `ns`, and returns whether stored() has changed. A Secret counts
  // as missing only if the API server reports that it does not exist. After any other error, nothing changes.
  env::Task<StatusOr<bool>> Read(std::string ns, std::set<std::string> names);

  // Makes `files` the content of the Secret `name`, which Read() must have covered, and keeps the labels and
  // annotations that others have added. It sends no request if nothing changes. It fails without writing if
  // the Secret does not belong to `cluster`, or if it has changed since it was read.
  env::Task<Status> Write(std::shared_ptr<const ClusterResource> cluster, std::string name,
                          SecretFiles files);

  // Returns the Secrets that exist.
  const StoredSecrets& stored() const { return stored_; }

 private:
  k8s::Client& client_;
  StoredSecrets stored_;
};

// Returns the kFailedPrecondition error for a Secret that has one of the Cluster's names, but another owner.
Status ForeignSecretError(std::string_view name);

}  // namespace dohle::reconcile
