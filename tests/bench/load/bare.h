// A minimal server that shows the best performance that this machine can reach for the same bytes. It runs
// one epoll loop on one thread, and has no topics, offsets or indexes. For Produce, it checks the CRC-32C,
// calls pwrite() and responds. For Fetch, it sends a header and calls sendfile().
#pragma once

#include <string>

namespace dohle::bench {

// Listens on a free loopback port, prints {"port": N}, and serves until the process is killed. Each
// connection writes to its own file in `directory`. Fetch requests read a file that is filled with copies of
// `batch`.
[[noreturn]] void ServeBare(const std::string& directory, const std::string& batch);

}  // namespace dohle::bench
