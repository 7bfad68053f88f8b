// Connects a node to the source of the link, and reads the link's records in the metadata. Everything here is
// thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/link/response_budget.h"
#include "broker/metadata/image.h"
#include "lib/env/env.h"
#include "lib/kafka/client/cluster_client.h"
#include "lib/kafka/settings/settings.h"
#include "lib/link/messages.h"

namespace dohle::link {

inline constexpr std::string_view kLinkNotConfigured =
    "Mirrors exist, but a node has no link. Configure the link on all nodes, or make the mirrors writable "
    "with "
    "`dohle link failover`.";

// Returns nothing unless `topic` is a mirror. A record that cannot be read yields a stopped mirror. Each call parses it.
std::optional<Mirror> MirrorOf(const metadata::MetadataImage& image, std::string_view topic);

// Opens connections with the TLS and SASL settings of dohle.link.client.config, and never with the node's own
// credentials. It reads those files on demand, and again after a failure or a minute, so that rotated Secrets take
// effect. Unusable settings only make the connections fail. The responses of all connections share budget().
class SourceAccess final : public env::Transport {
 public:
  // The transport of `env` must be plain TCP. `env` must outlive this object, and this object its clients.
  SourceAccess(env::Env& env, const kafka::BrokerSettings& settings);

  // Returns whether this node has dohle.link.bootstrap.servers.
  bool configured() const { return !bootstrap_servers_.empty(); }
  const std::string& bootstrap_servers() const { return bootstrap_servers_; }

  // Returns a client for `executor`, which is never null, and which survives all failures and rotations. Without usable
  // settings, its calls fail. The options get a client id and a limit for decoding, unless they have them.
  std::unique_ptr<kafka::client::ClusterClient> NewClient(env::Executor& executor,
                                                          kafka::client::ClusterClientOptions options = {});
  // Returns `options` with the same additions, for a NodeClient that uses this object as its transport.
  kafka::client::ConnectionOptions WithLimits(kafka::client::ConnectionOptions options) const;
  // A caller that keeps a response or its content while it waits must charge that memory here.
  ResponseBudget& budget() const { return *budget_; }

  // Explains the failure of a request to the source, with the remedy. `topic` is the topic that the request was
  // about, if any. The result names it unless the error concerns the whole link.
  Problem ProblemOf(const Status& error, std::string_view topic = {}) const;

  // Ends the background tasks of the login. Call it on the first executor, after all clients have been closed.
  env::Task<void> Stop();

  StatusOr<std::unique_ptr<env::Listener>> Listen(const env::Endpoint&, std::span<env::Executor* const>,
                                                  env::AcceptHandler) override {
    return absl::UnimplementedError("the link accepts no connections");
  }
  env::Task<StatusOr<std::unique_ptr<env::Connection>>> Connect(env::Executor& executor,
                                                                env::Endpoint endpoint,
                                                                absl::Duration timeout) override;

 private:
  struct Credentials;

  const std::string bootstrap_servers_;
  const StatusOr<std::vector<env::Endpoint>> endpoints_;
  const std::shared_ptr<Credentials> credentials_;  // An abandoned attempt to connect keeps them alive.
  const std::shared_ptr<ResponseBudget> budget_;
};

}  // namespace dohle::link
