// Decides the changes to the losses in the metadata (see lib/kafka/loss.h). The functions are pure, except that they
// log each new loss.
//
// An acknowledged loss stays until its room is needed. A broker that was down can therefore still learn of the
// acknowledgement, and a repeated report raises no second alarm.
#pragma once

#include <string>
#include <vector>

#include "broker/controller/decision.h"
#include "lib/kafka/loss.h"

namespace dohle::controller {

// Appends the records that store those `losses` that the image lacks. Call it at most once for a batch. A loss without
// a time gets the current one. If the list is full of unacknowledged losses, the others are only counted. The cause
// kUnconfirmed leaves half of the list to the other causes.
//
// A repeated loss that can be narrowed replaces the first offset if it names a higher one,
// because the partition has then recovered the earlier records.
void AppendLosses(const DecisionContext& context, std::vector<kafka::Loss> losses, RecordList* records);

// Returns the losses that the elections in `records` cause. `records` must be a decision about the image of `context`.
// A partition with one replica has no logs to compare, so its broker reports its losses.
std::vector<kafka::Loss> LossesOfElections(const DecisionContext& context, const RecordList& records);

// Appends the records that put the existing producer ids in doubt (see metadata/doubtful_producers.h) if `decided`
// elects a leader of the transaction log that is not known to be complete. An only replica can lose records without
// evidence, so this applies even if LossesOfElections() finds none. AppendLosses() does the same for each new loss of
// that log.
void AppendDoubtsOfElections(const MetadataImage& image, const RecordList& decided, RecordList* records);

// Appends the record that acknowledges the loss `id`, unless it is acknowledged already. The record is not yet in its
// stored form. Returns INVALID_CONFIG if there is no such loss.
ApiError AcknowledgeLoss(const DecisionContext& context, const std::string& id, RecordList* records);

}  // namespace dohle::controller
