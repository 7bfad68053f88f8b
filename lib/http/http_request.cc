#include "lib/http/http_request.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "lib/base/text_list.h"

namespace dohle::http {
namespace {

std::string_view TakeLine(std::string_view& text) {
  const size_t end = text.find('\n');
  std::string_view line = text.substr(0, end);
  text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
  if (line.ends_with('\r')) line.remove_suffix(1);
  return line;
}

// Returns the size of the head, including the empty line that ends it, or 0 if that line has not arrived.
size_t HeadLength(std::string_view text) {
  size_t from = 0;
  for (;;) {
    const size_t end = text.find('\n', from);
    if (end == std::string_view::npos) return 0;
    const std::string_view rest = text.substr(end + 1);
    if (rest.starts_with('\n')) return end + 2;
    if (rest.starts_with("\r\n")) return end + 3;
    from = end + 1;
  }
}

bool IsToken(std::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char c) { return c > ' ' && c < 0x7f; });
}

bool ParseRequestLine(std::string_view line, HttpRequest& request) {
  const size_t first = line.find(' ');
  const size_t last = line.rfind(' ');
  if (first == std::string_view::npos || first == last) return false;
  const std::string_view target = line.substr(first + 1, last - first - 1);
  const std::string_view version = line.substr(last + 1);
  request.method = std::string(line.substr(0, first));
  if (!IsToken(request.method) || !IsToken(target) || target.front() != '/') return false;
  request.target = std::string(target);
  request.path = std::string(target.substr(0, target.find('?')));
  if (version != "HTTP/1.1" && version != "HTTP/1.0") return false;
  request.keep_alive = version == "HTTP/1.1";
  return true;
}

bool ParseField(std::string_view line, HttpRequest& request) {
  const size_t colon = line.find(':');
  if (colon == std::string_view::npos || !IsToken(line.substr(0, colon))) return false;
  const std::string name = absl::AsciiStrToLower(std::string(line.substr(0, colon)));
  const std::string value = absl::AsciiStrToLower(std::string(Trimmed(line.substr(colon + 1))));
  if (name == "host") {
    if (!request.host.empty()) return false;  // RFC 9112, section 3.2, forbids a second one.
    request.host = value;
  } else if (name == "authorization") {
    request.authorization = std::string(Trimmed(line.substr(colon + 1)));
  } else if (name == "connection") {
    if (value == "close") request.keep_alive = false;
    if (value == "keep-alive") request.keep_alive = true;
  } else if (name == "content-length") {
    request.has_body |= value != "0";
  } else if (name == "transfer-encoding") {
    request.has_body = true;
  }
  return true;
}

}  // namespace

HttpParse ParseHttpRequest(std::string_view received) {
  HttpParse parse;
  const size_t length = HeadLength(received.substr(0, kMaxHttpRequestBytes));
  if (length == 0) {
    if (received.size() >= kMaxHttpRequestBytes) parse.kind = HttpParse::Kind::kTooLarge;
    return parse;
  }
  parse.kind = HttpParse::Kind::kMalformed;
  std::string_view head = received.substr(0, length);
  if (!ParseRequestLine(TakeLine(head), parse.request)) return parse;
  for (std::string_view line = TakeLine(head); !line.empty(); line = TakeLine(head)) {
    if (!ParseField(line, parse.request)) return parse;
  }
  parse.kind = HttpParse::Kind::kDone;
  parse.bytes = length;
  return parse;
}

bool IsLoopbackHost(std::string_view host) {
  const size_t colon = host.find_last_not_of("0123456789");
  if (colon != std::string_view::npos && host[colon] == ':') host = host.substr(0, colon);
  return host == "localhost" || host == "127.0.0.1" || host == "[::1]";
}

bool MatchesSecret(std::string_view presented, std::string_view secret) {
  if (secret.empty() || presented.size() != secret.size()) return false;
  // The variable is volatile, so that the compiler cannot end the loop at the first difference.
  volatile int difference = 0;
  for (size_t i = 0; i < secret.size(); ++i) difference = difference | (presented[i] ^ secret[i]);
  return difference == 0;
}

}  // namespace dohle::http
