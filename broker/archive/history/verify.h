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
  // A quick check reads the last needed byte of each object, which proves its existence, its size and its
  // encryption key. A full check compares all needed bytes with their checksums.
  bool full = false;
  // If it is true, the objects that the journal lists as unusable always get a full check.
  bool read_known_damage = false;
  std::vector<StoredObject>* suspects = nullptr;        // If it is set, it receives the unusable objects.
  std::optional<TopicId> topic;                         // It limits the check to this topic and the metadata.
  std::function<void(const VerifyProgress&)> progress;  // If it is set, it is called after each object.
  // If it is set, it receives the keys of the unusable objects, which are then no error.
  std::set<std::string>* unusable = nullptr;
};

// Checks the point of `catalog`, which comes from History::Load(), and returns the totals. The errors are those
// of History. They count the unusable objects, and name the first ones.
env::Task<StatusOr<VerifyProgress>> VerifyPoint(const History& history, Catalog catalog,
                                                VerifyOptions options);

}  // namespace dohle::archive
