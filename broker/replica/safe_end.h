// Determines how much of the local log may count towards the high watermark.
#pragma once

#include "broker/replica/rules.h"
#include "broker/storage/recovered_tail.h"

namespace dohle::replica {

// Returns the offset below which the records are as durable on this broker as flush.messages requires.
inline Offset SafeEnd(const storage::Log& log) {
  return g_rules.flush_before_response ? storage::SafeEndOffset(log) : log.log_end_offset();
}

}  // namespace dohle::replica
