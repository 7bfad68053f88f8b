#include <cstddef>
#include <cstdint>

#include "operator/reconcile/topic/broker_bytes.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  dohle::StringMap<dohle::reconcile::TopicBytes> topics;
  dohle::reconcile::BrokerPageInfo info;
  dohle::reconcile::TopicBytesReader reader(&topics, &info);
  reader.Feed({reinterpret_cast<const char*>(data), size});
  reader.Finish();
  for (const auto& [topic, bytes] : topics) {
    if (topic.empty() || !(bytes.in >= 0) || !(bytes.out >= 0)) __builtin_trap();
  }
  return 0;
}
