// The security settings of a Cluster and their status, as plain data. security_fields.cc describes the fields.
// The functions are pure and may be called on any thread.
//
// Every Secret that these structs name is in the Cluster's namespace.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/api/value_types.h"

namespace dohle::api {

// The port of the listener through which the brokers and the operator connect to brokers with mutual TLS.
inline constexpr int32_t kReplicationPort = 9091;

struct ListenerTls {
  // A Secret of type kubernetes.io/tls with the listener's certificate and key. If it is unset, the brokers
  // present a certificate from the cluster CA.
  std::optional<std::string> secret_name;
  std::vector<std::string> alternative_names;  // Further hosts for the certificate from the cluster CA.
  bool operator==(const ListenerTls&) const = default;
};

enum class AuthenticationType {
  kTls,     // Clients present a certificate from the clients CA.
  kScram,   // Clients log in with SCRAM-SHA-512.
  kOAuth,   // Clients log in with OAUTHBEARER (KIP-768).
  kCustom,  // The user supplies the listener's properties.
};

struct OAuthAuthentication {
  std::string issuer;                   // The value that a token's claim `iss` must have.
  std::string audience;                 // A comma-separated list, of which the claim `aud` must contain one.
  std::string jwks_url;                 // The location of the identity provider's public keys.
  std::string user_name_claim = "sub";  // The claim that holds the name of the user.
  // A Secret whose key ca.crt holds the authorities of `jwks_url`. If it is unset, the authorities in the
  // broker's image are trusted.
  std::optional<std::string> ca_secret_name;
  bool operator==(const OAuthAuthentication&) const = default;
};

struct CustomAuthentication {
  bool sasl = false;   // If true, the listener's protocol is SASL_PLAINTEXT or SASL_SSL.
  StringPairs config;  // Kafka's properties for the listener, without the prefix listener.name.NAME.
  // The Secrets that the values in `config` may refer to. The brokers mount them.
  std::vector<std::string> secret_names;
  bool operator==(const CustomAuthentication&) const = default;
};

struct ListenerAuthentication {
  AuthenticationType type = AuthenticationType::kTls;
  std::optional<OAuthAuthentication> oauth;    // In a valid spec, it is set exactly for the type kOAuth.
  std::optional<CustomAuthentication> custom;  // In a valid spec, it is set exactly for the type kCustom.
  bool operator==(const ListenerAuthentication&) const = default;
};

// Enables the authorizer, so that clients may do only what ACLs allow.
struct Authorization {
  // The user names that may do everything, without the prefix "User:". The nodes and the operator are always
  // super users.
  std::vector<std::string> super_users;
  bool operator==(const Authorization&) const = default;
};

// The stages through which a running Cluster passes when it enables internal TLS. It passes through them in
// reverse to disable it. Nodes in adjacent stages can talk to each other, so each step is one rolling restart.
enum class InternalTlsStage {
  kDisabled,   // Nodes accept only plaintext. They have no listener on kReplicationPort.
  kAllowed,    // Nodes accept TLS and plaintext, and they connect in plaintext.
  kPreferred,  // Nodes accept TLS and plaintext, and they connect with TLS.
  kRequired,   // Nodes accept only mutual TLS on the controller port and on kReplicationPort.
};

struct CertificateAuthority {
  // A Secret with the certificate and the key of an authority that the user manages. If it is unset, the
  // operator creates and replaces the authority.
  std::optional<std::string> secret_name;
  int32_t validity_seconds = 5 * 365 * 86'400;  // Applies only to an authority that the operator creates.
  bool operator==(const CertificateAuthority&) const = default;
};

struct Certificates {
  // The lifetime of the certificates of the nodes, the operator and Users.
  int32_t validity_seconds = 90 * 86'400;
  // The operator renews a certificate or replaces an authority when this part of its lifetime has passed.
  int32_t renew_at_percent = 67;
  // The time that clients get to load a new authority or certificate while an authority is being replaced.
  int32_t client_grace_seconds = 14 * 86'400;
  CertificateAuthority cluster_ca;  // It signs the certificates of the nodes and the operator.
  CertificateAuthority clients_ca;  // It signs the certificates of Users.
  bool operator==(const Certificates&) const = default;
};

struct NetworkPolicy {
  bool enabled = true;  // If false, the operator maintains no NetworkPolicy for the Cluster.
  // A list of networking.k8s.io/v1 NetworkPolicyPeer that may read the metrics. If unset, all peers may.
  RawJson metrics_peers;
  bool operator==(const NetworkPolicy&) const = default;
};

// The status of one authority, or of one certificate or group of certificates. Times are Unix times in
// milliseconds, and 0 means unknown.
struct CertificateStatus {
  std::string name;          // Identifies the entry, such as "cluster-ca".
  std::string secret_name;   // The Secret that holds the certificate.
  std::string phase;         // One CamelCase word that names the state or the step of a replacement.
  int64_t not_after_ms = 0;  // The time at which the certificate, or the first of the group, expires.
  int64_t renewal_ms = 0;    // The time at which the operator renews it. It is 0 if the user does that.
};

}  // namespace dohle::api
