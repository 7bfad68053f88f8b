// The volume controller of local mode. It gives each PersistentVolumeClaim a PersistentVolume, whose data is in the
// directory DATA/volumes/NAMESPACE/CLAIM. The class is not thread-safe and must be used on one executor.
//
// As in Kubernetes, a deleted claim stays while a Pod uses it or while it has a finalizer. Its directory then moves
// to DATA/released/VOLUME, so that a new claim with the same name starts empty. A claim that names the volume gets
// that directory back. It is erased when the volume is deleted, or if the reclaim policy is not Retain. After a
// failure, the class logs a warning and retries.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "lib/env/env.h"
#include "operator/k8s/client.h"
#include "operator/local/object_follower.h"

namespace dohle::local {

class ClaimDirectories {
 public:
  // Returns true if a Pod that has started, or is about to start, uses the claim.
  using InUse = std::function<bool(const k8s::ObjectName& claim)>;

  // `env`, `executor` and `client` must outlive this object. `data_directory` is an absolute path.
  ClaimDirectories(env::Env& env, env::Executor& executor, k8s::Client& client, std::string data_directory,
                   InUse in_use);

  // Watches the claims and the volumes until Stop(). Call it only once, on `executor`. The task starts other coroutines
  // that refer to this object and may outlast the task, so the caller must stop the executor before it
  // destroys this object.
  env::Task<void> Run();
  // Ends Run() and the waits for claims that are in use. It does not wait for a removal in progress.
  void Stop();

 private:
  void OnClaim(const k8s::ObjectName& name, const std::shared_ptr<const k8s::Json>& object);
  env::Task<void> Bind(k8s::ObjectName name, std::shared_ptr<const k8s::Json> object);
  env::Task<Status> TryBind(k8s::ObjectName name, std::shared_ptr<const k8s::Json> object);
  // Marks a claim whose StorageClass does not exist as Pending, and checks it again later.
  env::Task<void> AwaitClass(k8s::ObjectName name, std::shared_ptr<const k8s::Json> object);
  // Creates the volume of `claim` if it is missing, and updates its capacity and its phase.
  env::Task<Status> WriteVolume(std::shared_ptr<const k8s::Json> claim, std::string phase);
  // Moves the directory of `claim` away, and marks its volume as released.
  env::Task<Status> Detach(std::shared_ptr<const k8s::Json> claim);
  env::Task<void> Release(k8s::ObjectName name, std::shared_ptr<const k8s::Json> object);
  // Detaches a claim that has disappeared. That is necessary if the claim was deleted before it got its
  // finalizer, or if the finalizer was removed by hand.
  env::Task<void> Forget(k8s::ObjectName name, std::shared_ptr<const k8s::Json> object);
  // Erases the released volume `name` for as long as it is not to be retained.
  env::Task<void> Reclaim(k8s::ObjectName name);
  // Waits until no Pod uses the claim. Returns true if Stop() was called in the meantime.
  env::Task<bool> WaitUntilFree(k8s::ObjectName name);

  env::Env& env_;
  env::Executor& executor_;
  k8s::Client& client_;
  const std::string data_directory_;
  const InUse in_use_;
  std::set<std::string> releasing_;       // The uids of the claims for which Release() is running.
  std::set<k8s::ObjectName> reclaiming_;  // The volumes for which Reclaim() is running.
  ObjectFollower::Objects last_seen_;     // The claims, as they were before the current change.
  ObjectFollower follower_;
  ObjectFollower volumes_;
  env::StopSignal stop_;
};

}  // namespace dohle::local
