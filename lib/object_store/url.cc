#include "lib/object_store/url.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>

#include "absl/strings/ascii.h"
#include "lib/base/parse_number.h"

namespace dohle::object_store {
namespace {

bool SkipPrefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

// Removes the first part and its slash from `path`, and returns the part.
std::string_view TakePart(std::string_view& path) {
  const std::string_view part = path.substr(0, path.find('/'));
  path.remove_prefix(std::min(path.size(), part.size() + 1));
  return part;
}

bool IsAlphanumericOr(std::string_view others, std::string_view text) {
  const auto allowed = [&](char c) {
    return absl::ascii_isalnum(c) || others.find(c) != std::string_view::npos;
  };
  return !text.empty() && std::ranges::all_of(text, allowed);
}

}  // namespace

std::string Url::ToString() const {
  if (scheme == Scheme::kFile) return "file://" + bucket;
  std::string text = scheme == Scheme::kAzure
                         ? fmt::format("azure://{}/{}/{}", account, bucket, prefix)
                         : fmt::format("{}://{}/{}", scheme == Scheme::kS3 ? "s3" : "gs", bucket, prefix);
  text.pop_back();
  return text;
}

StatusOr<Url> ParseUrl(std::string_view text) {
  const Status malformed = absl::InvalidArgumentError(
      "the URL must be s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, azure://ACCOUNT/CONTAINER/PREFIX or "
      "file:///DIRECTORY, and its names may contain only letters, digits, \"-\", \"_\" and \".\"");
  while (text.ends_with('/')) text.remove_suffix(1);
  Url url;
  if (SkipPrefix(text, "file://")) {
    if (!text.starts_with('/') || std::ranges::any_of(text, absl::ascii_iscntrl)) return malformed;
    url.bucket = text;
    return url;
  }
  if (SkipPrefix(text, "s3://")) {
    url.scheme = Scheme::kS3;
  } else if (SkipPrefix(text, "gs://")) {
    url.scheme = Scheme::kGcs;
  } else if (SkipPrefix(text, "azure://")) {
    url.scheme = Scheme::kAzure;
    url.account = TakePart(text);
    if (!IsAlphanumericOr("", url.account)) return malformed;
  } else {
    return malformed;
  }
  if (!IsValidKey(text)) return malformed;
  url.bucket = TakePart(text);
  if (!text.empty()) url.prefix = std::string(text) + "/";
  return url;
}

std::string Endpoint::ToString() const { return (tls ? "https://" : "http://") + authority + path; }

StatusOr<Endpoint> ParseEndpoint(std::string_view text) {
  const Status malformed = absl::InvalidArgumentError("the endpoint must be http[s]://HOST[:PORT][/PATH]");
  while (text.ends_with('/')) text.remove_suffix(1);
  const bool tls = SkipPrefix(text, "https://");
  if (!tls && !SkipPrefix(text, "http://")) return malformed;
  std::string_view host = TakePart(text);
  const uint16_t default_port = tls ? 443 : 80;
  uint16_t port = default_port;
  if (const size_t colon = host.rfind(':'); colon != std::string_view::npos && !host.ends_with(']')) {
    port = ParseNumber<uint16_t>(host.substr(colon + 1)).value_or(0);
    host = host.substr(0, colon);
  }
  const bool valid_host = host.starts_with('[') && host.ends_with(']')
                              ? IsAlphanumericOr(":.", host.substr(1, host.size() - 2))
                              : IsAlphanumericOr("-_.", host);
  if (!valid_host || port == 0 || (!text.empty() && !IsValidKey(text))) return malformed;
  return Endpoint{tls, port == default_port ? std::string(host) : fmt::format("{}:{}", host, port),
                  text.empty() ? "" : "/" + std::string(text)};
}

bool IsValidKey(std::string_view key) {
  if (key.empty() || key.ends_with('/')) return false;
  while (!key.empty()) {
    const std::string_view part = TakePart(key);
    if (!IsAlphanumericOr("-_.", part) || part == "." || part == "..") return false;
  }
  return true;
}

}  // namespace dohle::object_store
