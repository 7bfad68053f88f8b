// The interface to the network, which has a real and a simulated implementation. A Connection is a
// non-blocking byte stream that belongs to one executor. Most code uses it through the coroutines ReadSome(),
// ReadExactly() and WriteAll().
//
// Operations return kUnavailable if the connection was refused, has failed, or was closed by either side.
#pragma once

#include <coroutine>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "lib/env/executor.h"
#include "lib/env/file_system.h"
#include "lib/env/task.h"

namespace dohle::env {

struct Endpoint {
  std::string host;
  uint16_t port = 0;
  bool operator==(const Endpoint&) const = default;
};
std::string ToString(const Endpoint& endpoint);  // Returns "host:port", or "[::1]:port" for IPv6.

// Returns whether Connect() failed because the host is reachable but no process listens on the port. That
// proves that a process that used to listen there has exited. Refused() creates such a status.
bool IsRefused(const Status& status);
Status Refused(const Endpoint& endpoint);

// The result of a non-blocking operation. `bytes` is only meaningful for kDone.
struct IoResult {
  enum class Kind { kDone, kWouldBlock, kEndOfStream, kFailed };
  Kind kind = Kind::kFailed;
  size_t bytes = 0;
};

// All methods must be called on the thread of the connection's executor. At most one coroutine may wait for
// reading and one for writing at a time.
class Connection {
 public:
  // A connection must not be destroyed while a coroutine waits on it. Call Close() and let the waiters resume
  // first.
  virtual ~Connection() = default;  // Closes the connection.

  // Reads up to `n` bytes without waiting. After kWouldBlock, await Readable and try again.
  virtual IoResult TryRead(char* buffer, size_t n) = 0;
  // Writes a prefix of the concatenation of `parts` without waiting, and returns the size of that prefix.
  // After kWouldBlock, await Writable and try again.
  virtual IoResult TryWrite(std::span<const std::string_view> parts) = 0;
  // Writes like TryWrite(), but may hold the bytes back, so that they share a packet with the following bytes.
  // After all of `parts` has been written, the caller must call TrySend() with a slice that is not empty.
  virtual IoResult TryWriteBeforeSend(std::span<const std::string_view> parts) { return TryWrite(parts); }
  // Sends the part of `slice` that follows its first `done` bytes, without copying if the transport supports
  // that. Returns kFailed if the file ends before the slice does.
  virtual IoResult TrySend(const FileSlice& slice, uint64_t done) = 0;
  // Resume `waiter` on the executor when the operation should be retried, or when the connection has failed
  // or been closed.
  virtual void WhenReadable(std::coroutine_handle<> waiter) = 0;
  virtual void WhenWritable(std::coroutine_handle<> waiter) = 0;
  // Closes the connection and wakes both waiters. All later operations fail. Safe to call more than once.
  virtual void Close() = 0;
  // Returns whether this side has closed the connection. If the peer closes it, only reads and writes report
  // that.
  virtual bool closed() const = 0;

  // Sets the sizes of the send and receive buffers. The value -1 leaves a size unchanged. Implementations may
  // ignore this call.
  virtual void SetBufferBytes(int send, int receive) {
    static_cast<void>(send);
    static_cast<void>(receive);
  }
  // Acknowledges the bytes that have arrived. TCP may otherwise delay the acknowledgement (RFC 1122, 4.2.3.2),
  // on Linux by at least 40 ms, and a peer that uses Nagle's algorithm holds back the rest of its message until
  // then. The effect does not last, so call this method each time before waiting for the rest of a message.
  // Implementations may ignore this call.
  virtual void AcknowledgeNow() {}

  virtual const Endpoint& peer() const = 0;
  virtual Executor& executor() = 0;
};

struct Readable {
  Connection* connection;
  bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> waiter) const { connection->WhenReadable(waiter); }
  void await_resume() const noexcept {}
};
struct Writable {
  Connection* connection;
  bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> waiter) const { connection->WhenWritable(waiter); }
  void await_resume() const noexcept {}
};

// Reads between 1 and `n` bytes and returns their number. Returns 0 at the end of the stream.
Task<StatusOr<size_t>> ReadSome(Connection& connection, char* buffer, size_t n);
// Reads exactly `n` bytes. Returns kUnavailable if the stream ends earlier.
Task<Status> ReadExactly(Connection& connection, char* buffer, size_t n);
// Writes all of `data`, which must stay valid until the task has finished. None of these three functions has
// a timeout. Closing the connection makes them fail.
Task<Status> WriteAll(Connection& connection, std::string_view data);

// Accepts connections until it is stopped or destroyed.
class Listener {
 public:
  virtual ~Listener() = default;
  // Returns the local endpoint. If port 0 was requested, it contains the port that the system chose.
  virtual Endpoint local() const = 0;
  // Stops accepting connections. This method is thread-safe, and safe to call more than once.
  virtual void Stop() = 0;
};

// Receives an accepted connection. It is called on the executor to which the connection was assigned.
using AcceptHandler = std::function<void(std::unique_ptr<Connection>)>;

class Transport {
 public:
  virtual ~Transport() = default;
  // Binds and listens before it returns. Accepted connections are distributed over `executors`. The objects
  // that `handler` refers to must outlive the Listener. `executors` must not be empty. Returns
  // kFailedPrecondition if the port is in use.
  virtual StatusOr<std::unique_ptr<Listener>> Listen(const Endpoint& endpoint,
                                                     std::span<Executor* const> executors,
                                                     AcceptHandler handler) = 0;
  // Opens a connection that belongs to `executor`, on which the caller must run. Name resolution does not
  // block the event loop. Returns kDeadlineExceeded after `timeout`.
  virtual Task<StatusOr<std::unique_ptr<Connection>>> Connect(Executor& executor, Endpoint endpoint,
                                                              absl::Duration timeout) = 0;
};

}  // namespace dohle::env
