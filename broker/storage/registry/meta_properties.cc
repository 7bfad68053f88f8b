#include "broker/storage/registry/meta_properties.h"

#include <fmt/format.h>

#include <map>

#include "absl/time/time.h"
#include "broker/storage/files/checkpoint_file.h"

namespace dohle::storage {
namespace {

constexpr size_t kMaxFileBytes = 64 << 10;

// Parses the subset of java.util.Properties that can occur in this file: comments, key=value, key:value and
// backslash escapes.
std::map<std::string, std::string, std::less<>> ParseProperties(std::string_view text) {
  std::map<std::string, std::string, std::less<>> properties;
  while (!text.empty()) {
    std::string_view line = TakeLine(text);
    while (!line.empty() && (line.front() == ' ' || line.front() == '\t')) line.remove_prefix(1);
    while (!line.empty() && (line.back() == '\r' || line.back() == ' ')) line.remove_suffix(1);
    if (line.empty() || line.front() == '#' || line.front() == '!') continue;
    std::string parts[2];
    int part = 0;
    for (size_t i = 0; i < line.size(); ++i) {
      if (line[i] == '\\' && i + 1 < line.size()) {
        parts[part].push_back(line[++i]);
      } else if (part == 0 && (line[i] == '=' || line[i] == ':')) {
        part = 1;
      } else {
        parts[part].push_back(line[i]);
      }
    }
    while (!parts[0].empty() && parts[0].back() == ' ') parts[0].pop_back();
    parts[1].erase(0, std::min(parts[1].find_first_not_of(' '), parts[1].size()));
    properties[parts[0]] = parts[1];
  }
  return properties;
}

Status Malformed(std::string_view what) { return DataLossError("meta.properties: {}", what); }

}  // namespace

std::string EncodeMetaProperties(const MetaProperties& properties, int64_t now_ms) {
  const std::string date =
      absl::FormatTime("%a %b %d %H:%M:%S UTC %Y", absl::FromUnixMillis(now_ms), absl::UTCTimeZone());
  return fmt::format("#\n#{}\nnode.id={}\ndirectory.id={}\nversion=1\ncluster.id={}\n", date,
                     properties.node_id.value(), ToString(properties.directory_id), properties.cluster_id);
}

StatusOr<MetaProperties> ParseMetaProperties(std::string_view text) {
  const auto properties = ParseProperties(text);
  const auto get = [&](std::string_view key) {
    const auto found = properties.find(key);
    return found == properties.end() ? std::string_view() : std::string_view(found->second);
  };
  if (get("version") != "1") return Malformed("the version is not 1");
  MetaProperties parsed;
  parsed.cluster_id = get("cluster.id");
  if (parsed.cluster_id.empty()) return Malformed("cluster.id is missing");
  const int32_t node_id = ParseNumber<int32_t>(get("node.id")).value_or(-1);
  if (node_id < 0) return Malformed("node.id is missing or invalid");
  parsed.node_id = NodeId(node_id);
  // A directory that was formatted before KIP-858 has no id, so its id remains zero.
  if (const std::string_view id = get("directory.id"); !id.empty()) {
    const auto directory_id = Uuid::Parse(id);
    if (!directory_id) return Malformed("malformed directory.id");
    parsed.directory_id = *directory_id;
  }
  return parsed;
}

StatusOr<MetaProperties> ReadMetaProperties(env::FileSystem& file_system, const std::string& directory) {
  const std::string path = env::JoinPath(directory, kMetaPropertiesFile);
  DOHLE_ASSIGN_OR_RETURN(const std::string text, file_system.ReadFileToString(path, kMaxFileBytes));
  auto properties = ParseMetaProperties(text);
  if (properties.ok()) return properties;
  return DataLossError("{}: {}", path, Message(properties.status()));
}

Status FormatLogDirectory(env::FileSystem& file_system, const std::string& directory,
                          const MetaProperties& properties, int64_t now_ms) {
  DOHLE_RETURN_IF_ERROR(file_system.CreateDirectories(directory));
  const std::string path = env::JoinPath(directory, kMetaPropertiesFile);
  if (file_system.Exists(path))
    return MakeStatus(StatusCode::kAlreadyExists, "{} is already formatted", directory);
  return file_system.WriteFileAtomically(path, EncodeMetaProperties(properties, now_ms));
}

}  // namespace dohle::storage
