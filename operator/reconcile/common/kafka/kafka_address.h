// The address of a Kafka cluster, together with the credentials with which the operator connects to it. These
// are plain values. They contain secrets, so only KafkaAddress::bootstrap may appear in a log or a status.
#pragma once

#include <memory>
#include <string>

namespace dohle::reconcile {

// The four combinations of `tls` and `sasl_mechanism` are Kafka's security protocols PLAINTEXT, SSL,
// SASL_PLAINTEXT and SASL_SSL.
struct ClientSecurity {
  // If true, connections use TLS, and each broker's certificate must name the host that the client dials.
  bool tls = false;
  // The PEM text of the trusted certificates. If it is empty, the operating system's authorities are trusted.
  std::string trusted_certificates;
  // The PEM texts of the client's certificate, followed by its issuers, and of its unencrypted private key.
  // Both are empty if the client presents no certificate.
  std::string certificate;
  std::string private_key;
  // "PLAIN", "SCRAM-SHA-256" or "SCRAM-SHA-512". If it is empty, the client does not use SASL.
  std::string sasl_mechanism;
  std::string user_name;
  std::string password;
  // If false, a broker's certificate need not name the host. That is safe only if the trusted authorities sign
  // server certificates for nothing but the brokers of this one cluster.
  bool verify_host_name = true;

  bool operator==(const ClientSecurity&) const = default;
};

struct KafkaAddress {
  std::string bootstrap;                           // It has the form "host:port,host:port".
  std::shared_ptr<const ClientSecurity> security;  // Null for plaintext without authentication.
  // If `bootstrap` is the IP address of a Pod, this is the uid of the Pod's Cluster. Kubernetes may later
  // give the same address to a Pod of another Cluster. The uid keeps the two Clusters from sharing a cached
  // client, which would still remember the brokers of the first one.
  std::string cluster_uid = {};
  // Identifies the cluster as "namespace/name". The memory for its responses counts against the limit of that
  // namespace (see k8s/namespace_shares.h).
  std::string owner = {};

  // Compares the credentials by value, so reading an unchanged Secret again yields an equal address.
  bool operator==(const KafkaAddress& other) const {
    if (bootstrap != other.bootstrap || cluster_uid != other.cluster_uid || owner != other.owner)
      return false;
    return security == other.security || (security && other.security && *security == *other.security);
  }
};

}  // namespace dohle::reconcile
