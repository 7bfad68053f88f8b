// Broker is a complete node, which acts as a broker, a controller or both, depending on process.roles. It
// creates all components, starts them in order, and stops them in reverse order.
//
// Start() runs on the first executor. Stop() must be called by the thread that owns the environment, and
// never on an executor.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "broker/server/config/broker_config.h"
#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/processor_times.h"
#include "lib/env/task.h"

namespace dohle::metadata {
class MetadataLog;
}  // namespace dohle::metadata

namespace dohle::object_store {
class ObjectStore;
struct Platform;
}  // namespace dohle::object_store

namespace dohle {

class Broker {
 public:
  // Reports that the metadata log, its directory or the last log directory has failed. As in Apache Kafka, the node cannot
  // continue, so the owner must call Stop(). The function is called at most once, on any thread,
  // and not while the broker is stopping. After metadata::RestartForRecovery(), the owner must start a new Broker.
  using OnFailure = std::function<void(const Status&)>;

  // `host_name` replaces an empty host in the listener configuration. `env` must outlive the broker.
  Broker(env::Env& env, server::LoadedConfig config, std::string host_name, OnFailure on_failure);
  ~Broker();

  // Makes the node send its pings on `executor`, which should have no other work, so that a busy node is not
  // mistaken for a frozen one. By default, the first executor sends them. Call it before Start(). The executor
  // must run until Stop() has returned.
  void SetPingExecutor(env::Executor& executor);

  // Makes the node publish its saturation, for which it calls `read` on an I/O thread during each scrape. A simulated
  // node has no processor, and publishes none by default. Call it before Start().
  void SetProcessorTimesReader(std::function<env::ProcessorTimes()> read);

  // Sets the SCRAM users with which Start() formats new storage (format/scram_users.h). Call it before Start().
  void SetInitialUsers(std::vector<std::string> scram_users);

  // Sets the platform with which the node opens object stores. Call it before Start().
  void SetPlatform(const object_store::Platform& platform);

  // Makes the node use `store` instead of opening dohle.object.storage.url, which must nevertheless be set. The
  // node stops the store when it stops itself. Simulations call it before Start().
  void SetObjectStore(std::shared_ptr<object_store::ObjectStore> store);
  // Does the same for a dohle.restore.url that differs from dohle.object.storage.url.
  void SetRestoreStore(std::shared_ptr<object_store::ObjectStore> store);

  // Starts the node, and returns once it serves requests. If it returns an error, the caller must still call
  // Stop(). Unless the node is only a controller, it waits for the metadata quorum without a time limit. Must
  // run on the first executor.
  env::Task<Status> Start();
  // Stops serving, closes the logs and marks the shutdown as clean. It blocks until that is done. It may be
  // called while Start() is in progress, which then returns kCancelled or the error of the interrupted step.
  // Safe to call more than once.
  //
  // Destroying a broker without stopping it is equivalent to a crash, and is only allowed after the
  // environment has stopped.
  void Stop();
  // Works like Stop(), but runs as a coroutine on the first executor. Simulations use it. Call it only once,
  // and never concurrently with Stop().
  env::Task<void> StopAsync();

  // Returns the bound listeners, such as "PLAINTEXT://localhost:9092". Call it after Start() has succeeded.
  std::vector<std::string> ListenerUrls() const;
  // Returns the metrics URL, such as "http://localhost:9404/metrics", or an empty string if metrics are
  // disabled.
  std::string MetricsUrl() const;
  // Returns the metadata log, or null until Start() has opened it. Simulations read the metadata through it.
  const metadata::MetadataLog* metadata_log() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace dohle
