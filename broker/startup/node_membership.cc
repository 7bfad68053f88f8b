#include "broker/startup/node_membership.h"

#include <utility>

#include "lib/base/log.h"
#include "lib/env/stop_signal.h"

namespace dohle {
namespace {

constexpr absl::Duration kFirstWaitLogDelay = absl::Seconds(2);
constexpr absl::Duration kWaitLogInterval = absl::Seconds(10);

// Periodically logs that the node is waiting for `what`, until `done` is signalled.
env::Task<void> LogWhileWaiting(std::shared_ptr<env::StopSignal> done, std::string_view what) {
  bool over = co_await done->SleepFor(kFirstWaitLogDelay);
  while (!over) {
    log::Info("broker", "Waiting for {}.", what);
    over = co_await done->SleepFor(kWaitLogInterval);
  }
}

}  // namespace

void NodeMembership::StartPings(env::Env& controller_env, env::Executor& executor) {
  if (!config_.pings_enabled) return;
  const std::vector<std::string>& names = config_.listeners.controller_listener_names;
  server::PingSenderOptions options{config_.node_id, cluster_id_, names.empty() ? "" : names.front(),
                                    &executor};
  options.on_own_ping = [this](const server::Ping& ping) { parts_.control.pings.OnOwnPing(ping); };
  ping_sender_ = std::make_unique<server::PingSender>(std::move(options), parts_.control.broker_epoch,
                                                      parts_.metadata_log, controller_env);
  ping_sender_->Start();
}

env::Task<Status> NodeMembership::WaitForMetadata() {
  const auto done = std::make_shared<env::StopSignal>();
  env::Spawn(*env_.executors.front(), LogWhileWaiting(done, "the leader of the metadata quorum"));
  Status caught_up = co_await parts_.metadata_log.WaitUntilCaughtUp();
  done->Stop();
  if (caught_up.ok() && parts_.metadata_log.leader()->is_local)
    co_return parts_.control.lifecycle.activated();
  co_return caught_up;
}

env::Task<Status> NodeMembership::Register(std::vector<metadata::ListenerEndpoint> endpoints,
                                           const Uuid& incarnation_id) {
  server::RegistrationOptions options;
  options.node_id = config_.node_id;
  options.cluster_id = cluster_id_;
  options.rack = config_.rack;
  options.max_format_level = config_.max_format_level;
  options.object_storage = !config_.dohle_object_storage_url.empty();
  options.restore_source = !config_.dohle_restore_url.empty();
  options.endpoints = std::move(endpoints);
  options.previous_broker_epoch = parts_.logs.previous_broker_epoch();
  options.incarnation_id = incarnation_id;
  for (const auto& directory : parts_.logs.directories()) {
    options.log_dirs.push_back(directory->properties().directory_id);
  }
  options.cordoned_log_dirs = [this] {
    const std::shared_ptr<const server::LoadedConfig> now = parts_.live_config.Current();
    std::vector<DirectoryId> cordoned;
    for (const auto& directory : parts_.logs.directories()) {
      if (server::IsCordoned(now->config, directory->path()))
        cordoned.push_back(directory->properties().directory_id);
    }
    return cordoned;
  };
  options.heartbeat_interval = absl::Milliseconds(config_.broker_heartbeat_interval_ms);
  options.registration_timeout = absl::Milliseconds(config_.initial_broker_registration_timeout_ms);
  options.controlled_shutdown = config_.controlled_shutdown_enable;
  options.on_registered = [this] {
    if (ping_sender_ != nullptr) ping_sender_->PingNow();
    env::Spawn(*env_.executors.front(), parts_.data.fetchers().WakeAll());
  };
  options.replicas = &parts_.data.replicas();
  options.losses = &parts_.data.losses();
  options.progress = &parts_.progress;
  registration_ = std::make_unique<server::Registration>(std::move(options), parts_.control.broker_epoch,
                                                         parts_.control.channel, parts_.metadata_log, env_);
  Status registered = co_await registration_->Register();
  if (registered.ok()) registration_->StartHeartbeats();
  co_return registered;
}

bool NodeMembership::HasOtherBrokers() const {
  const metadata::ImagePtr image = parts_.metadata_log.cache().Current();
  for (const auto& [id, broker] : image->cluster.brokers) {
    if (id != config_.node_id && broker.active()) return true;
  }
  return false;
}

env::Task<void> NodeMembership::StopPings() {
  if (ping_sender_ != nullptr) co_await ping_sender_->Stop();
}

}  // namespace dohle
