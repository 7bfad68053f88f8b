// Recognises the members of a consumer group that subscribe and unsubscribe in quick succession, so that their
// revocations can wait until they have come to rest.
//
// librdkafka 2.16 never sends a heartbeat again if its application unsubscribes and subscribes again while a partial
// revocation waits for the next poll. No response can repair that. Dohle revokes within milliseconds, so a burst of
// changes would meet a revocation more often than with Apache Kafka. The state is not written to the log.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "lib/env/clock.h"

namespace dohle::coordinator {

class RestlessMembers {
 public:
  // A burst ends after this time without a change. The pause begins with its third change.
  static constexpr absl::Duration kRest = absl::Seconds(1);
  static constexpr int kMinChanges = 3;
  // Other members may be waiting for the partitions, so the pause ends this long after the start of the burst.
  static constexpr absl::Duration kMaxPause = absl::Seconds(30);

  // Records that a member has left or has changed its subscription. A client keeps its ID when it joins again.
  void OnChange(std::string_view member_id, env::MonotonicTime now) {
    std::erase_if(bursts_, [now](const Burst& burst) { return now - burst.last >= kRest; });
    if (Find(member_id) == bursts_.size() && bursts_.size() < kMaxBursts)
      bursts_.push_back({Hash(member_id), now, now});
    OnJoin(member_id, now);
  }

  // Records a join, which only continues a burst.
  void OnJoin(std::string_view member_id, env::MonotonicTime now) {
    const size_t index = Find(member_id);
    if (index == bursts_.size() || now - bursts_[index].last >= kRest) return;
    bursts_[index].last = now;
    bursts_[index].changes = std::min(bursts_[index].changes + 1, kMinChanges);
  }

  // Returns the time for which no revocation of the member should begin, which is zero for most members.
  absl::Duration PauseOf(std::string_view member_id, env::MonotonicTime now) const {
    const size_t index = Find(member_id);
    if (index == bursts_.size() || bursts_[index].changes < kMinChanges) return absl::ZeroDuration();
    const Burst& burst = bursts_[index];
    return std::max(std::min(burst.last + kRest, burst.first + kMaxPause) - now, absl::ZeroDuration());
  }

 private:
  static constexpr size_t kMaxBursts = 16;

  struct Burst {
    size_t member_hash = 0;
    env::MonotonicTime first;
    env::MonotonicTime last;
    int changes = 0;
  };

  static size_t Hash(std::string_view member_id) { return std::hash<std::string_view>()(member_id); }
  // Returns an index into `bursts_`, or its size.
  size_t Find(std::string_view member_id) const {
    if (bursts_.empty()) return 0;
    return static_cast<size_t>(std::ranges::find(bursts_, Hash(member_id), &Burst::member_hash) -
                               bursts_.begin());
  }

  std::vector<Burst> bursts_;
};

}  // namespace dohle::coordinator
