// Parses and validates authorizer.class.name and the settings of Apache Kafka's StandardAuthorizer (KIP-801).
//
// The functions are pure and may be called on any thread.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "broker/server/config/config_issues.h"

namespace dohle::server {

inline constexpr std::string_view kStandardAuthorizer =
    "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

struct AuthorizerConfig {
  std::set<std::string> super_users;  // Principals such as "User:admin".
  bool allow_if_no_acl = false;       // The value of allow.everyone.if.no.acl.found.
  // The names of the listeners that serve super users before the ACLs are loaded, in upper case.
  std::set<std::string> early_start_listeners;
  std::string audit_level;  // One of "off", "info", "debug" and "trace".
};

// Returns whether `name` is a key of the StandardAuthorizer. These keys are not in the table of broker keys,
// because Apache Kafka's DescribeConfigs treats them as unknown and hides their values.
bool IsAuthorizerKey(std::string_view name);

// Returns the settings, or nullopt if no authorizer is configured. The values must have passed
// CheckAuthorizerConfig() without an error.
std::optional<AuthorizerConfig> ReadAuthorizerConfig(const LoadedConfig& config);

// Appends the mistakes and the dangerous choices in the settings to `checked`.
void CheckAuthorizerConfig(const EffectiveValues& values, CheckedConfig& checked);

}  // namespace dohle::server
