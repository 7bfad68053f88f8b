#include "lib/env/posix/posix_transport.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <atomic>
#include <future>
#include <map>
#include <mutex>
#include <set>

#include "lib/env/one_shot.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/posix/unique_fd.h"

namespace dohle::env {
namespace {

using ConnectResult = StatusOr<std::unique_ptr<Connection>>;

Task<void> Echo(std::unique_ptr<Connection> connection) {
  std::string buffer(4096, '\0');
  for (;;) {
    const StatusOr<size_t> got = co_await ReadSome(*connection, buffer.data(), buffer.size());
    if (!got.ok() || *got == 0) co_return;
    const std::string_view data(buffer.data(), *got);
    if (!(co_await WriteAll(*connection, data)).ok()) co_return;
  }
}

AcceptHandler EchoHandler() {
  return [](std::unique_ptr<Connection> connection) {
    Executor& executor = connection->executor();
    Spawn(executor, Echo(std::move(connection)));
  };
}

Task<Status> RoundTrip(Transport* transport, Executor* executor, Endpoint endpoint, std::string message) {
  ConnectResult connection = co_await transport->Connect(*executor, endpoint, absl::Seconds(10));
  if (!connection.ok()) co_return connection.status();
  for (int i = 0; i < 100; ++i) {
    Status written = co_await WriteAll(**connection, message);
    if (!written.ok()) co_return written;
    std::string back(message.size(), '\0');
    Status read = co_await ReadExactly(**connection, back.data(), back.size());
    if (!read.ok()) co_return read;
    if (back != message) co_return MakeStatus(StatusCode::kInternal, "other bytes came back");
  }
  co_return OkStatus();
}

// Returns only the status, so that the connection is destroyed on its own executor.
Task<Status> TryToConnect(Transport* transport, Executor* executor, Endpoint endpoint,
                          absl::Duration timeout) {
  co_return (co_await transport->Connect(*executor, endpoint, timeout)).status();
}

template <typename T>
Task<void> Deliver(Task<T> task, std::promise<T>* out) {
  T result = co_await std::move(task);
  out->set_value(std::move(result));
}

class PosixTransportTest : public testing::Test {
 protected:
  PosixTransportTest() : posix_({.event_loops = 2, .io_threads = 2, .own_process = false}) { posix_.Start(); }

  std::unique_ptr<Listener> MustListen(const std::string& host, AcceptHandler handler) {
    auto listener = posix_.env().transport.Listen({host, 0}, posix_.env().executors, std::move(handler));
    EXPECT_TRUE(listener.ok()) << listener.status();
    EXPECT_NE((*listener)->local().port, 0);
    return std::move(listener).value();
  }
  template <typename T>
  T Run(int executor, Task<T> task) {
    std::promise<T> out;
    Spawn(*posix_.env().executors[static_cast<size_t>(executor)], Deliver(std::move(task), &out));
    return out.get_future().get();
  }
  Status EchoThrough(const Endpoint& endpoint, size_t bytes) {
    return Run(
        0, RoundTrip(&posix_.env().transport, posix_.env().executors[0], endpoint, std::string(bytes, 'm')));
  }
  Status ConnectStatus(const Endpoint& endpoint, absl::Duration timeout) {
    return Run(0, TryToConnect(&posix_.env().transport, posix_.env().executors[0], endpoint, timeout));
  }

  PosixEnv posix_;
};

TEST_F(PosixTransportTest, EchoesOverIpv4AndByName) {
  const auto listener = MustListen("127.0.0.1", EchoHandler());
  EXPECT_TRUE(EchoThrough(listener->local(), 100).ok());
  EXPECT_TRUE(EchoThrough({"localhost", listener->local().port}, 100).ok());
}

TEST_F(PosixTransportTest, ListensOnEveryAddressOfBothFamilies) {
  for (const std::string host : {"", "0.0.0.0"}) {
    const auto listener = MustListen(host, EchoHandler());
    EXPECT_TRUE(EchoThrough({"127.0.0.1", listener->local().port}, 100).ok());
    const Status v6 = EchoThrough({"::1", listener->local().port}, 100);
    if (!v6.ok()) std::printf("IPv6: %s\n", std::string(Message(v6)).c_str());
  }
}

// Returns a resolver that resolves every name to `addresses`.
Resolver Knows(std::vector<Endpoint> addresses) {
  return [addresses = std::move(addresses)](const Endpoint&) {
    std::vector<SocketAddress> all;
    for (const Endpoint& address : addresses) all.push_back(ParseNumeric(address).front());
    return all;
  };
}

TEST_F(PosixTransportTest, ListensOnTheIpv4AddressOfANameThatHasBoth) {
  PosixTransport transport(posix_.env().blocking_pool, Knows({{"::1", 0}, {"127.0.0.1", 0}}));
  const auto listener = transport.Listen({"both", 0}, posix_.env().executors, EchoHandler());
  ASSERT_TRUE(listener.ok()) << listener.status();
  EXPECT_EQ((*listener)->local().host, "both");
  EXPECT_TRUE(EchoThrough({"127.0.0.1", (*listener)->local().port}, 100).ok());
}

TEST_F(PosixTransportTest, EchoesMoreThanTheSocketBuffers) {
  // The server stops reading while it cannot write, so the message must fit into the buffers of one
  // direction.
  const auto listener = MustListen("127.0.0.1", EchoHandler());
  EXPECT_TRUE(EchoThrough(listener->local(), 200'000).ok());
}

// Sends the whole slice, and reports whether that succeeded.
Task<void> SendAll(std::unique_ptr<Connection> connection, FileSlice slice, std::promise<bool>* ok) {
  uint64_t done = 0;
  while (done < slice.length) {
    const IoResult result = connection->TrySend(slice, done);
    if (result.kind == IoResult::Kind::kDone) {
      done += result.bytes;
    } else if (result.kind == IoResult::Kind::kWouldBlock) {
      co_await Writable{connection.get()};
    } else {
      ok->set_value(false);
      co_return;
    }
  }
  ok->set_value(true);
}

Task<StatusOr<std::string>> Receive(Transport* transport, Executor* executor, Endpoint endpoint) {
  ConnectResult connection = co_await transport->Connect(*executor, endpoint, absl::Seconds(10));
  if (!connection.ok()) co_return connection.status();
  std::string all;
  std::string buffer(10'000, '\0');
  for (;;) {
    const StatusOr<size_t> got = co_await ReadSome(**connection, buffer.data(), buffer.size());
    if (!got.ok()) co_return got.status();
    if (*got == 0) co_return all;
    all.append(buffer.data(), *got);
  }
}

// A File without a file descriptor, which cannot be sent with sendfile.
class StringFile : public File {
 public:
  explicit StringFile(std::string content) : content_(std::move(content)) {}
  StatusOr<size_t> ReadAt(uint64_t position, char* buffer, size_t n) const override {
    return content_.copy(buffer, n, position);
  }
  StatusOr<size_t> ReadAtIfCached(uint64_t position, char* buffer, size_t n) const override {
    return ReadAt(position, buffer, n);
  }
  Status WriteAt(uint64_t, std::span<const std::string_view>) override { return OkStatus(); }
  Status Truncate(uint64_t) override { return OkStatus(); }
  StatusOr<uint64_t> Size() const override { return content_.size(); }
  Status Sync() override { return OkStatus(); }

 private:
  std::string content_;
};

TEST_F(PosixTransportTest, SendsSlicesOfFiles) {
  std::string content;
  while (content.size() < 8'000'000) content += std::to_string(content.size()) + ",";
  const std::string path = testing::TempDir() + "/dohle-send-" + std::to_string(::getpid());
  ASSERT_TRUE(posix_.env().file_system.WriteFileAtomically(path, content).ok());
  auto opened = posix_.env().file_system.Open(path, OpenMode::kReadOnly);
  ASSERT_TRUE(opened.ok());
  ASSERT_TRUE(posix_.env().file_system.Remove(path).ok());
  const std::vector<std::shared_ptr<const File>> files = {std::move(opened).value(),
                                                          std::make_shared<StringFile>(content)};
  for (const auto& file : files) {
    std::promise<bool> sent;
    const FileSlice slice{file, 1000, content.size() - 1000};
    const auto listener = MustListen("127.0.0.1", [&](std::unique_ptr<Connection> connection) {
      Executor& executor = connection->executor();
      Spawn(executor, SendAll(std::move(connection), slice, &sent));
    });
    const auto got = Run(1, Receive(&posix_.env().transport, posix_.env().executors[1], listener->local()));
    ASSERT_TRUE(got.ok()) << got.status();
    EXPECT_TRUE(sent.get_future().get());
    EXPECT_TRUE(*got == content.substr(1000));
  }
}

TEST_F(PosixTransportTest, SendingPastTheEndOfAFileFails) {
  std::promise<bool> sent;
  const FileSlice slice{std::make_shared<StringFile>("short"), 0, 100};
  const auto listener = MustListen("127.0.0.1", [&](std::unique_ptr<Connection> connection) {
    Executor& executor = connection->executor();
    Spawn(executor, SendAll(std::move(connection), slice, &sent));
  });
  const auto got = Run(0, Receive(&posix_.env().transport, posix_.env().executors[0], listener->local()));
  EXPECT_FALSE(sent.get_future().get());
  EXPECT_EQ(*got, "short");
}

TEST_F(PosixTransportTest, DistributesConnectionsEvenly) {
  std::mutex mutex;
  std::map<Executor*, int> count;
  std::vector<std::unique_ptr<Connection>> kept;
  std::promise<void> all;
  const auto listener = MustListen("127.0.0.1", [&](std::unique_ptr<Connection> connection) {
    EXPECT_EQ(Executor::Current(), &connection->executor());
    const std::lock_guard<std::mutex> lock(mutex);
    ++count[&connection->executor()];
    kept.push_back(std::move(connection));
    if (kept.size() == 20) all.set_value();
  });
  std::vector<UniqueFd> clients;
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(listener->local().port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  for (int i = 0; i < 20; ++i) {
    clients.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    ASSERT_EQ(::connect(clients.back().get(), reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  }
  all.get_future().wait();
  EXPECT_EQ(count[posix_.env().executors[0]], 10);
  EXPECT_EQ(count[posix_.env().executors[1]], 10);
  posix_.Stop();
  kept.clear();
}

TEST_F(PosixTransportTest, StoppedListenerRefusesAndFreesThePort) {
  auto listener = MustListen("127.0.0.1", EchoHandler());
  const Endpoint endpoint = listener->local();
  EXPECT_TRUE(EchoThrough(endpoint, 10).ok());
  const auto second = posix_.env().transport.Listen(endpoint, posix_.env().executors, EchoHandler());
  EXPECT_EQ(second.status().code(), StatusCode::kFailedPrecondition);
  listener->Stop();
  listener->Stop();
  EXPECT_EQ(ConnectStatus(endpoint, absl::Seconds(10)).code(), StatusCode::kUnavailable);
  EXPECT_TRUE(posix_.env().transport.Listen(endpoint, posix_.env().executors, EchoHandler()).ok());
}

// A listening socket whose backlog is full, so that connection attempts get no response.
class Deaf {
 public:
  Deaf()
      : socket_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)),
        filler_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t length = sizeof(address);
    EXPECT_EQ(::bind(socket_.get(), reinterpret_cast<sockaddr*>(&address), length), 0);
    EXPECT_EQ(::listen(socket_.get(), 0), 0);
    EXPECT_EQ(::getsockname(socket_.get(), reinterpret_cast<sockaddr*>(&address), &length), 0);
    port_ = ntohs(address.sin_port);
    EXPECT_EQ(::connect(filler_.get(), reinterpret_cast<sockaddr*>(&address), length), 0);
  }
  Endpoint endpoint() const { return {"127.0.0.1", port_}; }

 private:
  const UniqueFd socket_;
  const UniqueFd filler_;
  uint16_t port_ = 0;
};

TEST_F(PosixTransportTest, ConnectReturnsDocumentedErrors) {
  auto listener = MustListen("127.0.0.1", EchoHandler());
  const Endpoint endpoint = listener->local();
  listener.reset();
  const Status refused = ConnectStatus(endpoint, absl::Seconds(10));
  EXPECT_EQ(refused.code(), StatusCode::kUnavailable);
  EXPECT_TRUE(IsRefused(refused));
  // The resolver rejects a name with an empty label locally, so the test does not wait for a name server.
  const Status unknown = ConnectStatus({"no-such-host..invalid", 1}, absl::Seconds(30));
  EXPECT_EQ(unknown.code(), StatusCode::kUnavailable);
  EXPECT_FALSE(IsRefused(unknown));
  const Deaf deaf;
  EXPECT_EQ(ConnectStatus(deaf.endpoint(), absl::Milliseconds(50)).code(), StatusCode::kDeadlineExceeded);
}

TEST_F(PosixTransportTest, UnresponsiveAddressLeavesTimeForOtherAddresses) {
  const Deaf deaf;
  auto listener = MustListen("127.0.0.1", EchoHandler());
  // Each address gets 100 ms. The live address is repeated so that a stalled thread cannot use up all the
  // time.
  std::vector<Endpoint> addresses(300, listener->local());
  addresses.front() = deaf.endpoint();
  PosixTransport transport(posix_.env().blocking_pool, Knows(std::move(addresses)));
  const auto connect = [&] {
    return Run(0, TryToConnect(&transport, posix_.env().executors[0], {"name", 1}, absl::Seconds(30)));
  };
  const Status connected = connect();
  EXPECT_TRUE(connected.ok()) << connected;
  listener.reset();
  EXPECT_EQ(connect().code(), StatusCode::kDeadlineExceeded)
      << "The address that does not respond may still have a server.";
}

// Returns the port that a connection to `endpoint` reaches, or 0 if the attempt fails.
Task<int> ReachedPort(Transport* transport, Executor* executor, Endpoint endpoint) {
  const ConnectResult connection = co_await transport->Connect(*executor, endpoint, absl::Seconds(30));
  if (!connection.ok()) co_return 0;
  co_return int{(*connection)->peer().port};
}

TEST_F(PosixTransportTest, EveryAddressOfANameGetsATurn) {
  const auto a = MustListen("127.0.0.1", EchoHandler());
  const auto b = MustListen("127.0.0.1", EchoHandler());
  const auto c = MustListen("127.0.0.1", EchoHandler());
  PosixTransport transport(posix_.env().blocking_pool, Knows({a->local(), b->local(), c->local()}));
  std::set<int> ports;
  for (int i = 0; i < 3; ++i)
    ports.insert(Run(0, ReachedPort(&transport, posix_.env().executors[0], {"name", 1})));
  EXPECT_EQ(ports, (std::set<int>{a->local().port, b->local().port, c->local().port}));
}

Task<bool> CloseWhileReading(Transport* transport, Executor* executor, Endpoint endpoint) {
  ConnectResult connection = co_await transport->Connect(*executor, endpoint, absl::Seconds(10));
  if (!connection.ok()) co_return false;
  Connection* raw = connection->get();
  executor->RunAfter(absl::Milliseconds(1), [raw] { raw->Close(); });
  char byte = 0;
  const StatusOr<size_t> got = co_await ReadSome(**connection, &byte, 1);
  co_return !got.ok() && (*connection)->closed();
}

TEST_F(PosixTransportTest, CloseWakesTheReader) {
  const auto listener = MustListen("127.0.0.1", EchoHandler());
  EXPECT_TRUE(
      Run(0, CloseWhileReading(&posix_.env().transport, posix_.env().executors[0], listener->local())));
}

TEST_F(PosixTransportTest, AcceptPausesAndResumesWhenDescriptorsRunOut) {
#if defined(DOHLE_UNDEFINED_SANITIZER)
  GTEST_SKIP() << "the undefined behaviour sanitizer needs file descriptors of its own";
#endif
  const auto listener = MustListen("127.0.0.1", EchoHandler());
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(listener->local().port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const UniqueFd client(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  rlimit before{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &before), 0);
  rlimit none = before;
  none.rlim_cur = 0;
  testing::internal::CaptureStdout();
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  ASSERT_EQ(::connect(client.get(), reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
  ASSERT_EQ(::send(client.get(), "x", 1, MSG_NOSIGNAL), 1);
  // Wait for a later timer on the accepting loop, which ensures that the loop has hit the limit.
  std::promise<void> later;
  posix_.env().executors[0]->Post(
      [&] { posix_.env().executors[0]->RunAfter(absl::Milliseconds(150), [&] { later.set_value(); }); });
  later.get_future().wait();
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &before), 0);
  char byte = 0;
  // The connection is finally accepted, and the byte is echoed.
  EXPECT_EQ(::recv(client.get(), &byte, 1, 0), 1);
  const std::string log = testing::internal::GetCapturedStdout();
  const size_t warning = log.find("ulimit");
  EXPECT_NE(warning, std::string::npos) << log;
  EXPECT_EQ(log.find("ulimit", warning + 1), std::string::npos) << log;
}

}  // namespace
}  // namespace dohle::env
