// The state of a Cluster's two certificate authorities, and its encoding in the Secret NAME-authorities.
//
// That Secret is the only record of how far the replacement of an authority has progressed. Each step of a
// replacement is one write to it, and the other Secrets are derived from it, so the operator can continue
// after a crash at any point. The functions are pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "operator/pki/certificate.h"
#include "operator/reconcile/decide/certificates/cluster_secrets.h"

namespace dohle::reconcile {

// The indexes of the cluster CA and the clients CA in a PerAuthority array.
inline constexpr size_t kClusterCa = 0, kClientsCa = 1;
template <typename T>
using PerAuthority = std::array<T, 2>;
// kAuthorityNames appear in the status and in the keys of the Secret. kAuthorityTitles appear in messages.
inline constexpr PerAuthority<std::string_view> kAuthorityNames = {"cluster-ca", "clients-ca"};
inline constexpr PerAuthority<std::string_view> kAuthorityTitles = {"cluster CA", "clients CA"};

struct Authority {
  // The authority that signs certificates. If the Secret was lost, the private key is empty, and the
  // authority must be replaced.
  pki::Identity current;
  // The successor, which must be trusted everywhere before it signs anything.
  std::optional<pki::Identity> next;
  // The predecessors, which stay trusted until their certificates are out of use. Their keys are empty.
  std::vector<pki::Identity> previous;
  // True if `current` or `next` is a copy of a Secret that the spec names.
  bool current_named = false, next_named = false;
  // The Unix time at which the latest step of a replacement had reached all nodes and Users, or 0. The grace
  // period in which clients must load the new certificates starts then.
  int64_t distributed_ms = 0;
  std::string request;  // The value of the annotation that last requested a replacement.

  bool has_key() const { return !current.key_pem.empty(); }
  bool replacing() const { return next.has_value() || !previous.empty(); }
  // Returns `current`, `next` and `previous` in this order. The pointers refer to this object.
  std::vector<const pki::Identity*> Trusted() const;
  // Returns the content of the nodes' trust store, which starts with `current`. If an authority is an
  // intermediate CA, its issuers are left out, because they have also signed certificates that the nodes must
  // not trust.
  std::vector<pki::Certificate> TrustStore() const;

  bool operator==(const Authority&) const = default;
};
using Authorities = PerAuthority<Authority>;

SecretFiles EncodeAuthorities(const Authorities& authorities);
// Returns kInvalidArgument with the name of the key if the content is damaged.
StatusOr<Authorities> DecodeAuthorities(const SecretFiles& files);

// Returns an authority without keys whose TrustStore() is `trust_store`, which must not be empty.
Authority AuthorityFromTrustStore(const std::vector<pki::Certificate>& trust_store);

// Appends the `certificates` that `list` does not contain yet.
void AddCertificates(std::span<const pki::Certificate> certificates, std::vector<pki::Certificate>* list);

}  // namespace dohle::reconcile
