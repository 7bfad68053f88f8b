// Implements the checks that security_fields.h declares.
#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "absl/strings/ascii.h"
#include "lib/base/java_text.h"
#include "lib/kafka/settings/config_def.h"
#include "operator/api/config_keys.h"
#include "operator/api/config_value.h"
#include "operator/api/regular_expression.h"
#include "operator/api/security_fields.h"
#include "operator/api/string_formats.h"

namespace dohle::api {
namespace {

constexpr size_t kMaxSecurityNameBytes = 253;

bool HasProperty(const StringPairs& config, std::string_view key) {
  return std::ranges::any_of(config, [&](const auto& property) { return property.first == key; });
}

// The properties of a listener become arguments of the container, which every reader of Pods can see.
bool RevealsSecret(std::string_view key, std::string_view value) {
  static const RegularExpression kJaasSecret =
      RegularExpression::Constant(R"((?i)(password|secret|\buser_[^\s=]*)\s*=\s*("?\$[^{]|"[^$]|[^\s"$]))");
  if (key.ends_with("sasl.jaas.config")) return kJaasSecret.MatchesPartOf(value);
  const bool secret = IsSecretConfigKey(key) || key == "ssl.keystore.key" || key.ends_with("client.secret") ||
                      key.ends_with("passphrase");
  return secret && !value.starts_with("${");
}

void CheckCustomListener(const std::string& path, const std::string& name, const CustomAuthentication& custom,
                         std::vector<FieldError>& errors) {
  if (custom.sasl && !HasProperty(custom.config, "sasl.enabled.mechanisms"))
    AddError(errors, path + ".config", "must set sasl.enabled.mechanisms, because sasl is true");
  for (const auto& [key, value] : custom.config) {
    const std::string at = fmt::format("{}.config[\"{}\"]", path, key);
    if (!IsKnownBrokerKey(fmt::format("listener.name.{}.{}", name, key), {&name, 1})) {
      AddError(errors, at, "is not a property of a listener. Write it without the prefix listener.name.NAME");
    } else if (RevealsSecret(key, value)) {
      AddError(errors, at,
               "must not contain a secret. List a Secret in secretNames, and refer to it with "
               "${{dir:/etc/dohle-secrets/NAME:KEY}}");
    }
  }
  for (size_t i = 0; i < custom.secret_names.size(); ++i) {
    const std::string& secret = custom.secret_names[i];
    if (secret.size() <= kMaxSecurityNameBytes && kSecretReferenceFormat.matches(secret)) continue;
    AddError(errors, fmt::format("{}.secretNames[{}]", path, i), "{}", kSecretReferenceFormat.message);
  }
}

// Returns the value that the mechanism OAUTHBEARER of a listener finds for `key`, or an empty string. `own` holds the
// properties of the listener's authentication, and `shared` is spec.config.
std::string_view OAuthProperty(const std::string& listener, const StringPairs& own, const StringPairs& shared,
                               const std::string& key) {
  const std::string prefix = fmt::format("listener.name.{}.", listener), of_mechanism = "oauthbearer." + key;
  const std::pair<const StringPairs*, std::string> places[] = {{&own, of_mechanism},
                                                               {&shared, prefix + of_mechanism},
                                                               {&own, key},
                                                               {&shared, prefix + key},
                                                               {&shared, key}};
  for (const auto& [config, name] : places) {
    for (const auto& property : *config) {
      if (property.first == name) return JavaTrim(property.second);
    }
  }
  return {};
}

// A broker does not start unless it can verify both claims of a token, so a restart would leave it down.
void CheckTokenClaims(const std::string& path, const Listener& listener, const StringPairs& shared,
                      std::vector<FieldError>& errors) {
  const ListenerAuthentication& authentication = *listener.authentication;
  StringPairs own;
  if (authentication.oauth) {
    own = {{"sasl.enabled.mechanisms", "OAUTHBEARER"},
           {"sasl.oauthbearer.expected.issuer", authentication.oauth->issuer},
           {"sasl.oauthbearer.expected.audience", authentication.oauth->audience}};
  } else if (authentication.custom && authentication.custom->sasl) {
    own = authentication.custom->config;
  }
  const auto value = [&](const std::string& key) { return OAuthProperty(listener.name, own, shared, key); };
  if (own.empty() || !kafka::ListContains(value("sasl.enabled.mechanisms"), "OAUTHBEARER") ||
      value("sasl.server.callback.handler.class").ends_with("UnsecuredValidatorCallbackHandler"))
    return;
  for (const char* claim : {"issuer", "audience"}) {
    const std::string expected = fmt::format("sasl.oauthbearer.expected.{}", claim);
    const std::string waiver = fmt::format("sasl.oauthbearer.allow.unverified.{}", claim);
    if (!value(expected).empty() || absl::AsciiStrToLower(std::string(value(waiver))) == "true") continue;
    if (authentication.oauth) {
      AddError(errors, fmt::format("{}.oauth.{}", path, claim), "must not be blank");
    } else {
      AddError(
          errors, path + ".custom.config",
          "must set {}, because a broker does not start without it. To accept tokens of every {}, set {} "
          "to true",
          expected, claim, waiver);
    }
  }
}

void CheckListenerAuthentication(const std::string& path, const Listener& listener,
                                 std::vector<FieldError>& errors) {
  const ListenerAuthentication& authentication = *listener.authentication;
  const auto check_settings = [&](AuthenticationType type, bool present) {
    if (present == (authentication.type == type)) return;
    AddError(errors, fmt::format("{}.{}", path, absl::AsciiStrToLower(std::string(Name(type)))), "{}",
             present ? fmt::format("applies only to the type {}. Remove it", Name(type))
                     : fmt::format("is required for the type {}", Name(type)));
  };
  check_settings(AuthenticationType::kOAuth, authentication.oauth.has_value());
  check_settings(AuthenticationType::kCustom, authentication.custom.has_value());
  if (authentication.type == AuthenticationType::kTls && !listener.tls)
    AddError(errors, path + ".type",
             "is TLS, which needs an encrypted listener. Add `tls: {{}}` to the listener");
  if (!authentication.custom) return;
  if (!authentication.custom->sasl && !listener.tls) {
    AddError(errors, path + ".custom",
             "cannot authenticate clients without SASL or TLS. Set sasl to true, or add `tls: {{}}`");
  }
  CheckCustomListener(path + ".custom", listener.name, *authentication.custom, errors);
}

void CheckSuperUsers(const ClusterSpec& spec, std::vector<FieldError>& errors) {
  const std::vector<std::string>& users = spec.authorization->super_users;
  for (size_t i = 0; i < users.size(); ++i) {
    const std::string path = fmt::format("spec.authorization.superUsers[{}]", i);
    const bool unusable =
        std::ranges::any_of(users[i], [](char c) { return c == ';' || absl::ascii_iscntrl(c); });
    if (users[i].empty() || users[i].size() > kMaxSecurityNameBytes || unusable) {
      AddError(errors, path, "must be a user name of 1 to {} characters without a semicolon",
               kMaxSecurityNameBytes);
    } else if (users[i].starts_with("User:")) {
      AddError(errors, path, "must be a user name without the prefix User:");
    }
  }
  if (HasProperty(spec.config, "super.users"))
    AddError(errors, "spec.config[\"super.users\"]",
             "must not be set. Use spec.authorization.superUsers instead");
}

// The operator does not override these properties. The mode would open the internal ports to plaintext while the
// status reports Required, and a node does not start if it has both an inline store and the operator's file.
void CheckInternalTlsProperties(const StringPairs& config, std::vector<FieldError>& errors) {
  for (const auto& property : config) {
    const std::string key = absl::AsciiStrToLower(property.first);
    const bool reaches_nodes = !key.starts_with("listener.name.") ||
                               key.starts_with("listener.name.controller.") ||
                               key.starts_with("listener.name.inter_broker.");
    if (!reaches_nodes) continue;
    const std::string path = fmt::format("spec.config[\"{}\"]", property.first);
    if (key.ends_with("dohle.ssl.mode")) {
      AddError(errors, path, "must not be set. Use spec.internalTls instead");
    } else if (key.ends_with("ssl.keystore.key") || key.ends_with("ssl.keystore.certificate.chain") ||
               key.ends_with("ssl.truststore.certificates")) {
      AddError(errors, path,
               "must not be set, because the operator provides the certificates of the nodes. Use "
               "spec.certificates, or the tls and authentication of a listener");
    }
  }
}

}  // namespace

const Listener* FirstPlaintextListener(const ClusterSpec& spec) {
  const auto found = std::ranges::find_if(spec.listeners, [](const Listener& listener) {
    return listener.type == ListenerType::kInternal && IsPlaintext(listener);
  });
  return found == spec.listeners.end() ? nullptr : &*found;
}

void CheckSecurity(const ClusterSpec& spec, std::vector<FieldError>& errors) {
  if (spec.internal_tls) {
    for (const FieldError& error :
         *spec.internal_tls ? CheckWithInternalTls(spec) : CheckWithoutInternalTls(spec))
      AddError(errors, error.path, "{}", error.message);
  }
  for (size_t i = 0; i < spec.listeners.size(); ++i) {
    if (!spec.listeners[i].authentication) continue;
    const std::string path = fmt::format("spec.listeners[{}].authentication", i);
    CheckListenerAuthentication(path, spec.listeners[i], errors);
    CheckTokenClaims(path, spec.listeners[i], spec.config, errors);
  }
  if (spec.authorization) CheckSuperUsers(spec, errors);
}

std::vector<FieldError> CheckWithInternalTls(const ClusterSpec& spec) {
  std::vector<FieldError> errors;
  for (size_t i = 0; i < spec.listeners.size(); ++i) {
    if (spec.listeners[i].port != kReplicationPort) continue;
    AddError(errors, fmt::format("spec.listeners[{}].port", i),
             "must not be {}, which internal TLS uses. Choose another port", kReplicationPort);
  }
  CheckInternalTlsProperties(spec.config, errors);
  CheckPodTemplate("spec.podTemplate", spec.pod_template, {{"inter-broker", kReplicationPort}}, errors);
  return errors;
}

std::vector<FieldError> CheckWithoutInternalTls(const ClusterSpec& spec) {
  std::vector<FieldError> errors;
  if (spec.authorization) {
    AddError(
        errors, "spec.authorization",
        "requires internal TLS, because the nodes must prove who they are. Set spec.internalTls to true");
  }
  // The absence of any internal listener is a separate error.
  const bool any_internal = std::ranges::count(spec.listeners, ListenerType::kInternal, &Listener::type) > 0;
  if (any_internal && FirstPlaintextListener(spec) == nullptr) {
    AddError(errors, "spec.listeners",
             "must include a listener of type Internal without tls and authentication, because the "
             "brokers connect through it. To secure all listeners, set spec.internalTls to true");
  }
  return errors;
}

}  // namespace dohle::api
