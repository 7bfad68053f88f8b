// Lets slow work read one segment without holding the lane of the log.
//
// A view has its own file descriptor and a copy of everything that is needed to check the batches. The log
// may change while the view is read, so a result counts only if FindIn() still finds the segment.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "broker/storage/log.h"
#include "broker/storage/segment/batch_checks.h"

namespace dohle::storage {

struct SegmentView {
  // Returns a view of the segment that contains `offset`. A missing file is not an error. The caller holds
  // the lane of the log. Blocks.
  static StatusOr<SegmentView> Open(const Log& log, Offset offset, bool gaps_allowed);

  // Returns the segment if the log still contains the viewed bytes, and null otherwise. The caller holds the
  // lane of the log.
  Segment* FindIn(const Log& log) const;

  // Returns the location of the segment's files with `state` appended to their names. The result refers to
  // this view, which must not move while the result is in use.
  SegmentPlace Place(std::string_view state = "") const {
    return {file_system, &directory, base_offset, state};
  }

  env::FileSystem* file_system = nullptr;
  std::string directory;
  std::unique_ptr<env::File> file;  // Null if the segment is empty or its file has disappeared.
  Offset base_offset{0};
  uint64_t size_bytes = 0;
  uint64_t generation = 0;
  bool active = false;
  BatchRules rules;
};

}  // namespace dohle::storage
