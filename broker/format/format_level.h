// The one format level of all files that only Dohle writes, such as dohle-log-manifest, dohle-remote-prefix and
// metadata-progress. Most of those files are rebuilt when they are unreadable, so without this level an older
// broker would mistake a newer format for damage and overwrite it.
//
// The level is the feature dohle.format.version (KIP-584). The formats of the first release are level 0, which
// needs neither a metadata record nor a file, so Apache Kafka can still run in the cluster. A release that changes
// one of these formats, or that of an object in the bucket, must follow these rules:
//
// 1. It raises kMaxFormatLevel, and adds the feature with that maximum to BrokerSupportedFeatures().
// 2. It writes the old format for as long as the finalized level is lower. Until then, an upgrade can be rolled back.
// 3. It durably writes the level into kFormatLevelFile before it writes the new format into that directory.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/status.h"
#include "lib/env/file_system.h"

namespace dohle {

// The highest level that this version can read and write.
inline constexpr int16_t kMaxFormatLevel = 0;

// The file in each storage directory that holds its level as a decimal number. It is absent at level 0.
inline constexpr std::string_view kFormatLevelFile = "dohle-format-level";

// Returns kFailedPrecondition if one of `directories` has a higher level than kMaxFormatLevel, or a file that
// does not reveal its level. It must be called before anything in the directories is changed. A directory that
// cannot be read at all is left for the caller to report. This function blocks.
Status CheckFormatLevel(env::FileSystem& file_system, const std::vector<std::string>& directories);

}  // namespace dohle
