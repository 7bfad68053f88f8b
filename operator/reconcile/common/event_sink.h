// The interface through which reconcilers record Kubernetes events. The operator forwards them to
// k8s/event_recorder.h. An EventSink is not thread-safe and must be used on one executor.
#pragma once

#include <string>
#include <string_view>

#include "operator/k8s/object.h"
#include "operator/k8s/resource.h"

namespace dohle::reconcile {

// An event as plain data. A pure function returns it, and the caller records it with an EventSink.
struct ResourceEvent {
  bool warning = false;
  std::string reason;  // One word in CamelCase.
  std::string note;    // One or more sentences.
  bool operator==(const ResourceEvent&) const = default;
};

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

  // Calls Normal() or Warning().
  void Record(const k8s::Resource& resource, const k8s::ObjectMeta& regarding, std::string_view action,
              const ResourceEvent& event) {
    if (event.warning) return Warning(resource, regarding, event.reason, action, event.note);
    Normal(resource, regarding, event.reason, action, event.note);
  }
};

}  // namespace dohle::reconcile
