#include "operator/reconcile/decide/certificates/credential_publisher.h"

#include <memory>
#include <utility>

#include "lib/base/check.h"
#include "operator/resources/pod_parts.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {

const pki::Identity* CredentialPublisher::OperatorIdentity(const ClusterResource& cluster,
                                                           const Inventory& inventory, int64_t now_ms) {
  DOHLE_CHECK(inventory.authorities.has_value());
  const Authority& authority = (*inventory.authorities)[kClusterCa];
  const pki::CertificateRequest request =
      InternalRequest(cluster, resources::kOperatorCommonName, pki::Usage::kClient, now_ms);
  if (!authority.has_key()) own_.reset();
  if (!ReasonToIssue(own_, authority, request, cluster.spec.certificates.renew_at_percent).empty()) {
    StatusOr<pki::Identity> issued = pki::Issue(authority.current, request);
    if (issued.ok())
      own_ = IssuedCertificate{*std::move(issued), authority.current.certificate().fingerprint};
  }
  if (own_) return &own_->identity;
  return inventory.nodes.node ? &inventory.nodes.node->identity : nullptr;
}

void CredentialPublisher::Publish(const ClusterResource& cluster, const Inventory& inventory,
                                  const StoredSecrets& secrets, int64_t now_ms) {
  if (!inventory.authorities) return;
  const std::shared_ptr<const ClusterCredentials> before = store_.Get(cluster.meta.name);
  ClusterCredentials now{.cluster_uid = cluster.meta.uid};
  if (const pki::Identity* identity = OperatorIdentity(cluster, inventory, now_ms)) {
    // All nodes share one certificate, so a host name would not distinguish them.
    ClientSecurity security{
        .tls = true,
        .trusted_certificates = pki::ToPem((*inventory.authorities)[kClusterCa].TrustStore()),
        .certificate = pki::ToPem(identity->chain),
        .private_key = identity->key_pem,
        .verify_host_name = false};
    const bool same = before && before->operator_security && *before->operator_security == security;
    now.operator_security =
        same ? before->operator_security : std::make_shared<const ClientSecurity>(std::move(security));
  }
  // If the spec is invalid, its listeners may be missing after decoding. Keep the previous bundle, because
  // the Users still need the authorities of those listeners.
  if (!cluster.errors.empty() && before) {
    now.ca_bundle = before->ca_bundle;
  } else {
    now.ca_bundle = FileOf(BuildCaBundle(cluster, inventory, secrets), resources::kCaKey);
  }
  const Authority& clients = (*inventory.authorities)[kClientsCa];
  if (clients.has_key()) now.clients_ca = clients.current;
  now.revision = resources::Digest(now.ca_bundle + (now.clients_ca ? pki::ToPem(now.clients_ca->chain) : ""));
  if (before && before->cluster_uid == now.cluster_uid && before->revision == now.revision &&
      before->operator_security == now.operator_security) {
    return;
  }
  store_.Set(cluster.meta.name, std::make_shared<const ClusterCredentials>(std::move(now)));
}

}  // namespace dohle::reconcile
