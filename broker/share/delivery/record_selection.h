// Decides which available records one ShareFetch request receives from a share partition (KIP-932, KIP-1206).
//
// Records that fail often are isolated, so that one bad record does not take its neighbours to the delivery limit.
// From half of that limit on, each attempt delivers half as many of them, and the last one delivers a record alone.
#pragma once

#include <cstdint>
#include <vector>

#include "broker/share/delivery/in_flight_records.h"

namespace dohle::share {

// The settings of the group. They may change between any two calls.
struct DeliverySettings {
  int32_t lock_duration_ms = 30'000;
  int32_t delivery_count_limit = 5;
  int32_t max_record_locks = 2000;  // It limits the distance between the start offset and the end offset.
  bool may_renew = true;
};

struct AcquireOptions {
  MemberHandle member = kNoMember;
  int64_t max_records = 1;  // It must be positive.
  int64_t batch_size = 1;   // A range of new records ends with the log batch in which it reaches this size.
  // If true, `max_records` and the group's `max_record_locks` are exact. Otherwise the last batch is completed.
  bool record_limit = false;
};

struct AcquiredRange {
  int64_t size() const { return last.value() - first.value() + 1; }

  Offset first;
  Offset last;
  int16_t delivery_count = 0;  // It includes this delivery.
};

// Returns whether records that were delivered `delivery_count` times are kept apart from others.
bool IsIsolated(int16_t delivery_count, const DeliverySettings& settings);

// Collects the ranges of one acquisition. The class is not thread-safe, and its arguments must outlive it.
class RecordSelection {
 public:
  RecordSelection(const AcquireOptions& options, const DeliverySettings& settings)
      : options_(options), settings_(settings) {}

  // Offers the offsets [first, last] of the available `run`, which lie in one log batch and follow all earlier
  // offers. Returns false if the selection is complete. It may then contain a prefix of these offsets.
  bool Offer(const RecordRun& run, Offset first, Offset last);

  std::vector<AcquiredRange> Take() { return std::move(ranges_); }

 private:
  // Returns how many more records of `run` may be selected.
  int64_t RoomFor(const RecordRun& run);

  const AcquireOptions& options_;
  const DeliverySettings& settings_;
  std::vector<AcquiredRange> ranges_;
  int64_t records_ = 0;
  Offset last_batch_first_ = kNoOffset;  // The `batch_first` of the run that was selected last.
  int64_t isolated_limit_ = 0;           // It is positive if the selection begins with isolated records.
};

}  // namespace dohle::share
