// The fields `tls` and `authentication`, with which a Topic and a Cluster's link reach another Kafka cluster.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>

namespace dohle::api {

// Encrypts the connections to bootstrapServers.
struct TopicTls {
  // A Secret whose key ca.crt holds the trusted authorities. If it is unset, those of the system are trusted.
  std::optional<std::string> ca_secret_name;
  bool operator==(const TopicTls&) const = default;
};

enum class TopicAuthenticationType { kTls, kPlain, kScramSha256, kScramSha512 };
inline constexpr std::array<std::string_view, 4> kTopicAuthenticationTypes = {"TLS", "Plain", "SCRAMSHA256",
                                                                              "SCRAMSHA512"};

// The credentials for bootstrapServers.
struct TopicAuthentication {
  TopicAuthenticationType type = TopicAuthenticationType::kTls;
  std::string secret_name;  // A Secret in the namespace of the resource.

  // PLAIN needs TLS, because the author of a resource must not be able to expose the password on the network.
  bool NeedsTls() const {
    return type == TopicAuthenticationType::kTls || type == TopicAuthenticationType::kPlain;
  }
  // Returns the value of sasl.mechanism. The type must not be kTls.
  const char* SaslMechanism() const {
    return type == TopicAuthenticationType::kPlain         ? "PLAIN"
           : type == TopicAuthenticationType::kScramSha256 ? "SCRAM-SHA-256"
                                                           : "SCRAM-SHA-512";
  }
  bool operator==(const TopicAuthentication&) const = default;
};

}  // namespace dohle::api
