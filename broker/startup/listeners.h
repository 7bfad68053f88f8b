// Listeners owns the Kafka protocol sockets of a node. Controller listeners serve the other quorum members
// and the brokers. Broker listeners serve clients and other brokers. Each kind has its own set of APIs.
//
// The class is not thread-safe. It must be used on the first executor.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "broker/metadata/image.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/dynamic_config/live_config.h"
#include "broker/server/network/dispatcher.h"
#include "broker/server/network/kafka_server.h"
#include "lib/base/status.h"
#include "lib/env/env.h"

namespace dohle {

class Listeners {
 public:
  // All reference arguments must outlive this object. `host_name` replaces an empty host. The connection
  // limits follow dynamic changes of `config`, and all other settings keep their startup values.
  Listeners(env::Env& env, const server::LiveConfig& config, const server::ServerMetrics& metrics,
            server::RequestMetricsTable& requests, std::string host_name);
  ~Listeners();

  // Bind the sockets. Clients that connect have to wait until the matching Serve method is called. The
  // methods do nothing if the node has no listeners of that kind.
  Status BindControllers();
  Status BindBrokers();
  void ServeControllers(server::Services& services);
  void ServeBrokers(server::Services& services);
  env::Task<void> StopControllers();
  env::Task<void> StopBrokers();

  // Return the advertised endpoints for the node's registration. Port 0 is replaced by the port that was
  // bound.
  std::vector<metadata::ListenerEndpoint> ControllerEndpoints() const;
  std::vector<metadata::ListenerEndpoint> BrokerEndpoints() const;
  // Returns the bound listeners, such as "PLAINTEXT://localhost:9092".
  std::vector<std::string> Urls() const;
  std::vector<const server::KafkaServer*> servers() const;

 private:
  Status Bind(const std::vector<server::ListenerConfig>& listeners, server::ListenerRole role,
              std::unique_ptr<server::KafkaServer>* server);
  std::vector<metadata::ListenerEndpoint> Advertised(const std::vector<server::ListenerConfig>& listeners,
                                                     const server::KafkaServer* server) const;

  env::Env& env_;
  const server::LiveConfig& live_config_;
  const server::LoadedConfig& config_;
  const server::ServerMetrics& metrics_;
  const std::string host_name_;
  const server::Dispatcher controller_apis_;
  const server::Dispatcher broker_apis_;
  std::unique_ptr<server::KafkaServer> controllers_;
  std::unique_ptr<server::KafkaServer> brokers_;
};

}  // namespace dohle
