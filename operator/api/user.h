// The spec and the status of the User resource, as plain data. user_fields.cc describes each field for the CRD
// and the reference. The ACLs and the quotas have the same form as in Strimzi's KafkaUser.
//
// The functions are pure and may be called on any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "operator/api/condition.h"
#include "operator/api/field_error.h"
#include "operator/api/fields.h"
#include "operator/api/value_types.h"

namespace dohle::api {

// A Secret must have this label with the value "true" before a User may take its password from it. Otherwise
// the permission to create a User would reveal every Secret of the namespace.
inline constexpr std::string_view kUserPasswordLabel = "dohle.dev/user-password";

enum class UserAuthenticationType {
  kTls,          // The operator issues a certificate.
  kTlsExternal,  // The client brings a certificate that the listener trusts.
  kScram,        // The operator stores a SCRAM-SHA-512 credential.
  kOAuth,        // The client brings a token, or logs in on a custom listener.
};

struct PasswordSecret {
  std::string name;
  std::string key = "password";
};

struct UserAuthentication {
  UserAuthenticationType type = UserAuthenticationType::kTls;
  std::optional<std::string> username;  // In a valid spec, it is set only for kTlsExternal and kOAuth.
  std::optional<PasswordSecret> password_secret;  // In a valid spec, it is set only for kScram.
};

struct UserAcl {
  enum class Type { kAllow, kDeny };
  enum class ResourceType { kTopic, kGroup, kCluster, kTransactionalId };
  enum class PatternType { kLiteral, kPrefix };

  Type type = Type::kAllow;
  ResourceType resource_type = ResourceType::kTopic;
  std::optional<std::string> resource_name;  // In a valid spec, it is unset exactly for kCluster.
  PatternType pattern_type = PatternType::kLiteral;
  std::string host = "*";
  std::vector<std::string> operations;  // In a valid spec, each is one of UserAclOperationNames().
};

struct UserQuotaSpec {
  std::optional<std::string> producer_byte_rate;  // Both rates are Kubernetes quantities of bytes per second.
  std::optional<std::string> consumer_byte_rate;
  std::optional<int32_t> request_percentage;
  double controller_mutation_rate = 0;  // The value 0 means that the field is omitted.
};

struct UserSpec {
  std::string cluster;  // The name of a Cluster in the same namespace. Immutable.
  UserAuthentication authentication;
  std::vector<UserAcl> acls;
  UserQuotaSpec quotas;
  std::optional<std::string> secret_name;  // Defaults to metadata.name. Immutable.
  StringPairs secret_labels, secret_annotations;
};

struct UserStatus {
  int64_t observed_generation = 0;
  std::vector<Condition> conditions;
  std::string username;               // The name of the principal, without "User:".
  std::string secret;                 // Empty unless the operator has written a Secret.
  int64_t certificate_expiry_ms = 0;  // A Unix time, or 0 if the operator has issued no certificate.
  RawJson effective;                  // The protections in effect (protections.h).
};

// Returns the names of the operations in the order of their codes in the Kafka protocol, starting with "All".
std::span<const std::string_view> UserAclOperationNames();

// These functions describe the fields. See fields.h.
void Describe(FieldVisitor& visitor, UserSpec& spec);
void Describe(FieldVisitor& visitor, UserStatus& status);

// Appends the errors in `spec` to `errors`, as the functions in validate.h do.
void Validate(std::string_view name, const UserSpec& spec, std::vector<FieldError>& errors);

}  // namespace dohle::api
