// Loads a range of a file into the page cache before it is sent, so that sendfile does not block an event
// loop on a disk read (architecture, decision 5).
#pragma once

#include "lib/env/blocking_pool.h"
#include "lib/env/file_system.h"
#include "lib/env/task.h"

namespace dohle::replica {

// Returns true if `slice` appears to be in the page cache. It probes one byte in every 64 KiB and does not
// block. A false positive only causes a short wait in sendfile.
bool SeemsCached(const env::FileSlice& slice);

// Reads `slice` on an I/O thread. Read errors are ignored, because the sender will encounter them too.
env::Task<void> WarmUp(env::BlockingPool& pool, env::FileSlice slice);

}  // namespace dohle::replica
