// The request metrics of all APIs. The series of an API are created by its first request, so unused APIs take
// no memory.
//
// The classes are thread-safe. After the first request of each API and version, they take a lock only to
// count an error.
//
//   const ApiMetrics& api = table.For(ApiKey::kFetch);
//   api.Request(version, bytes);  …  api.RecordTimes(times);
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/server/metrics/server_metrics.h"
#include "lib/base/mutex.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/api_keys.h"

namespace dohle::server {

// The timings of one request, in microseconds.
struct RequestTimes {
  int64_t total_us = 0;           // From the arrival of the request until its response was sent.
  int64_t remote_us = 0;          // The time spent waiting for records, replicas or group members.
  int64_t served_us = 0;          // From the arrival until the response was ready, including `remote_us`.
  int64_t response_queue_us = 0;  // The time that the response waited for earlier responses.
  int64_t throttle_us = 0;        // The time for which a quota muted the connection because of the request.
};

// The error codes of one response. Successes are only counted, so a response without errors allocates
// nothing.
struct ErrorTally {
  uint32_t none = 0;
  std::vector<int16_t> others;

  void Add(int16_t code) {
    if (code == 0) {
      ++none;
    } else {
      others.push_back(code);
    }
  }
  // Returns whether `error`, which must not be kNone, has been added.
  bool Contains(kafka::ErrorCode error) const {
    return std::ranges::count(others, static_cast<int16_t>(error)) > 0;
  }
};

// The metrics of one API.
class ApiMetrics {
 public:
  ApiMetrics(const ServerMetrics& server, std::string name) : ApiMetrics(server, std::move(name), nullptr) {}
  ~ApiMetrics();

  // Counts a request of `bytes` bytes when it arrives.
  void Request(int16_t version, uint64_t bytes) const;
  // Counts the error codes of a response.
  void Errors(const ErrorTally& errors) const;
  // Records the timings of a completed request.
  void RecordTimes(const RequestTimes& times) const;

  // Counts a decoded Fetch request under FetchFollower or FetchConsumer, as Apache Kafka does in addition to
  // counting it under Fetch. Returns the metrics that the request must use from then on, which also update
  // those of Fetch. Must only be called on the metrics of the Fetch API.
  const ApiMetrics& CountFetchByRole(bool follower, int16_t version, uint64_t bytes) const;

 private:
  // Errors and timings are also recorded in `also`, which may be null and must outlive this object.
  ApiMetrics(const ServerMetrics& server, std::string name, const ApiMetrics* also);

  static constexpr size_t kMaxVersions = 32;
  const metrics::Counter& OfVersion(size_t version) const;
  const metrics::Counter& OfError(int16_t code) const;

  const ServerMetrics& server_;
  const std::string name_;
  const ApiMetrics* const also_;
  std::unique_ptr<const ApiMetrics> by_followers_;
  std::unique_ptr<const ApiMetrics> by_consumers_;
  const RequestMetrics metrics_;
  const metrics::Counter no_error_;
  mutable std::array<std::atomic<const metrics::Counter*>, kMaxVersions> by_version_{};
  mutable Mutex mutex_;  // Held while a series is created or an error counter is looked up.
  mutable std::deque<metrics::Counter> versions_ ABSL_GUARDED_BY(mutex_);
  mutable std::map<int16_t, metrics::Counter> errors_ ABSL_GUARDED_BY(mutex_);
};

class RequestMetricsTable {
 public:
  // `server` must outlive this object.
  explicit RequestMetricsTable(const ServerMetrics& server) : server_(server) {}

  // Returns the metrics of an API. They live as long as the table.
  const ApiMetrics& For(kafka::ApiKey key);

 private:
  static constexpr size_t kMaxApiKeys = 128;
  const ApiMetrics& Make(kafka::ApiKey key);

  const ServerMetrics& server_;
  std::array<std::atomic<const ApiMetrics*>, kMaxApiKeys> by_key_{};
  Mutex mutex_;
  std::deque<std::unique_ptr<const ApiMetrics>> all_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace dohle::server
