// Converts between Lease objects and a struct. See
// https://kubernetes.io/docs/reference/kubernetes-api/cluster-resources/lease-v1/
//
// The functions are pure. Leader election itself is in runtime/election.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "lib/base/status.h"
#include "operator/k8s/json.h"
#include "operator/k8s/resource.h"

namespace dohle::k8s {

struct Lease {
  ObjectName name;
  std::string resource_version;  // The version that was read. Empty for a new Lease.
  std::string holder;            // Empty if the Lease is not held.
  int64_t duration_s = 0;        // 0 if unset.
  std::optional<int64_t> acquire_time_ms;
  // The time comes from the holder's clock, so other processes can only check whether it changes.
  std::optional<int64_t> renew_time_ms;
  int64_t transitions = 0;

  bool operator==(const Lease&) const = default;
};

// Returns kInvalidArgument if `object` has no valid metadata or a field has the wrong type.
StatusOr<Lease> ReadLease(const Json& object);
// Returns `object` with the fields of `lease` set and all other fields unchanged. `object` is the object that
// `lease` was read from, or JSON null for a new Lease.
Json WriteLease(const Lease& lease, Json object);

}  // namespace dohle::k8s
