// NodeAuthentication owns the SASL state of a node: the mechanisms of its listeners, and the logins with which
// it connects to other brokers and to the controllers. A node without SASL has none of these.
//
// The node calls Load(), Start(), RememberUsersOnDisk(), AttachMetadata(), FollowMetadata() and Stop() in this
// order, one at a time. The listeners and the transports may be used on any thread.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/metadata/metadata_log.h"
#include "broker/server/authentication/sasl_listener.h"
#include "broker/server/authentication/stored_accounts.h"
#include "broker/server/config/broker_config.h"
#include "broker/server/config/sasl_config.h"
#include "lib/env/env.h"
#include "lib/kerberos/gssapi_server.h"
#include "lib/sasl/sasl_transport.h"

namespace dohle::server {

class NodeAuthentication {
 public:
  // The arguments must outlive this object.
  NodeAuthentication(env::Env& env, const LoadedConfig& config);

  // Reads the JAAS file, and creates the mechanisms. The two transports reach the inter-broker listeners and
  // the controller listeners of other nodes, and must outlive this object. Returns kInvalidArgument with a
  // message for the administrator if a setting is invalid. This function blocks.
  Status Load(env::Transport& to_brokers, env::Transport& to_controllers);
  // Start and stop the background tasks of the mechanisms. Both must run on the first executor. Stop() may
  // also be called if an earlier step has failed or has not been reached.
  env::Task<Status> Start();
  env::Task<void> Stop();

  // Lets a controller accept the SCRAM users in `image` until a quorum has formed. `image` is the metadata on
  // this node's disk.
  void RememberUsersOnDisk(const metadata::MetadataImage& image);
  // Provides the SCRAM users and the tokens. Must be called before a listener serves connections. `log` must
  // outlive the connections. This function blocks, because it reads the bootstrap records.
  Status AttachMetadata(const metadata::MetadataLog& log, std::string_view cluster_id);
  // Waits until `log`, which has been started, has caught up. From then on, only the metadata counts.
  env::Task<void> FollowMetadata(metadata::MetadataLog& log);

  // Returns the authentication of a listener, or null if it does not use SASL.
  ListenerAuthentication* FindListener(std::string_view name);
  // Return the transports that were passed to Load(), wrapped in a login if their listener uses SASL.
  env::Transport& to_brokers() { return *to_brokers_; }
  env::Transport& to_controllers() { return *to_controllers_; }

 private:
  struct NodeLogin {
    std::unique_ptr<sasl::ClientMechanism> mechanism;
    std::unique_ptr<sasl::SaslTransport> transport;
  };

  StatusOr<sasl::JaasFile> ReadJaasFile() const;
  Status AddListener(const std::string& name, const sasl::JaasFile& file);
  // Returns a transport that logs in over `inner`. `mechanism_key` is the key that has chosen the mechanism.
  StatusOr<env::Transport*> AddLogin(const SaslMechanismConfig& login, std::string_view mechanism_key,
                                     env::Transport& inner);
  std::vector<sasl::Mechanism*> AllMechanisms() const;

  env::Env& env_;
  const LoadedConfig& config_;
  StoredAccounts accounts_;
  kerberos::Acceptor kerberos_acceptor_{env_.blocking_pool, env_.clock};
  std::map<std::string, SaslListener, std::less<>> listeners_;
  std::vector<NodeLogin> logins_;
  std::optional<sasl::ScramLogin> controller_scram_login_;
  env::Transport* to_brokers_ = nullptr;
  env::Transport* to_controllers_ = nullptr;
};

}  // namespace dohle::server
