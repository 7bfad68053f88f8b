// A decorator that encrypts new objects in the format of object_cipher.h, and decrypts the objects that have
// that format. It returns other objects unchanged, so an existing archive can start to use encryption. With
// kRequireEncryptionFile among the keys, it returns kDataLoss for them.
//
// The first read that does not begin near the start of an object sends a second, concurrent request for the
// header. All large computations run on the BlockingPool.
#pragma once

#include <memory>
#include <string>

#include "lib/env/env.h"
#include "lib/object_store/object_store.h"

namespace dohle::object_store {

// `keys_dir` has the files of a KeyRing, and is read again after five seconds. `active_key` may be empty. With
// a directory, the store never creates a plain object. Without one, it creates only plain objects, and
// reports the missing key of an encrypted one. `url` is for error messages. `env` must outlive the store.
std::unique_ptr<ObjectStore> NewEncryptingStore(env::Env& env, std::unique_ptr<ObjectStore> store,
                                                std::string url, std::string keys_dir,
                                                std::string active_key);

}  // namespace dohle::object_store
