// One node of the bare cluster, which shows the least CPU time in which this machine can serve the everyday load.
// The same librdkafka clients connect to it as to the brokers, so it receives the same requests at the same rate.
//
// A node runs one epoll loop on one thread. As a leader, it checks the CRC of each batch, decompresses it to
// count its records, and writes it to the partition's file. Its followers fetch the batch, check the CRC and
// write it too. The leader then acknowledges the batch and sends it to the consumer. All reads are served from
// memory. The node has no indexes, epochs, producer state, metrics or controller, and it handles no failures.
#pragma once

#include <cstddef>
#include <string>

#include "tests/bench/load/bare_session.h"

namespace dohle::bench {

// Listens on layout.ports[index], prints that port, connects to the other nodes, and serves until the process
// is killed. The files of the partitions are created in `directory`.
[[noreturn]] void ServeBareNode(const BareLayout& layout, size_t index, const std::string& directory);

}  // namespace dohle::bench
