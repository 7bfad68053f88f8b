// The engine of the load generator. It sends prepared requests over several connections from one epoll loop,
// and measures the latencies and the server's CPU time during a window. Nothing in this file is thread-safe.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/bench/load/histogram.h"
#include "tests/bench/load/wire.h"

namespace dohle::bench {

// Prints `why` to standard error and exits with code 1.
[[noreturn]] void Die(const std::string& why);

// Returns the time of the monotonic clock in nanoseconds.
int64_t MonotonicNs();
// Returns the time since the Unix epoch in milliseconds.
int64_t WallMs();
// Returns the user and system CPU time of all threads of a process. Calls Die() if it does not exist.
double CpuSeconds(pid_t pid);
// Returns the resident memory (VmRSS) of a process in bytes, or 0 if it does not exist.
int64_t ResidentBytes(pid_t pid);

// Connects to a port of the IPv4 address `host`. Returns a blocking socket with TCP_NODELAY, or -1 if the
// connection fails. The caller owns the socket.
int Connect(int port, const std::string& host = "127.0.0.1");
// Sends one request, blocks until the response arrives, and returns it without its size prefix. Calls Die()
// if the connection breaks.
std::string Call(int fd, std::string_view request);
// Works like Call(), but returns nothing if the connection breaks.
std::optional<std::string> TryCall(int fd, std::string_view request);
// These are the two halves of Call(), for requests that go to several servers at the same time.
void Send(int fd, std::string_view request);
std::string ReceiveFrame(int fd);

// Supplies the requests of a load and interprets the responses. Connections are numbered from 0.
class Workload {
 public:
  virtual ~Workload() = default;
  // Returns the next request for a connection. The string must remain valid and unchanged until it has been
  // sent. The engine writes the correlation id into it.
  virtual std::string& Next(size_t connection) = 0;
  // Handles a response, given without its size prefix, and returns the payload bytes to count for it. Returns
  // -1 for a transient error, such as a new topic without a leader. If the requests have no responses, the
  // engine calls this with an empty `frame` after it has sent each request.
  virtual int64_t OnAnswer(size_t connection, std::string_view frame) = 0;
  // Returns the Kafka error code of a response for which OnAnswer() has returned -1.
  virtual int16_t ErrorOf(std::string_view /*frame*/) const { return kNoAnswer; }
};

// The parameters of one measurement.
struct Plan {
  std::vector<int> ports;  // The server ports. Connection i uses ports[i % ports.size()].
  bool tls = false;        // Whether the connections use TLS (see channel.h).
  size_t connections = 1;
  size_t depth = 1;  // The maximum number of requests in flight on each connection.
  // The requests per second over all connections. The load is then an open loop: latency is measured from the time at which a request
  // was due, even if a full pipeline delays it. With 0, requests are sent as fast as the responses arrive.
  double rate = 0;
  bool answered = true;  // Whether the requests have responses. It is false for acks=0.
  // The minimum warm-up time. The warm-up also lasts until every connection has had a successful response.
  double warmup_s = 0;
  // The window ends after `seconds` or after `bytes` of payload, whichever comes first. 0 means no limit.
  double seconds = 0;
  int64_t bytes = 0;
  pid_t server = 0;  // The process whose CPU time and memory are measured, or 0 for none.
};

// The results of one measurement window.
struct Measured {
  double seconds = 0;
  uint64_t requests = 0;
  uint64_t errors = 0;  // The responses with a transient error, which `requests` does not include.
  int64_t bytes = 0;
  double cpu_s = 0;      // The CPU time of the server.
  double own_cpu_s = 0;  // The CPU time of the load generator.
  int64_t resident_bytes = 0;
  Histogram latency_ns;
};

// Opens the connections, runs the warm-up and the window, and returns the results. Calls Die() on an error. SIGINT
// ends the window early.
Measured Drive(const Plan& plan, Workload& workload);
// Prints the results to standard output as one line of JSON.
void PrintJson(std::string_view mode, const Plan& plan, const Measured& measured);

}  // namespace dohle::bench
