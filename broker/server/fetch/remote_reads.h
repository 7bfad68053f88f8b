// Reads the remote records of one Fetch request (KIP-405).
#pragma once

#include <memory>
#include <string_view>

#include "broker/replica/isr/fetch_waiter.h"
#include "broker/replica/partition/log_reader.h"

namespace dohle::server {

// A read takes only records that are already in memory. Otherwise, it starts a download, whose end wakes the long poll.
// The downloads of several partitions therefore overlap, and never delay the local partitions. The class is not
// thread-safe.
class RemoteReads {
 public:
  // The records are copied on the event loop, and stay in memory until the client has read them.
  static constexpr uint64_t kMaxResponseBytes = 8 << 20;
  // This keeps a request with thousands of partitions from filling the queue of downloads.
  static constexpr int kMaxWaitingPartitions = 32;

  // `waiter` is the long poll of the request, or null if it has none. The client's `address` must outlive this object.
  RemoteReads(std::shared_ptr<replica::FetchWaiter> waiter, std::string_view address)
      : waiter_(std::move(waiter)), address_(address) {}

  // Executes `fetched.remote_read`, which stays set if the partition has to wait for a download.
  void Read(replica::FetchedPartition& fetched) {
    if (waiter_ == nullptr) waiter_ = std::make_shared<replica::FetchWaiter>(1);
    const uint64_t max_bytes = kMaxResponseBytes - std::min(bytes_, kMaxResponseBytes);
    if (!replica::ReadRemote(fetched, max_bytes,
                             waiting_ < kMaxWaitingPartitions ? waiter_->signal() : nullptr, address_))
      ++waiting_;
    bytes_ += fetched.records.length;
    failed_ = failed_ || !fetched.status.ok();
  }
  // Prepares another pass over the partitions.
  void BeginPass() { waiting_ = 0; }

  // Returns true if a request that has no records should wait. That includes failures, because some clients
  // repeat a failed fetch without any pause.
  bool should_wait() const { return waiting_ > 0 || failed_; }
  // Returns the long poll, which is not null after Read().
  const std::shared_ptr<replica::FetchWaiter>& waiter() const { return waiter_; }

 private:
  std::shared_ptr<replica::FetchWaiter> waiter_;
  const std::string_view address_;
  uint64_t bytes_ = 0;
  int waiting_ = 0;
  bool failed_ = false;
};

}  // namespace dohle::server
