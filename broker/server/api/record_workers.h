// The workers for jobs that are too expensive for an event loop. They decompress and compress record batches,
// decode large requests and encode large responses.
#pragma once

#include <algorithm>
#include <cstddef>

#include "broker/server/api/fair_worker_pool.h"

namespace dohle::server {

// The decompressed size of a batch is unknown until the batch has been read. The caller must therefore run
// every job in the light pool first. A job that decompresses must stop at kMaxLightBytes, and the caller may
// then repeat it in the heavy pool. The pools themselves neither enforce this limit nor move jobs. As a
// result, an ordinary batch never waits for a decompression bomb, and only one large zstd window is in memory
// at a time.
//
// This struct is thread-safe. A job must not use the memory account of a connection, which belongs to the
// event loop.
struct RecordWorkers {
  static constexpr size_t kMaxLightBytes = size_t{16} << 20;

  // `threads` must outlive this object. `io_threads` is the value of dohle.io.threads, where 0 selects the
  // default. Both pools together use half of the I/O threads, but each of them gets at least one.
  RecordWorkers(env::BlockingPool& threads, int io_threads)
      : light(threads, io_threads > 0 ? std::max(1, io_threads / 2 - 1) : kDefaultLightWorkers),
        heavy(threads, 1) {}

  FairWorkerPool light;
  FairWorkerPool heavy;

 private:
  static constexpr int kDefaultLightWorkers = 3;  // A broker has eight I/O threads by default.
};

}  // namespace dohle::server
