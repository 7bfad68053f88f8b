// Checks the history of a simulation against the broker's guarantees. The functions are pure. Each Check*()
// function appends a message to `violations` for every violation that it finds.
#pragma once

#include <string>
#include <vector>

#include "tests/sim/history.h"

namespace dohle::sim {

// A broker replaces a corrupt batch with an empty one. In a FinalLog, each offset of that batch has this value.
inline constexpr char kEmptyOffset[] = "an empty batch";

// Runs all checks, and returns their violations together with those that the workload has recorded. At most
// 20 are returned. The result is empty if the run was correct.
std::vector<std::string> Check(const History& history);

// Checks that the offsets are consecutive from the log start offset to the high watermark.
void CheckOffsets(const History& history, std::vector<std::string>* violations);
// Checks that every record in the logs was sent by a producer and appears only once, and that the records of
// each idempotent producer are in order.
void CheckRecords(const History& history, std::vector<std::string>* violations);
// Checks that every acknowledged record is in the log, at the offset that the acknowledgement reported.
void CheckAcknowledged(const History& history, std::vector<std::string>* violations);
// Checks that every record that a consumer has read is still in the log, unchanged.
void CheckReads(const History& history, std::vector<std::string>* violations);
// Checks that a group's committed offset never falls below an acknowledged commit.
void CheckCommits(const History& history, std::vector<std::string>* violations);

}  // namespace dohle::sim
