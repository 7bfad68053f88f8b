// Encodes and decodes the control records of the metadata log and its snapshots (KIP-595, KIP-630, KIP-853).
// These records describe the quorum itself: its leader, its voters and its kraft.version. They are stored in
// batches that have the control bit set. The functions keep no state and may be called from any thread.
#pragma once

#include <string>
#include <string_view>

#include "broker/raft/raft.h"
#include "lib/base/status.h"
#include "lib/kafka/record_batch.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::metadata {

// Each of these functions appends one control record with the timestamp `now_ms` to `batch`, which must be a
// control batch.
void AppendLeaderChangeRecord(const raft::AppendLeaderChange& change, NodeId leader, int64_t now_ms,
                              kafka::RecordBatchBuilder* batch);
void AppendKraftVersionRecord(int16_t level, int64_t now_ms, kafka::RecordBatchBuilder* batch);
void AppendVotersRecord(const raft::VoterSet& voters, int64_t now_ms, kafka::RecordBatchBuilder* batch);
void AppendSnapshotHeader(int64_t last_contained_log_timestamp_ms, int64_t now_ms,
                          kafka::RecordBatchBuilder* batch);
void AppendSnapshotFooter(int64_t now_ms, kafka::RecordBatchBuilder* batch);

// The state that this node derives from the control records.
struct ControlState {
  int16_t kraft_version = 0;
  raft::VoterSet voters;

  friend bool operator==(const ControlState&, const ControlState&) = default;
};
enum class SnapshotMark { kNone, kHeader, kFooter };
// Applies one control record to `state`, and returns whether the record is a snapshot header, a snapshot
// footer or neither. For a header, it also sets `*last_contained_log_timestamp_ms` unless that pointer is
// null. Records of unknown types are skipped, as in Apache Kafka. Returns kDataLoss if the record is
// malformed.
StatusOr<SnapshotMark> ApplyControlRecord(std::string_view key, std::string_view value, ControlState* state,
                                          int64_t* last_contained_log_timestamp_ms = nullptr);

// Applies all records of a control batch to `state`. The caller must have validated the size fields of
// `batch`.
Status ApplyControlBatch(const kafka::RecordBatchView& batch, ControlState* state);

}  // namespace dohle::metadata
