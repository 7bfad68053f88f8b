// Decides which records a partition accepts while its topic grows without breaking the order of its keys, and when
// it hands the moved keys over to its children (see lib/kafka/key_order.h). It also collects the evidence for each
// partitioner.
//
// This class is a pure state machine, and belongs to the lane of its partition. Times are monotonic milliseconds.
#pragma once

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
  // True if the producer refreshes its metadata when it is disconnected, and queues records during the pause.
  bool follows_growth = true;
  int64_t throttle_ms = 0;  // The time for which a quota keeps the producer from sending.
};

// Holds a leader's report to the controller during a growth.
struct KeyProgress {
  struct Barrier {
    int32_t count = 0;  // KeyGrowth::to
    Offset offset;
  };
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  kafka::MatchingKeys matching_keys = {};
  std::vector<Barrier> barriers;
  // For each partitioner with kKeysMismatch, the last producer whose key has contradicted it.
  std::array<std::string, kafka::kPartitioners.size()> mismatching_producers = {};
};

class KeyGate {
 public:
  // A parent sets its barrier when no moved key has arrived for this long.
  static constexpr int64_t kQuietMs = 5'000;
  // It waits no longer than this, because the records that are queued for the children expire eventually.
  static constexpr int64_t kMaxSwitchMs = 30'000;
  // A producer that has refreshed its metadata may still send old batches, so accepted records disconnect
  // their producers no more often than this.
  static constexpr int64_t kRefreshIntervalMs = 2'000;
  // Every client refreshes its metadata within this time. A producer that still sends late records afterwards chooses
  // its partitions itself, so a disconnect would not change them.
  static constexpr int64_t kMaxMetadataAgeMs = 600'000;
  // A key that contradicts a partitioner counts for this long, and the name of a producer is reported for as long.
  static constexpr int64_t kMismatchMs = 600'000;

  struct Verdict {
    bool retry = false;    // The partition is closed, or the batch was scanned with other settings.
    bool late = false;     // A key of the batch has been handed over.
    bool refuse = false;   // The batch must not be stored, but it may be a duplicate of one that is.
    bool refresh = false;  // The batch may be stored, but its producer seems to have missed the growth.
  };

  // Configure() must precede the other calls.
  explicit KeyGate(PartitionIndex partition) : partition_(partition) {}

  // Applies the topic's settings. Followers call it too, so that elections cannot prolong a switch.
  void Configure(std::shared_ptr<const kafka::KeyOrder> order, int64_t now_ms);
  // Judges a batch on the leader. A closed child stores the batch of a producer that cannot wait, unless the topic refuses
  // late records.
  Verdict Judge(const storage::ScannedKeys& keys, const KeyProducer& producer, LeaderEpoch epoch,
                int64_t now_ms);
  // Counts the records of a late batch that has turned out to be no duplicate.
  void CountLateRecords(const storage::ScannedKeys& keys, const KeyProducer& producer, int64_t now_ms);
  // Returns the barriers that the metadata lacks, or that are beyond the end of the leader's log. It must be called
  // regularly during a switch.
  KeyProgress Advance(LeaderEpoch epoch, Offset log_end, Offset high_watermark, int64_t now_ms);

  KeyStatistics Statistics(int64_t now_ms) const;
  // Returns true once one key of each batch is enough to notice a wrong partitioner.
  bool has_enough_samples() const { return samples_ >= 256; }

 private:
  struct Evidence {
    uint64_t fingerprints = 0;  // The keys since the last mismatch.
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

  // A leader starts the wait again in each epoch, because the controller may have refused its barrier.
  void EnterEpoch(LeaderEpoch epoch, int64_t now_ms);
  void AddEvidence(const storage::ScannedKeys& keys, const KeyProducer& producer, int64_t now_ms);

  const PartitionIndex partition_;
  std::shared_ptr<const kafka::KeyOrder> order_;
  bool closed_ = false;
  bool is_parent_ = false;
  int32_t switching_to_ = 0;  // KeyGrowth::to of the growth that lacks this partition's barrier, or 0.

  LeaderEpoch epoch_ = kNoLeaderEpoch;
  int64_t quiet_at_ms_ = 0;
  int64_t deadline_ms_ = 0;
  int64_t next_refresh_ms_ = 0;
  int64_t last_refresh_ms_ = INT64_MIN;  // No producer is disconnected after this time.
  bool sealed_ = false;  // True if the moved keys are late, although the metadata has no barrier yet.
  std::optional<Offset> barrier_;  // The barrier of this epoch.

  std::array<Evidence, kafka::kPartitioners.size()> evidence_ = {};
  int64_t samples_ = 0;
  int64_t late_records_ = 0;
  RecentNames producers_at_risk_;
  RecentNames late_producers_;
};

}  // namespace dohle::replica
