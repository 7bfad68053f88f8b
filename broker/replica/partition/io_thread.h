// Runs blocking work on an I/O thread.
#pragma once

#include <cstddef>
#include <type_traits>

#include "lib/env/blocking_pool.h"

namespace dohle::replica {

// Appends of more than this size run on an I/O thread instead of the event loop, because they can take tens
// of milliseconds if the disk is busy.
inline constexpr size_t kQuicklyWrittenBytes = 128 << 10;

// Does the same as env::RunBlocking(), but deduces the result type and accepts work without a result. `work`
// must capture only references and pointers, because GCC 12 mishandles other temporaries in a co_await.
template <typename Work>
auto OnIoThread(env::BlockingPool& pool, Work work) {
  if constexpr (std::is_void_v<decltype(work())>) {
    return env::RunBlocking<bool>(pool, [work] {
      work();
      return true;
    });
  } else {
    return env::RunBlocking<decltype(work())>(pool, work);
  }
}

}  // namespace dohle::replica
