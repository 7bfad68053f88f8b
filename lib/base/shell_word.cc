#include "lib/base/shell_word.h"

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/ascii.h"

namespace dohle {

std::string ShellWord(std::string_view text) {
  const auto is_plain = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           std::string_view("_-.,:/=@").find(c) != std::string_view::npos;
  };
  if (!text.empty() && std::ranges::all_of(text, is_plain)) return std::string(text);
  const auto is_quotable = [](unsigned char c) { return absl::ascii_isprint(c) && c != '\''; };
  if (std::ranges::all_of(text, is_quotable)) return fmt::format("'{}'", text);
  std::string word = "$'";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    word += is_quotable(byte) && c != '\\' ? std::string(1, c) : fmt::format("\\x{:02x}", byte);
  }
  return word + "'";
}

}  // namespace dohle
