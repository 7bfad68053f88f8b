// Judges a link by what its users have seen on both clusters. The functions are pure.
//
//  1. A mirror is a prefix of its source at both isolation levels, except for what compaction and retention remove. If
//     the source loses records, the mirror never mixes the two versions, and the link does not claim to be healthy.
//  2. After a planned promotion, the standby has everything. After a failover, it has everything that the status had
//     called complete, and no open transaction.
//  3. A group that moves skips no record and never goes back. It repeats records only if the source was unreachable.
//     The link leaves its offsets on the source alone.
//  4. The published lag is true or unknown, and the status reports a link that makes no progress. A mirror
//     stops only for a true reason.
//  5. The standby keeps the promises of checker.h for the records that are written to it. Faults of the source excuse
//     nothing there.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/product/promises/link_history.h"

namespace dohle::product::promises {

// The published lag in records may describe a state of the source that is this old.
inline constexpr int64_t kMaxLagAgeMs = 15'000;
// The times in the status may be too late by this much, which covers the way of a response.
inline constexpr int64_t kLagSlackMs = 2000;
// A mirror may make no progress for this long before the status names a problem. The condition may take as long again.
inline constexpr int64_t kMaxUnreportedStallMs = 60'000;

// `source` is the history of the source. Returns at most one violation for each rule.
std::vector<std::string> JudgeLink(const History& source, const LinkHistory& history);

}  // namespace dohle::product::promises
