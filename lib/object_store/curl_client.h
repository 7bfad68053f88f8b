// Implements HttpClient with libcurl. One thread runs all transfers and reuses their connections. The parts of
// an upload that are not in the page cache are read on the BlockingPool, so a slow disk delays no other
// transfer.
//
// libcurl and its many dependencies are loaded at the first call, so that they cost no memory in a broker
// without an HTTP store. packaging/architectures.py and packaging/debian/control therefore name the library.
#pragma once

#include <memory>

#include "lib/base/status.h"
#include "lib/env/blocking_pool.h"
#include "lib/object_store/http.h"

namespace dohle::object_store {

// Returns kFailedPrecondition if libcurl cannot be loaded. `pool` must outlive the client.
StatusOr<std::unique_ptr<HttpClient>> NewCurlClient(env::BlockingPool& pool);

}  // namespace dohle::object_store
