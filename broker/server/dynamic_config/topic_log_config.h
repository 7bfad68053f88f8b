// Converts the configuration of a topic into the configuration of its logs. The function is pure.
#pragma once

#include <memory>
#include <string_view>

#include "broker/metadata/image.h"
#include "broker/server/config/broker_config.h"
#include "broker/storage/log_config.h"

namespace dohle::server {

// Returns the log configuration of `topic`, which consists of the broker's topic defaults and the topic's
// overrides in `image`. Deletion and compaction are disabled if a stored retention setting is invalid (see
// MustKeepAllRecords()). Each call returns a new object.
std::shared_ptr<const storage::LogConfig> LogConfigOf(const LoadedConfig& broker,
                                                      const metadata::MetadataImage& image,
                                                      std::string_view topic);

}  // namespace dohle::server
