#include "broker/server/metrics/testing/test_counting.h"

namespace dohle::server {

void IncrementRepeatedly(const metrics::Counter& counter, int times) {
  for (int i = 0; i < times; ++i) counter.Increment();
}

}  // namespace dohle::server
