#include "operator/reconcile/decide/certificates/node_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "operator/resources/names.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {
namespace {

constexpr std::string_view kRenewalRequestKey = "request";
constexpr PerAuthority<std::string_view> kTrustStoreKeys = {resources::kClusterTrustStore,
                                                            resources::kClientsTrustStore};
// Clients limit the size of a handshake, so a certificate keeps at most this many hosts that are not needed.
constexpr size_t kMaxRetainedHosts = 100;

std::optional<IssuedCertificate> DecodeKeyStore(std::string_view pem,
                                                const std::vector<pki::Certificate>& trusted) {
  StatusOr<pki::Identity> identity = pki::ParseIdentity(pem, "");
  if (!identity.ok()) return std::nullopt;
  for (const pki::Certificate& authority : trusted) {
    if (pki::IsIssuedBy(identity->certificate(), authority))
      return IssuedCertificate{*std::move(identity), authority.fingerprint};
  }
  return std::nullopt;
}

std::string EncodeKeyStore(const std::optional<IssuedCertificate>& issued) {
  DOHLE_CHECK(issued.has_value());
  return issued->identity.key_pem + pki::ToPem(issued->identity.chain);
}

// Returns the hosts for the certificate that secures internal connections. The nodes, the operator and the
// command-line tool do not verify its host names, so it need not name each node.
std::vector<std::string> NodeHosts(const k8s::ObjectName& cluster) {
  return {fmt::format("{}.{}.svc", resources::HeadlessServiceName(cluster.name), cluster.ns),
          fmt::format("{}.{}.svc", resources::ControllerServiceName(cluster.name), cluster.ns)};
}

bool CanSign(const Authority& authority, int64_t now_ms) {
  return authority.has_key() && now_ms < authority.current.certificate().not_after_ms;
}

// Adds the hosts of the `old` certificate to `hosts`, for a certificate that is replaced before its renewal
// is due. They may still be needed, because a broker advertises its old address until it restarts, and has no
// known address while it restarts. The next regular renewal drops them.
void RetainHosts(const pki::Certificate& old, std::vector<std::string>* hosts) {
  const size_t limit = hosts->size() + kMaxRetainedHosts;
  for (const std::string& host : old.hosts) {
    if (hosts->size() < limit && std::ranges::count(*hosts, host) == 0) hosts->push_back(host);
  }
}

}  // namespace

int64_t NodeFiles::ExpiryMs() const {
  if (!node || !listener) return 0;
  return std::min(node->certificate().not_after_ms, listener->certificate().not_after_ms);
}

SecretFiles EncodeNodeFiles(const NodeFiles& files) {
  SecretFiles encoded;
  encoded.emplace(resources::kNodeKeyStore, EncodeKeyStore(files.node));
  encoded.emplace(resources::kListenerKeyStore, EncodeKeyStore(files.listener));
  for (const size_t which : {kClusterCa, kClientsCa})
    encoded.emplace(kTrustStoreKeys[which], pki::ToPem(files.trust_stores[which]));
  if (!files.request.empty()) encoded.emplace(kRenewalRequestKey, files.request);
  return encoded;
}

NodeFiles DecodeNodeFiles(const SecretFiles& files) {
  NodeFiles decoded;
  for (const size_t which : {kClusterCa, kClientsCa}) {
    StatusOr<std::vector<pki::Certificate>> store =
        pki::ParseCertificates(FileOf(files, kTrustStoreKeys[which]));
    if (store.ok()) decoded.trust_stores[which] = *std::move(store);
  }
  decoded.node = DecodeKeyStore(FileOf(files, resources::kNodeKeyStore), decoded.trust_stores[kClusterCa]);
  decoded.listener =
      DecodeKeyStore(FileOf(files, resources::kListenerKeyStore), decoded.trust_stores[kClusterCa]);
  decoded.request = FileOf(files, kRenewalRequestKey);
  return decoded;
}

pki::Subject InternalSubject(std::string_view common_name, const k8s::ObjectName& cluster) {
  return {
      std::string(common_name), {cluster.name, cluster.ns}, std::string(resources::kInternalOrganization)};
}

pki::CertificateRequest InternalRequest(const ClusterResource& cluster, std::string_view common_name,
                                        pki::Usage usage, int64_t now_ms) {
  return {.subject = InternalSubject(common_name, cluster.meta.name),
          .usage = usage,
          .now_ms = now_ms,
          .validity_ms = int64_t{cluster.spec.certificates.validity_seconds} * 1000};
}

std::string ReasonToIssue(const std::optional<IssuedCertificate>& issued, const Authority& authority,
                          const pki::CertificateRequest& request, int32_t renew_at_percent) {
  if (!CanSign(authority, request.now_ms)) return "";
  if (!issued) return "a certificate was missing or damaged";
  const pki::Certificate& signer = authority.current.certificate();
  const pki::Certificate& certificate = issued->certificate();
  if (issued->authority != signer.fingerprint) return "the cluster CA has changed";
  // The Secret may have been restored under another name or in another namespace.
  const pki::Subject& subject = request.subject;
  if (certificate.subject != fmt::format("CN={},OU={},O={}", subject.common_name,
                                         fmt::join(subject.units, ",OU="), subject.organization)) {
    return "a certificate had the wrong subject";
  }
  if (pki::IsDueForRenewal(certificate, signer, request.validity_ms, renew_at_percent, request.now_ms))
    return "their renewal was due";
  for (const std::string& host : request.hosts) {
    if (!pki::NamesHost(certificate, host)) return fmt::format("they must name the host {}", host);
  }
  return "";
}

StatusOr<NodeFilesUpdate> UpdateNodeFiles(const ClusterResource& cluster, const NodeFiles& stored,
                                          const Authorities& authorities,
                                          const std::set<std::string>& listener_hosts, int64_t now_ms) {
  const Authority& authority = authorities[kClusterCa];
  const int32_t percent = cluster.spec.certificates.renew_at_percent;
  NodeFilesUpdate update{stored, ""};
  for (const size_t which : {kClusterCa, kClientsCa})
    update.files.trust_stores[which] = authorities[which].TrustStore();
  const std::string_view annotation = cluster.meta.Annotation(resources::kRenewCertificatesAnnotation);
  const bool requested = !annotation.empty() && annotation != stored.request && CanSign(authority, now_ms);
  if (requested) update.files.request = annotation;

  const auto renew = [&](pki::CertificateRequest request,
                         std::optional<IssuedCertificate>* issued) -> Status {
    std::string reason = ReasonToIssue(*issued, authority, request, percent);
    if (reason.empty() && !requested) return OkStatus();
    if (!requested && *issued && now_ms < pki::RenewalTimeMs((*issued)->certificate(), percent))
      RetainHosts((*issued)->certificate(), &request.hosts);
    DOHLE_CHECK(CanSign(authority, now_ms));
    DOHLE_ASSIGN_OR_RETURN(pki::Identity identity, pki::Issue(authority.current, request));
    *issued = IssuedCertificate{std::move(identity), authority.current.certificate().fingerprint};
    update.reason = reason.empty() ? "an annotation requested it" : std::move(reason);
    return OkStatus();
  };
  pki::CertificateRequest for_nodes =
      InternalRequest(cluster, resources::kNodeCommonName, pki::Usage::kClientAndServer, now_ms);
  for_nodes.hosts = NodeHosts(cluster.meta.name);
  DOHLE_RETURN_IF_ERROR(renew(std::move(for_nodes), &update.files.node));
  pki::CertificateRequest for_listeners = InternalRequest(cluster, "broker", pki::Usage::kServer, now_ms);
  for_listeners.hosts.assign(listener_hosts.begin(), listener_hosts.end());
  DOHLE_RETURN_IF_ERROR(renew(std::move(for_listeners), &update.files.listener));
  if (update.files.node && update.files.listener) return update;
  return absl::FailedPreconditionError(
      "cannot issue the certificates of the nodes, because the cluster CA has expired or has no key; repair "
      "the "
      "Secret that spec.certificates.clusterCa.secretName names");
}

}  // namespace dohle::reconcile
