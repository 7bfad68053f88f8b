// Writes ready configurations for the clients of secured listeners, in the formats of Kafka's Java tools and
// of kcat. The files are in DATA/clients/NAMESPACE/CLUSTER, and they refer to the files of secret_files.h.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "lib/env/stop_signal.h"
#include "operator/local/file_set.h"
#include "operator/local/object_follower.h"

namespace dohle {

struct ClientConfigs {
  // LISTENER.properties and LISTENER.kcat, or LISTENER.USER.properties and LISTENER.USER.kcat for a listener
  // that Users log in to.
  local::FileSet::Contents files;
  std::vector<std::string> hints;  // One line for each secured listener. It contains no secret.
};

// Returns the configurations for the Cluster `cluster`. `users` and `secrets` are all stored objects of those
// kinds. A listener or a User whose Secret does not exist yet gets no file. The function is pure.
ClientConfigs PlanClientConfigs(const k8s::Json& cluster, const local::ObjectFollower::Objects& users,
                                const local::ObjectFollower::Objects& secrets,
                                const std::string& data_directory);

// Keeps the files up to date. The class is not thread-safe and must be used on one executor.
class ClientConfigWriter {
 public:
  // `env`, `executor` and `client` must outlive this object.
  ClientConfigWriter(env::Env& env, env::Executor& executor, k8s::Client& client, std::string data_directory);

  // Runs until Stop(). Call it only once. This object must outlive the executor's tasks.
  env::Task<void> Run();
  void Stop();

  // Returns the hints of all Clusters, and the errors of the disk.
  const std::vector<std::string>& hints() const { return hints_; }

 private:
  // Returns false if a write has failed.
  bool WriteAll();

  env::FileSystem& file_system_;
  env::Executor& executor_;
  const std::string data_directory_;
  local::ObjectFollower clusters_, users_, secrets_;
  std::map<k8s::ObjectName, local::FileSet> files_;
  std::vector<std::string> hints_;
  bool changed_ = false;
  env::StopSignal stop_;
};

}  // namespace dohle
