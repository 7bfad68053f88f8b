// The message with which a node refuses a directory of another cluster or node. The broker prints it when it
// exits, and the operator reads it from the termination message of the container. The functions are pure.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>

namespace dohle::kafka {

struct ForeignDirectory {
  std::string path;
  int32_t node_id = -1;  // Both ids come from the directory's meta.properties.
  std::string cluster_id;
};

inline constexpr std::string_view kForeignDirectoryPrefix = "Refusing the data of node ";

// Returns the beginning of the message. The caller continues with a comma and the reason.
inline std::string FormatForeignDirectory(const ForeignDirectory& found) {
  return fmt::format("{}{} of cluster {} in {}", kForeignDirectoryPrefix, found.node_id, found.cluster_id,
                     found.path);
}

// Returns the content of the last such message in `output`, or nothing if there is none.
inline std::optional<ForeignDirectory> ParseForeignDirectory(std::string_view output) {
  const size_t begin = output.rfind(kForeignDirectoryPrefix);
  if (begin == std::string_view::npos) return std::nullopt;
  std::istringstream words(std::string(output.substr(begin + kForeignDirectoryPrefix.size())));
  ForeignDirectory found;
  std::string skipped;
  words >> found.node_id >> skipped >> skipped >> found.cluster_id >> skipped >> std::ws;
  if (!std::getline(words, found.path, ',')) return std::nullopt;
  return found;
}

}  // namespace dohle::kafka
