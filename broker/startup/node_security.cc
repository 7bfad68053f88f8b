#include "broker/startup/node_security.h"

namespace dohle {
namespace {

env::Env WithTransport(const env::Env& env, env::Transport& transport) {
  return {env.clock,         env.random,    env.file_system,        transport,
          env.blocking_pool, env.executors, env.background_executor};
}

}  // namespace

env::Task<Status> NodeSecurity::Start(metrics::Registry& registry) {
  DOHLE_CO_RETURN_IF_ERROR(co_await tls_.Start(registry));
  // Loading reads a file at most, and the event loops have no connections yet.
  DOHLE_CO_RETURN_IF_ERROR(authentication_.Load(tls_.inter_broker_transport(), tls_.controller_transport()));
  inter_broker_env_.emplace(WithTransport(env_, authentication_.to_brokers()));
  controller_env_.emplace(WithTransport(env_, authentication_.to_controllers()));
  co_return co_await authentication_.Start();
}

env::Task<void> NodeSecurity::Stop() {
  co_await authentication_.Stop();
  co_await tls_.Stop();
}

}  // namespace dohle
