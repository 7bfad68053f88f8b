// Compares an object in the store with its description in the catalog. The functions only read, and may run on any
// executor. The references must outlive the tasks.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "broker/archive/catalog/catalog.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

// Returns whether an error of a read means that the object is missing, short, damaged or undecryptable.
inline bool IndicatesUnusableObject(const Status& status) {
  return absl::IsNotFound(status) || absl::IsDataLoss(status) || absl::IsUnauthenticated(status);
}

struct ObjectVerdict {
  bool unusable() const { return IndicatesUnusableObject(status); }

  // The result of the check. A missing object yields kDataLoss. If the check has failed but unusable() is
  // false, for example after a timeout, the state of the object is unknown.
  Status status;
  // The wrong checksum or size that the check has found. If the stored object is damaged, every check finds
  // the same value. If only the download was damaged, the value differs from one check to the next.
  uint64_t evidence = 0;
  uint64_t downloaded_bytes = 0;
};

// Returns the number of bytes that the catalog needs from `object`.
uint64_t NeededBytes(const StoredObject& object);

// Receives the batches of an object while the object is being checked. The bytes arrive in consecutive
// pieces, which can end in the middle of a batch. They are unverified until the check has returned a
// successful verdict.
using ChunkVisitor = std::function<env::Task<void>(std::string_view piece)>;

// Makes one attempt to check `object`. If `full` is true, it compares all bytes that the catalog needs with
// their checksums, and buffers a few MiB. Otherwise it reads only the last needed byte, which proves that the
// object exists, is long enough and can be decrypted. `visit` may be null. It may only be set for a full
// check of a chunk, or of a pack with a single range.
env::Task<ObjectVerdict> CheckObject(object_store::ObjectStore& store, const StoredObject& object, bool full,
                                     const ChunkVisitor* visit = nullptr);

// Distinguishes a damaged object from a damaged transfer. `download` must read and check the object `key`,
// and is called up to three times while it reports damage. If all three attempts have the same status and
// evidence, the object is damaged, and that verdict is returned. If they differ, the status is kUnavailable.
// Any other result, including success and kNotFound, is returned at once.
env::Task<ObjectVerdict> ConfirmDamage(std::string_view key,
                                       absl::FunctionRef<env::Task<ObjectVerdict>()> download);

// Applies ConfirmDamage() to CheckObject().
env::Task<ObjectVerdict> ConfirmObject(object_store::ObjectStore& store, const StoredObject& object,
                                       bool full = true);

}  // namespace dohle::archive
