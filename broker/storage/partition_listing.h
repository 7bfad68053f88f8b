// Lists the files of a log at startup, after it has completed or discarded the deletions, compactions and
// repairs that a crash has interrupted.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "broker/storage/files/partition_directory.h"

namespace dohle::storage {

// A file whose name starts with an offset, such as a segment's file or a producer snapshot.
struct ListedFile {
  std::string name;
  Offset base_offset;
  std::string suffix;  // The name from the first dot on, such as ".log" or ".index.swap".
  bool is_directory = false;
};

struct PartitionListing {
  // Returns the offsets of the regular files with this suffix.
  std::set<Offset> OffsetsOf(std::string_view suffix) const;

  std::vector<ListedFile> files;
  // True if an interrupted compaction was completed. It may have left indexes that have no segment.
  bool compaction_completed = false;
  FirstSegmentMarker first_segment_marker;
  // True if the directory contains the file `dohle-damage-checkpoint`. That file lists the ranges of the log
  // that are known to be damaged, so that a restarted broker checks them again (see damage.h).
  bool has_damage_checkpoint = false;
  bool has_remote_prefix_file =
      false;  // True if kRemotePrefixFile exists, or the first-segment marker has kTieredMarkerSuffix.
  bool has_compaction_state = false;  // True if the file in files/compaction_state.h exists.
};

// Removes the *.deleted and *.cleaned files of `directory`, installs its *.swap files, and lists the result.
// Blocks.
StatusOr<PartitionListing> CleanUpAndList(const PartitionDirectory& directory);

}  // namespace dohle::storage
