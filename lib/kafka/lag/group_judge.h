// Gives each consumer group its verdict. The classes are pure and not thread-safe.
//
// A group is judged only on a period in which it had its current members and partitions. After a change, the verdict
// is kUnknown for about 20 seconds, unless the group still keeps up. The speed of a consumer and the number of
// consumers that the group needs are remembered across periods.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "lib/kafka/lag/lag_snapshot.h"
#include "lib/kafka/lag/progress_history.h"

namespace dohle::kafka::lag {

// The consumers of a group are sized for this multiple of the write rate.
inline constexpr double kConsumerHeadroom = 1.2;

// Returns the load of the busiest of `consumers` that share `partitions` partitions as evenly as they can. `total` is
// the load of all partitions, and `hottest` that of the busiest one. Both counts must be positive.
double BusiestConsumerLoad(double total, double hottest, int32_t partitions, int32_t consumers);

// Returns true if a partition with the load `hottest` gets far more than the others, which share the rest of `total`.
bool IsHotPartition(double total, double hottest, int32_t partitions);

// Judges one group. It needs sizeof(GroupJudge) bytes, and ProgressHistory::kBytesPerPartition for each partition.
class GroupJudge {
 public:
  // Returns the verdict on `group`, whose entries in `snapshot` are `lags`. The result is valid until the next call.
  const GroupVerdict& Judge(const LagSnapshot& snapshot, const GroupSize& group,
                            std::span<const TopicLag> lags);

 private:
  // The rate at which a group has read while all of its consumers were busy.
  struct Saturation {
    int32_t consumers = 0;
    double read_per_second = 0;
    int64_t time_ms = 0;
  };

  // Returns nothing if the evidence is not sufficient yet.
  std::optional<Verdict> Classify(const GroupSize& group, const GroupProgress& progress) const;
  std::optional<Verdict> ClassifyWithoutMembers(const GroupProgress& progress) const;
  // Returns true if the consumers may be late only because they process the records of one poll before they commit.
  bool MayBeProcessingOnePoll(const GroupProgress& progress) const;
  // Returns true if the present verdict no longer holds, although there is no new one yet.
  bool IsRefuted(const GroupProgress& progress) const;
  void LearnSpeed(Verdict verdict, const GroupSize& group, const GroupProgress& progress);
  Bottleneck FindBottleneck(const GroupSize& group, const GroupProgress& progress) const;
  void Publish(Verdict verdict, const GroupSize& group, const GroupProgress& progress);
  void UpdateConsumersNeeded(const GroupSize& group, const GroupProgress& progress);
  void ForgetVerdict();

  ProgressHistory history_;
  GroupVerdict verdict_;
  int64_t now_ms_ = INT64_MIN;  // The time of the last measurement that was used.
  bool had_members_ = false;
  double proven_speed_ = 0;  // The most records per second that each consumer has handled without a backlog.
  std::optional<int64_t> disputed_ms_;  // Since then, the measurements have suggested another verdict.
  std::optional<Saturation>
      baseline_;  // A saturation during the current backlog, to compare more consumers with.
  std::optional<Saturation>
      ceiling_;              // The rate that more consumers have not raised, and the consumers it takes.
  int64_t needed_ms_ = 0;    // The last time at which `consumers_needed` was not too high.
  int32_t recent_need_ = 0;  // The highest need since then.
};

// Judges all groups of a series of snapshots. Its time and memory are linear in the size of one snapshot.
class GroupJudges {
 public:
  // Sets the verdict of each group in `snapshot`, and forgets the groups that are not in it.
  void Judge(LagSnapshot& snapshot);

 private:
  std::vector<std::pair<std::string, GroupJudge>> judges_;  // Sorted by group.
};

}  // namespace dohle::kafka::lag
