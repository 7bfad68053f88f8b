// Counts the requests to an object store by operation and result, as dohle_object_storage_requests_total.
#pragma once

#include <memory>

#include "lib/base/metrics.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

// Returns a store that passes all calls to `store`. Both arguments must outlive the result.
std::unique_ptr<object_store::ObjectStore> CountRequests(object_store::ObjectStore& store,
                                                         metrics::Registry& registry);

}  // namespace dohle::archive
