// Replaces Kubernetes for `dohle-operator --local DIR`. It provides an API store, applies the manifests in
// DIR to that store, runs Pods as child processes, and proxies Services. The caller runs an Operator on the
// store.
//
// The caller starts in this order: OpenStore(), the Operator, Start(). It stops in this order:
// StopApplyingManifests(), the Operator, Stop(). The Operator uses the store, so it must be destroyed first.
//
// The data directory (DIR/.dohle by default) contains the stored objects and the brokers' volumes and logs.
// The class is not thread-safe and must be used on the first executor.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/process.h"
#include "lib/env/stop_signal.h"
#include "lib/env/task.h"
#include "lib/http/http_server.h"
#include "operator/k8s/client.h"
#include "operator/k8s/event_recorder.h"
#include "operator/local/api_store.h"
#include "operator/local/manifest_directory.h"
#include "operator/local/pod_runner.h"
#include "operator/local/service_proxy.h"
#include "operator/local_mode/client_configs.h"
#include "operator/local_mode/local_api.h"
#include "operator/local_mode/page_process.h"

namespace dohle {

class LocalMode {
 public:
  struct Options {
    std::string directory;          // The absolute path of the manifest directory.
    std::string data_directory;     // The absolute path of the data directory.
    std::string program_directory;  // The directory that contains dohle-broker.
    std::string tool;               // The word that starts `dohle` in the user's shell.
    std::string tool_flags;         // The flags with which it reaches this local mode.
    bool ui = false;                // If true, local mode also runs `dohle ui`.
    // Returns whether a connection comes from the operator's user. If it is null, no connection does.
    bool (*is_own_connection)(const env::Endpoint& client, const env::Endpoint& server) = nullptr;
  };

  // `env` and `launcher` must outlive this object.
  LocalMode(env::Env& env, env::ProcessLauncher& launcher, Options options);

  // Opens the API store and returns it. The store lives as long as this object. Fails if another operator
  // uses the data directory, or if the stored objects cannot be read. All other methods require that it has
  // succeeded.
  StatusOr<k8s::Client*> OpenStore();
  // Returns the route of local_api.h, and the page /objects, which lists all stored objects for scripts. Only
  // the operator's user can read that page. It omits the values of Secrets, because it ends up in bug reports.
  std::vector<http::HttpRoute> Routes();

  // Starts the other components. `http` is the address that serves Routes(). Fails if that address cannot be
  // written to the data directory.
  Status Start(const env::Endpoint& http);
  // Stops reading the manifest directory.
  void StopApplyingManifests();
  // Stops the proxy and shuts the brokers down gracefully. Their Pods remain in the store. Background tasks
  // may still refer to this object, so the caller must stop the executor before destroying it.
  env::Task<void> Stop();

  // Returns the current errors in the manifests, followed by those of the proxy.
  std::vector<std::string> errors() const;
  // Returns lines with commands and links that the user may try.
  std::vector<std::string> hints() const;

 private:
  // Records the problems of the manifests as events of every Cluster, where the tool and its page show them.
  env::Task<void> RecordManifestEvents();

  env::Env& env_;
  env::Executor& executor_;
  env::ProcessLauncher& launcher_;
  const Options options_;
  env::Endpoint http_;  // The address that serves Routes().
  const LocalApiServer api_;
  std::unique_ptr<env::FileLock> lock_;
  std::unique_ptr<local::ApiStore> store_;
  std::unique_ptr<local::PodRunner> pods_;
  std::unique_ptr<local::ServiceProxy> proxy_;
  std::unique_ptr<local::ManifestDirectory> manifests_;
  std::unique_ptr<ClientConfigWriter> client_configs_;
  std::unique_ptr<PageProcess> page_;
  std::unique_ptr<k8s::EventRecorder> events_;
  env::StopSignal stop_events_;
};

}  // namespace dohle
