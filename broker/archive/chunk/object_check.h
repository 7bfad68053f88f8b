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

  Status status;  // A missing object yields kDataLoss. An error that is not unusable() proves nothing.
  // The checksum or the size that was wrong. Damage of the object repeats it, unlike damage of a download.
  uint64_t evidence = 0;
  uint64_t downloaded_bytes = 0;
};

// Returns the number of bytes that the catalog needs from `object`.
uint64_t NeededBytes(const StoredObject& object);

// Receives the batches of an object in consecutive pieces, which can end anywhere. Only the verdict confirms them.
using ChunkVisitor = std::function<env::Task<void>(std::string_view piece)>;

// Makes one attempt to check `object`. A full check compares all needed bytes with their checksums, and buffers a few
// MiB. Otherwise it reads the last needed byte, which proves the existence, the size and the encryption key.
// `visit` may be null, and otherwise requires a full check of a chunk or of a single range.
env::Task<ObjectVerdict> CheckObject(object_store::ObjectStore& store, const StoredObject& object, bool full,
                                     const ChunkVisitor* visit = nullptr);

// Repeats `download`, which reads and checks the object `key`, while it finds damage. A transfer can be damaged
// although the object is intact, so only three attempts with the same status and evidence prove damage. If they
// differ, the status is kUnavailable. Any other result, including kNotFound, is returned at once.
env::Task<ObjectVerdict> ConfirmDamage(std::string_view key,
                                       absl::FunctionRef<env::Task<ObjectVerdict>()> download);

// Applies ConfirmDamage() to CheckObject().
env::Task<ObjectVerdict> ConfirmObject(object_store::ObjectStore& store, const StoredObject& object,
                                       bool full = true);

}  // namespace dohle::archive
