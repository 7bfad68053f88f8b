// The clock for tests that put a limit on how much work an operation takes.
#pragma once

#include <ctime>

namespace dohle {

// Returns the processor time that all threads of this process have used, in seconds. Unlike elapsed time, it
// does not grow while other programs occupy the processors.
inline double ProcessorSeconds() { return static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

}  // namespace dohle
