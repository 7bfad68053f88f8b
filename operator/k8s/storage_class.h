// Identifies StorageClasses, which the operator only reads.
#pragma once

#include "operator/k8s/resource.h"

namespace dohle::k8s {

inline constexpr Resource kStorageClasses{"storage.k8s.io", "v1", "StorageClass", "storageclasses", false};

}  // namespace dohle::k8s
