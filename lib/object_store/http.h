// The HTTP interface through which the object stores and their identity services are reached.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "lib/base/status.h"
#include "lib/env/task.h"
#include "lib/object_store/object_store.h"
#include "lib/object_store/url.h"

namespace dohle::object_store {

// Headers with lower-case names, or parameters that are not encoded. Signatures depend on the order.
using Fields = std::map<std::string, std::string, std::less<>>;

struct HttpRequest {
  std::string method = "GET";
  Endpoint target;  // The server and the whole path.
  Fields query;
  std::string encoded_query;  // Further parameters, which are sent unchanged.
  Fields headers;
  std::shared_ptr<const ObjectContent> body;  // It may be null.
  uint64_t max_response_bytes = uint64_t{64} << 10;
  absl::Duration timeout = absl::Seconds(30);  // The limit for the whole exchange.
  std::string ca_file;                         // If it is empty, the system's authorities are trusted.
  std::string response_buffer;                 // The body of the response may reuse its memory.
};

struct HttpResponse {
  int status = 0;
  Fields headers;
  std::string body;
  // Whether the request was sent again because a reused connection broke. The server may have executed both.
  bool repeated = false;
};

// Implementations are thread-safe.
class HttpClient {
 public:
  virtual ~HttpClient() = default;
  // Returns the complete response, whatever its status is, and never follows a redirect. Returns
  // kFailedPrecondition if the server's certificate cannot be verified, kCancelled after Stop(), and otherwise
  // kUnavailable.
  virtual env::Task<StatusOr<HttpResponse>> Send(HttpRequest request) = 0;
  // Makes current and later calls fail.
  virtual void Stop() = 0;
};

// Returns the value of a field, or `fallback` if the field is missing or empty.
std::string ValueOf(const Fields& fields, std::string_view name, std::string_view fallback = "");
// Returns "NAME=VALUE&...", with all but the unreserved characters of the values encoded (RFC 3986).
std::string EncodeFields(const Fields& fields);
// Returns whether `text` has only visible ASCII characters, so that it cannot break out of a header.
bool IsVisibleAscii(std::string_view text);
// Returns a text such as "403 AccessDenied". It omits a `code` that is not a short name, because servers
// quote tokens and request ids in their longer texts.
std::string DescribeStatus(int status, std::string_view code);

}  // namespace dohle::object_store
