// Pure functions that choose the image of a Cluster's brokers.
//
// A Cluster without spec.image keeps its current image when the operator's default image changes, so that an
// upgrade of the operator restarts no broker. For that purpose, the status records the "proven" image, which
// is the one with which all brokers were ready while the spec named none. If spec.image is set and later
// removed, as in a rollback, the Cluster returns to the proven image. If the spec has always named an image,
// the Cluster keeps the last one with which all brokers were ready.
#pragma once

#include <span>
#include <string>

#include "operator/reconcile/observe/state/pod_state.h"

namespace dohle::reconcile {

// The possible sources of the image.
struct ImageSources {
  std::string from_spec;         // spec.image, or "" if it is not set.
  bool follow_operator = false;  // True if spec.upgrade.defaultImage is Follow.
  std::string proven;            // The proven image, or "" if no image has been recorded.
  std::string operator_default;  // The operator's default image. It is never empty.
};

// Returns the image for new Pods. Brokers that run a different image are restarted. The order of precedence
// is spec.image, the operator's default if the Cluster follows it, the proven image, the image of any ready
// broker, and finally the operator's default.
std::string ImageToRun(const ImageSources& sources, std::span<const PodState> pods);

}  // namespace dohle::reconcile
