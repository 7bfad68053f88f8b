#include "tests/bench/load/transaction_load.h"

#include <fmt/core.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <latch>
#include <map>
#include <thread>
#include <vector>

#include "tests/bench/load/wire.h"

namespace dohle::bench {
namespace {

constexpr int64_t kLongestRetryNs = 60'000'000'000;

// Repeats `attempt`, which returns a Kafka error code, until it succeeds.
template <typename Attempt>
void Retry(std::string_view api, Attempt attempt) {
  // These errors report a leader or a coordinator that is not ready, and CONCURRENT_TRANSACTIONS.
  constexpr int16_t kTransient[] = {3, 5, 6, 14, 15, 16, 19, 51};
  const int64_t start = MonotonicNs();
  while (const int16_t error = attempt()) {
    if (std::ranges::count(kTransient, error) == 0 || MonotonicNs() - start > kLongestRetryNs)
      Die(fmt::format("{} failed with error {}", api, error));
    // Real clients wait much longer, which would penalize the broker that returns more of these errors.
    poll(nullptr, 0, 1);
  }
}

// Runs the transactions of one transactional id on blocking sockets. Only one thread may use it.
class TransactionalProducer {
 public:
  TransactionalProducer(const Plan& plan, const TransactionShape& shape, int32_t index)
      : shape_(shape), id_(fmt::format("{}-{}", shape.topic, index)) {
    for (int32_t p = index * shape.partitions; p < (index + 1) * shape.partitions; ++p)
      partitions_by_socket_[SocketOf(plan.ports[static_cast<size_t>(p) % plan.ports.size()])].push_back(p);
    Retry("InitProducerId", [&] {
      const CoordinatorResponse found =
          ParseFindCoordinator(Call(SocketOf(plan.ports[0]), FindTransactionCoordinatorRequest(id_).bytes));
      if (found.error != 0) return found.error;
      coordinator_ = SocketOf(found.port);
      return CallCoordinator(InitProducerIdRequest(id_));
    });
  }
  TransactionalProducer(const TransactionalProducer&) = delete;
  ~TransactionalProducer() {
    for (const auto& [port, fd] : sockets_by_port_) close(fd);
  }

  void RunTransaction() {
    const std::string batch = TransactionalBatch(producer_, shape_.record_bytes, WallMs());
    // A leader recognizes the batches that it has already written, so a retry can repeat all of them.
    Retry("Produce", [&] {
      for (const auto& [fd, partitions] : partitions_by_socket_)
        Send(fd, TransactionalProduceRequest(id_, shape_.topic, partitions, batch).bytes);
      int16_t error = 0;
      for (const auto& [fd, partitions] : partitions_by_socket_) {
        if (const int16_t found = ProduceError(ReceiveFrame(fd)); found != 0) error = found;
      }
      return error;
    });
    Retry("EndTxn", [&] { return CallCoordinator(CommitRequest(id_, producer_)); });
  }

 private:
  int SocketOf(int port) {
    const auto [it, added] = sockets_by_port_.try_emplace(port);
    if (added) it->second = Connect(port);
    if (it->second < 0) Die(fmt::format("cannot connect to port {}", port));
    return it->second;
  }

  int16_t CallCoordinator(const Request& request) {
    const ProducerResponse response = ParseProducerResponse(Call(coordinator_, request.bytes));
    if (response.error == 0) producer_ = response.producer;
    return response.error;
  }

  const TransactionShape& shape_;
  const std::string id_;
  std::map<int, int> sockets_by_port_;
  std::map<int, std::vector<int32_t>> partitions_by_socket_;
  int coordinator_ = -1;
  ProducerIdAndEpoch producer_;
};

}  // namespace

Measured DriveTransactions(const Plan& plan, const TransactionShape& shape) {
  enum Phase { kWarmUp, kWindow, kDone };
  std::atomic<Phase> phase = kWarmUp;
  std::latch started(static_cast<ptrdiff_t>(plan.connections));
  std::vector<std::vector<int64_t>> latencies_ns(plan.connections);
  std::vector<std::thread> threads;
  for (size_t i = 0; i < plan.connections; ++i) {
    threads.emplace_back([&, i] {
      TransactionalProducer producer(plan, shape, static_cast<int32_t>(i));
      producer.RunTransaction();
      started.count_down();
      while (phase != kDone) {
        const int64_t start = MonotonicNs();
        producer.RunTransaction();
        if (phase == kWindow) latencies_ns[i].push_back(MonotonicNs() - start);
      }
    });
  }
  started.wait();
  poll(nullptr, 0, static_cast<int>(plan.warmup_s * 1000));

  const auto server_cpu_s = [&] { return plan.server > 0 ? CpuSeconds(plan.server) : 0.0; };
  Measured measured{.cpu_s = server_cpu_s(), .own_cpu_s = CpuSeconds(getpid())};
  const int64_t window_start = MonotonicNs();
  phase = kWindow;
  poll(nullptr, 0, static_cast<int>(plan.seconds * 1000));
  phase = kDone;
  measured.seconds = static_cast<double>(MonotonicNs() - window_start) * 1e-9;
  measured.cpu_s = server_cpu_s() - measured.cpu_s;
  measured.own_cpu_s = CpuSeconds(getpid()) - measured.own_cpu_s;

  for (std::thread& thread : threads) thread.join();
  for (const std::vector<int64_t>& of_producer : latencies_ns) {
    for (const int64_t latency_ns : of_producer)
      measured.latency_ns.Record(static_cast<uint64_t>(latency_ns));
  }
  measured.requests = measured.latency_ns.total();
  if (measured.requests == 0) Die("no transaction was committed during the window");
  measured.bytes = static_cast<int64_t>(measured.requests) * shape.partitions * shape.record_bytes;
  return measured;
}

}  // namespace dohle::bench
