// Provides a realloc() that reacts to a lack of memory as `operator new` does.
#pragma once

#include <cstddef>
#include <cstdlib>
#include <new>

#include "lib/base/check.h"

namespace dohle {

// Works like std::realloc(), but never returns null. After each failure, it calls the process's new-handler, which may
// wait (lib/env/posix/shortage.h). It aborts if there is no handler. `bytes` must be positive.
inline void* Reallocate(void* memory, size_t bytes) {
  DOHLE_CHECK(bytes > 0);
  for (;;) {
    if (void* const result = std::realloc(memory, bytes)) return result;
    const std::new_handler handler = std::get_new_handler();
    if (handler == nullptr) std::abort();
    handler();
  }
}

}  // namespace dohle
