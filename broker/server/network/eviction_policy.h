// Chooses the connections that must give way when memory or file descriptors are short. The functions are
// pure. Each returns indexes into its first argument, with the first victim first.
//
// Clients behind a proxy or NAT share one address, so the choice depends mainly on what a connection does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "lib/env/clock.h"

namespace dohle::server {

// A connection that holds memory.
struct MemoryHolder {
  int64_t bytes = 0;
  absl::Duration stalled_for;  // The time since the connection last made progress.
  bool blocks_others = false;  // Other connections cannot finish their requests before this one does.
};

// Chooses holders that have been stalled for at least `grace`, until they hold `needed_bytes` together. The
// holders with the largest product of bytes and stall time come first. A stalled holder that blocks others is
// always chosen, even if the other victims already hold `needed_bytes`. The victims may hold less than
// `needed_bytes` if too few holders qualify.
//
// A holder of less than half the average is spared unless it blocks others. Such holders own less than half
// of the memory together, and they are typically ordinary consumers that wait for records.
std::vector<size_t> ChooseMemoryVictims(std::span<const MemoryHolder> holders, int64_t needed_bytes,
                                        absl::Duration grace);

// An open connection that could be closed to make room for a new one.
struct OpenConnection {
  enum class Kind {
    kSilent,  // The connection has never sent a complete request.
    kClient,
    kNode,  // The connection carries replication or quorum traffic.
  };

  std::string_view address;
  Kind kind = Kind::kClient;
  env::MonotonicTime last_active;
};

// Chooses up to `count` of the least recently used connections of the address with the most connections. If
// several addresses have that many, the connections of all of them are candidates.
//
// If at least a quarter of those connections are silent, only silent ones are chosen. Fewer silent ones are
// not preferred, because they are probably new. Connections of nodes are spared unless they are the majority,
// because a client can claim to be a node.
std::vector<size_t> ChooseConnectionVictims(std::span<const OpenConnection> connections, size_t count);

}  // namespace dohle::server
