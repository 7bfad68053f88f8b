#include "lib/oauth/bearer_message.h"

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"

namespace dohle::oauth {
namespace {

constexpr char kPairSeparator = '\x01';

bool IsBearerKey(std::string_view key) {
  return !key.empty() && std::ranges::all_of(key, [](char c) { return absl::ascii_isalpha(c); });
}

bool IsBearerValue(std::string_view value) {
  const auto allowed = [](char c) { return absl::ascii_isprint(c) || c == '\t' || c == '\r' || c == '\n'; };
  return !value.empty() && std::ranges::all_of(value, allowed);
}

std::optional<std::string> TokenOfAuthValue(std::string_view value) {
  constexpr std::string_view kScheme = "bearer ";
  if (absl::AsciiStrToLower(std::string(value.substr(0, kScheme.size()))) != kScheme) return std::nullopt;
  const size_t begin = value.find_first_not_of(' ', kScheme.size());
  if (begin == std::string_view::npos) return std::nullopt;
  return std::string(value.substr(begin));
}

}  // namespace

std::optional<BearerMessage> ParseBearerMessage(std::string_view message) {
  if (!message.starts_with("n,") || !message.ends_with("\x01\x01")) return std::nullopt;
  message.remove_prefix(2);
  message.remove_suffix(1);
  const auto take_part = [&message] {
    const std::string_view part = message.substr(0, message.find(kPairSeparator));
    message.remove_prefix(part.size() + 1);  // The rest always ends with a separator.
    return part;
  };
  BearerMessage parsed;
  const std::string_view header = take_part();
  if (header != ",") {
    if (header.size() < 4 || !header.starts_with("a=") || header.find(',') != header.size() - 1)
      return std::nullopt;
    parsed.authorization_id =
        absl::StrReplaceAll(std::string(header.substr(2, header.size() - 3)), {{"=2C", ","}, {"=3D", "="}});
  }
  while (!message.empty()) {
    const std::string_view pair = take_part();
    const size_t equals = pair.find('=');
    if (equals == std::string_view::npos) return std::nullopt;
    const std::string_view key = pair.substr(0, equals);
    const std::string_view value = pair.substr(equals + 1);
    if (!IsBearerKey(key) || !IsBearerValue(value)) return std::nullopt;
    if (key != "auth") continue;
    std::optional<std::string> token = TokenOfAuthValue(value);
    if (!token || !parsed.token.empty()) return std::nullopt;
    parsed.token = *std::move(token);
  }
  if (parsed.token.empty()) return std::nullopt;
  return parsed;
}

std::string FormatBearerMessage(std::string_view token) {
  return fmt::format("n,,{0}auth=Bearer {1}{0}{0}", kPairSeparator, token);
}

}  // namespace dohle::oauth
