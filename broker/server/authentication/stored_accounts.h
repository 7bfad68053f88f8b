// StoredAccounts finds the SCRAM users and the delegation tokens in the cluster's metadata. A session ends
// when its user is deleted, or when its token is deleted or expires. A changed password ends no session.
//
// Controllers must accept logins before they have loaded the metadata, because they cannot load it until they
// have formed a quorum. Until then, a user is looked up in these places, in this order:
//  1. The node's own login for the controller listener. It is current even if the password has been changed
//     since the cluster was created.
//  2. The metadata that was on the node's disk at the start, which is its snapshot and its log.
//  3. Only if the disk had no metadata, the users that `storage format --add-scram` has created.
// As soon as the cache holds any metadata, it replaces the second and third places, even if it has not caught
// up yet. A session that relies on the first place ends if the loaded metadata lacks its user. A session that
// relies on the others also ends if the loaded metadata has another password.
//
// A login also fails if its password is changed or deleted between the two messages of the client.
//
// The class is thread-safe after Attach().
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/metadata/publisher.h"
#include "broker/server/api/fair_worker_pool.h"
#include "lib/env/env.h"
#include "lib/sasl/scram_client.h"
#include "lib/sasl/scram_server.h"

namespace dohle::server {

class StoredAccounts final : public sasl::ScramAccounts {
 public:
  // `env` must outlive this object. `token_secret_key` is delegation.token.secret.key, and may be empty.
  StoredAccounts(env::Env& env, std::string token_secret_key)
      : clock_(env.clock),
        token_secret_key_(std::move(token_secret_key)),
        token_worker_(env.blocking_pool, 1) {}

  // Copies the users of `image`, which is the metadata on this node's disk. It may only be called before Attach().
  void RememberUsersOnDisk(const metadata::MetadataImage& image);
  // Must be called before the first login, and not on an event loop. `cache` must outlive this object.
  // `bootstrap_records` are the framed records of bootstrap.checkpoint.
  void Attach(const metadata::MetadataCache& cache, std::string_view cluster_id,
              const std::vector<std::string>& bootstrap_records,
              const std::optional<sasl::ScramLogin>& own_login);
  // Reports that the cache has caught up with the leader of the metadata quorum.
  void OnCaughtUp() { caught_up_ = true; }

  env::Task<std::optional<sasl::ScramAccount>> Find(kafka::ScramMechanism mechanism, std::string name,
                                                    bool is_token) override;
  bool is_complete() const override;
  std::string_view decoy_key() const override { return decoy_key_; }

 private:
  class UserSession;
  class TokenSession;

  std::optional<sasl::ScramAccount> FindUser(kafka::ScramMechanism mechanism, const std::string& name) const;
  env::Task<std::optional<sasl::ScramAccount>> FindToken(kafka::ScramMechanism mechanism,
                                                         std::string token_id);
  // Returns the credential for the password of a token. It must run on `token_worker_`.
  sasl::ScramCredential TokenCredential(kafka::ScramMechanism mechanism, const std::string& token_id);

  const env::Clock& clock_;
  const std::string token_secret_key_;
  const metadata::MetadataCache* cache_ = nullptr;
  std::string decoy_key_;
  std::atomic<bool> caught_up_ = false;
  bool has_metadata_on_disk_ = false;
  // The keys of these three maps are results of metadata::ScramIdentity().
  std::map<std::string, sasl::ScramCredential> own_credentials_;
  std::map<std::string, sasl::ScramCredential> startup_credentials_;  // Places 2 and 3 above.
  std::map<std::string, sasl::ScramCredential> token_credentials_;    // Only `token_worker_` uses this cache.
  FairWorkerPool token_worker_;                                       // It runs one job at a time.
};

}  // namespace dohle::server
