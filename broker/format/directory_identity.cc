#include "broker/format/directory_identity.h"

#include <algorithm>
#include <bit>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "broker/server/config/properties.h"
#include "broker/storage/files/checkpoint_file.h"
#include "broker/storage/registry/meta_properties.h"
#include "lib/base/crc32c.h"
#include "lib/base/log.h"

namespace dohle {
namespace {

using storage::MetaProperties;

constexpr char kCopySuffix[] = ".copy";

std::string WithChecksum(std::string_view text) {
  return fmt::format("#crc32c={:08x}\n{}", Crc32c(text), text);
}

// Returns the content that the file at `path` had when it was copied, or nullopt if there is no intact copy.
std::optional<std::string> ReadCopy(env::FileSystem& file_system, const std::string& path) {
  const std::string stored = file_system.ReadFileToString(path + kCopySuffix).value_or("");
  const std::string text = stored.substr(stored.find('\n') + 1);
  return stored == WithChecksum(text) ? std::optional(text) : std::nullopt;
}

// Parses the file as Apache Kafka does. An id that the file omits keeps its default value. Returns kUnimplemented
// for a newer version, and another error if the file is malformed.
StatusOr<MetaProperties> ParseAnyVersion(std::string_view text) {
  DOHLE_ASSIGN_OR_RETURN(server::ConfigMap values, server::ParseProperties(text));
  const auto get = [&values](const char* key) {
    const std::string& value = values[key];
    return value.substr(0, value.find_last_not_of(" \t") + 1);
  };
  const auto number = [&get](const char* key) { return ParseNumber<int32_t>(get(key)).value_or(-1); };
  const int32_t version = get("version").empty() ? 0 : number("version");
  if (version > 1) return Status(StatusCode::kUnimplemented, "the version is unknown");
  // Apache Kafka ignores node.id in version 0, but that key still reveals the directory of another node.
  const NodeId node_id(number(version == 0 && !get("broker.id").empty() ? "broker.id" : "node.id"));
  const std::string cluster_id = get("cluster.id");
  const std::optional<Uuid> id = get("directory.id").empty() ? Uuid() : Uuid::Parse(get("directory.id"));
  if (version < 0 || !id || (version == 1 && (cluster_id.empty() || node_id == kNoNode)))
    return Status(StatusCode::kDataLoss, "a value is missing or malformed");
  return MetaProperties{cluster_id, node_id, *id};
}

// Returns true if no byte differs in more than one bit. A new id changes most of its bytes in several bits.
bool DiffersInFlippedBits(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b,
                            [](char x, char y) { return std::popcount(static_cast<uint8_t>(x ^ y)) <= 1; });
}

bool ShouldRestore(std::string_view text, std::string_view copy, NodeId node_id) {
  const StatusOr<MetaProperties> now = ParseAnyVersion(text);
  const StatusOr<MetaProperties> before = ParseAnyVersion(copy);
  if (text == copy || !before.ok()) return false;
  // An administrator has changed node.id both here and in the configuration.
  if (now.ok() && now->node_id == node_id && before->node_id != node_id) return false;
  if (copy.starts_with(text) || DiffersInFlippedBits(text, copy)) return true;
  if (!now.ok()) return !absl::IsUnimplemented(now.status());
  const auto is_garbage = [](char c) { return c < ' ' || c > '~'; };
  if (now->cluster_id != before->cluster_id && std::ranges::any_of(now->cluster_id, is_garbage)) return true;
  // The directory keeps its id if a script writes the file without one at every start.
  return now->directory_id.is_zero() && (now->node_id == kNoNode || now->node_id == before->node_id) &&
         (now->cluster_id.empty() || now->cluster_id == before->cluster_id);
}

// Returns the content of the file at `path` after any repair, or nullopt if it cannot be read.
StatusOr<std::optional<std::string>> ReadOrRestore(env::FileSystem& file_system, const std::string& path,
                                                   NodeId node_id) {
  const StatusOr<std::string> read = file_system.ReadFileToString(path);
  std::optional<std::string> text = read.ok() ? std::optional(*read) : std::nullopt;
  if (!read.ok() && !absl::IsNotFound(read.status())) return text;
  std::optional<std::string> copy = ReadCopy(file_system, path);
  if (!copy || !ShouldRestore(text.value_or(""), *copy, node_id)) return text;
  log::Warning("broker", "{0} is missing, incomplete or damaged. Restoring it from {0}{1}.", path,
               kCopySuffix);
  DOHLE_RETURN_IF_ERROR(file_system.WriteFileAtomically(path, *copy));
  return copy;
}

}  // namespace

Status RepairMetaProperties(env::Env& env, const std::vector<std::string>& directories, NodeId node_id) {
  std::map<std::string, MetaProperties> identities;  // The key is the directory.
  std::string cluster_id;
  for (const std::string& directory : directories) {
    const std::string path = env::JoinPath(directory, storage::kMetaPropertiesFile);
    DOHLE_ASSIGN_OR_RETURN(const auto text, ReadOrRestore(env.file_system, path, node_id));
    if (!text) continue;
    StatusOr<MetaProperties> identity = ParseAnyVersion(*text);
    if (!identity.ok()) continue;
    if (identity->node_id == kNoNode) identity->node_id = node_id;
    if (cluster_id.empty()) cluster_id = identity->cluster_id;
    identities[directory] = *std::move(identity);
  }
  std::map<DirectoryId, std::string> owners;
  for (auto& [directory, identity] : identities) {
    if (identity.cluster_id.empty()) identity.cluster_id = cluster_id;
    if (cluster_id.empty() || identity.cluster_id != cluster_id || identity.node_id != node_id) continue;
    if (identity.directory_id.is_zero()) identity.directory_id = env.random.NextUuid();
    if (const auto [owner, added] = owners.emplace(identity.directory_id, directory); !added) {
      return FailedPreconditionError(
          "{} and {} have the same directory.id. Check log.dirs. If one directory is a copy of "
          "the other, give it a new id in its meta.properties.",
          owner->second, directory);
    }
    const StatusOr<MetaProperties> stored = storage::ReadMetaProperties(env.file_system, directory);
    if (stored.ok() ? *stored == identity : env::IsDeviceFailure(stored.status())) continue;
    const std::string path = env::JoinPath(directory, storage::kMetaPropertiesFile);
    log::Info("broker", "Rewriting {} with the directory id {}.", path, ToString(identity.directory_id));
    DOHLE_RETURN_IF_ERROR(env.file_system.WriteFileAtomically(
        path, storage::EncodeMetaProperties(identity, env.clock.WallTimeMs())));
  }
  return OkStatus();
}

void CopyMetaProperties(env::FileSystem& file_system, const std::vector<std::string>& directories) {
  for (const std::string& directory : directories) {
    const std::string path = env::JoinPath(directory, storage::kMetaPropertiesFile);
    const std::string text = file_system.ReadFileToString(path).value_or("");
    if (!storage::ParseMetaProperties(text).ok() || ReadCopy(file_system, path) == text) continue;
    const Status written = file_system.WriteFileAtomically(path + kCopySuffix, WithChecksum(text));
    if (!written.ok()) log::Warning("broker", "Cannot keep a copy of {}: {}", path, Message(written));
  }
}

}  // namespace dohle
