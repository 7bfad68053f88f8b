// Round is the controller's state machine for one round of the backup. A round takes a cut, which is one end
// offset for each partition, has the brokers upload their records up to the cut, and yields a restore point.
// This class leads the brokers through those steps, takes the cut again if a broker misses a step, and
// decides which partitions the restore point covers. README.md explains why the cut is consistent. The class
// performs no I/O and is not thread-safe.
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

// The brokers pause their coordinators while they sample their offsets. If a broker is too slow, the round
// tries again. These are the longest allowed pauses for the first to the last attempt.
inline constexpr int32_t kPauseLimitsMs[] = {100, 100, 300, 1000};
inline constexpr int32_t kMinUploadLimitMs = 4000;

// Remembers slow brokers and slow uploads from one round to the next.
struct RoundPacing {
  int64_t rounds = 0;
  // For each broker, the number of consecutive rounds in which it was so slow that the round had to allow a
  // longer pause of the coordinators than kPauseLimitsMs[0].
  std::map<NodeId, int> long_pauses;
  int32_t upload_limit_ms = kMinUploadLimitMs;
};

class Round {
 public:
  // Begins a round with the unfenced brokers of `image`. Brokers that have repeatedly been slow take part
  // only in some rounds. `id` must be random, and `pacing` must outlive this object.
  Round(uint64_t id, const metadata::MetadataImage& image, RoundPacing& pacing, env::MonotonicTime now);

  // Records a broker's report, unless it belongs to another step than the current one. Returns true if the
  // current step has ended as a result.
  bool OnReport(RoundReport report, env::MonotonicTime now);
  // Returns the next command for a broker whose last report was for `reported`, or nothing if it must wait.
  std::optional<RoundCommand> CommandFor(NodeId broker, RoundStep reported) const;
  // Ends the current step and returns true if all brokers have reported or the deadline has passed.
  bool Advance(env::MonotonicTime now);
  // Returns the time at which the caller must call Advance() again. It returns nothing in two situations.
  // When the brokers have sampled their offsets, the caller must call BeginUpload(). When the uploads have
  // ended, the caller must call Finish().
  std::optional<env::MonotonicTime> deadline() const { return deadline_; }

  // Returns whether any broker is still taking part.
  bool has_members() const { return !members_.empty(); }
  // Returns whether a cut of this round has been void.
  bool retried() const { return attempt_ > 0; }
  // Returns a time that precedes all samples of the cut.
  env::MonotonicTime paused_at() const { return paused_at_; }

  // Starts the step in which the brokers upload their records. `image` must include all metadata that any
  // controller had committed when the brokers finished sampling their offsets. `catalog_sequence` is the
  // commit that the brokers' catalogs must have reached, and must include the previous round.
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
  // Returns the producers that belong to those partitions of __transaction_state whose coordinator has
  // reported its committing producers in this round.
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
