// LogRepair enforces one rule: a node that may have lost records that it acknowledged neither votes nor leads,
// because its vote could elect a leader that lacks those records. Such a node "abstains" until it has caught up
// with a leader. The state survives restarts. There are two causes:
//
//   - The log or its newest snapshot is damaged, or the log is shorter than the progress file records. The files are
//     moved to the subdirectory `damaged`, so that the node starts with an empty log and fetches everything
//     again. The file `repair-in-progress` exists until it has done so.
//   - A controller has neither records nor a progress file. It has either lost its disk or belongs to a new
//     quorum, and only the other nodes can reveal which (see new_quorum_check.h).
//
// The class is not thread-safe. CheckAndPrepare() and Finish() block on the disk.
#pragma once

#include <optional>
#include <string>

#include "broker/metadata/metadata_log.h"
#include "broker/metadata/quorum/progress_file.h"

namespace dohle::metadata {

class LogRepair {
 public:
  // Both arguments must outlive this object.
  LogRepair(const MetadataLogOptions& options, ProgressFile& progress);

  // Loads the progress file, verifies the other files and starts a repair if necessary. Call it before the log is
  // opened. Returns kDataLoss, with instructions for the administrator, if there is damage and the other voters
  // cannot elect a leader without this node. No file is changed in that case.
  Status CheckAndPrepare();
  // Returns the content of the progress file at the end of CheckAndPrepare(), or nullopt if there was none.
  const std::optional<QuorumProgress>& recorded() const { return recorded_; }

  // Returns whether this node must stay out of elections.
  bool abstains() const { return abstains_; }
  // Returns whether the node abstains only because it started without any history.
  bool may_be_new() const { return abstains_ && !damaged_; }
  // Ends the abstention. Either the node has synced all records that the current leader reported as committed,
  // or the quorum is new.
  Status Finish();

 private:
  std::string PathOf(std::string_view name) const;
  // Returns a description if quorum-state is malformed, and otherwise an empty string.
  std::string FindElectionDamage() const;
  bool CanFetchAgain() const;
  Status BeginRepair(const std::string& damage);
  Status MoveFilesToDamagedDirectory();
  Status Abstain();

  const MetadataLogOptions& options_;
  ProgressFile& progress_;
  const std::string directory_;
  std::optional<QuorumProgress> recorded_;
  bool abstains_ = false;
  bool damaged_ = false;
};

}  // namespace dohle::metadata
