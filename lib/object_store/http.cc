#include "lib/object_store/http.h"

#include <fmt/format.h>

#include <algorithm>

#include "absl/strings/ascii.h"

namespace dohle::object_store {

std::string ValueOf(const Fields& fields, std::string_view name, std::string_view fallback) {
  const auto found = fields.find(name);
  return found == fields.end() || found->second.empty() ? std::string(fallback) : found->second;
}

std::string EncodeFields(const Fields& fields) {
  std::string text;
  for (const auto& [name, value] : fields) {
    text += fmt::format("{}{}=", text.empty() ? "" : "&", name);
    for (const char c : value) {
      const bool unreserved = absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.' || c == '~';
      text += unreserved ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
  }
  return text;
}

bool IsVisibleAscii(std::string_view text) { return std::ranges::all_of(text, absl::ascii_isgraph); }

std::string DescribeStatus(int status, std::string_view code) {
  constexpr size_t kMaxCodeBytes = 64;
  return code.size() <= kMaxCodeBytes && IsValidKey(code) ? fmt::format("{} {}", status, code)
                                                          : std::to_string(status);
}

}  // namespace dohle::object_store
