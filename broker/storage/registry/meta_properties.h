// Reads and writes meta.properties, which identifies a log directory and the cluster and node that own it
// (KIP-631, KIP-858). Only version 1 is supported, which has the keys cluster.id, node.id and directory.id.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle::storage {

inline constexpr std::string_view kMetaPropertiesFile = "meta.properties";

struct MetaProperties {
  std::string cluster_id;
  NodeId node_id = kNoNode;
  DirectoryId directory_id;

  friend bool operator==(const MetaProperties&, const MetaProperties&) = default;
};

// Returns the file's content in the format of java.util.Properties. `now_ms` is the date in its header
// comment.
std::string EncodeMetaProperties(const MetaProperties& properties, int64_t now_ms);
// Parses the file's content. Returns kDataLoss if it is malformed or not of version 1. Version 0 belongs to
// ZooKeeper mode.
StatusOr<MetaProperties> ParseMetaProperties(std::string_view text);

// Reads the file in `directory`. Returns kNotFound if the directory is not formatted.
StatusOr<MetaProperties> ReadMetaProperties(env::FileSystem& file_system, const std::string& directory);
// Writes the file, and creates `directory` if necessary. Returns kAlreadyExists if it is already formatted.
Status FormatLogDirectory(env::FileSystem& file_system, const std::string& directory,
                          const MetaProperties& properties, int64_t now_ms);

}  // namespace dohle::storage
