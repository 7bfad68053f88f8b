// Listeners owns a node's Kafka protocol sockets of one role. Controller listeners serve the other quorum
// members and the brokers. Broker listeners serve clients and other brokers. Each role has its own APIs.
//
// As a metadata publisher, the object of the broker role follows the dynamic value of `listeners`. It opens
// an added listener and closes a removed one at once. As in Apache Kafka, a new address takes effect at the
// next start, and the node advertises only what it has opened before its registration. A dynamic listener
// that cannot be opened is logged, and is tried again when the settings of the broker change.
//
// The class is not thread-safe. It must be used on the first executor.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/metadata/publisher.h"
#include "broker/server/api/api_table.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/network/kafka_server.h"
#include "broker/startup/node_security.h"
#include "lib/env/env.h"
#include "lib/env/running_tasks.h"

namespace dohle {

class Listeners : public metadata::MetadataPublisher {
 public:
  // All reference arguments must outlive this object. `host_name` replaces an empty host. The connection
  // limits and the broker listeners follow dynamic changes of `config`, and all other settings keep their
  // startup values.
  Listeners(server::ListenerRole role, env::Env& env, const server::LiveConfig& config,
            std::string host_name);

  // Binds the sockets of the static configuration, except those that a dynamic setting moves or removes.
  // Clients that connect have to wait until Serve() is called. Does nothing if the node has no listeners of
  // this role. The arguments must outlive this object. If `users` is set, the listeners on which clients
  // authenticate apply the user registry in that metadata.
  Status Bind(const server::ServerMetrics& metrics, NodeSecurity& security, server::ClientQuotas& quotas,
              const metadata::MetadataCache* users = nullptr);
  // Binds the remaining broker listeners of the current configuration. Call it directly after Bind() has
  // succeeded.
  env::Task<void> BindDynamic();
  // Starts serving the APIs of this role, or does nothing if no socket is bound. Must be called at most once.
  // `apis` is only read during the call. `request_metrics` must outlive this object.
  void Serve(const server::ApiTable& apis, server::RequestMetricsTable& request_metrics);
  // Closes the sockets and all connections.
  env::Task<void> Stop();

  // Returns the advertised endpoints for the node's registration. Port 0 is replaced by the port that was
  // bound, so it stays 0 until Bind() has succeeded.
  std::vector<metadata::ListenerEndpoint> AdvertisedEndpoints() const;
  // Returns the server, or null if no socket is bound.
  const server::KafkaServer* kafka_server() const { return server_.get(); }

  std::string_view name() const override { return "listeners"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

 private:
  bool for_controller() const { return role_ == server::ListenerRole::kController; }
  server::ListenerOptions OptionsOf(const server::ListenerConfig& listener) const;
  // Appends the current configuration to `pending_` if it needs to be applied. Returns whether Follow() must
  // start.
  bool QueueCurrentConfig();
  // Applies the configurations in `pending_` until it is empty.
  env::Task<void> Follow(env::RunningTasks::Hold hold);
  // Returns whether the listener has been opened, and logs the reason otherwise.
  env::Task<bool> Open(server::ListenerConfig listener);

  const server::ListenerRole role_;
  env::Env& env_;
  const server::LiveConfig& live_config_;
  const server::LoadedConfig& config_;
  const std::string host_name_;
  std::unique_ptr<const server::Dispatcher> dispatcher_;
  NodeSecurity* security_ = nullptr;
  const metadata::MetadataCache* users_ = nullptr;
  // Every listener that the server has an index for, in that order. The connection limits read it on any
  // thread.
  metadata::Published<std::vector<server::ListenerConfig>> indexed_;
  std::unique_ptr<server::KafkaServer> server_;
  std::vector<server::ListenerConfig> open_;  // The listeners that are bound, with the addresses in use.
  // The last configuration that QueueCurrentConfig() has seen.
  std::shared_ptr<const server::LoadedConfig> seen_;
  // No configuration is skipped, because removing a listener and adding it again is the way to move it.
  std::deque<std::shared_ptr<const server::LoadedConfig>> pending_;
  bool follows_ = false;  // It is true from BindDynamic() until Stop().
  env::RunningTasks running_;
};

}  // namespace dohle
