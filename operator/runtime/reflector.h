// Mirrors the objects of one kind into a sink, which is usually an Informer. The reflector lists the objects
// and then watches for changes. It lists again when its resource version has expired.
//
// Failed requests are retried with back-off. A watch that is silent for longer than kWatchIdleTimeout is
// reopened. The class is not thread-safe and must be used on one executor.
#pragma once

#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "lib/env/executor.h"
#include "lib/env/random.h"
#include "lib/env/stop_signal.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"

namespace dohle::runtime {

class ReflectorSink {
 public:
  virtual ~ReflectorSink() = default;
  // Between BeginList() and EndList(), Upsert() is called for every object that exists. Any other object that
  // the sink knows has been deleted. If a list fails, BeginList() is called again without a preceding
  // EndList(). A list covers only the namespace `ns`, unless that is empty. Lists of different namespaces may
  // overlap.
  virtual void BeginList(const std::string& ns) = 0;
  virtual void EndList(const std::string& ns) = 0;
  virtual void Upsert(const k8s::Json& object) = 0;
  virtual void Remove(const k8s::Json& object) = 0;
};

// API servers send a bookmark about once a minute, so a watch that is silent for longer may be dead.
inline constexpr absl::Duration kWatchIdleTimeout = absl::Seconds(90);

class Reflector {
 public:
  struct Scope {
    k8s::Resource resource;
    std::string ns;  // Empty for all namespaces.
    k8s::Selector selector;
    bool may_be_missing = false;  // If true, a kind whose CRD is not installed counts as having no objects.
  };
  // `client`, `random` and `sink` must outlive the reflector.
  Reflector(k8s::Client& client, env::Random& random, Scope scope, ReflectorSink& sink);

  // Lists and watches until `stop` is signalled. Call it only once.
  env::Task<void> Run(env::StopSignal& stop);
  // Closes the watch that Run() is waiting on or is about to open. Call it after stop.Stop(), so that Run()
  // returns promptly.
  void Interrupt();

  // Returns true once a complete list has been delivered to the sink.
  bool synced() const { return synced_; }
  // Returns true if the API server has denied the latest list, or the latest attempt to watch.
  bool forbidden() const { return forbidden_; }

 private:
  env::Task<Status> List();
  void OnKindMissing();
  // Delivers events until the watch ends. OK means that a new watch can resume from resource_version_.
  env::Task<Status> FollowWatch();

  k8s::Client& client_;
  env::Random& random_;
  const Scope scope_;
  ReflectorSink& sink_;
  std::string resource_version_;  // Empty if a list is needed.
  std::unique_ptr<k8s::Watch> watch_;
  bool interrupted_ = false;
  bool synced_ = false;
  bool forbidden_ = false;
  bool kind_missing_ = false;
};

}  // namespace dohle::runtime
