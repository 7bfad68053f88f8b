// Sends a broker's private requests to the active controller (see lib/kafka/private_request.h).
#pragma once

#include <string>

#include "broker/server/config/broker_config.h"
#include "broker/server/handlers/private_services.h"
#include "broker/server/node/controller_channel.h"

namespace dohle {

// Sends the requests of one kind. Each link has its own connection, because responses arrive in order, and
// a request can wait for the store or for the next round. The methods must run on the first executor.
class PrivateLink : public metadata::QuorumListener {
 public:
  // `local` serves the requests while this node is the active controller. The references must outlive this
  // object, which the owner must add to the listeners of the metadata log.
  PrivateLink(kafka::PrivateApi api, const server::PrivateServices& local, const server::BrokerConfig& config,
              env::Env& env);

  // Makes one attempt, which waits up to 15 seconds for another node. Returns kUnimplemented if the active
  // controller does not serve the request.
  env::Task<StatusOr<std::string>> Send(std::string request);
  // Fails the current and all later requests to other nodes.
  void Stop() { channel_.Stop(); }

  env::Task<void> OnLeaderChange(metadata::QuorumLeader leader) override;

 private:
  const kafka::PrivateApi api_;
  const server::PrivateServices& local_;
  const NodeId node_id_;
  bool is_local_ = false;
  server::ControllerChannel channel_;
};

}  // namespace dohle
