#include "operator/reconcile/upgrading/broker_image.h"

#include <algorithm>

namespace dohle::reconcile {

std::string ImageToRun(const ImageSources& sources, const std::vector<RunningBroker>& brokers) {
  if (!sources.from_spec.empty()) return sources.from_spec;
  if (sources.follow_operator) return sources.operator_default;
  if (!sources.proven.empty()) return sources.proven;
  // No image is recorded until all brokers have been ready, or after a restore without the status.
  const auto first_ready = std::find_if(brokers.begin(), brokers.end(), [](const RunningBroker& broker) {
    return broker.ready && !broker.image.empty();
  });
  return first_ready == brokers.end() ? sources.operator_default : first_ready->image;
}

}  // namespace dohle::reconcile
