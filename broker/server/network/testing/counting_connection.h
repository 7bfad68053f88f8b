// Defines a connection with which tests observe when the server acknowledges received bytes.
#pragma once

#include <memory>
#include <utility>

#include "lib/env/transport.h"

namespace dohle::server {

// Forwards reads and writes to `inner`, and counts the calls of AcknowledgeNow() in `acknowledgements`, which
// must outlive this object.
class CountingConnection : public env::Connection {
 public:
  CountingConnection(std::unique_ptr<env::Connection> inner, int& acknowledgements)
      : inner_(std::move(inner)), acknowledgements_(acknowledgements) {}

  void AcknowledgeNow() override { ++acknowledgements_; }
  env::IoResult TryRead(char* buffer, size_t n) override { return inner_->TryRead(buffer, n); }
  env::IoResult TryWrite(std::span<const std::string_view> parts) override { return inner_->TryWrite(parts); }
  env::IoResult TrySend(const env::FileSlice& slice, uint64_t done) override {
    return inner_->TrySend(slice, done);
  }
  void WhenReadable(std::coroutine_handle<> waiter) override { inner_->WhenReadable(waiter); }
  void WhenWritable(std::coroutine_handle<> waiter) override { inner_->WhenWritable(waiter); }
  void Close() override { inner_->Close(); }
  bool closed() const override { return inner_->closed(); }
  const env::Endpoint& peer() const override { return inner_->peer(); }
  env::Executor& executor() override { return inner_->executor(); }

 private:
  const std::unique_ptr<env::Connection> inner_;
  int& acknowledgements_;
};

}  // namespace dohle::server
