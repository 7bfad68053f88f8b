// The annotations of a Cluster with which users request work on one broker or dedicated controller. Their
// values are the UIDs of the objects to replace. A request therefore acts once, even if it is applied again or
// restored from a backup.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>

namespace dohle::resources {

// Returns the key whose value is the UID of the Pod to restart.
inline std::string RestartAnnotation(int32_t id) { return fmt::format("dohle.dev/restart-{}", id); }
// Returns the key whose value lists the UIDs of the claims to replace, separated by commas.
inline std::string ReplaceVolumesAnnotation(int32_t id) {
  return fmt::format("dohle.dev/replace-volumes-{}", id);
}

}  // namespace dohle::resources
