// Converts the templates with which Strimzi customises Pods and Services.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "operator/strimzi/source.h"

namespace dohle::strimzi {

// The `template` fields that apply to the nodes of one pool. Both may be absent.
struct Templates {
  Field kafka, pool;

  // Returns one part, such as "pod". As in Strimzi, a part in the pool replaces the Kafka resource's part.
  Field operator[](std::string_view part) const { return pool[part].present() ? pool[part] : kafka[part]; }
};

// The name of the Kafka resource and of the Cluster, for label selectors that refer to the nodes.
struct Renaming {
  std::string from, to;
};

// Converts the templates into `spec`. `controllers` is unset if there are no dedicated controllers. The parts
// for the Services of external listeners are left to listeners.h.
void ConvertTemplates(const Templates& brokers, const std::optional<Templates>& controllers,
                      const Renaming& renaming, Json& spec);

}  // namespace dohle::strimzi
