// A loop for the test that limits the cost of a counter. Test sources are not optimised, so the loop is in a
// library that is compiled like the broker.
#pragma once

#include "lib/base/metrics.h"

namespace dohle::server {

// Calls counter.Increment() `times` times.
void IncrementRepeatedly(const metrics::Counter& counter, int times);

}  // namespace dohle::server
