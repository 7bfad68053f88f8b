// Records what the users of a link have seen on its two clusters. standby.h writes this history, and link_checker.h
// judges it. All times are Unix times in milliseconds.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "lib/link/messages.h"
#include "tests/product/promises/history.h"

namespace dohle::product::promises {

// A record or a transaction marker, with everything that a copy must preserve.
struct LoggedRecord {
  int64_t timestamp_ms = 0;
  int64_t producer_id = -1;
  int16_t producer_epoch = -1;
  int32_t base_sequence = -1;
  bool transactional = false;
  bool marker = false;
  bool tombstone = false;
  std::string key;   // The key of a marker states the outcome.
  sim::RecordId id;  // It stands for the value.

  friend bool operator==(const LoggedRecord&, const LoggedRecord&) = default;
};

// A partition as consumers with both isolation levels see it. The ends are exclusive.
struct PartitionLog {
  int64_t read_ms = 0;
  int64_t start = 0;
  int64_t stable_end = 0;  // The offsets below this one were read with read_committed.
  int64_t end = 0;
  std::map<int64_t, LoggedRecord> records;
  std::set<int64_t> committed;  // The offsets that read_committed has delivered.
};

// A partition of the standby, and the same partition of the source, which was read afterwards.
struct Comparison {
  TopicPartition partition;
  Uuid mirror_id;  // It changes when a mirror is deleted and copied again.
  PartitionLog mirror;
  PartitionLog source;
  bool settled = false;  // Whether both Clusters and the link were healthy.
  bool last = false;     // Whether all producers had stopped too.
};

// A response to `dohle link status`, and what consumers of the standby have seen right afterwards.
struct LinkSample {
  int64_t at_ms = 0;  // The time of the request.
  link::LinkStatus status;
  bool claims_health = false;                   // Whether the Cluster had the condition LinkHealthy=True.
  std::map<TopicPartition, int64_t> ends;       // The high watermarks.
  std::map<TopicPartition, int64_t> committed;  // The offsets of the groups that have moved.
};

// The move of the group that is named like its topic. The keys of the maps are partitions.
struct GroupMove {
  int64_t stopped_ms = 0;
  int64_t started_ms = kNever;
  // The group's offsets on the source, after its members had left and at the end. The first is absent if the members
  // were killed.
  std::optional<std::map<int32_t, int64_t>> left_at;
  std::map<int32_t, int64_t> last_on_source;
};

struct Period {
  int64_t from_ms = 0;
  int64_t until_ms = kNever;
};

struct LinkHistory {
  // The standby's own clients write this history, except for History::writes, which is that of the source.
  History standby;
  std::vector<Comparison> comparisons;  // They are in chronological order, and so are the samples.
  std::vector<LinkSample> samples;
  std::map<std::string, link::Promotion> promotions;
  std::map<std::string, GroupMove> moves;
  // In these periods, a fault may have kept the standby from reaching the source.
  std::vector<Period> outages;
  // In these periods, the standby may have lost records, or a deposed leader may have responded.
  std::vector<Period> setbacks;
};

}  // namespace dohle::product::promises
