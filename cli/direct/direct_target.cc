#include "cli/direct/direct_target.h"

#include "broker/client_security/client_security.h"
#include "broker/server/config/properties.h"
#include "lib/base/error_cause.h"
#include "lib/base/text_list.h"
#include "lib/env/run_and_wait.h"
#include "lib/kafka/client/cluster_client.h"

namespace dohle::cli {
namespace {

constexpr char kBootstrapKey[] = "bootstrap.servers";

bool IsConnectionProperty(std::string_view key) {
  return key == kBootstrapKey || key == "security.protocol" || key.starts_with("ssl.") ||
         key.starts_with("sasl.") || key.starts_with("config.providers") ||
         key.starts_with("schema.registry.") || key.starts_with("basic.auth.");
}

// Java clients ignore the name of a listener before an address, as in PLAINTEXT://localhost:9092.
std::string WithoutListenerNames(std::string_view servers) {
  std::string addresses;
  for (const std::string_view server : NonEmptyParts(servers)) {
    const size_t end = server.find("://");
    addresses.append(end == server.npos ? server : server.substr(end + 3)).append(",");
  }
  return addresses;
}

class DirectTarget : public Target {
 public:
  DirectTarget(const Invocation& invocation, env::Env& env, Terminal& terminal, server::Environment variables)
      : invocation_(invocation), env_(env), terminal_(terminal), variables_(std::move(variables)) {}

  void Close() override {
    if (started_) env::RunAndWait(*env_.executors[0], security_.Stop());
  }

  server::ConfigMap ClientProperties() const override { return properties_; }

  std::string Describe() override {
    // The properties may come from a pipe, which can be read only once.
    (void)Open();
    const std::string profile = invocation_.Value("--profile", "none");
    return fmt::format("the cluster at {}{}", properties_[kBootstrapKey],
                       profile == "none" ? "" : " (profile " + profile + ')');
  }

  StatusOr<Access> Open() override {
    if (access_) return *access_;
    if (invocation_.Has("--as-user"))
      return absl::InvalidArgumentError("--as-user cannot be combined with --bootstrap-server.");
    DOHLE_ASSIGN_OR_RETURN(server::ConfigMap properties, cli::ClientProperties(invocation_, terminal_));
    properties_ = properties;
    DOHLE_ASSIGN_OR_RETURN(auto bootstrap, kafka::client::ParseBootstrapServers(
                                               WithoutListenerNames(properties[kBootstrapKey])));
    properties.erase(kBootstrapKey);
    if (!properties.empty()) {
      if (const Status loaded = security_.Load(std::move(properties), variables_); !loaded.ok())
        return InvalidArgumentError("The client's properties are invalid: {}", Message(loaded));
      started_ = true;
      DOHLE_RETURN_IF_ERROR(env::RunAndWait(*env_.executors[0], security_.Start()));
    }
    access_ = Access{std::move(bootstrap),
                     &env_.transport,
                     security_.tls(),
                     &security_.transport(),
                     security_.sasl_mechanism(),
                     invocation_.Has("--controllers")};
    return *access_;
  }

 private:
  const Invocation& invocation_;
  env::Env& env_;
  Terminal& terminal_;
  const server::Environment variables_;
  server::ConfigMap properties_;
  server::ClientSecurity security_{env_};
  std::optional<Access> access_;
  bool started_ = false;
};

}  // namespace

StatusOr<server::ConfigMap> ClientProperties(const Invocation& invocation, Terminal& terminal) {
  server::ConfigMap properties;
  const std::string file = invocation.Value("--command-config", terminal.Variable("DOHLE_COMMAND_CONFIG"));
  if (!file.empty()) {
    const StatusOr<std::string> text = terminal.ReadFile(file, server::kMaxPropertiesBytes);
    StatusOr<server::ConfigMap> parsed = text.ok() ? server::ParseProperties(*text) : text.status();
    if (!parsed.ok()) {
      return MakeStatus(StatusCode::kInvalidArgument, ErrorCause::kNamesAction,
                        "Cannot load the client's properties from {}: {}", file, Message(parsed.status()));
    }
    properties = *std::move(parsed);
  }
  DOHLE_ASSIGN_OR_RETURN(const auto overrides, invocation.Pairs("-X"));
  for (const auto& [key, value] : overrides) {
    // A file may be shared with an application, whereas a flag is evidently meant to have an effect.
    if (!IsConnectionProperty(key)) {
      return InvalidArgumentError(
          "The property {} would have no effect, because dohle only reads bootstrap.servers, "
          "security.protocol, ssl.*, sasl.*, schema.registry.* and basic.auth.*.",
          key);
    }
    properties[key] = value;
  }
  if (invocation.Has("--bootstrap-server"))
    properties[kBootstrapKey] = invocation.Value("--bootstrap-server");
  const std::string variable = terminal.Variable("DOHLE_BOOTSTRAP_SERVER");
  properties.emplace(kBootstrapKey, variable.empty() ? "localhost:9092" : variable);
  return properties;
}

std::unique_ptr<Target> MakeDirectTarget(const Invocation& invocation, env::Env& env, Terminal& terminal,
                                         server::Environment variables) {
  return std::make_unique<DirectTarget>(invocation, env, terminal, std::move(variables));
}

}  // namespace dohle::cli
