#include "broker/server/config/environment.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "lib/base/text_list.h"

namespace dohle::server {

std::optional<std::string> JavaSystemProperty(std::string java_options, std::string_view property) {
  const std::string option = "-D" + std::string(property) + "=";
  std::ranges::replace_if(
      java_options, [](char c) { return absl::ascii_isspace(static_cast<unsigned char>(c)); }, ' ');
  std::optional<std::string> value;
  for (const std::string_view word : NonEmptyParts(java_options, ' ')) {
    if (word.starts_with(option)) value = word.substr(option.size());
  }
  return value;
}

std::string FileInJavaOptions(std::string java_options, std::string_view property) {
  const std::string value = JavaSystemProperty(std::move(java_options), property).value_or("");
  std::string_view path = value;
  // Java also accepts a second equals sign and a file URL.
  if (path.starts_with('=')) path.remove_prefix(1);
  if (path.starts_with("file:")) path.remove_prefix(path.starts_with("file:///") ? 7 : 5);
  return std::string(path);
}

}  // namespace dohle::server
