#include "operator/reconcile/decide/certificates/inventory.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "operator/k8s/object.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {
namespace {

// The content of a Secret of type kubernetes.io/tls.
struct TlsSecret {
  pki::Identity identity;
  std::vector<pki::Certificate> authorities;
};

Status UnusableSecret(const std::string& name, std::string_view why) {
  return InvalidArgumentError("the Secret {} cannot be used: {}; correct it", name, why);
}

StatusOr<TlsSecret> ReadTlsSecret(const StoredSecrets& secrets, const std::string& name) {
  const auto found = secrets.find(name);
  if (found == secrets.end()) {
    return MakeStatus(StatusCode::kNotFound,
                      "the Secret {} does not exist; create it with the keys {} and {}", name,
                      resources::kTlsCertificateKey, resources::kTlsPrivateKey);
  }
  const SecretFiles& files = found->second.files;
  for (const std::string_view key : {resources::kTlsCertificateKey, resources::kTlsPrivateKey}) {
    if (FileOf(files, key).empty()) return UnusableSecret(name, fmt::format("it has no {}", key));
  }
  StatusOr<pki::Identity> identity = pki::ParseIdentity(FileOf(files, resources::kTlsCertificateKey),
                                                        FileOf(files, resources::kTlsPrivateKey));
  if (!identity.ok()) return UnusableSecret(name, Message(identity.status()));
  TlsSecret secret{*std::move(identity), {}};
  if (const std::string_view pem = FileOf(files, resources::kCaKey); !pem.empty()) {
    // The brokers do not read this key, so a damaged value must not keep them from starting.
    StatusOr<std::vector<pki::Certificate>> authorities = pki::ParseCertificates(pem);
    if (authorities.ok()) secret.authorities = *std::move(authorities);
  }
  return secret;
}

StatusOr<pki::Identity> ReadProvidedAuthority(const StoredSecrets& secrets, const std::string& name,
                                              int64_t now_ms) {
  DOHLE_ASSIGN_OR_RETURN(TlsSecret secret, ReadTlsSecret(secrets, name));
  const pki::Certificate& certificate = secret.identity.certificate();
  if (!certificate.ValidAt(now_ms)) {
    return UnusableSecret(name, fmt::format("its certificate is only valid from {} to {}",
                                            k8s::FormatTime(certificate.not_before_ms),
                                            k8s::FormatTime(certificate.not_after_ms)));
  }
  // Some clients accept only a chain that ends in a root.
  AddCertificates(secret.authorities, &secret.identity.chain);
  const Status usable = pki::CheckAuthority(secret.identity, now_ms);
  if (!usable.ok()) return UnusableSecret(name, Message(usable));
  return std::move(secret.identity);
}

// Returns true if a peer that trusts `parent` would accept the certificates that `child` signs.
bool ChainsTo(const pki::Identity& child, const pki::Identity& parent) {
  return child.key_pem == parent.key_pem ||
         std::ranges::any_of(child.chain, [&](const pki::Certificate& link) {
           return link == parent.certificate() || pki::IsIssuedBy(link, parent.certificate());
         });
}

// Rejects a provided authority if the cluster CA and the clients CA are the same, or if one has signed the
// other. The internal listeners would then accept the certificate of every User.
void RefuseRelatedAuthorities(const api::ClusterSpec& spec, Inventory* inventory) {
  for (const size_t which : {kClientsCa, kClusterCa}) {
    std::optional<StatusOr<pki::Identity>>& own = inventory->provided[which];
    if (!own || !own->ok()) continue;
    const size_t other = which == kClusterCa ? kClientsCa : kClusterCa;
    std::vector<const pki::Identity*> others;
    if (inventory->authorities) others = (*inventory->authorities)[other].Trusted();
    if (const auto& provided = inventory->provided[other]; provided && provided->ok())
      others.push_back(&**provided);
    const bool related = std::ranges::any_of(
        others, [&](const pki::Identity* it) { return ChainsTo(**own, *it) || ChainsTo(*it, **own); });
    if (!related) continue;
    own.emplace(
        UnusableSecret(*SettingsOfAuthority(spec, which).secret_name,
                       "the cluster CA and the clients CA must differ, and neither may sign the other"));
  }
}

// Returns true if the `authorities` that this process remembers include the ones that sign according to the
// nodes' trust stores. They may be outdated if another operator was the leader in the meantime.
bool NodesKnow(const Authorities& authorities, const NodeFiles& nodes) {
  for (const size_t which : {kClusterCa, kClientsCa}) {
    const std::vector<pki::Certificate>& store = nodes.trust_stores[which];
    if (!store.empty() && std::ranges::count(authorities[which].TrustStore(), store.front()) == 0)
      return false;
  }
  return true;
}

void FindAuthorities(const ClusterResource& cluster, const StoredSecrets& secrets, const Inventory& before,
                     Inventory* inventory) {
  const std::string name = resources::AuthoritiesSecretName(cluster.meta.name.name);
  Status damage;
  if (const auto found = secrets.find(name); found != secrets.end() && !found->second.BelongsTo(cluster)) {
    inventory->frozen = ForeignSecretError(name);
  } else if (found != secrets.end()) {
    StatusOr<Authorities> stored = DecodeAuthorities(found->second.files);
    damage = stored.status();
    if (stored.ok()) {
      inventory->source = Inventory::Source::kSecret;
      inventory->authorities = *std::move(stored);
      return;
    }
  }
  const bool remembered =
      before.source == Inventory::Source::kSecret || before.source == Inventory::Source::kMemory;
  if (remembered && NodesKnow(*before.authorities, inventory->nodes)) {
    inventory->source = Inventory::Source::kMemory;
    inventory->authorities = before.authorities;
    return;
  }
  // A damaged Secret may still hold a key that a person can save, so it is not overwritten.
  if (!damage.ok()) {
    inventory->frozen = InvalidArgumentError(
        "the Secret {} is damaged ({}); restore it from a backup, or delete it to "
        "replace both authorities",
        name, Message(damage));
  }
  const PerAuthority<std::vector<pki::Certificate>>& stores = inventory->nodes.trust_stores;
  if (stores[kClusterCa].empty() || stores[kClientsCa].empty()) return;
  inventory->source = Inventory::Source::kNodeFiles;
  inventory->authorities =
      Authorities{AuthorityFromTrustStore(stores[kClusterCa]), AuthorityFromTrustStore(stores[kClientsCa])};
}

// Returns the content of one of the operator's Secrets, which is empty if it is missing or foreign.
SecretFiles OwnFiles(const ClusterResource& cluster, const StoredSecrets& secrets, const std::string& name) {
  const auto found = secrets.find(name);
  return found != secrets.end() && found->second.BelongsTo(cluster) ? found->second.files : SecretFiles();
}

}  // namespace

const api::CertificateAuthority& SettingsOfAuthority(const api::ClusterSpec& spec, size_t which) {
  return which == kClusterCa ? spec.certificates.cluster_ca : spec.certificates.clients_ca;
}

std::set<std::string> CertificateSecretNames(const ClusterResource& cluster) {
  const std::string& name = cluster.meta.name.name;
  std::set<std::string> names = {resources::AuthoritiesSecretName(name), resources::NodeSecretName(name),
                                 resources::CaBundleSecretName(name)};
  for (const size_t which : {kClusterCa, kClientsCa}) {
    if (const auto& secret = SettingsOfAuthority(cluster.spec, which).secret_name) names.insert(*secret);
  }
  for (const api::Listener& listener : cluster.spec.listeners) {
    if (listener.tls && listener.tls->secret_name) names.insert(*listener.tls->secret_name);
  }
  return names;
}

Inventory TakeInventory(const ClusterResource& cluster, const StoredSecrets& secrets, const Inventory& before,
                        int64_t now_ms) {
  Inventory inventory;
  inventory.nodes =
      DecodeNodeFiles(OwnFiles(cluster, secrets, resources::NodeSecretName(cluster.meta.name.name)));
  FindAuthorities(cluster, secrets, before, &inventory);
  for (const size_t which : {kClusterCa, kClientsCa}) {
    if (const auto& name = SettingsOfAuthority(cluster.spec, which).secret_name)
      inventory.provided[which].emplace(ReadProvidedAuthority(secrets, *name, now_ms));
  }
  RefuseRelatedAuthorities(cluster.spec, &inventory);
  for (const api::Listener& listener : cluster.spec.listeners) {
    if (!listener.tls || !listener.tls->secret_name) continue;
    const StatusOr<TlsSecret> secret = ReadTlsSecret(secrets, *listener.tls->secret_name);
    if (secret.ok()) {
      inventory.listeners.emplace(listener.name,
                                  NamedCertificate{secret->identity.certificate(), secret->authorities});
    } else {
      inventory.listeners.emplace(listener.name, secret.status());
    }
  }
  return inventory;
}

SecretFiles BuildCaBundle(const ClusterResource& cluster, const Inventory& inventory,
                          const StoredSecrets& secrets) {
  DOHLE_CHECK(inventory.authorities.has_value());
  std::vector<pki::Certificate> certificates;
  for (const pki::Identity* authority : (*inventory.authorities)[kClusterCa].Trusted())
    AddCertificates(authority->chain, &certificates);
  // The order stays the same when the new authority starts to sign, so that clients see no change then.
  std::ranges::sort(certificates, {}, &pki::Certificate::fingerprint);
  std::string all = pki::ToPem(certificates);
  SecretFiles bundle;
  bundle.emplace(resources::kClusterTrustStore, all);
  const SecretFiles stored =
      OwnFiles(cluster, secrets, resources::CaBundleSecretName(cluster.meta.name.name));
  for (const auto& [listener, named] : inventory.listeners) {
    const std::string key = fmt::format("listener-{}.crt", listener);
    const std::string pem = named.ok() ? pki::ToPem(named->authorities) : std::string(FileOf(stored, key));
    if (pem.empty()) continue;
    if (all.find(pem) == std::string::npos) all += pem;
    bundle.emplace(key, pem);
  }
  bundle.emplace(resources::kCaKey, std::move(all));
  return bundle;
}

}  // namespace dohle::reconcile
