// Interprets the Secrets that a Cluster's certificates depend on. Parsing takes milliseconds, so the caller
// keeps the result until a Secret changes. The functions are pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "operator/reconcile/decide/certificates/authority.h"
#include "operator/reconcile/decide/certificates/node_files.h"

namespace dohle::reconcile {

// The public part of a Secret that a listener names.
struct NamedCertificate {
  pki::Certificate certificate;
  std::vector<pki::Certificate> authorities;  // The content of ca.crt, which may be missing.
};

// The parsed content of the Secrets. The message of each error in it is a clause with advice for the user. A
// Secret that does not exist yields kNotFound.
struct Inventory {
  // Tells where `authorities` come from.
  enum class Source {
    kNone,       // The Cluster has no authorities yet.
    kSecret,     // They are stored as they are.
    kMemory,     // The Secret is missing or damaged, but the operator had read it before.
    kNodeFiles,  // Only their certificates are left, in the nodes' trust stores.
  };
  Source source = Source::kNone;
  std::optional<Authorities> authorities;
  // An error if the Secret of the authorities must not be written, because it is damaged or has another
  // owner. In that case, `authorities` may be used only for the operator's own credentials.
  Status frozen;
  NodeFiles nodes;
  // The authorities in the Secrets that the spec names. An entry is unset if the spec names none.
  PerAuthority<std::optional<StatusOr<pki::Identity>>> provided;
  std::map<std::string, StatusOr<NamedCertificate>> listeners;  // The key is the name of the listener.
};

// Returns the settings of the authority at the position `which`.
const api::CertificateAuthority& SettingsOfAuthority(const api::ClusterSpec& spec, size_t which);

// Returns the names of the Secrets that TakeInventory() needs.
std::set<std::string> CertificateSecretNames(const ClusterResource& cluster);

// `before` is the previous result, with the changes that the operator has written since.
Inventory TakeInventory(const ClusterResource& cluster, const StoredSecrets& secrets, const Inventory& before,
                        int64_t now_ms);

// Returns the content of the Secret NAME-ca-bundle. `inventory.authorities` must be set. If a listener names
// a Secret that is unusable, the brokers keep their old certificate, so the bundle keeps that listener's old
// authorities from `secrets`.
SecretFiles BuildCaBundle(const ClusterResource& cluster, const Inventory& inventory,
                          const StoredSecrets& secrets);

}  // namespace dohle::reconcile
