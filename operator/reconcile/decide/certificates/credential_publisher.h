// Derives the ClusterCredentials of one Cluster from its Secrets, and puts them into the CredentialStore.
//
// The operator's own client certificate is never stored. Each operator process issues one for itself in
// memory, so it has a valid one even for a paused Cluster. If the key of the cluster CA is lost, the operator
// uses the certificate of the nodes.
//
// CredentialPublisher is not thread-safe. It must be used on one executor.
#pragma once

#include <cstdint>
#include <optional>

#include "operator/reconcile/decide/certificates/cluster_credentials.h"
#include "operator/reconcile/decide/certificates/inventory.h"

namespace dohle::reconcile {

class CredentialPublisher {
 public:
  // `store` must outlive the publisher.
  explicit CredentialPublisher(CredentialStore& store) : store_(store) {}

  // Updates the store if the credentials have changed. It does nothing if `inventory` has no authorities.
  void Publish(const ClusterResource& cluster, const Inventory& inventory, const StoredSecrets& secrets,
               int64_t now_ms);

 private:
  // Returns null if the operator has no certificate.
  const pki::Identity* OperatorIdentity(const ClusterResource& cluster, const Inventory& inventory,
                                        int64_t now_ms);

  CredentialStore& store_;
  std::optional<IssuedCertificate> own_;
};

}  // namespace dohle::reconcile
