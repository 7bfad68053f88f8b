// The interface through which reconcilers record Kubernetes events. The operator forwards them to
// k8s/event_recorder.h. An EventSink is not thread-safe and must be used on one executor.
#pragma once

#include <string>
#include <string_view>

#include "operator/k8s/object.h"
#include "operator/k8s/resource.h"

namespace dohle::reconcile {

class EventSink {
 public:
  virtual ~EventSink() = default;
  // These two record a Normal or a Warning event on the object `regarding`, which should be the one that the
  // user manages. `resource` is the type of that object. `reason` and `action` are CamelCase words, and
  // `action` names the operation that was performed or attempted. `note` is a sentence. Neither method
  // blocks.
  virtual void Normal(const k8s::Resource& resource, const k8s::ObjectMeta& regarding,
                      std::string_view reason, std::string_view action, std::string note) = 0;
  virtual void Warning(const k8s::Resource& resource, const k8s::ObjectMeta& regarding,
                       std::string_view reason, std::string_view action, std::string note) = 0;
};

}  // namespace dohle::reconcile
