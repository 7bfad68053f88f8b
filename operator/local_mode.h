// Implements `dohle-operator --local DIR`, which runs the operator without Kubernetes. The same process
// provides an API store, runs Pods as child processes, and proxies Services.
//
// DIR contains the manifests. The data directory (DIR/.dohle by default) contains the stored objects and the
// brokers' volumes and logs. The class is not thread-safe and must be used on the first executor.
#pragma once

#include <memory>
#include <string>

#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/process.h"
#include "lib/env/task.h"
#include "operator/operator.h"
#include "operator/status_table.h"

namespace dohle {

class LocalMode {
 public:
  struct Options {
    std::string directory;          // The absolute path of the manifest directory.
    std::string data_directory;     // The absolute path of the data directory.
    std::string program_directory;  // The directory that contains dohle-broker.
    env::Endpoint http;
    bool partition_metrics = true;
    std::string broker_image;  // The default image of Clusters. If it is empty, the built-in default applies.
  };

  // `env` and `launcher` must outlive this object.
  LocalMode(env::Env& env, env::ProcessLauncher& launcher, Options options);
  ~LocalMode();

  // Starts all components. Fails if another operator uses the data directory, if the stored objects cannot be
  // read, or if the HTTP port cannot be bound.
  env::Task<Status> Start();
  // Stops all components and shuts the brokers down gracefully. Their Pods remain in the store.
  env::Task<void> Stop();

  // Returns the current state for the status table. This method and the following ones require a successful
  // Start().
  TableInput Snapshot() const { return {clusters(), topics(), errors()}; }
  // Return the individual parts of that state.
  std::map<k8s::ObjectName, api::ClusterStatus> clusters() const;
  std::vector<TopicRow> topics() const;
  std::vector<std::string> errors() const;
  // Returns a counter that increases whenever a Topic or its status changes.
  uint64_t topic_changes() const;
  env::Endpoint http() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

// Returns the path of the file in which a running local operator stores its HTTP address as "host:port".
std::string HttpAddressFile(const std::string& data_directory);

}  // namespace dohle
