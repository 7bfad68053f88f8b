// Encrypts the content of an upload without holding its file in memory.
#pragma once

#include "lib/base/status.h"
#include "lib/object_store/object_cipher.h"
#include "lib/object_store/object_store.h"

namespace dohle::object_store {

// Returns the encrypted form of `plain`, with the checksum of that form. `cipher` must be new, and have the
// size of `plain`. The call blocks while it reads the whole content, and returns the errors of ContentReader.
// The result's file encrypts each block again when it is read, and fails if that block has changed.
StatusOr<ObjectContent> SealContent(const ObjectCipher& cipher, ObjectContent plain);

}  // namespace dohle::object_store
