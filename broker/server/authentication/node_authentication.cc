#include "broker/server/authentication/node_authentication.h"

#include <algorithm>
#include <utility>

#include "broker/metadata/format.h"
#include "broker/server/authentication/mechanism_factory.h"
#include "broker/server/config/config_providers.h"
#include "lib/base/log.h"
#include "lib/base/text_list.h"
#include "lib/env/blocking_pool.h"
#include "lib/sasl/sasl_transport.h"

namespace dohle::server {
namespace {

env::Task<Status> StartMechanisms(std::vector<sasl::Mechanism*> mechanisms, env::Executor& executor) {
  for (sasl::Mechanism* mechanism : mechanisms) {
    DOHLE_CO_RETURN_IF_ERROR(co_await mechanism->Start(executor));
  }
  co_return OkStatus();
}

// A placeholder that is left in a dynamic JAAS entry would become a predictable password.
Status CheckResolved(const EffectiveValues& values, const EffectiveValues& static_values) {
  for (const auto& [name, value] : values.set()) {
    const std::string* fixed = static_values.Set(name);
    if (IsSaslKey(name) && (fixed == nullptr || *fixed != value) && !FindPlaceholders(value).empty())
      return InvalidArgumentError("{} has a placeholder that is not resolved. It must be the whole value.",
                                  name);
  }
  return OkStatus();
}

}  // namespace

// Logs in with the mechanism that is current when a connection is opened.
class NodeAuthentication::LoginTransport final : public env::Transport {
 public:
  using Login = Configured<sasl::ClientMechanism> Mechanisms::*;

  LoginTransport(const NodeAuthentication& node, Login login, env::Transport& inner)
      : node_(node), login_(login), inner_(inner) {}

  StatusOr<std::unique_ptr<env::Listener>> Listen(const env::Endpoint& endpoint,
                                                  std::span<env::Executor* const> executors,
                                                  env::AcceptHandler handler) override {
    return inner_.Listen(endpoint, executors, std::move(handler));
  }
  env::Task<StatusOr<std::unique_ptr<env::Connection>>> Connect(env::Executor& executor,
                                                                env::Endpoint endpoint,
                                                                absl::Duration timeout) override {
    sasl::SaslTransport transport(inner_, ((*node_.mechanisms_.Current()).*login_).mechanism,
                                  std::to_string(node_.config_.config.node_id.value()));
    co_return co_await transport.Connect(executor, std::move(endpoint), timeout);
  }

 private:
  const NodeAuthentication& node_;
  const Login login_;
  env::Transport& inner_;
};

std::vector<sasl::Mechanism*> NodeAuthentication::Mechanisms::Without(const Mechanisms& other) const {
  // The servers start first, so that a wrong keytab is reported before a login contacts the KDC.
  std::vector<sasl::Mechanism*> own;
  for (const auto& server : servers) own.push_back(server.mechanism.get());
  own.push_back(broker_login.mechanism.get());
  own.push_back(controller_login.mechanism.get());
  for (const auto& server : other.servers) std::erase(own, server.mechanism.get());
  std::erase(own, other.broker_login.mechanism.get());
  std::erase(own, other.controller_login.mechanism.get());
  std::erase(own, nullptr);
  return own;
}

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

Status NodeAuthentication::PrepareFirstListener() {
  if (!UsesSasl(config_.config.listeners.controller_protocol)) {
    DOHLE_ASSIGN_OR_RETURN(jaas_file_, ReadJaasFile());
  }
  accounts_.Attach(*std::exchange(unattached_cache_, nullptr), cluster_id_, {}, std::nullopt);
  accounts_.OnCaughtUp();
  return OkStatus();
}

Status NodeAuthentication::AddListener(const EffectiveValues& values, const std::string& name) {
  if (listeners_.contains(name)) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(const SaslListenerConfig config, ReadSaslListener(values, jaas_file_, name));
  SaslListener& listener = listeners_[name];
  if (config.max_receive_bytes > 0)
    listener.max_request_bytes = std::min<size_t>(listener.max_request_bytes, config.max_receive_bytes);
  listener.failure_delay = absl::Milliseconds(config.failed_authentication_delay_ms);
  const std::string& refused = config_.config.dohle_sasl_refused_users;
  for (const std::string_view user : NonEmptyParts(refused, ';'))
    listener.refused_users.emplace(Trimmed(user));
  return OkStatus();
}

Status NodeAuthentication::MakeLogin(const EffectiveValues& values, std::string_view listener,
                                     std::string_view mechanism_key, const Mechanisms& mechanisms,
                                     Configured<sasl::ClientMechanism>& login) {
  DOHLE_ASSIGN_OR_RETURN(const SaslMechanismConfig config,
                         ReadSaslLogin(values, jaas_file_, listener, mechanism_key));
  const auto is_chosen = [&](const auto& server) {
    return server.config.listener == listener && server.config.mechanism == config.mechanism;
  };
  if (listeners_.contains(listener) && std::ranges::none_of(mechanisms.servers, is_chosen)) {
    return InvalidArgumentError(
        "{} is {}, so sasl.enabled.mechanisms must include that mechanism for listener {}.", mechanism_key,
        config.mechanism, listener);
  }
  if (login.config == config) return OkStatus();
  login.config = config;
  DOHLE_ASSIGN_OR_RETURN(login.mechanism,
                         MakeClientMechanism(config, {env_, values, accounts_, kerberos_acceptor_}));
  return OkStatus();
}

StatusOr<NodeAuthentication::Mechanisms> NodeAuthentication::MakeMechanisms(
    const EffectiveValues& values, const std::vector<std::string>& added) {
  const ListenersConfig& listeners = config_.config.listeners;
  const std::shared_ptr<const Mechanisms> current = mechanisms_.Current();
  Mechanisms next{{}, current->broker_login, current->controller_login};
  std::vector<std::string> names = static_names_;
  names.insert(names.end(), added.begin(), added.end());
  for (const std::string& name : names) {
    const bool of_controller = std::ranges::count(listeners.controller_listener_names, name) > 0;
    DOHLE_ASSIGN_OR_RETURN(const SaslListenerConfig settings,
                           ReadSaslListener(of_controller ? config_.values : values, jaas_file_, name));
    for (const SaslMechanismConfig& config : settings.mechanisms) {
      const auto same =
          std::ranges::find(current->servers, config, &Configured<sasl::ServerMechanism>::config);
      std::shared_ptr<sasl::ServerMechanism> server =
          same == current->servers.end() ? nullptr : same->mechanism;
      if (server == nullptr) {
        DOHLE_ASSIGN_OR_RETURN(server,
                               MakeServerMechanism(config, {env_, values, accounts_, kerberos_acceptor_}));
      }
      next.servers.push_back({config, std::move(server)});
    }
  }
  if (config_.config.broker_role && listeners_.contains(listeners.inter_broker_listener)) {
    DOHLE_RETURN_IF_ERROR(MakeLogin(values, listeners.inter_broker_listener,
                                    "sasl.mechanism.inter.broker.protocol", next, next.broker_login));
  }
  if (UsesSasl(listeners.controller_protocol)) {
    DOHLE_RETURN_IF_ERROR(MakeLogin(config_.values, listeners.controller_listener_names.front(),
                                    "sasl.mechanism.controller.protocol", next, next.controller_login));
  }
  return next;
}

void NodeAuthentication::Use(Mechanisms mechanisms) {
  for (auto& [name, listener] : listeners_) {
    auto enabled = std::make_shared<std::vector<SaslListener::EnabledMechanism>>();
    for (const auto& [config, server] : mechanisms.servers) {
      if (config.listener != name) continue;
      enabled->push_back({server, config.max_reauth_ms > 0 ? absl::Milliseconds(config.max_reauth_ms)
                                                           : absl::InfiniteDuration()});
    }
    DOHLE_CHECK(!enabled->empty() || std::ranges::count(static_names_, name) == 0);
    listener.mechanisms.Set(std::move(enabled));
  }
  mechanisms_.Set(std::make_shared<const Mechanisms>(std::move(mechanisms)));
}

Status NodeAuthentication::Load(env::Transport& to_brokers, env::Transport& to_controllers) {
  to_brokers_ = &to_brokers;
  to_controllers_ = &to_controllers;
  const ListenersConfig& listeners = config_.config.listeners;
  for (const auto* group : {&listeners.broker, &listeners.controller}) {
    for (const ListenerConfig& listener : *group) {
      if (UsesSasl(listener.protocol)) static_names_.push_back(listener.name);
    }
  }
  if (static_names_.empty() && !UsesSasl(listeners.controller_protocol)) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(jaas_file_, ReadJaasFile());
  for (const std::string& name : static_names_) DOHLE_RETURN_IF_ERROR(AddListener(config_.values, name));
  DOHLE_ASSIGN_OR_RETURN(Mechanisms mechanisms, MakeMechanisms(config_.values, {}));
  const auto with_login = [&](LoginTransport::Login login, env::Transport& inner) -> env::Transport* {
    if ((mechanisms.*login).mechanism == nullptr) return &inner;
    return transports_.emplace_back(std::make_unique<LoginTransport>(*this, login, inner)).get();
  };
  to_brokers_ = with_login(&Mechanisms::broker_login, to_brokers);
  to_controllers_ = with_login(&Mechanisms::controller_login, to_controllers);
  controller_scram_login_ = ScramLoginOf(mechanisms.controller_login.config);
  Use(std::move(mechanisms));
  return OkStatus();
}

env::Task<Status> NodeAuthentication::Start() {
  return StartMechanisms(mechanisms_.Current()->Without({}), *env_.executors.front());
}

env::Task<Status> NodeAuthentication::Reload(EffectiveValues values, std::vector<std::string> added,
                                             bool validate_only) {
  const env::LaneGuard in_lane = co_await lane_.Enter();
  if (stopped_ || (listeners_.empty() && added.empty())) co_return OkStatus();
  DOHLE_CO_RETURN_IF_ERROR(CheckResolved(values, config_.values));
  if (unattached_cache_ != nullptr) {
    auto prepare = [this] { return PrepareFirstListener(); };
    const Status prepared = co_await env::RunBlocking<Status>(env_.blocking_pool, prepare);
    if (!prepared.ok()) co_return prepared;
  }
  DOHLE_CO_ASSIGN_OR_RETURN(const Mechanisms next, MakeMechanisms(values, added));
  for (const std::string& name : added) {
    if (!validate_only) DOHLE_CO_RETURN_IF_ERROR(AddListener(values, name));
  }
  const std::shared_ptr<const Mechanisms> previous = mechanisms_.Current();
  const std::vector<sasl::Mechanism*> created = next.Without(*previous), removed = previous->Without(next);
  const Status started = co_await StartMechanisms(created, *env_.executors.front());
  const bool replaces = started.ok() && !validate_only;
  if (replaces) Use(next);
  if (replaces && !(created.empty() && removed.empty()))
    log::Info("sasl", "Later logins use the changed SASL settings.");
  const std::vector<sasl::Mechanism*>& unused = replaces ? removed : created;
  for (sasl::Mechanism* mechanism : unused) co_await mechanism->Stop();
  co_return started;
}

env::Task<void> NodeAuthentication::Stop() {
  const env::LaneGuard in_lane = co_await lane_.Enter();
  stopped_ = true;
  const std::vector<sasl::Mechanism*> mechanisms = mechanisms_.Current()->Without({});
  for (sasl::Mechanism* mechanism : mechanisms) co_await mechanism->Stop();
}

void NodeAuthentication::RememberUsersOnDisk(const metadata::MetadataImage& image) {
  if (!listeners_.empty() && config_.config.controller_role) accounts_.RememberUsersOnDisk(image);
}

Status NodeAuthentication::AttachMetadata(const metadata::MetadataLog& log, std::string_view cluster_id) {
  // Attaching would initialize OpenSSL, which a node without security does not need.
  if (listeners_.empty()) {
    unattached_cache_ = &log.cache();
    cluster_id_ = cluster_id;
    return OkStatus();
  }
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
