// Decides a call on the state of one share partition, with the errors of Apache Kafka 4.4.0. The functions are pure.
//
// Two rules protect against a request that arrives after its sender has repeated it. Apache Kafka lacks the second:
// - A write never lowers the start offset, which would deliver acknowledged records again.
// - An initialisation without a start offset has no effect if its state epoch is the stored one and the start offset
//   is known. Otherwise, share.auto.offset.reset would apply again and could skip records.
#pragma once

#include <cstddef>
#include <optional>

#include "broker/coordinator/share_state/share_state_call.h"
#include "broker/coordinator/share_state/share_state_records.h"

namespace dohle::coordinator {

struct ShareStateContext {
  int64_t now_ms = 0;
  int32_t updates_per_snapshot = 0;  // The write that follows this many updates becomes a snapshot.
  bool partition_exists = false;     // True if the broker's metadata has the partition of the call's topic.
};

struct ShareStateTransition {
  share::PersisterResult result;
  std::optional<ShareStateRecord> record;  // The record to append, if any. It is absent after an error.
};

// `stored` is null if the share partition has no state.
ShareStateTransition DecideShareCall(const ShareStateCall& call, const StoredShareState* stored,
                                     const ShareStateContext& context);

// Returns a snapshot that repeats `stored`, so that the older records are no longer needed.
ShareStateRecord RepeatedSnapshot(const StoredShareState& stored, int64_t now_ms);

// Returns a result with `error` and the message that Apache Kafka sends for it.
share::PersisterResult ShareStateError(kafka::ErrorCode error);

}  // namespace dohle::coordinator
