// Keeps the records of each key in order while partitions are added to a topic. Each partition of such a
// topic has a KeyGate, which decides whether the leader accepts a produced batch. The terms are those of
// lib/kafka/key_order.h:
// - A "growth" is an increase of the partition count. It moves some keys from each old partition, the
//   "parent", to new partitions, its "children".
// - The "barrier" of a parent is the offset below which the parent has all of its records of the moved keys.
// - A child is "closed", which makes producers queue its records, until its parent has a barrier. That period
//   is the "switch".
// - A record is "late" if a producer still sends it to the parent after the barrier was set.
//
// The gate also compares the produced keys with each known partitioner, to find out which one the producers
// use.
//
// This class is a pure state machine, and belongs to the lane of its partition. Times are monotonic
// milliseconds.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/storage/key_scan.h"
#include "lib/kafka/key_order.h"

namespace dohle::replica {

struct KeyStatistics {
  kafka::MatchingKeys matching_keys = {};
  int64_t late_records = 0;
  std::vector<std::string> producers_at_risk = {};
  std::vector<std::string> late_producers = {};
};

// The sender of a batch. The strings are borrowed.
struct KeyProducer {
  std::string_view client_id = {};
  std::string_view host = {};
  // True if the producer's client library can cope with added partitions. Such a library refreshes its
  // metadata when it is disconnected, and queues the records for a new partition until that partition accepts
  // them.
  bool follows_growth = true;
  int64_t throttle_ms = 0;  // The time for which a quota keeps the producer from sending.
};

// The report that a leader sends to the controller while partitions are being added to its topic.
struct KeyProgress {
  struct Barrier {
    int32_t count = 0;  // KeyGrowth::to
    Offset offset;
  };
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  kafka::MatchingKeys matching_keys = {};
  std::vector<Barrier> barriers;
  // For each partitioner that a recent key has ruled out (kKeysMismatch), the name of the last producer that
  // sent such a key.
  std::array<std::string, kafka::kPartitioners.size()> mismatching_producers = {};
};

class KeyGate {
 public:
  // After partitions were added, an old partition sets its barrier once it has received no record of a moved
  // key for this long.
  static constexpr int64_t kQuietMs = 5'000;
  // An old partition sets its barrier after this time even if moved keys keep arriving. The producers are
  // queuing records for the new partitions in the meantime, and those records would eventually expire.
  static constexpr int64_t kMaxSwitchMs = 30'000;
  // A producer that sends a moved key to the old partition is disconnected, so that it refreshes its
  // metadata. A partition does that at most once in this interval, because a producer may still send batches
  // that it had built before the refresh.
  static constexpr int64_t kRefreshIntervalMs = 2'000;
  // Every client refreshes its metadata within this time. A producer that still sends moved keys to the old
  // partition afterwards chooses its partitions itself. It is no longer disconnected, because that would not
  // help.
  static constexpr int64_t kMaxMetadataAgeMs = 600'000;
  // A key that a partitioner would have sent elsewhere rules that partitioner out for this long. The
  // statistics also list the name of a producer for this long.
  static constexpr int64_t kMismatchMs = 600'000;

  struct Verdict {
    // True if the producer must retry, because this new partition is still closed or because the keys were
    // scanned with other topic settings.
    bool retry = false;
    // True if the batch has a key that has moved to a new partition, and has arrived after the barrier was
    // set.
    bool late = false;
    // True if the batch must not be appended. It can still be acknowledged as the duplicate of a stored
    // batch.
    bool refuse = false;
    // True if the producer seems not to know the new partitions, and should be made to refresh its metadata.
    bool refresh = false;
  };

  // Configure() must precede the other calls.
  explicit KeyGate(PartitionIndex partition) : partition_(partition) {}

  // Applies the topic's settings. Followers call this too, so that the deadline for the barrier
  // (kMaxSwitchMs) does not start again when a follower becomes the leader.
  void Configure(std::shared_ptr<const kafka::KeyOrder> order, int64_t now_ms);
  // Decides how the leader handles a produced batch. A new partition that is still closed normally asks the
  // producer to retry. If the producer cannot queue records (see KeyProducer::follows_growth), the partition
  // accepts the batch instead, unless the topic is configured to refuse late records.
  Verdict Judge(const storage::ScannedKeys& keys, const KeyProducer& producer, LeaderEpoch epoch,
                int64_t now_ms);
  // Adds the moved records of a batch to the statistics of late records. Call it if Judge() has found the
  // batch late and the log has not recognised it as a duplicate.
  void CountLateRecords(const storage::ScannedKeys& keys, const KeyProducer& producer, int64_t now_ms);
  // Restarts the wait of kQuietMs. Call it before Advance() while the partition has too few in-sync replicas, because
  // the batches that producers keep retrying then never reach Judge().
  void OnUnwritable(int64_t now_ms) { quiet_at_ms_ = std::max(quiet_at_ms_, now_ms + kQuietMs); }
  // Sets this partition's barrier when it is due, and returns the leader's report to the controller. The
  // report contains a barrier that the metadata does not have yet. It also lowers any stored barrier that is
  // beyond `log_end`. Call this regularly while partitions are being added.
  KeyProgress Advance(LeaderEpoch epoch, Offset log_end, Offset high_watermark, int64_t now_ms);

  KeyStatistics Statistics(int64_t now_ms) const;
  // Returns true once the gate has sampled so many keys that one key per batch is enough from now on to
  // notice a wrong partitioner.
  bool has_enough_samples() const { return samples_ >= 256; }

 private:
  struct Evidence {
    // Has a bit for each key that has matched the partitioner since the last mismatch (see
    // storage::KeyMatches).
    uint64_t fingerprints = 0;
    int64_t mismatch_until_ms = INT64_MIN;
    std::string mismatching_producer = {};
  };

  // Remembers a few names for kMismatchMs.
  class RecentNames {
   public:
    void Add(std::string name, int64_t now_ms);
    std::vector<std::string> List(int64_t now_ms) const;

   private:
    std::map<std::string, int64_t> until_ms_;
  };

  // Discards the barrier and restarts the wait of kQuietMs if `epoch` is a new leader epoch. The controller
  // may have refused the barrier of the earlier epoch.
  void EnterEpoch(LeaderEpoch epoch, int64_t now_ms);
  void AddEvidence(const storage::ScannedKeys& keys, const KeyProducer& producer, int64_t now_ms);

  const PartitionIndex partition_;
  std::shared_ptr<const kafka::KeyOrder> order_;
  bool closed_ = false;
  bool is_parent_ = false;
  // The new partition count while the metadata lacks this partition's barrier for a growth, and otherwise 0.
  int32_t switching_to_ = 0;

  LeaderEpoch epoch_ = kNoLeaderEpoch;
  int64_t quiet_at_ms_ = 0;
  int64_t deadline_ms_ = 0;
  int64_t next_refresh_ms_ = 0;
  int64_t last_refresh_ms_ = INT64_MIN;  // No producer is disconnected after this time.
  // True once this leader has stopped waiting for moved keys. Further ones count as late, although the
  // metadata does not have the barrier yet.
  bool sealed_ = false;
  std::optional<Offset> barrier_;  // The barrier of this epoch.

  std::array<Evidence, kafka::kPartitioners.size()> evidence_ = {};
  int64_t samples_ = 0;
  int64_t late_records_ = 0;
  RecentNames producers_at_risk_;
  RecentNames late_producers_;
};

}  // namespace dohle::replica
