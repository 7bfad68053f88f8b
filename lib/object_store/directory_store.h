// An object store in a directory, which several processes may share. The object KEY is the file ROOT/KEY, so
// a key cannot also be the directory of another key.
//
// An upload is written to ROOT/~uploads, and then renamed under a file lock. Create() and List() remove the
// uploads that have not changed for ten minutes, which crashed processes have left.
//
// The first Create() makes a missing root. If the root disappears after the store has seen it, all calls
// return kFailedPrecondition. Calls wait for the file system without a deadline.
#pragma once

#include <memory>
#include <string>

#include "lib/env/env.h"
#include "lib/object_store/object_store.h"

namespace dohle::object_store {

// `env` must outlive the store. Open() adds the validation of keys and the context of error messages.
std::unique_ptr<ObjectStore> NewDirectoryStore(env::Env& env, std::string root);

}  // namespace dohle::object_store
