#include "lib/http/http_client.h"

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"
#include "lib/env/deadline.h"
#include "lib/env/sleep.h"
#include "lib/env/time_slice.h"

namespace dohle::http {
namespace {

constexpr size_t kMaxHeadBytes = size_t{16} << 10;
constexpr size_t kReadBytes = size_t{16} << 10;

Status Incomplete() { return FailedPreconditionError("the response is incomplete"); }
Status NoHttp() { return UnavailableError("the response is not valid HTTP"); }

// Reads like ReadSome(). A fast server never lets a read block, so other work and the deadline need these pauses.
env::Task<StatusOr<size_t>> ReadInTurn(env::Connection& connection, std::string& buffer,
                                       const HttpGetOptions& options, env::TimeSlice& slice) {
  if (slice.IsOver()) co_await slice.Pause();
  const StatusOr<size_t> got = co_await env::ReadSome(connection, buffer.data(), buffer.size());
  while (got.ok() && options.pause) {
    if (connection.closed()) co_return UnavailableError("the connection was closed");
    const absl::Duration pause = options.pause();
    if (pause <= absl::ZeroDuration()) break;
    co_await env::Sleep(pause);
  }
  co_return got;
}

std::optional<std::string_view> FieldOf(std::string_view head, std::string_view name) {
  while (!head.empty()) {
    const size_t end = head.find("\r\n");
    const std::string_view line = head.substr(0, end);
    head.remove_prefix(end == std::string_view::npos ? head.size() : end + 2);
    const size_t colon = line.find(':');
    if (colon == std::string_view::npos || line.substr(0, colon) != name) continue;
    return Trimmed(line.substr(colon + 1));
  }
  return std::nullopt;
}

StatusOr<size_t> ParseSize(std::string_view text, int base) {
  if (const std::optional<size_t> size = ParseNumber<size_t>(text, base)) return *size;
  return NoHttp();
}

StatusOr<std::string> ParseChunks(std::string_view rest) {
  std::string body;
  for (;;) {
    const size_t end = rest.find("\r\n");
    if (end == std::string_view::npos) return rest.size() > 256 ? NoHttp() : Incomplete();
    const std::string_view line = rest.substr(0, end);
    DOHLE_ASSIGN_OR_RETURN(const size_t size, ParseSize(line.substr(0, line.find(';')), 16));
    rest.remove_prefix(end + 2);
    if (size == 0) return body;
    if (rest.size() < 2 || rest.size() - 2 < size) return Incomplete();
    body += rest.substr(0, size);
    if (rest.substr(size, 2) != "\r\n") return NoHttp();
    rest.remove_prefix(size + 2);
  }
}

struct Head {
  int status = 0;
  bool chunked = false;
  std::optional<size_t> length;
  size_t size = 0;  // The size of the status line and the headers in bytes.
};

// Parses the status line and the headers. Returns the same errors as ParseHttpResponse().
StatusOr<Head> ParseHead(std::string_view received) {
  const size_t head_end = received.find("\r\n\r\n");
  if (head_end == std::string_view::npos) {
    const std::string_view begin = received.substr(0, 5);
    if (begin != std::string_view("HTTP/").substr(0, begin.size()) || received.size() > kMaxHeadBytes)
      return NoHttp();
    return Incomplete();
  }
  const std::string_view text = received.substr(0, head_end);
  const std::string_view line = text.substr(0, text.find("\r\n"));
  Head head;
  head.size = head_end + 4;
  if (!line.starts_with("HTTP/1.") || line.size() < 12 || line[8] != ' ') return NoHttp();
  head.status = ParseNumber<int>(line.substr(9, 3)).value_or(0);
  if (head.status < 100) return NoHttp();
  // The names of the headers and of the codings are not case-sensitive.
  const std::string fields =
      absl::AsciiStrToLower(std::string(text.substr(std::min(text.size(), line.size() + 2))));
  head.chunked = FieldOf(fields, "transfer-encoding") == "chunked";
  if (const auto length = FieldOf(fields, "content-length"); length.has_value() && !head.chunked) {
    DOHLE_ASSIGN_OR_RETURN(head.length, ParseSize(*length, 10));
  }
  return head;
}

Status TooLarge(size_t max_body_bytes) {
  return MakeStatus(StatusCode::kResourceExhausted, "the response is larger than {} bytes", max_body_bytes);
}

// Streams the body to `options.on_body`. `received` holds the bytes read so far, starting with the head.
env::Task<StatusOr<HttpClientResponse>> PassBody(env::Connection& connection, Head head, std::string received,
                                                 const HttpGetOptions& options) {
  HttpClientResponse response;
  response.status = head.status;
  if (head.length.value_or(0) > options.max_body_bytes) co_return TooLarge(options.max_body_bytes);
  std::string_view piece = std::string_view(received).substr(head.size);
  std::string buffer(kReadBytes, '\0');
  env::TimeSlice slice;
  for (size_t bytes = 0;;) {
    if (head.length) piece = piece.substr(0, *head.length - bytes);
    bytes += piece.size();
    if (bytes > options.max_body_bytes) co_return TooLarge(options.max_body_bytes);
    options.on_body(piece);
    if (options.admit) DOHLE_CO_RETURN_IF_ERROR(options.admit(0));
    if (head.length && bytes == *head.length) co_return response;
    const StatusOr<size_t> got = co_await ReadInTurn(connection, buffer, options, slice);
    if (!got.ok()) co_return got.status();
    if (*got == 0 && !head.length) co_return response;
    if (*got == 0) co_return UnavailableError("the response was truncated");
    piece = std::string_view(buffer).substr(0, *got);
  }
}

env::Task<StatusOr<HttpClientResponse>> ReadHttpResponse(env::Connection& connection,
                                                         const HttpGetOptions& options) {
  std::string received;
  std::string buffer(kReadBytes, '\0');
  env::TimeSlice slice;
  for (;;) {
    const StatusOr<size_t> got = co_await ReadInTurn(connection, buffer, options, slice);
    if (!got.ok()) co_return got.status();
    received.append(buffer, 0, *got);
    if (received.size() > options.max_body_bytes + kMaxHeadBytes) co_return TooLarge(options.max_body_bytes);
    if (options.admit) DOHLE_CO_RETURN_IF_ERROR(options.admit(received.size()));
    if (options.on_body) {
      const StatusOr<Head> head = ParseHead(received);
      if (head.ok() && head->status == 200 && !head->chunked) {
        co_return co_await PassBody(connection, *head, std::move(received), options);
      }
    }
    StatusOr<HttpClientResponse> response = ParseHttpResponse(received, *got == 0);
    if (response.ok() && response->status == 200 && options.on_body) {
      options.on_body(response->body);
      response->body.clear();
    }
    if (response.ok() || response.status().code() != StatusCode::kFailedPrecondition) co_return response;
    if (*got == 0) co_return UnavailableError("the response was truncated");
  }
}

}  // namespace

StatusOr<HttpClientResponse> ParseHttpResponse(std::string_view received, bool ended) {
  DOHLE_ASSIGN_OR_RETURN(const Head head, ParseHead(received));
  HttpClientResponse response;
  response.status = head.status;
  const std::string_view rest = received.substr(head.size);
  if (head.chunked) {
    DOHLE_ASSIGN_OR_RETURN(response.body, ParseChunks(rest));
    return response;
  }
  if (head.length) {
    if (rest.size() < *head.length) return Incomplete();
    response.body = std::string(rest.substr(0, *head.length));
    return response;
  }
  if (!ended) return Incomplete();
  response.body = std::string(rest);
  return response;
}

env::Task<StatusOr<HttpClientResponse>> HttpGet(env::Transport& transport, env::Executor& executor,
                                                env::Endpoint endpoint, std::string target,
                                                HttpGetOptions options) {
  const env::MonotonicTime end = executor.clock().Now() + options.timeout;
  auto connection =
      co_await transport.Connect(executor, endpoint, std::min(options.timeout, options.connect_timeout));
  if (!connection.ok()) co_return connection.status();
  const env::Deadline deadline(**connection, end - executor.clock().Now());
  std::string request =
      fmt::format("{} {} HTTP/1.1\r\nHost: {}\r\nUser-Agent: dohle\r\nAccept: */*\r\nConnection: close\r\n",
                  options.post_body.empty() ? "GET" : "POST", target, env::ToString(endpoint));
  for (const auto& [name, value] : options.headers) request += fmt::format("{}: {}\r\n", name, value);
  if (!options.post_body.empty()) request += fmt::format("Content-Length: {}\r\n", options.post_body.size());
  request += "\r\n" + options.post_body;
  const Status written = co_await env::WriteAll(**connection, request);
  StatusOr<HttpClientResponse> response = UnavailableError("{}", Message(written));
  if (written.ok()) response = co_await ReadHttpResponse(**connection, options);
  if (deadline.passed())
    co_return MakeStatus(StatusCode::kDeadlineExceeded, "{} did not respond in time",
                         env::ToString(endpoint));
  co_return response;
}

}  // namespace dohle::http
