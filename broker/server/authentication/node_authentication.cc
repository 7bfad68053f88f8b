#include "broker/server/authentication/node_authentication.h"

#include <algorithm>
#include <utility>

#include "broker/metadata/format.h"
#include "broker/server/authentication/mechanism_factory.h"
#include "lib/base/text_list.h"

namespace dohle::server {

NodeAuthentication::NodeAuthentication(env::Env& env, const LoadedConfig& config)
    : env_(env), config_(config), accounts_(env, config.config.delegation_token_secret_key) {}

StatusOr<sasl::JaasFile> NodeAuthentication::ReadJaasFile() const {
  const std::string& path = config_.config.dohle_sasl_jaas_file;
  if (path.empty()) return sasl::JaasFile();
  const StatusOr<std::string> text = env_.file_system.ReadFileToString(path);
  StatusOr<sasl::JaasFile> file = text.ok() ? sasl::ParseJaasFile(*text) : text.status();
  if (file.ok()) return file;
  return InvalidArgumentError("Failed to read the JAAS file {}: {}.", path, Message(file.status()));
}

Status NodeAuthentication::AddListener(const std::string& name, const sasl::JaasFile& file) {
  DOHLE_ASSIGN_OR_RETURN(const SaslListenerConfig config, ReadSaslListener(config_.values, file, name));
  SaslListener& listener = listeners_[name];
  if (config.max_receive_bytes > 0)
    listener.max_request_bytes = std::min<size_t>(listener.max_request_bytes, config.max_receive_bytes);
  listener.failure_delay = absl::Milliseconds(config.failed_authentication_delay_ms);
  const std::string& refused = config_.config.dohle_sasl_refused_users;
  for (const std::string_view user : NonEmptyParts(refused, ';'))
    listener.refused_users.emplace(Trimmed(user));
  for (const SaslMechanismConfig& mechanism : config.mechanisms) {
    SaslListener::EnabledMechanism enabled;
    DOHLE_ASSIGN_OR_RETURN(enabled.server, MakeServerMechanism(mechanism, {env_, config_.values, accounts_,
                                                                           kerberos_acceptor_}));
    if (mechanism.max_reauth_ms > 0)
      enabled.max_session_lifetime = absl::Milliseconds(mechanism.max_reauth_ms);
    listener.mechanisms.push_back(std::move(enabled));
  }
  return OkStatus();
}

StatusOr<env::Transport*> NodeAuthentication::AddLogin(const SaslMechanismConfig& login,
                                                       std::string_view mechanism_key,
                                                       env::Transport& inner) {
  const auto listener = listeners_.find(login.listener);
  const auto is_chosen = [&](const auto& enabled) { return enabled.server->name() == login.mechanism; };
  if (listener != listeners_.end() && std::ranges::none_of(listener->second.mechanisms, is_chosen)) {
    return InvalidArgumentError(
        "{} is {}, so sasl.enabled.mechanisms must include that mechanism for listener {}.", mechanism_key,
        login.mechanism, login.listener);
  }
  NodeLogin added;
  DOHLE_ASSIGN_OR_RETURN(added.mechanism,
                         MakeClientMechanism(login, {env_, config_.values, accounts_, kerberos_acceptor_}));
  added.transport = std::make_unique<sasl::SaslTransport>(inner, *added.mechanism,
                                                          fmt::format("{}", config_.config.node_id.value()));
  return logins_.emplace_back(std::move(added)).transport.get();
}

Status NodeAuthentication::Load(env::Transport& to_brokers, env::Transport& to_controllers) {
  to_brokers_ = &to_brokers;
  to_controllers_ = &to_controllers;
  const ListenersConfig& listeners = config_.config.listeners;
  std::vector<std::string> names;
  for (const auto* group : {&listeners.broker, &listeners.controller}) {
    for (const ListenerConfig& listener : *group) {
      if (UsesSasl(listener.protocol)) names.push_back(listener.name);
    }
  }
  const bool logs_in_to_controllers = UsesSasl(listeners.controller_protocol);
  if (names.empty() && !logs_in_to_controllers) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const sasl::JaasFile file, ReadJaasFile());
  for (const std::string& name : names) DOHLE_RETURN_IF_ERROR(AddListener(name, file));
  if (config_.config.broker_role && listeners_.contains(listeners.inter_broker_listener)) {
    constexpr std::string_view kKey = "sasl.mechanism.inter.broker.protocol";
    DOHLE_ASSIGN_OR_RETURN(const SaslMechanismConfig login,
                           ReadSaslLogin(config_.values, file, listeners.inter_broker_listener, kKey));
    DOHLE_ASSIGN_OR_RETURN(to_brokers_, AddLogin(login, kKey, to_brokers));
  }
  if (logs_in_to_controllers) {
    constexpr std::string_view kKey = "sasl.mechanism.controller.protocol";
    DOHLE_ASSIGN_OR_RETURN(
        const SaslMechanismConfig login,
        ReadSaslLogin(config_.values, file, listeners.controller_listener_names.front(), kKey));
    DOHLE_ASSIGN_OR_RETURN(to_controllers_, AddLogin(login, kKey, to_controllers));
    controller_scram_login_ = ScramLoginOf(login);
  }
  return OkStatus();
}

std::vector<sasl::Mechanism*> NodeAuthentication::AllMechanisms() const {
  std::vector<sasl::Mechanism*> mechanisms;
  for (const auto& [name, listener] : listeners_) {
    for (const auto& enabled : listener.mechanisms) mechanisms.push_back(enabled.server.get());
  }
  for (const NodeLogin& login : logins_) mechanisms.push_back(login.mechanism.get());
  return mechanisms;
}

env::Task<Status> NodeAuthentication::Start() {
  const std::vector<sasl::Mechanism*> mechanisms = AllMechanisms();
  for (sasl::Mechanism* mechanism : mechanisms) {
    DOHLE_CO_RETURN_IF_ERROR(co_await mechanism->Start(*env_.executors.front()));
  }
  co_return OkStatus();
}

env::Task<void> NodeAuthentication::Stop() {
  const std::vector<sasl::Mechanism*> mechanisms = AllMechanisms();
  for (sasl::Mechanism* mechanism : mechanisms) co_await mechanism->Stop();
}

void NodeAuthentication::RememberUsersOnDisk(const metadata::MetadataImage& image) {
  if (!listeners_.empty() && config_.config.controller_role) accounts_.RememberUsersOnDisk(image);
}

Status NodeAuthentication::AttachMetadata(const metadata::MetadataLog& log, std::string_view cluster_id) {
  if (listeners_.empty()) return OkStatus();
  // Only controller listeners serve connections before the metadata has been loaded.
  if (!config_.config.controller_role) {
    accounts_.Attach(log.cache(), cluster_id, {}, std::nullopt);
    return OkStatus();
  }
  DOHLE_ASSIGN_OR_RETURN(const std::vector<std::string> records,
                         metadata::ReadBootstrapRecords(env_.file_system, config_.config.metadata_log_dir));
  accounts_.Attach(log.cache(), cluster_id, records, controller_scram_login_);
  return OkStatus();
}

env::Task<void> NodeAuthentication::FollowMetadata(metadata::MetadataLog& log) {
  if (listeners_.empty()) co_return;
  const Status caught_up = co_await log.WaitUntilCaughtUp();
  if (caught_up.ok()) accounts_.OnCaughtUp();
}

ListenerAuthentication* NodeAuthentication::FindListener(std::string_view name) {
  const auto found = listeners_.find(name);
  return found == listeners_.end() ? nullptr : &found->second;
}

}  // namespace dohle::server
