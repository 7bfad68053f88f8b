// Parses the request line and the headers of an HTTP/1.x request (RFC 9112), as far as is needed to serve GET
// and HEAD. The function is pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "lib/env/transport.h"

namespace dohle::http {

inline constexpr size_t kMaxHttpRequestBytes = 8192;

struct HttpRequest {
  std::string method;
  std::string path;           // The path without the query.
  std::string target;         // The path with the query, if there is one.
  std::string host;           // The Host header in lower case. It is empty if the request has none.
  std::string authorization;  // The Authorization header, such as "Bearer abc".
  bool keep_alive = true;
  bool has_body = false;    // The server does not read bodies, and closes the connection after responding.
  env::Endpoint peer = {};  // The client's address. The server sets it, and the parser does not.
};

struct HttpParse {
  enum class Kind { kIncomplete, kDone, kMalformed, kTooLarge };
  Kind kind = Kind::kIncomplete;
  size_t bytes = 0;  // For kDone, the size of the request line and the headers.
  HttpRequest request;
};

// Parses the bytes that have been received so far. The result is kTooLarge if the headers do not end within
// kMaxHttpRequestBytes.
HttpParse ParseHttpRequest(std::string_view received);

// Returns whether the value of a Host header is "localhost", "127.0.0.1" or "[::1]", with any port or none. Any
// other name may belong to a web site that has pointed it at this machine (DNS rebinding). The port is ignored,
// because a tunnel may change it.
bool IsLoopbackHost(std::string_view host);

// Returns whether `presented` equals `secret`, in a time that does not reveal how many characters match. An
// empty secret matches nothing.
bool MatchesSecret(std::string_view presented, std::string_view secret);

}  // namespace dohle::http
