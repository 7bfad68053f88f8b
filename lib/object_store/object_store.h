// The interface to an object store, such as Amazon S3. Objects are immutable, and a completed operation is visible to
// all later reads and listings.
//
// A key is relative to the prefix in the store's URL. It consists of ASCII letters, digits, "-", "_" and ".", in
// parts that are separated by "/".
//
// The methods may be called on any executor, but not inside a lane, and calls may overlap. They never block the
// executor. Each call to a server has a deadline, but a call to a directory has none.
// The caller decides whether to retry. An error message names the URL and the
// key, but never a secret. The error codes are:
//   kNotFound            The bucket exists, but the object does not.
//   kFailedPrecondition  The bucket does not exist, or the endpoint, the region or the authority is wrong.
//   kPermissionDenied    The credentials are missing, wrong or insufficient.
//   kUnauthenticated     An encryption key is missing, wrong or weak. This is no evidence of damage.
//   kDataLoss            An encrypted object or its download is damaged. A payload holds the checksum of the
//                        download, so only equal downloads yield equal statuses.
//   kCancelled           Stop() was called.
//   kUnavailable         Anything else has failed. A write may have taken effect, or may still take effect later.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/file_system.h"
#include "lib/env/task.h"

namespace dohle::object_store {

// The content of a new object, which is `file` followed by `bytes`. Either part may be empty. The store streams the
// file, so its size does not affect the memory use.
struct ObjectContent {
  env::FileSlice file;
  std::string bytes;
  // The CRC-32C of the whole content. If it is set, no object with other content is created.
  std::optional<uint32_t> crc32c;
};

struct ObjectInfo {
  std::string key;
  uint64_t size_bytes = 0;  // For an encrypted object, this is SealedSize() of its content's size.
};

struct ObjectPage {
  std::vector<ObjectInfo> objects;  // They are sorted by key. Even a page before the last one may be empty.
  std::string next_token;           // It is empty on the last page.
};

class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Creates an object atomically and durably. Returns kAlreadyExists, and changes nothing, if the key exists.
  virtual env::Task<Status> Create(std::string key, ObjectContent content) = 0;
  // Returns `max_bytes` bytes from `position` on, or fewer if the object ends earlier. `max_bytes` must be positive.
  env::Task<StatusOr<std::string>> Get(std::string key, uint64_t position, uint64_t max_bytes) {
    return GetInto(std::move(key), position, max_bytes, std::string());
  }
  // Is like Get(), but may return the bytes in the memory of `buffer`, whose content is ignored. For a large read, the
  // page faults of new memory cost more than the transfer.
  virtual env::Task<StatusOr<std::string>> GetInto(std::string key, uint64_t position, uint64_t max_bytes,
                                                   std::string buffer) = 0;
  // Lists up to 1,000 objects at any depth below `prefix`, which is empty or ends with "/". `token` is empty for the
  // first page, and otherwise comes from the previous page.
  virtual env::Task<StatusOr<ObjectPage>> List(std::string prefix, std::string token) = 0;
  // Deletes an object. It also succeeds if the object does not exist.
  virtual env::Task<Status> Delete(std::string key) = 0;
  // Makes current and later calls fail soon. The owner must wait for them before it destroys the store.
  virtual void Stop() = 0;
};

}  // namespace dohle::object_store
