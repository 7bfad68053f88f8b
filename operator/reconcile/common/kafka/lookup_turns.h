// Keeps one namespace from occupying all threads that resolve host names.
//
// A tenant chooses the host names that its brokers advertise, and can choose names that resolve slowly. A DNS
// lookup keeps its thread even after the connection attempt has timed out. Each namespace may therefore have
// only a few lookups in progress, and its further connection attempts wait. The transport does not reveal
// when a lookup ends, so the resolver must call Finished().
//
// All methods are thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "lib/env/one_shot.h"
#include "lib/env/transport.h"

namespace dohle::reconcile {

class LookupTurns {
 public:
  static constexpr size_t kLookupsPerNamespace = 3;

  // Returns a transport that connects through `inner` for the namespace `ns`. `inner` and this object must outlive it
  // and its connection attempts.
  std::unique_ptr<env::Transport> TransportOf(env::Transport& inner, std::string ns);
  // Records that the lookup of `endpoint` has ended.
  void Finished(const env::Endpoint& endpoint);
  // Makes later calls of Finished() do nothing, so that they wake no waiting connection attempt. Call this
  // method before the executor of those attempts is destroyed, because a lookup may end after that.
  void Forget();

 private:
  class NamespaceTransport;
  using Turn = std::shared_ptr<env::OneShot<bool>>;
  struct Lookup {
    std::string ns;
    uint64_t id = 0;
  };

  env::Task<StatusOr<std::unique_ptr<env::Connection>>> Connect(env::Transport* inner, std::string ns,
                                                                env::Executor* executor,
                                                                env::Endpoint endpoint,
                                                                absl::Duration timeout);
  // Registers a lookup of `name` and returns its id. If one is already in progress, returns the id of that
  // one. If `ns` has reached its limit, returns 0 and queues `turn`, which is set when a slot becomes free.
  uint64_t Begin(const std::string& ns, const std::string& name, Turn turn);
  // Ends the lookup of `name` if it has this id, or in any case if `id` is 0.
  void End(const std::string& name, uint64_t id);

  std::mutex mutex_;                       // Guards the following members.
  std::map<std::string, Lookup> lookups_;  // The key is "host:port". Attempts for one key share a lookup.
  std::map<std::string, std::deque<Turn>> waiting_;  // The key is the namespace.
  uint64_t last_id_ = 0;
  bool forgotten_ = false;
};

}  // namespace dohle::reconcile
