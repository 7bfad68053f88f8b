// Holds the current credentials of one TLS listener, and replaces them when its files or settings change.
//
// Files are compared by content, because Kubernetes updates a mounted Secret by exchanging a link, which
// neither file events nor modification times reveal reliably.
//
// Open(), Reload() and Check() block, so call them on I/O threads. Calls of Reload() must not overlap.
// Otherwise the class is thread-safe.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "broker/metadata/publisher.h"
#include "broker/server/metrics/tls_metrics.h"
#include "broker/server/tls/credentials.h"
#include "lib/env/env.h"

namespace dohle::server {

class ListenerTls {
 public:
  // Loads the first credentials. `env` and `registry` must outlive the result. Returns kInvalidArgument with
  // a message for the administrator if the settings or the stores are unusable.
  static StatusOr<std::unique_ptr<ListenerTls>> Open(env::Env& env, metrics::Registry& registry, TlsUse use,
                                                     const EffectiveValues& values);

  const TlsUse& use() const { return use_; }
  // Returns the credentials for a new connection.
  std::shared_ptr<const Credentials> Current() const { return current_.Current(); }

  enum class State {
    kUnused,  // No peer has seen the current credentials, so the new ones need not be compatible with them.
    kInUse,
  };
  // Reads the stores that `values` name, and uses them from now on if they have changed and are acceptable.
  // Otherwise the rejection is logged and counted once, and the next call tries again. If only one of two
  // changed stores is acceptable, that one is used. A rejected key store does not delay the other settings.
  void Reload(const EffectiveValues& values, State state);

  // Returns the reason if Reload() would reject `values` while the credentials are in use.
  Status Check(const EffectiveValues& values) const;

 private:
  ListenerTls(env::Env& env, metrics::Registry& registry, TlsUse use,
              std::shared_ptr<const Credentials> first);

  StatusOr<CredentialSource> Read(const EffectiveValues& values) const;
  // Returns the credentials of `source` if they may replace the current ones.
  StatusOr<std::shared_ptr<const Credentials>> Prepare(const CredentialSource& source, State state) const;
  Status Replace(const CredentialSource& source, State state);
  // Uses as much as possible of `source`, which was rejected as a whole.
  void ReplaceAcceptableParts(const CredentialSource& source, State state);
  void Report(const Status& outcome);
  void LogCurrent() const;

  env::Env& env_;
  const TlsUse use_;
  metadata::Published<Credentials> current_;
  Status rejection_;  // The outcome of the last call of Reload().
  std::atomic<bool> rejecting_{false};
  const TlsMetrics metrics_;
  std::vector<metrics::Gauge> expiry_gauges_;
};

}  // namespace dohle::server
