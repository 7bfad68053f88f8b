// One operation on the durable state of one share partition, independent of how it reaches the share coordinator.
#pragma once

#include <cstdint>

#include "broker/share/persister/share_persister.h"

namespace dohle::coordinator {

// SharePersister documents the meaning of each kind.
struct ShareStateCall {
  enum class Kind : uint8_t { kInitialize, kRead, kWrite, kDelete, kSummary };

  Kind kind = Kind::kSummary;
  share::SharePartitionKey key;
  // kInitialize uses the state epoch, the start offset and the log epoch. kRead uses the leader epoch, and kWrite uses
  // all fields. An epoch of -1 is never fenced.
  share::ShareState state;
};

}  // namespace dohle::coordinator
