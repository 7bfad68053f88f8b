// The finalizer that keeps a deleted Topic until the operator has deleted its Kafka topic, or has stored a
// pending deletion for it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "lib/env/task.h"
#include "operator/k8s/client.h"
#include "operator/k8s/object.h"

namespace dohle::reconcile {

inline constexpr std::string_view kTopicFinalizer = "dohle.dev/topic";

// Returns a merge patch that adds or removes kTopicFinalizer and keeps all other finalizers. The API server
// rejects the patch with a conflict if the object has changed since `meta` was read. Pure.
k8s::Json TopicFinalizerPatch(const k8s::ObjectMeta& meta, bool present);

// Removes kTopicFinalizer from all Topics in the namespace `ns`, or in all namespaces if `ns` is empty, and
// returns the number of Topics that it changed. It never contacts Kafka. A missing CRD is not an error.
//
// The operator must have stopped, because a running operator adds the finalizers again. Failed requests are
// retried for about half a minute, after which the last error is returned. `client` must outlive the task,
// which runs on the client's executor.
env::Task<StatusOr<int64_t>> RemoveTopicFinalizers(k8s::Client* client, std::string ns);

}  // namespace dohle::reconcile
