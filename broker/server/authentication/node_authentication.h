// NodeAuthentication owns the SASL state of a node: the mechanisms of its listeners, and the logins with which
// it connects to other brokers and to the controllers. A node without SASL has none of these.
//
// The node calls Load(), Start(), RememberUsersOnDisk(), AttachMetadata(), FollowMetadata() and Stop() in this
// order, one at a time. It may call Reload() once Start() has succeeded. The listeners and the transports may be
// used on any thread.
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
#include "lib/env/lane.h"
#include "lib/kerberos/gssapi_server.h"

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
  // Makes later logins to and from the broker listeners use the settings `values`. Mechanisms whose settings are
  // unchanged keep running. The controller listeners keep the static settings, so that a mistake can be repaired.
  // Changes nothing if it returns an error, or if `validate_only` is set. Must run on the first executor.
  //
  // `added` names the SASL listeners that the static configuration lacks. It must be empty until the metadata
  // has been loaded. A listener that it no longer names accepts no login.
  env::Task<Status> Reload(EffectiveValues values, std::vector<std::string> added, bool validate_only);

  // Lets a controller accept the SCRAM users in `image` until a quorum has formed. `image` is the metadata on
  // this node's disk.
  void RememberUsersOnDisk(const metadata::MetadataImage& image);
  // Provides the SCRAM users and the tokens. Must be called before a listener serves connections. `log` must
  // outlive the connections. This function blocks, because it reads the bootstrap records.
  Status AttachMetadata(const metadata::MetadataLog& log, std::string_view cluster_id);
  // Waits until `log`, which has been started, has caught up. From then on, only the metadata counts.
  env::Task<void> FollowMetadata(metadata::MetadataLog& log);

  bool has_listeners() const { return !listeners_.empty(); }
  // Returns the authentication of a listener, or null if it has never used SASL. Must run on the first
  // executor.
  ListenerAuthentication* FindListener(std::string_view name);
  // Return the transports that were passed to Load(), wrapped in a login if their listener uses SASL.
  env::Transport& to_brokers() { return *to_brokers_; }
  env::Transport& to_controllers() { return *to_controllers_; }

 private:
  template <typename Mechanism>
  struct Configured {
    SaslMechanismConfig config;
    std::shared_ptr<Mechanism> mechanism;  // It is null for a login that the node does not need.
  };
  // The mechanisms for one state of the settings. Successive states share those that have not changed.
  struct Mechanisms {
    std::vector<Configured<sasl::ServerMechanism>> servers;
    Configured<sasl::ClientMechanism> broker_login, controller_login;

    // Returns the mechanisms that `other` does not share.
    std::vector<sasl::Mechanism*> Without(const Mechanisms& other) const;
  };
  class LoginTransport;

  StatusOr<sasl::JaasFile> ReadJaasFile() const;
  // Does what Load() and AttachMetadata() have skipped on a node without SASL listeners. This function
  // blocks.
  Status PrepareFirstListener();
  Status AddListener(const EffectiveValues& values, const std::string& name);
  // Creates the mechanisms for `values` that the current ones lack, but does not start them.
  StatusOr<Mechanisms> MakeMechanisms(const EffectiveValues& values, const std::vector<std::string>& added);
  // `mechanism_key` is the key that chooses the mechanism. `login` is kept if its settings are unchanged.
  Status MakeLogin(const EffectiveValues& values, std::string_view listener, std::string_view mechanism_key,
                   const Mechanisms& mechanisms, Configured<sasl::ClientMechanism>& login);
  void Use(Mechanisms mechanisms);

  env::Env& env_;
  const LoadedConfig& config_;
  StoredAccounts accounts_;
  kerberos::Acceptor kerberos_acceptor_{env_.blocking_pool, env_.clock};
  std::vector<std::string> static_names_;  // The SASL listeners of the static configuration.
  // No entry is ever erased, because connections refer to it.
  std::map<std::string, SaslListener, std::less<>> listeners_;
  // These two members keep the arguments of AttachMetadata() for as long as `accounts_` does not need them.
  const metadata::MetadataCache* unattached_cache_ = nullptr;
  std::string cluster_id_;
  sasl::JaasFile jaas_file_;
  metadata::Published<Mechanisms> mechanisms_;
  std::vector<std::unique_ptr<env::Transport>> transports_;
  env::Lane lane_;  // It orders Reload() and Stop().
  bool stopped_ = false;
  std::optional<sasl::ScramLogin> controller_scram_login_;
  env::Transport* to_brokers_ = nullptr;
  env::Transport* to_controllers_ = nullptr;
};

}  // namespace dohle::server
