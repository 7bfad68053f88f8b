#include "operator/reconcile/topic/topic_finalizer.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "operator/reconcile/ownership/finalizers.h"

namespace dohle::reconcile {

k8s::Json TopicFinalizerPatch(const k8s::ObjectMeta& meta, bool present) {
  return FinalizerPatch(meta, kTopicFinalizer, present);
}

env::Task<StatusOr<int64_t>> RemoveTopicFinalizers(k8s::Client* client, std::string ns) {
  return RemoveFinalizers(client, k8s::kTopics, kTopicFinalizer, std::move(ns));
}

}  // namespace dohle::reconcile
