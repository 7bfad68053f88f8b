// Defines a base class for connections that wrap another connection and change only a few of its methods.
#pragma once

#include <memory>
#include <utility>

#include "lib/env/transport.h"

namespace dohle::server {

// Implements `Interface`, which is env::Connection or derives from it, by passing calls to a connection that it
// owns. The subclass must implement TryRead(). Use the object only on the thread of the inner connection.
template <typename Interface>
class ForwardingConnection : public Interface {
 public:
  env::IoResult TryWrite(std::span<const std::string_view> parts) override { return inner_->TryWrite(parts); }
  env::IoResult TryWriteBeforeSend(std::span<const std::string_view> parts) override {
    return inner_->TryWriteBeforeSend(parts);
  }
  env::IoResult TrySend(const env::FileSlice& slice, uint64_t done) override {
    return inner_->TrySend(slice, done);
  }
  void WhenReadable(std::coroutine_handle<> waiter) override { inner_->WhenReadable(waiter); }
  void WhenWritable(std::coroutine_handle<> waiter) override { inner_->WhenWritable(waiter); }
  void Close() override { inner_->Close(); }
  bool closed() const override { return inner_->closed(); }
  void SetBufferBytes(int send, int receive) override { inner_->SetBufferBytes(send, receive); }
  void AcknowledgeNow() override { inner_->AcknowledgeNow(); }
  const env::Endpoint& peer() const override { return inner_->peer(); }
  env::Executor& executor() override { return inner_->executor(); }

 protected:
  explicit ForwardingConnection(std::unique_ptr<env::Connection> inner) : inner_(std::move(inner)) {}

  std::unique_ptr<env::Connection> inner_;
};

}  // namespace dohle::server
