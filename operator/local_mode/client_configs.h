// Writes ready configurations for the clients of secured listeners, as the properties that Java clients and
// `dohle` read and in the format of kcat. The files are in DATA/clients/NAMESPACE/CLUSTER, and they refer to the
// files of secret_files.h.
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
// kinds. A listener or a User whose Secret does not exist yet gets no file. `tool` is the command that
// starts `dohle`. The function is pure.
ClientConfigs PlanClientConfigs(const k8s::Json& cluster, const local::ObjectFollower::Objects& users,
                                const local::ObjectFollower::Objects& secrets,
                                const std::string& data_directory, const std::string& tool);

// Returns a line that shows how to write a record and one that shows how to read it, for the first of `topics`
// that exists in one of `clusters`. Returns no lines if there is no such Topic. `tool` must include the flags that
// select this local mode, so that no profile or variable redirects the commands. The function is pure.
std::vector<std::string> FirstRecordHints(const local::ObjectFollower::Objects& clusters,
                                          const std::vector<k8s::Json>& topics, const std::string& tool);

// Keeps the files up to date. The class is not thread-safe and must be used on one executor.
class ClientConfigWriter {
 public:
  // `env`, `executor` and `client` must outlive this object.
  ClientConfigWriter(env::Env& env, env::Executor& executor, k8s::Client& client, std::string data_directory,
                     std::string tool, std::string tool_flags);

  // Runs until Stop(). Call it only once. This object must outlive the executor's tasks.
  env::Task<void> Run();
  void Stop();

  // Returns the hints of all Clusters, and the errors of the disk.
  std::vector<std::string> hints() const;

 private:
  // Returns false if a write has failed.
  bool WriteAll();

  env::FileSystem& file_system_;
  env::Executor& executor_;
  k8s::Client& client_;
  const std::string data_directory_, tool_, tool_flags_;
  local::ObjectFollower clusters_, users_, secrets_;
  std::map<k8s::ObjectName, local::FileSet> files_;
  std::vector<std::string> hints_, first_record_hints_;
  bool changed_ = false;
  env::StopSignal stop_;
};

}  // namespace dohle
