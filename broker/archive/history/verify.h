// Checks that the store has the objects that a restore point needs. It only reads, on any executor.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "broker/archive/history/history.h"

namespace dohle::archive {

struct VerifyProgress {
  int64_t objects = 0;
  int64_t total_objects = 0;
  uint64_t bytes = 0;  // The bytes that the point needs from the checked objects.
  uint64_t total_bytes = 0;
};

struct VerifyOptions {
  // If false, the check reads only the last needed byte of each object, which proves that the object exists,
  // is long enough and can be decrypted. If true, it compares all needed bytes with their checksums.
  bool full = false;
  // If it is true, the objects that the journal lists as unusable always get a full check.
  bool read_known_damage = false;
  std::vector<StoredObject>* suspects = nullptr;        // If it is set, it receives the unusable objects.
  std::optional<TopicId> topic;                         // It limits the check to this topic and the metadata.
  std::function<void(const VerifyProgress&)> progress;  // If it is set, it is called after each object.
  // If this is set, VerifyPoint() adds the keys of the unusable objects to it, and does not fail because of
  // them.
  std::set<std::string>* unusable = nullptr;
};

// Checks the objects of the restore point in `catalog`, which must come from History::Load(). Returns the
// number and the size of the checked objects. The errors are those of History. If objects are unusable, the
// error message gives their number and names the first few.
env::Task<StatusOr<VerifyProgress>> VerifyPoint(const History& history, Catalog catalog,
                                                VerifyOptions options);

}  // namespace dohle::archive
