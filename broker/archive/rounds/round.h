// Round is the controller's state machine for one round of the backup. It leads the brokers through the steps
// of a cut, repeats a void cut, and decides which partitions the restore point covers. README.md explains why
// the cut is consistent. The class performs no I/O and is not thread-safe.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "broker/archive/journal/backup_journal.h"
#include "broker/archive/rounds/round_messages.h"
#include "broker/metadata/image.h"
#include "lib/env/clock.h"

namespace dohle::archive {

// The limits of the pause in the consecutive attempts of a round.
inline constexpr int32_t kPauseLimitsMs[] = {100, 100, 300, 1000};
inline constexpr int32_t kMinUploadLimitMs = 4000;

// Remembers slow brokers and slow uploads from one round to the next.
struct RoundPacing {
  int64_t rounds = 0;
  // The number of consecutive rounds in which a broker has made the pause longer than its first limit.
  std::map<NodeId, int> long_pauses;
  int32_t upload_limit_ms = kMinUploadLimitMs;
};

class Round {
 public:
  // Invites the unfenced brokers of `image`, but the slow ones only to some rounds. `id` must be random, and `pacing`
  // must outlive this object.
  Round(uint64_t id, const metadata::MetadataImage& image, RoundPacing& pacing, env::MonotonicTime now);

  // Ignores a report that does not belong to the current step. Returns true if that step has ended.
  bool OnReport(RoundReport report, env::MonotonicTime now);
  // Returns the next command for a broker whose last report was for `reported`, or nothing if it must wait.
  std::optional<RoundCommand> CommandFor(NodeId broker, RoundStep reported) const;
  // Ends the current step and returns true if all brokers have reported or the deadline has passed.
  bool Advance(env::MonotonicTime now);
  // Returns the time for the next Advance(). It returns nothing once the cut has been taken, and again once
  // the uploads have ended. The caller then continues with BeginUpload() and Finish(), respectively.
  std::optional<env::MonotonicTime> deadline() const { return deadline_; }

  // Returns whether any broker is still taking part.
  bool has_members() const { return !members_.empty(); }
  // Returns whether a cut of this round has been void.
  bool retried() const { return attempt_ > 0; }
  // Returns a time that precedes all samples of the cut.
  env::MonotonicTime paused_at() const { return paused_at_; }

  // `image` must include all metadata that any controller had committed when the cut ended.
  // `catalog_sequence` must include the previous round.
  void BeginUpload(metadata::ImagePtr image, int64_t catalog_sequence, env::MonotonicTime now);
  // Sets the changes, the committing producers and the stale partitions of `result`.
  void Finish(RoundCommit& result);

 private:
  struct Member {
    bool reported = false;  // True if `last` belongs to the current step.
    RoundReport last;
    std::vector<coordinator::ShardProducers> committing;
    uint64_t leadership_digest = 0;
  };

  void Begin(RoundStep step, env::MonotonicTime deadline);
  void EndStep(env::MonotonicTime now);
  // Returns the producers of the shards whose committing producers are known.
  std::set<ProducerId> KnownProducers() const;
  // Returns the stale partitions according to the metadata and the leaders' reports.
  std::map<PartitionId, StaleCause> FindStale() const;

  RoundPacing& pacing_;
  RoundCommand command_;
  std::map<NodeId, Member> members_;
  size_t attempt_ = 0;
  std::set<NodeId> laggards_;  // The brokers that have made this round lengthen the pause.
  std::optional<env::MonotonicTime> deadline_;
  env::MonotonicTime paused_at_;
  metadata::ImagePtr image_;
  std::set<PartitionIndex> known_shards_;
  std::set<ProducerId> committing_;
  bool uploads_were_quick_ = false;
};

}  // namespace dohle::archive
