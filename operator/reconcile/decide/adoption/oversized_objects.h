// Removes the operator's finalizer from deleted objects that are too large to be cached.
//
// The operator cannot read the deletion policy of such an object, so it deletes no data: the Kafka topic of a
// Topic and the volumes of a Cluster are kept. An oversized claim keeps its finalizer as long as its
// namespace has any Cluster, because that finalizer protects the volume.
//
// The class is not thread-safe and must be used on one executor.
#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "lib/base/status.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/k8s/object.h"
#include "operator/reconcile/common/event_sink.h"

namespace dohle::reconcile {

class OversizedObjects {
 public:
  // The arguments must outlive this object, which must outlive the executor's tasks.
  OversizedObjects(k8s::Client& client, EventSink& events) : client_(client), events_(events) {}

  // Starts to remove the finalizer if `object` is the placeholder (k8s/object_filter.h) of a deleted object
  // that still has it. A temporary failure is retried for about a minute. Call this method each time that an
  // informer lists the object, so that the removal is also retried after a longer failure.
  void OnIgnored(const k8s::Resource& kind, const k8s::Json& object);

 private:
  env::Task<void> Release(k8s::Resource kind, k8s::ObjectMeta meta);
  // Makes one attempt. It also succeeds if the finalizer must stay.
  env::Task<Status> TryRelease(const k8s::Resource& kind, const k8s::ObjectMeta& meta);

  k8s::Client& client_;
  EventSink& events_;
  std::map<std::string, size_t> releasing_;  // The number of removals in progress in each namespace.
};

}  // namespace dohle::reconcile
