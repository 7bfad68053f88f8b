// Carries the brokers' requests for tiered storage, backup, restore and losses to the active controller. They travel
// in a tagged field of an AlterPartition request without topics, whose first byte names the service.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "broker/server/config/broker_config.h"
#include "broker/server/node/controller_channel.h"

namespace dohle {

// The values are sent between nodes, so new ones must be appended.
enum class ArchiveService : char { kCatalog, kRounds, kRestore, kLosses };

// Dispatches the requests that this node receives.
class ArchiveServices {
 public:
  // Returns the response to a request. It must not be empty. The task runs on the first executor.
  using Handler = std::function<env::Task<std::string>(std::string)>;

  // `env` must outlive this object.
  explicit ArchiveServices(env::Env& env) : env_(env) {}

  // It must be called before the node serves requests.
  void Register(ArchiveService service, Handler handler) { handlers_[service] = std::move(handler); }
  // Returns the response to the content of the tagged field, or an empty string if this node lacks the
  // service. It may be called on any executor.
  env::Task<std::string> Serve(std::string field) const;

 private:
  env::Env& env_;
  std::map<ArchiveService, Handler> handlers_;
};

// Sends the requests of one service. Each link has its own connection, because responses arrive in order, and
// a request can wait for the store or for the next round. The methods must run on the first executor.
class ArchiveLink : public metadata::QuorumListener {
 public:
  // `local` serves the requests while this node is the active controller. The references must outlive this
  // object, which the owner must add to the listeners of the metadata log.
  ArchiveLink(ArchiveService service, const ArchiveServices& local, const server::BrokerConfig& config,
              env::Env& env);

  // Makes one attempt, which waits up to 15 seconds for another node. Returns kUnimplemented if the active
  // controller lacks the service.
  env::Task<StatusOr<std::string>> Send(std::string request);
  // Fails the current and all later requests to other nodes.
  void Stop() { channel_.Stop(); }

  env::Task<void> OnLeaderChange(metadata::QuorumLeader leader) override;

 private:
  const ArchiveService service_;
  const ArchiveServices& local_;
  const NodeId node_id_;
  bool is_local_ = false;
  server::ControllerChannel channel_;
};

}  // namespace dohle
