// Decides when a node warns that its fetches of the metadata log get no response. An ordinary change of the leader
// makes a few fetches fail, so only a lasting failure deserves a warning. The class is a pure state machine.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "lib/base/ids.h"

namespace dohle::metadata {

class UnansweredFetches {
 public:
  static constexpr int64_t kWarningIntervalMs = 10'000;

  // Records a fetch that `address` has not answered, and returns true if a warning is due. A change of this node's
  // `high_watermark` shows that the quorum has worked since the last failure, even if this node was its leader.
  bool OnFailure(const std::string& address, Offset high_watermark, int64_t now_ms) {
    if (std::exchange(high_watermark_, high_watermark) != high_watermark) since_ms_.clear();
    int64_t& since_ms = since_ms_.try_emplace(address, now_ms).first->second;
    if (now_ms - since_ms < kWarningIntervalMs) return false;
    since_ms = now_ms;
    return true;
  }

  // Records a response with an error, which still proves that `address` can be reached.
  void OnRefusal(const std::string& address) { since_ms_.erase(address); }
  // Records a successful fetch, after which the other addresses no longer matter.
  void OnSuccess() { since_ms_.clear(); }

 private:
  std::map<std::string, int64_t> since_ms_;  // The time of each address's first failure or last warning.
  Offset high_watermark_ = kNoOffset;
};

}  // namespace dohle::metadata
