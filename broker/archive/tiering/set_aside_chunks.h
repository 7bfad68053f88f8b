// When a leader truncates the archive, the catalog keeps the removed chunks in ArchivedLog::set_aside. Their
// records must be reported as a loss in the metadata (see lib/kafka/loss.h), and the chunks must not expire
// until that loss is acknowledged. This function compares the chunks with the stored losses, so that any
// later leader can report a loss that is still missing. The function is pure.
#pragma once

#include <optional>
#include <vector>

#include "broker/archive/catalog/catalog.h"
#include "lib/kafka/loss.h"

namespace dohle::archive {

struct SetAsideReview {
  std::optional<kafka::Loss> unreported;  // It covers the chunks that no stored loss covers.
  bool acknowledged = true;               // True if all chunks may expire.
};

// `stored` holds the losses of `partition`, whose topic has the name `topic`. `now_ms` is the wall time.
SetAsideReview ReviewSetAside(const PartitionId& partition, const std::string& topic,
                              const ArchivedLog& archived, const std::vector<kafka::Loss>& stored,
                              int64_t now_ms);

}  // namespace dohle::archive
