// Limits the unfinished TLS handshakes of one listener on one event loop. A handshake enters the table when
// its ClientHello is complete, because it needs memory and processor time only from then on.
//
// If the table is full, a new handshake replaces one of the address that has the most. Stalled handshakes go
// first. Next is the newest one on which no work has been spent, so that a storm of honest clients still
// makes progress.
//
// The class is not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "lib/env/clock.h"

namespace dohle::server {

class HandshakeTable {
 public:
  enum class Phase {
    kQueued,            // The ClientHello waits for a worker thread, or is being processed.
    kWaitingForClient,  // The server has replied.
    kFinishing,         // A later message of the client waits for a worker thread, or is being processed.
  };
  using Id = uint64_t;

  // `capacity` must be positive.
  explicit HandshakeTable(size_t capacity) : capacity_(capacity) {}

  // Adds a handshake in the phase kQueued. If another one must give way, it is removed and its `evict` is
  // called before this function returns.
  Id Add(const std::string& address, env::MonotonicTime now, std::function<void()> evict);
  // These two functions do nothing if the handshake has been evicted.
  void SetPhase(const std::string& address, Id id, Phase phase, env::MonotonicTime now);
  void Remove(const std::string& address, Id id);

  size_t size() const { return size_; }
  size_t capacity() const { return capacity_; }

 private:
  struct Entry {
    Phase phase;
    env::MonotonicTime since;
    std::function<void()> evict;
  };

  void EvictOne(env::MonotonicTime now);

  const size_t capacity_;
  size_t size_ = 0;
  Id next_id_ = 0;
  std::map<std::string, std::map<Id, Entry>> by_address_;
};

}  // namespace dohle::server
