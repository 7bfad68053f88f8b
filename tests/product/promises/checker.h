// Judges the history of a simulated Cluster by the promises that Dohle makes to its users. The functions are pure.
//
//  1. An acknowledged record is served as long as an intact copy exists on a volume or in the bucket, and every group
//     receives it. A durable record stays durable. Deleted and aborted records never return. A record that a share
//     group gives up gets its dead letter.
//  2. Without a fault, no client fails, skips a record, or pauses for longer than kMaxPauseMs. A pause may also
//     include one request timeout on a connection that an earlier fault has ended unnoticed, which a power cut
//     does, and the deletion of an isolated Pod too.
//  3. If clients cannot work or records were lost, the status reports it in time. In the first tier, it reports no
//     loss. The published lag is the true lag.
//  4. Following the advice in the status loses nothing more, and every complete restore point restores.
//
// Only damage beyond the first tier of the fault model can excuse a loss, so the first promise also covers the actions of
// the operator and the administrator. fault_model.h derives the tier, and checks that the operator widens no outage.
// administrator.h checks that the advice leads to a healthy Cluster, and key_order_checker.h the order of keys.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "tests/product/promises/history.h"

namespace dohle::product::promises {

// The longest pause of a client without a fault. It is the default request timeout of Apache Kafka's clients.
inline constexpr int64_t kMaxPauseMs = 30'000;
// The longest time for which the status may claim health while a client waits. After a fault, a client can need a
// request timeout and the timeout of a transaction to continue.
inline constexpr int64_t kMaxUnreportedOutageMs = 90'000;
// The longest time for which a Cluster may be Ready while a partition has fewer than min.insync.replicas.
inline constexpr int64_t kMaxFalseReadinessMs = 45'000;
// The tool calls a status stale after this time, so it is added to the limit above if the operator cannot write.
inline constexpr int64_t kStaleStatusMs = 120'000;
// The status must report a loss at most this long after a consumer could notice it in a healthy Cluster.
inline constexpr int64_t kMaxUnreportedLossMs = 60'000;
// A restore point has the records that were acknowledged at least this long before its time.
inline constexpr int64_t kRestorePointSlackMs = 2000;

// An outcome that harms an application, but that the second tier of the fault model allows (fault_model.h). Each one is
// accepted only after damage beyond the first tier, and only if the status has shown the loss or the risk.
using Limit = std::string_view;
// The records had no other copy, and the cluster has reported their loss.
inline constexpr Limit kLastCopyDestroyed = "last-copy-destroyed";
// A power cut or a corrupt last batch has destroyed unflushed records, which leaves no evidence. The status did not
// claim fault tolerance.
inline constexpr Limit kUnflushedTail = "unflushed-tail";
// The records follow a destroyed batch of their log, so they were set aside and reported.
inline constexpr Limit kBehindDamage = "behind-damage";
// The cluster no longer serves the records, but it has reported their loss and has kept a copy.
inline constexpr Limit kOnlySetAside = "only-set-aside";
// A producer has got OUT_OF_ORDER_SEQUENCE_NUMBER after a listed loss.
inline constexpr Limit kSequenceErrorAfterLoss = "sequence-error-after-loss";
// The outcome of a transaction was destroyed with the coordinator's log. Its committed records may then be missing. With the
// protocol from before KIP-890, its aborted records may also be served.
inline constexpr Limit kOutcomeDestroyed = "outcome-destroyed";
// All volumes were lost without a backup, so the tiered records are out of reach.
inline constexpr Limit kTieredWithoutBackup = "tiered-without-backup";
// A group has skipped records, because their offsets were used again or its own offsets were destroyed.
inline constexpr Limit kSkippedAfterLoss = "skipped-after-loss";

struct Judgement {
  std::vector<std::string> violations;  // It has at most one entry for each rule.
  std::set<Limit> limits;               // The limits that have occurred.
  int64_t longest_pause_ms = 0;         // The longest pause of a client without a fault.
};

Judgement Judge(const History& history);

// Returns whether `group` has received all records that it must receive, except for those with an excuse.
bool HasCaughtUp(const History& history, const Group& group);

}  // namespace dohle::product::promises
