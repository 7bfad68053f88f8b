// A minimal server that shows the best performance that this machine can reach for the same bytes. It runs
// one epoll loop on one thread, and has no topics, offsets or indexes. For Produce, it checks the CRC-32C,
// calls pwrite() and responds. For Fetch, it sends a header and calls sendfile().
#pragma once

#include <string>

namespace dohle::bench {

// Listens on a free loopback port, prints {"port": N}, and serves until the process is killed. Each
// connection writes to its own file in `directory`. The first Fetch request creates a file of 1 GB that is filled
// with copies of `batch`. The file has eight regions, and partition p reads region p modulo 8.
[[noreturn]] void ServeBare(const std::string& directory, const std::string& batch);

}  // namespace dohle::bench
