// The switches for the rules that protect archived records. The product always runs with all rules enabled.
// The simulation disables one at a time, to prove that it detects the resulting fault.
#pragma once

namespace dohle::archive {

struct ArchiveRules {
  bool drop_only_committed = true;  // A local record is dropped only after the catalog names its upload.
  bool upload_only_stable = true;   // A chunk ends at or below the last stable offset.
  bool truncate_diverged = true;    // A leader removes archived records that contradict its leader epochs.
  bool verify_downloads = true;     // Downloaded bytes are compared with their checksums.
  // A commit that met an error or a conflict counts only once it is read back.
  bool read_back_doubtful_commit = true;
  bool refuse_collected_chunks =
      true;                     // A chunk that garbage collection may have deleted is never committed.
  bool collect_orphans = true;  // Objects that no commit names are eventually deleted.
};

}  // namespace dohle::archive
