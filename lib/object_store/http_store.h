// The object store that sends the requests of dialect.h through an HttpClient.
#pragma once

#include <memory>

#include "lib/env/env.h"
#include "lib/object_store/dialect.h"
#include "lib/object_store/http.h"
#include "lib/object_store/object_store.h"
#include "lib/object_store/open.h"

namespace dohle::object_store {

// `env` must outlive the store. Open() adds the validation of keys and the context of error messages.
std::unique_ptr<ObjectStore> NewHttpStore(env::Env& env, std::unique_ptr<HttpClient> http, Bucket bucket,
                                          Options options);

}  // namespace dohle::object_store
