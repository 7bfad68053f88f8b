// Mirrors the objects of one kind into a sink, which is usually an Informer. The reflector lists the objects
// and then watches for changes. It lists again when its resource version has expired.
//
// All namespaces begin in one stream. If an object of a namespace cannot be cached, or its objects change too fast,
// the reflector reports the namespace as ignored and moves it to a stream of its own. That stream is paced, and is
// listed again until all its objects fit. The other namespaces thus never wait behind it. The sink keeps the last
// version of an object that it has accepted, and it still learns of deletions. A namespace whose objects take long to
// list also gets a stream of its own, which lists them in the background.
//
// Failed requests are retried with back-off. A watch that is silent for longer than kWatchIdleTimeout is
// reopened. The class is not thread-safe and must be used on one executor.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/env/executor.h"
#include "lib/env/random.h"
#include "lib/env/stop_signal.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/k8s/namespace_shares.h"

namespace dohle::runtime {

class ReflectorSink {
 public:
  virtual ~ReflectorSink() = default;
  // Receives a new or changed object, or an unchanged one during a list. Returns an error if it cannot be decoded.
  virtual Status Upsert(const k8s::Json& object) = 0;
  // Reports that an object which Upsert() has accepted no longer exists.
  virtual void Remove(const k8s::ObjectName& name) = 0;
};

// API servers send a bookmark about once a minute, so a watch that is silent for longer may be dead.
inline constexpr absl::Duration kWatchIdleTimeout = absl::Seconds(90);

// The time for which a list of one namespace may keep the others waiting.
inline constexpr absl::Duration kListPatience = absl::Seconds(2);

class Reflector {
 public:
  struct Scope {
    k8s::Resource resource;
    std::string ns;  // Empty for all namespaces.
    k8s::Selector selector;
    bool may_be_missing = false;  // If true, a kind whose CRD is not installed counts as having no objects.
    k8s::NamespaceShares* shares = nullptr;  // If it is null, no namespace is limited or reported as ignored.
    // The distinct namespaces of a ReflectorGroup. One that is forbidden counts as ignored, because a deleted
    // namespace takes the operator's Role with it. That must neither stop the others nor keep the operator unready.
    std::vector<std::string> namespaces = {};
    // If it is set, it receives each object that is not cached, at least once in every list. It may be a placeholder.
    std::function<void(const k8s::Json& object)> on_ignored = nullptr;
    // If it is set, it is called after each list of a namespace that has a stream of its own.
    std::function<void(const std::string& ns)> on_listed = nullptr;
  };
  // `client`, `random`, `scope.shares` and `sink` must outlive the reflector.
  Reflector(k8s::Client& client, env::Random& random, Scope scope, ReflectorSink& sink);

  // Lists and watches until `stop` is signalled. Call it only once.
  env::Task<void> Run(env::StopSignal& stop);
  // Closes the watches that Run() is waiting on or is about to open. Call it after stop.Stop(), so that Run()
  // returns promptly.
  void Interrupt();

  // Returns true once a complete list has been delivered to the sink, apart from the ignored namespaces.
  bool synced() const { return synced_; }
  // Returns true if a list of `ns` has been completed. Each of its objects has then been cached or ignored.
  bool HasListed(const std::string& ns) const;
  // Makes synced() true for a reflector of one namespace, which counts as ignored until its first list is complete.
  void ListInBackground();

 private:
  // A list and the watches that follow it.
  struct Stream {
    std::string ns;                // Empty for all namespaces that have no stream of their own.
    std::string resource_version;  // Empty if a list is needed.
    std::unique_ptr<k8s::Watch> watch;
    std::optional<env::MonotonicTime> relist_at;  // It is set while the sink lacks something of this stream.
    bool listed = false;  // True if this stream, or the common one before it, has completed a list.
  };
  // An object that the sink has accepted.
  struct Delivered {
    ClientCharge charge;
    size_t uid_hash = 0;
    bool listed = false;  // False while a list is in progress that has not returned the object yet.
  };

  env::Task<void> Follow(Stream* stream);
  env::Task<Status> List(Stream* stream);
  // Does the same as k8s::ListNext(), but requests smaller pages if the API server is slow.
  env::Task<StatusOr<k8s::ListPage>> NextPage(const Stream* stream, k8s::ListOptions* options);
  // Returns the stream that covers only `ns`, and starts it if there is none.
  Stream& Separate(const std::string& ns);
  void ReportListing(const std::string& ns);
  // Delivers events until the watch ends. OK means that a new watch can resume from the resource version.
  env::Task<Status> FollowWatch(Stream* stream);
  // Delivers one event, and returns how long the stream must pause.
  absl::Duration OnEvent(Stream& stream, const k8s::WatchEvent& event);
  void BeginList(Stream& stream);
  void EndList(Stream& stream);
  void Upsert(const k8s::ObjectName& name, const k8s::Json& object);
  void Ignore(const std::string& ns, std::string reason,
              k8s::NamespaceShares::Cause cause = k8s::NamespaceShares::Cause::kExceeded);
  bool Covers(const Stream& stream, const std::string& ns) const;
  k8s::Selector SelectorOf(const Stream& stream) const;

  k8s::Client& client_;
  env::Random& random_;
  const Scope scope_;
  ReflectorSink& sink_;
  env::StopSignal* stop_ = nullptr;
  std::map<std::string, Stream> streams_;  // The key is Stream::ns.
  std::map<k8s::ObjectName, Delivered> delivered_;
  bool interrupted_ = false;
  bool synced_ = false;
};

}  // namespace dohle::runtime
