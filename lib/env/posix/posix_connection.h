// PosixConnection implements env::Connection on a non-blocking TCP socket.
#pragma once

#include "lib/env/kernel_tls.h"
#include "lib/env/posix/event_loop.h"
#include "lib/env/posix/unique_fd.h"
#include "lib/env/transport.h"

namespace dohle::env {

class PosixConnection final : public Connection, public KernelTls, private EventLoop::Handler {
 public:
  // The caller must have incremented `loop.connections`. The destructor decrements it. Must be called on the
  // thread of `loop`. If the loop cannot watch `fd`, the connection starts out closed.
  PosixConnection(EventLoop& loop, UniqueFd fd, Endpoint peer);
  ~PosixConnection() override;

  IoResult TryRead(char* buffer, size_t n) override;
  IoResult TryWrite(std::span<const std::string_view> parts) override;
  IoResult TryWriteBeforeSend(std::span<const std::string_view> parts) override;
  IoResult TrySend(const FileSlice& slice, uint64_t done) override;
  void WhenReadable(std::coroutine_handle<> waiter) override;
  void WhenWritable(std::coroutine_handle<> waiter) override;
  void Close() override;
  void SetBufferBytes(int send, int receive) override;
  void AcknowledgeNow() override;
  bool closed() const override { return !fd_.valid(); }
  const Endpoint& peer() const override { return peer_; }
  Executor& executor() override { return loop_; }
  bool StartEncrypting(const TrafficKey& key) override;
  void SendCloseNotify() override;

  // Returns the result of a non-blocking connect: 0 on success, or an errno value.
  int TakeError();

 private:
  // Calls sendmsg with `flags` and MSG_NOSIGNAL.
  IoResult Write(std::span<const std::string_view> parts, int flags);
  void OnEvents(uint32_t epoll_events) override;
  IoResult SendCopied(const FileSlice& slice, uint64_t done);

  EventLoop& loop_;
  UniqueFd fd_;
  const Endpoint peer_;
  // Whether a read or write may succeed. Events are edge-triggered, so a flag stays set until an operation
  // has drained or filled the socket, and the next event sets it again.
  bool may_read_ = false;
  bool may_write_ = false;
  // True if the peer has closed the stream. epoll reports that only once.
  bool hung_up_ = false;
  std::coroutine_handle<> reader_;
  std::coroutine_handle<> writer_;
};

}  // namespace dohle::env
