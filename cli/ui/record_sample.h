// Reads a few records for the page. It sends only ListOffsets and Fetch requests, so it joins no group,
// commits nothing and creates no topic. The time, the memory and the size of the result are bounded, whatever
// the records contain.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/decode/record_decoder.h"
#include "lib/env/clock.h"
#include "lib/env/task.h"
#include "lib/kafka/client/log_admin.h"
#include "lib/kafka/record.h"

namespace dohle::ui {

struct RecordQuery {
  std::string topic;
  std::optional<int64_t> partition;  // Without it, the newest records of several partitions are read.
  std::optional<int64_t> offset;     // If it is set, the first record at or after this offset is read.
};

// Returns a record as JSON. Its key, its value and the two parts of a header are each null or [SIZE, BASE64],
// in which only the first bytes are encoded. The offset is a string, because JavaScript rounds large numbers.
std::string RecordJson(int32_t partition, const kafka::Record& record);

// Returns {"records": [...], "notes": [...]} with the newest committed records of `partitions`, or with the
// record at `offset` of the only partition. The notes are sentences that name the omitted partitions. The
// task must run on the executor of `client`. The pointers must outlive it. The result also has
// `"leaderMoved": true` if a partition no longer has the given leader.
//
// Unless `decoder` is null, a record may also have `keyJson` and `valueJson` in the form [SIZE, BASE64], or
// `keyError` and `valueError` with the reason why that part cannot be decoded.
env::Task<std::string> SampleRecords(kafka::client::ClusterClient* client, const env::Clock* clock,
                                     decode::RecordDecoder* decoder,
                                     std::vector<kafka::client::PartitionWithLeader> partitions,
                                     std::optional<int64_t> offset);

}  // namespace dohle::ui
