#include "tests/bench/load/client.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <fmt/core.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <utility>

#include "tests/bench/load/channel.h"

namespace dohle::bench {
namespace {

// A receive buffer starts small, so that 10,000 connections fit into memory, and grows with the responses.
constexpr size_t kSpareReceiveBytes = 4096;
constexpr size_t kMaxResponseBytes = size_t{64} << 20;
// The run fails if a connection has had no successful response by this time, or gets an error after it.
constexpr int64_t kLongestStartNs = 60'000'000'000;

volatile std::sig_atomic_t g_interrupted = 0;

int64_t Nanoseconds(clockid_t clock) {
  timespec t{};
  clock_gettime(clock, &t);
  return int64_t{t.tv_sec} * 1'000'000'000 + t.tv_nsec;
}

double OwnCpuSeconds() { return static_cast<double>(Nanoseconds(CLOCK_PROCESS_CPUTIME_ID)) * 1e-9; }

bool TrySend(int fd, std::string_view request) {
  while (!request.empty()) {
    const ssize_t n = send(fd, request.data(), request.size(), MSG_NOSIGNAL);
    if (n <= 0) return false;
    request.remove_prefix(static_cast<size_t>(n));
  }
  return true;
}

std::optional<std::string> TryReceiveFrame(int fd) {
  std::string size(4, '\0');
  if (recv(fd, size.data(), 4, MSG_WAITALL) != 4) return std::nullopt;
  std::string frame(static_cast<size_t>(Reader(size).I32()), '\0');
  if (recv(fd, frame.data(), frame.size(), MSG_WAITALL) != static_cast<ssize_t>(frame.size()))
    return std::nullopt;
  return frame;
}

struct Connection {
  std::optional<Channel> channel;
  std::string_view unsent;
  // The send times of the requests in flight, oldest first. With a fixed rate, these are the due times.
  std::deque<int64_t> sent_ns;
  size_t next_request = 0;  // The number of its next request in the schedule of a fixed rate.
  std::vector<char> in = std::vector<char>(kSpareReceiveBytes);
  size_t received = 0;
  int32_t correlation = 0;
  int32_t answered = 0;
  bool good = false;      // Whether the connection has had a successful response.
  bool readable = false;  // Whether the connection is waiting for its turn to read.
  bool hung_up = false;   // Whether the server has closed the connection. epoll reports that only once.
};

class Loop {
 public:
  Loop(const Plan& plan, Workload& workload)
      : plan_(plan), workload_(workload), connections_(plan.connections) {}

  Measured Run() {
    Open();
    start_ = MonotonicNs();
    for (size_t i = 0; i < connections_.size(); ++i) {
      connections_[i].next_request = i;
      Pump(i);
    }
    while (!over_) {
      epoll_event events[256];
      const timespec timeout = readable_.empty() ? UntilDue() : timespec{};
      const int n = epoll_pwait2(epoll_, events, 256, &timeout, nullptr);
      now_ = MonotonicNs();
      if (plan_.rate > 0) PumpDue();
      for (int e = 0; e < n; ++e) {
        const size_t i = events[e].data.u64;
        if ((events[e].events & (EPOLLRDHUP | EPOLLERR | EPOLLHUP)) != 0) connections_[i].hung_up = true;
        if ((events[e].events & EPOLLIN) != 0 || connections_[i].hung_up) MarkReadable(i);
        if ((events[e].events & EPOLLOUT) != 0) Pump(i);
      }
      ReceiveInTurns();
      Turn();
    }
    close(epoll_);
    return std::move(measured_);
  }

 private:
  void Open() {
    epoll_ = epoll_create1(EPOLL_CLOEXEC);
    for (size_t i = 0; i < connections_.size(); ++i) {
      Connection& c = connections_[i];
      const int port = plan_.ports[i % plan_.ports.size()];
      const int fd = c.channel.emplace(port, plan_.tls).fd();
      fcntl(fd, F_SETFL, O_NONBLOCK);
      epoll_event event{};
      event.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;
      event.data.u64 = i;
      epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event);
    }
  }

  // With a fixed rate, the connections take turns, and request number n belongs to connection n modulo their count.
  int64_t DueNs(size_t request) const {
    return start_ + static_cast<int64_t>(static_cast<double>(request) * 1e9 / plan_.rate);
  }

  // Returns the time until the next request is due, but at most 100 ms.
  timespec UntilDue() const {
    constexpr int64_t kLongestWaitNs = 100'000'000;
    const int64_t wait_ns = plan_.rate > 0 ? DueNs(next_due_) - MonotonicNs() : kLongestWaitNs;
    return {.tv_sec = 0, .tv_nsec = std::clamp<int64_t>(wait_ns, 0, kLongestWaitNs)};
  }

  // If a connection's pipeline is full, its next response sends the overdue request.
  void PumpDue() {
    for (; DueNs(next_due_) <= now_; ++next_due_) Pump(next_due_ % connections_.size());
  }

  // Returns the start time for the latency of the next request. With a fixed rate this is its due time, so
  // that a stall also counts against the requests that it delays.
  int64_t SendTime(Connection& c) {
    if (plan_.rate == 0) return MonotonicNs();
    return DueNs(std::exchange(c.next_request, c.next_request + connections_.size()));
  }

  // Starts the measurement window after the warm-up, and ends it when it has reached its time or its bytes.
  void Turn() {
    if (window_start_ == 0) {
      if (static_cast<double>(now_ - start_) < plan_.warmup_s * 1e9 && plan_.seconds + plan_.warmup_s > 0)
        return;
      if (plan_.answered && good_connections_ < connections_.size()) {
        if (now_ - start_ > kLongestStartNs)
          Die(fmt::format("a connection has had no successful response, and the last error was {}",
                          last_error_));
        return;
      }
      window_start_ = now_;
      measured_.own_cpu_s = OwnCpuSeconds();
      if (plan_.server > 0) measured_.cpu_s = CpuSeconds(plan_.server);
      measured_.requests = 0;
      measured_.errors = 0;
      measured_.bytes = 0;
      measured_.latency_ns.Clear();
      return;
    }
    const double elapsed = static_cast<double>(now_ - window_start_) * 1e-9;
    over_ = (plan_.seconds > 0 && elapsed >= plan_.seconds) ||
            (plan_.bytes > 0 && measured_.bytes >= plan_.bytes) || g_interrupted != 0;
    if (!over_) return;
    measured_.seconds = elapsed;
    measured_.own_cpu_s = OwnCpuSeconds() - measured_.own_cpu_s;
    if (plan_.server > 0) {
      measured_.cpu_s = CpuSeconds(plan_.server) - measured_.cpu_s;
      measured_.resident_bytes = ResidentBytes(plan_.server);
    }
  }

  // Sends requests until the socket would block, the pipeline is full, or the next request is not due yet.
  void Pump(size_t i) {
    Connection& c = connections_[i];
    while (true) {
      if (c.unsent.empty()) {
        if (c.sent_ns.size() >= plan_.depth) return;
        if (plan_.rate > 0 && DueNs(c.next_request) > MonotonicNs()) return;
        std::string& request = workload_.Next(i);
        PutI32(request, kCorrelationAt, c.correlation++);
        c.unsent = request;
        const int64_t sent_ns = SendTime(c);
        if (plan_.answered) c.sent_ns.push_back(sent_ns);
      }
      const std::optional<size_t> sent = c.channel->Send(c.unsent);
      if (!sent) return;
      c.unsent.remove_prefix(*sent);
      if (c.unsent.empty() && !plan_.answered) Count(workload_.OnAnswer(i, {}));
    }
  }

  void MarkReadable(size_t i) {
    if (!std::exchange(connections_[i].readable, true)) readable_.push_back(i);
  }

  // Reads once from each readable connection. Reading one connection until it would block would starve the
  // others for as long as the server keeps up with it, and their wait would count as the server's latency.
  void ReceiveInTurns() {
    for (size_t remaining = readable_.size(); remaining > 0; --remaining) {
      const size_t i = readable_.front();
      readable_.pop_front();
      Connection& c = connections_[i];
      c.readable = false;
      const size_t space = c.in.size() - c.received;
      const std::optional<size_t> got = c.channel->Receive(c.in.data() + c.received, space);
      if (!got) continue;
      // A short read has drained a plain socket, whereas TLS returns one record at a time.
      if (*got == space || plan_.tls || c.hung_up) MarkReadable(i);
      c.received += *got;
      TakeFrames(i);
      Pump(i);
    }
  }

  void TakeFrames(size_t i) {
    Connection& c = connections_[i];
    size_t at = 0;
    while (c.received - at >= 4) {
      const auto size = static_cast<size_t>(Reader({c.in.data() + at, 4}).I32());
      if (size > kMaxResponseBytes) Die(fmt::format("a response of {} bytes is too large", size));
      if (c.in.size() < size + kSpareReceiveBytes / 2) c.in.resize(size + kSpareReceiveBytes);
      if (c.received - at < size + 4) break;
      OnFrame(i, {c.in.data() + at + 4, size});
      at += size + 4;
    }
    if (at > 0) std::memmove(c.in.data(), c.in.data() + at, c.received - at);
    c.received -= at;
  }

  void OnFrame(size_t i, std::string_view frame) {
    Connection& c = connections_[i];
    if (c.sent_ns.empty() || Reader(frame).I32() != c.answered++) Die("an answer out of order");
    const int64_t bytes = workload_.OnAnswer(i, frame);
    if (bytes >= 0) {
      if (!std::exchange(c.good, true)) ++good_connections_;
      measured_.latency_ns.Record(static_cast<uint64_t>(MonotonicNs() - c.sent_ns.front()));
      Count(bytes);
    } else {
      ++measured_.errors;
      last_error_ = workload_.ErrorOf(frame);
      if (now_ - start_ > kLongestStartNs) Die(fmt::format("error {} in mid-course", last_error_));
    }
    c.sent_ns.pop_front();
  }

  void Count(int64_t bytes) {
    ++measured_.requests;
    measured_.bytes += bytes;
  }

  const Plan& plan_;
  Workload& workload_;
  std::vector<Connection> connections_;
  std::deque<size_t> readable_;  // The connections that may have unread bytes, in the order of their turns.
  Measured measured_;
  int epoll_ = -1;
  int64_t start_ = 0;
  int64_t now_ = 0;
  size_t next_due_ = 0;  // The first request of a fixed rate whose due time has not been handled.
  size_t good_connections_ = 0;
  int64_t window_start_ = 0;
  int last_error_ = 0;
  bool over_ = false;
};

}  // namespace

void Die(const std::string& why) {
  fmt::print(stderr, "dohle-load: {}\n", why);
  std::exit(1);
}

int64_t MonotonicNs() { return Nanoseconds(CLOCK_MONOTONIC); }
int64_t WallMs() { return Nanoseconds(CLOCK_REALTIME) / 1'000'000; }

double CpuSeconds(pid_t pid) {
  clockid_t clock{};
  if (clock_getcpuclockid(pid, &clock) != 0) Die(fmt::format("the process {} does not exist", pid));
  return static_cast<double>(Nanoseconds(clock)) * 1e-9;
}

int64_t ResidentBytes(pid_t pid) {
  std::ifstream in(fmt::format("/proc/{}/status", pid));
  for (std::string line; std::getline(in, line);) {
    if (line.starts_with("VmRSS:")) return std::atoll(line.c_str() + 6) * 1024;
  }
  return 0;
}

int Connect(int port, const std::string& host) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(static_cast<uint16_t>(port));
  address.sin_addr.s_addr = inet_addr(host.c_str());
  if (connect(fd, reinterpret_cast<sockaddr*>(&address), sizeof(address)) != 0) {
    close(fd);
    return -1;
  }
  const int on = 1;
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  return fd;
}

std::optional<std::string> TryCall(int fd, std::string_view request) {
  return TrySend(fd, request) ? TryReceiveFrame(fd) : std::nullopt;
}

std::string Call(int fd, std::string_view request) {
  Send(fd, request);
  return ReceiveFrame(fd);
}

void Send(int fd, std::string_view request) {
  if (!TrySend(fd, request)) Die("the server closed the connection");
}

std::string ReceiveFrame(int fd) {
  std::optional<std::string> frame = TryReceiveFrame(fd);
  if (!frame) Die("the server closed the connection");
  return *std::move(frame);
}

Measured Drive(const Plan& plan, Workload& workload) {
  std::signal(SIGINT, [](int) { g_interrupted = 1; });
  // By default, the kernel may delay a timer by 50 µs, which would count as the server's latency.
  prctl(PR_SET_TIMERSLACK, 1000);
  return Loop(plan, workload).Run();
}

void PrintJson(std::string_view mode, const Plan& plan, const Measured& m) {
  const double gigabytes = static_cast<double>(m.bytes) * 1e-9;
  const auto requests = static_cast<double>(m.requests);
  const auto ms = [&](double fraction) {
    return static_cast<double>(m.latency_ns.Percentile(fraction)) * 1e-6;
  };
  fmt::print(
      "{{\"mode\": \"{}\", \"connections\": {}, \"seconds\": {:.3f}, \"requests\": {}, \"bytes\": {}, "
      "\"mb_per_s\": {:.1f}, \"requests_per_s\": {:.0f}, \"p50_ms\": {:.4f}, \"p99_ms\": {:.4f}, "
      "\"p999_ms\": {:.4f}, "
      "\"cpu_s\": {:.2f}, \"cpu_s_per_gb\": {:.4f}, \"cpu_us_per_request\": {:.3f}, \"own_cpu_s\": {:.2f}, "
      "\"resident_bytes\": {}, \"errors\": {}}}\n",
      mode, plan.connections, m.seconds, m.requests, m.bytes, gigabytes * 1e3 / m.seconds,
      requests / m.seconds, ms(0.5), ms(0.99), ms(0.999), m.cpu_s, gigabytes > 0 ? m.cpu_s / gigabytes : 0.0,
      requests > 0 ? m.cpu_s * 1e6 / requests : 0.0, m.own_cpu_s, m.resident_bytes, m.errors);
}

}  // namespace dohle::bench
