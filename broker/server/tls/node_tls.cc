#include "broker/server/tls/node_tls.h"

#include <algorithm>
#include <utility>

#include "broker/server/config/listener_changes.h"
#include "broker/server/tls/optional_tls.h"
#include "broker/server/tls/tls_acceptor.h"
#include "lib/base/log.h"
#include "lib/base/text_list.h"
#include "lib/tls/tls_transport.h"

namespace dohle::server {
namespace {

// RecordWorkers may occupy half of the I/O threads. This share leaves some for the disks even then.
int HandshakeThreads(int io_threads) { return io_threads > 0 ? std::max(1, io_threads * 3 / 8) : 3; }

// Asking for a missing module would make the kernel search for it during every handshake.
bool KernelHasTls(env::FileSystem& file_system) {
  std::string names = file_system.ReadFileToString("/proc/sys/net/ipv4/tcp_available_ulp").value_or("");
  std::ranges::replace(names, '\n', ' ');
  return std::ranges::count(NonEmptyParts(names, ' '), "tls") > 0;
}

TlsUse AcceptingUse(const ListenerConfig& listener) {
  return {.listener = listener.name, .protocol = listener.protocol, .accepts = true};
}

Status CheckNewTlsListener(env::FileSystem& file_system, const ListenerConfig& listener,
                           const EffectiveValues& values) {
  DOHLE_ASSIGN_OR_RETURN(SslConfig config, ReadSslConfig(values, listener.name, listener.protocol));
  return MakeCredentials(ReadCredentialSource(file_system, std::move(config)), AcceptingUse(listener))
      .status();
}

}  // namespace

NodeTls::NodeTls(env::Env& env, const LiveConfig& config)
    : env_(env),
      live_config_(config),
      config_(config.startup_config().config),
      workers_(
          std::make_shared<FairWorkerPool>(env.blocking_pool, HandshakeThreads(config_.dohle_io_threads))) {
  const ListenersConfig& listeners = config_.listeners;
  for (const std::vector<ListenerConfig>* role : {&listeners.broker, &listeners.controller}) {
    for (const ListenerConfig& listener : *role) {
      if (kafka::UsesTls(listener.protocol)) uses_[listener.name] = AcceptingUse(listener);
    }
  }
  if (uses_.contains(listeners.inter_broker_listener))
    inter_broker_ = MakeTransport(listeners.inter_broker_listener);
  if (kafka::UsesTls(listeners.controller_protocol)) {
    // A node without the controller role has no such listener, but it connects with the listener's settings.
    const std::string& name = listeners.controller_listener_names.front();
    uses_.emplace(name, TlsUse{.listener = name, .protocol = listeners.controller_protocol});
    controller_ = MakeTransport(name);
  }
}

std::unique_ptr<env::Transport> NodeTls::MakeTransport(const std::string& listener) {
  uses_.at(listener).connects = true;
  if (ReadTlsMode(live_config_.startup_config().values, listener) == TlsMode::kAllow) return nullptr;
  return std::make_unique<tls::TlsTransport>(env_.transport, env_.blocking_pool, [this, listener] {
    return listeners_.Current()->at(listener)->Current()->context;
  });
}

Status NodeTls::OpenListener(TlsUse use, const EffectiveValues& values) {
  use.kernel_offload = values.Bool("dohle.ssl.kernel.offload") && KernelHasTls(env_.file_system);
  auto next = std::make_shared<ByName>(*listeners_.Current());
  DOHLE_ASSIGN_OR_RETURN((*next)[use.listener], ListenerTls::Open(env_, *registry_, use, values));
  listeners_.Set(std::move(next));
  return OkStatus();
}

env::Task<Status> NodeTls::Start(metrics::Registry& registry) {
  registry_ = &registry;
  if (uses_.empty()) co_return OkStatus();
  auto open = [this]() -> Status {
    for (const auto& [name, use] : uses_)
      DOHLE_RETURN_IF_ERROR(OpenListener(use, live_config_.startup_config().values));
    return OkStatus();
  };
  const Status opened = co_await env::RunBlocking<Status>(env_.blocking_pool, open);
  watching_ = opened.ok();
  if (watching_) env::Spawn(*env_.executors.front(), Watch(running_.Take()));
  co_return opened;
}

env::Task<Status> NodeTls::AddListener(ListenerConfig listener, EffectiveValues values) {
  if (!kafka::UsesTls(listener.protocol) || uses_.contains(listener.name)) co_return OkStatus();
  if (!std::exchange(watching_, true)) env::Spawn(*env_.executors.front(), Watch(running_.Take()));
  auto open = [&] { return OpenListener(AcceptingUse(listener), values); };
  co_return co_await env::RunBlocking<Status>(env_.blocking_pool, open);
}

void NodeTls::RemoveListener(const std::string& name) {
  auto next = std::make_shared<ByName>(*listeners_.Current());
  if (!uses_.contains(name) && next->erase(name) > 0) listeners_.Set(std::move(next));
}

bool NodeTls::IsRemoved(const std::string& name, const std::vector<ListenerConfig>& listeners) const {
  return !uses_.contains(name) && FindListener(listeners, name) == nullptr;
}

env::Task<void> NodeTls::Reload(ListenerTls::State broker_listeners) {
  const env::LaneGuard in_lane = co_await reload_lane_.Enter();
  auto reload = [this, broker_listeners] {
    const std::shared_ptr<const ByName> all = listeners_.Current();
    const std::shared_ptr<const LoadedConfig> now = live_config_.Current();
    for (const auto& [name, listener] : *all) {
      if (IsRemoved(name, now->config.listeners.broker)) continue;
      const bool for_controller = std::ranges::count(config_.listeners.controller_listener_names, name) > 0;
      listener->Reload(now->values, for_controller ? ListenerTls::State::kInUse : broker_listeners);
    }
    return true;
  };
  co_await env::RunBlocking<bool>(env_.blocking_pool, reload);
}

env::Task<void> NodeTls::Watch(env::RunningTasks::Hold /*hold*/) {
  for (;;) {
    const bool stopped = co_await stop_.SleepFor(kTlsReloadInterval);
    if (stopped) break;
    co_await Reload(ListenerTls::State::kInUse);
  }
}

env::Task<void> NodeTls::ApplyStoredSettings() {
  if (!uses_.empty()) co_await Reload(ListenerTls::State::kUnused);
}

env::Task<void> NodeTls::Stop() {
  stop_.Stop();
  co_await running_.WaitUntilIdle();
}

SecureStreamFactory NodeTls::AcceptorFor(const std::string& listener) const {
  const std::shared_ptr<const ByName> all = listeners_.Current();
  const auto found = all->find(listener);
  if (found == all->end()) return nullptr;
  const std::shared_ptr<const ListenerTls> secured = found->second;
  const TlsAcceptor acceptor(secured->use(), env_.executors, workers_);
  SecureStreamFactory secure = [secured, acceptor](std::unique_ptr<env::Connection> stream) {
    return acceptor.Accept(std::move(stream), secured->Current());
  };
  if (ReadTlsMode(live_config_.startup_config().values, listener) == TlsMode::kRequire) return secure;
  log::Warning(
      "tls",
      "Listener {} also accepts plaintext without a certificate. Set dohle.ssl.mode to require when all "
      "of its clients use TLS.",
      listener);
  return WithOptionalTls(std::move(secure));
}

env::Task<Status> NodeTls::CheckChange(EffectiveValues values, std::vector<ListenerConfig> listeners,
                                       std::vector<std::string> keys) const {
  const std::shared_ptr<const ByName> all = listeners_.Current();
  std::erase_if(listeners, [](const ListenerConfig& listener) { return !kafka::UsesTls(listener.protocol); });
  if (all->empty() && listeners.empty()) co_return OkStatus();
  Status status;
  const auto accepts = [&](const std::string& name, const Status& checked) {
    if (!checked.ok())
      status = MakeStatus(checked.code(), "Listener {} rejects the new TLS configuration: {}.", name,
                          Message(checked));
    return checked.ok();
  };
  const auto check = [&] {
    const std::shared_ptr<const LoadedConfig> now = live_config_.Current();
    for (const ListenerConfig& listener : listeners) {
      if (uses_.contains(listener.name) || HasListener(now->config.listeners.broker, listener)) continue;
      if (!accepts(listener.name, CheckNewTlsListener(env_.file_system, listener, values))) return;
    }
    for (const auto& [name, listener] : *all) {
      if (IsRemoved(name, listeners)) continue;
      const std::string prefix = SslPrefixOf(name) + "ssl.";
      const kafka::SecurityProtocol protocol = listener->use().protocol;
      if (std::ranges::none_of(keys, [&](const std::string& key) { return key.starts_with(prefix); }) &&
          ReadSslConfig(values, name, protocol) == ReadSslConfig(now->values, name, protocol)) {
        continue;
      }
      if (!accepts(name, listener->Check(values))) return;
    }
  };
  const absl::FunctionRef<void()> job(check);
  std::string queue = "configuration";
  co_await workers_->Run(std::move(queue), job);
  co_return status;
}

Status NodeTls::CheckListeners() const {
  const std::shared_ptr<const ByName> all = listeners_.Current();
  for (const auto& [name, listener] : *all)
    DOHLE_RETURN_IF_ERROR(CheckUsable(*listener->Current(), listener->use(), env_.clock.WallTimeMs()));
  return OkStatus();
}

std::string NodeTls::CertificatesPage() const {
  std::string page;
  const std::shared_ptr<const ByName> all = listeners_.Current();
  for (const auto& [name, listener] : *all) page += ListCertificates(*listener->Current(), listener->use());
  return page;
}

}  // namespace dohle::server
