// Judges the records of the producers in keyed_producer.h by the promises of docs/how-to/add-partitions.md. It uses only
// what the clients and the Topic's status have shown. The function is pure.
//
//  - Take two acknowledged records with the same key, which one producer has sent in this order, or of which the first was
//    acknowledged before the second was sent. A group commits the first before it receives the second from another
//    partition. The only exception is a stored late record, which needs a frozen producer or a fault.
//  - While the Cluster has no fault and no plan, a growth delays a record only briefly.
//  - The status names a group that waits for a partition, and no other group.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "broker/replica/partition/first_batch_tracker.h"
#include "tests/product/promises/history.h"

namespace dohle::product::promises {

// The longest pause of a key that moves. It starts again with each record of a frozen producer that a parent accepts.
inline constexpr int64_t kMaxMovedKeyPauseMs = 10'000;
inline constexpr int64_t kMaxOtherKeyPauseMs = 1000;
// A producer's first record after its partition has lost records may wait this much longer. The new leader waits for
// the missing batches, and the producer's backoff adds up to one second.
inline constexpr int64_t kMaxPauseAfterLossMs = replica::FirstBatchTracker::kMaxWaitMs + 1000;
// The longest time for which the list of waiting groups may be wrong. It covers a restart of the operator.
inline constexpr int64_t kMaxWrongWaitingMs = 40'000;

// The services of checker.cc.
struct KeyOrderContext {
  // Returns whether retention or a fault may have removed the record by that time.
  std::function<bool(sim::RecordId id, int64_t at_ms)> may_be_gone;
  std::function<bool(int64_t from_ms, int64_t until_ms)> is_disturbed;
  std::function<std::string(sim::RecordId id)> describe;
  // `rule` is a string literal.
  std::function<void(std::string_view rule, const std::string& details)> violate;
};

void CheckKeyOrder(const History& history, const KeyOrderContext& context);

}  // namespace dohle::product::promises
