// Listeners owns a node's Kafka protocol sockets of one role. Controller listeners serve the other quorum
// members and the brokers. Broker listeners serve clients and other brokers. Each role has its own APIs.
//
// The class is not thread-safe. It must be used on the first executor.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/server/api/api_table.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/network/kafka_server.h"
#include "broker/startup/node_security.h"
#include "lib/env/env.h"

namespace dohle {

class Listeners {
 public:
  // All reference arguments must outlive this object. `host_name` replaces an empty host. The connection
  // limits follow dynamic changes of `config`, and all other settings keep their startup values.
  Listeners(server::ListenerRole role, env::Env& env, const server::LiveConfig& config,
            std::string host_name);

  // Binds the sockets. Clients that connect have to wait until Serve() is called. Does nothing if the node
  // has no listeners of this role. The arguments must outlive this object. If `users` is set, the listeners on
  // which clients authenticate apply the user registry in that metadata.
  Status Bind(const server::ServerMetrics& metrics, NodeSecurity& security, server::ClientQuotas& quotas,
              const metadata::MetadataCache* users = nullptr);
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

 private:
  bool for_controller() const { return role_ == server::ListenerRole::kController; }

  const server::ListenerRole role_;
  env::Env& env_;
  const server::LiveConfig& live_config_;
  const server::LoadedConfig& config_;
  const std::string host_name_;
  std::unique_ptr<const server::Dispatcher> dispatcher_;
  std::unique_ptr<server::KafkaServer> server_;
};

}  // namespace dohle
