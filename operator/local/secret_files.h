// Keeps files equal to the Secrets in the store. It maintains the Secret volumes of Pods, and it writes each
// Secret to SecretDirectory(), where applications on this machine can read it. The files get the process's
// default mode, which is 0600 in local mode. The class is not thread-safe and must be used on one executor.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "lib/env/stop_signal.h"
#include "operator/local/file_set.h"
#include "operator/local/object_follower.h"
#include "operator/local/pod_plan.h"

namespace dohle::local {

// Returns the directory that has one file for each key of `secret`.
std::string SecretDirectory(const std::string& data_directory, const k8s::ObjectName& secret);

class SecretFiles {
 public:
  // `env`, `executor` and `client` must outlive this object.
  SecretFiles(env::Env& env, env::Executor& executor, k8s::Client& client, std::string data_directory);

  // Follows the Secrets until Stop(), and retries failed writes every second. Call it only once. This object
  // must outlive the executor's tasks.
  env::Task<void> Run();
  void Stop();

  // Writes the volumes of `pod`, and keeps them up to date until Unmount(). Returns kNotFound if a required
  // Secret or key is missing, or the error of the disk. As on Kubernetes, a mounted volume keeps its files if
  // a required Secret or key disappears later.
  Status Mount(const k8s::ObjectName& pod, const std::vector<SecretVolume>& volumes);
  // Stops updating the volumes of `pod`. The caller removes their directories.
  void Unmount(const k8s::ObjectName& pod) { mounts_.erase(pod); }

 private:
  struct Mounted {
    SecretVolume volume;
    FileSet files;
  };

  void Refresh(const k8s::ObjectName& secret);
  Status Export(const k8s::ObjectName& secret);
  Status Write(const std::string& ns, Mounted& mounted);
  env::Task<void> RefreshLater(k8s::ObjectName secret);

  env::FileSystem& file_system_;
  env::Executor& executor_;
  const std::string data_directory_;
  ObjectFollower secrets_;
  std::map<k8s::ObjectName, FileSet> exports_;              // The key is the name of a Secret.
  std::map<k8s::ObjectName, std::vector<Mounted>> mounts_;  // The key is the name of a Pod.
  env::StopSignal stop_;
};

}  // namespace dohle::local
