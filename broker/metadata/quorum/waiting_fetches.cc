#include "broker/metadata/quorum/waiting_fetches.h"

#include <utility>

namespace dohle::metadata {

WaitingFetches::Signal WaitingFetches::Add(Offset fetch_offset, Offset known) {
  // A fetch that has timed out does not remove itself.
  std::erase_if(fetches_, [](const Fetch& fetch) { return fetch.signal->settled(); });
  fetches_.push_back({fetch_offset, known, std::make_shared<env::OneShot<bool>>()});
  return fetches_.back().signal;
}

void WaitingFetches::WakeReady(Offset log_end, Offset high_watermark) {
  std::erase_if(fetches_, [&](const Fetch& fetch) {
    const bool ready = log_end > fetch.fetch_offset || MustReport(high_watermark, fetch.known_high_watermark);
    if (ready) fetch.signal->Set(true);
    return ready;
  });
}

void WaitingFetches::WakeAll() {
  for (const Fetch& fetch : std::exchange(fetches_, {})) fetch.signal->Set(true);
}

}  // namespace dohle::metadata
