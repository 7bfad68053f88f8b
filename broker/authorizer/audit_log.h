// The audit log records authorization decisions in the format of Apache Kafka's kafka.authorizer.logger:
//
//   Principal = User:alice is Denied operation = READ from host = 10.0.0.7 on resource = Topic:LITERAL:orders
//   for request = Fetch with resourceRefCount = 1 based on rule DefaultDeny
//
// Clients decide how many lines there are, so an event loop never writes one. The lines wait in a bounded
// queue, from which an I/O thread writes them to the log of the process. Lines that exceed a limit are
// dropped and counted. Everything in this file is thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "broker/authorizer/acl_rules.h"
#include "lib/base/log.h"
#include "lib/base/metrics.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/clock.h"

namespace dohle::authorizer {

inline constexpr std::string_view kAuditLoggerName = "kafka.authorizer.logger";

// The limits on lines about denied operations. The limits for one client and for one connection keep a client
// that retries in a loop from hiding the denials of the others.
inline constexpr int kMaxDenialLinesPerMinute = 6000;
inline constexpr int kMaxDenialLinesPerClientAndMinute = 1500;
inline constexpr int kMaxDenialLinesPerConnectionAndMinute = 300;
inline constexpr size_t kMaxQueuedAuditBytes = 1 << 20;

// The levels have the names and the meanings of Apache Kafka's. Each level includes the earlier ones.
enum class AuditLevel : uint8_t {
  kOff,
  kInfo,   // Denied operations are logged.
  kDebug,  // Allowed operations are logged too.
  kTrace,  // The checks that only filter a response or choose between two permissions are logged too.
};

// Like the level of the diagnostic log, the audit level applies to the whole process. It is nullopt until an
// authorizer has set it.
inline std::atomic<std::optional<AuditLevel>> g_audit_level;

// One decision of the authorizer.
struct AuditEvent {
  const Identity& client;
  kafka::AclOperation operation;
  kafka::AclResource resource;
  std::string_view api_name;
  bool allowed = false;
  bool super_user = false;
  const kafka::Acl* acl = nullptr;  // The ACL that has decided, or null if a default has.
};

// Returns the line for `event`. Very long names are shortened.
std::string FormatAuditLine(const AuditEvent& event);

class AuditLog {
 public:
  // Writes one line. It is called on an I/O thread, by one thread at a time, and it may block.
  using Sink = std::function<void(log::Level level, std::string_view line)>;

  // `pool` and `clock` must outlive this object. Queued lines are still written after its destruction.
  // `dropped_lines` counts the lines that are not written.
  AuditLog(env::BlockingPool& pool, const env::Clock& clock, Sink sink, metrics::Counter dropped_lines);

  // Queues the line that `format` returns. Does not call `format` if the line exceeds a limit. Only lines of
  // level kInfo have a rate limit, because an administrator has asked for the others. They count for the user of
  // `client`, or for its address if it has not authenticated.
  void Write(AuditLevel level, const Identity& client, absl::FunctionRef<std::string()> format);
  // Counts a line that the caller has dropped.
  void CountDropped();

 private:
  struct Queue;

  env::BlockingPool& pool_;
  const env::Clock& clock_;
  const metrics::Counter dropped_lines_;
  const std::shared_ptr<Queue> queue_;
};

}  // namespace dohle::authorizer
