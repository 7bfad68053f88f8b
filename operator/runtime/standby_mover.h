// Keeps the standby operator off the leader's Node, so that the loss of one Node cannot stop both.
//
// The scheduler puts both replicas on one Node if it has no other choice, for example during a drain, and Kubernetes
// never moves them again. The leader therefore deletes the standby's Pod when another Node becomes usable. It does so
// only once for each such event, because the scheduler may know a reason to avoid that Node.
//
// The class is not thread-safe and must be used on one executor.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "lib/base/status.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"

namespace dohle::runtime {

class StandbyMover {
 public:
  // `pod` is this process's own Pod, and `labels` selects the Pods of all replicas. `client` must outlive this object.
  StandbyMover(k8s::Client& client, k8s::ObjectName pod, std::string labels)
      : client_(client), pod_(std::move(pod)), labels_(std::move(labels)) {}

  // Checks the placement once, and deletes at most one Pod. Only the leader may call it. It needs the permissions to
  // list and delete the Pods and to list Nodes, and it returns the errors of the client.
  env::Task<Status> Check();

 private:
  k8s::Client& client_;
  const k8s::ObjectName pod_;
  const std::string labels_;
  // The other Nodes that have been usable ever since the standby was last deleted, although it has not moved.
  std::set<std::string> tried_;
};

}  // namespace dohle::runtime
