// EpochLimit bounds how fast messages from other nodes can raise the epoch of the metadata quorum.
//
// An epoch is a 32-bit number that is stored durably and never decreases. A quorum that reaches the last
// epoch can never hold another election, so no sequence of messages may take it there.
//
// Anyone who can connect can send a request, so requests get a small allowance. Responses come from addresses
// that this node chose, and a node that was away for a long time learns the current epoch from them. They may
// therefore name any epoch up to kFirstReservedEpoch, and need an allowance only beyond it. Both allowances
// grow by one epoch per second, which makes the reserved epochs last for more than two years of abuse.
//
// The class is not thread-safe. Times are monotonic milliseconds.
#pragma once

#include <cstdint>
#include <optional>

#include "lib/base/ids.h"

namespace dohle::raft {

inline constexpr LeaderEpoch kLastEpoch{INT32_MAX};
inline constexpr LeaderEpoch kFirstReservedEpoch{2'000'000'000};

class EpochLimit {
 public:
  // The largest allowances, in epochs. A new EpochLimit starts with both of them full.
  static constexpr int64_t kMaxRequestEpochs = 1'000;
  static constexpr int64_t kMaxReservedEpochs = 1'000'000;

  // Returns whether a request may move this node from the epoch `current` to `proposed`, and charges the
  // allowance if it may. An epoch that is not newer than `current` is always admitted.
  bool AdmitRequest(LeaderEpoch current, LeaderEpoch proposed, int64_t now_ms);
  // Does the same for a response.
  bool AdmitResponse(LeaderEpoch current, LeaderEpoch proposed, int64_t now_ms);

 private:
  // A token bucket that counts epochs.
  class Allowance {
   public:
    explicit Allowance(int64_t max_epochs) : max_epochs_(max_epochs) {}
    bool Take(int64_t epochs, int64_t now_ms);

   private:
    int64_t max_epochs_;
    std::optional<int64_t> full_at_ms_;  // The time at which all epochs that were taken are replenished.
  };

  Allowance requests_{kMaxRequestEpochs};
  Allowance responses_{kMaxReservedEpochs};
};

}  // namespace dohle::raft
