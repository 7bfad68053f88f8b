// Reads the state of restores from the metadata. The functions are pure.
#pragma once

#include <optional>
#include <string_view>

#include "broker/metadata/image.h"
#include "lib/backup/messages.h"
#include "lib/kafka/restore_properties.h"

namespace dohle::archive {

using RestorePhase = backup::ClusterRestore::Phase;

// Returns nothing unless the cluster began with dohle.restore.url.
std::optional<backup::ClusterRestore> ClusterRestoreOf(const metadata::MetadataImage& image);

// Returns whether the cluster is being restored and has not reached `phase`.
bool IsRestoreBefore(const metadata::MetadataImage& image, RestorePhase phase);

// Returns nothing unless `topic` is being restored. With kRestoreResultProperty, it returns a completed restore.
std::optional<backup::TopicRestore> TopicRestoreOf(const metadata::MetadataImage& image,
                                                   std::string_view topic,
                                                   std::string_view property = kafka::kRestoreSourceProperty);

// Returns the oldest point of the cluster's own archive that a restore is reading. It scans all topics.
std::optional<int64_t> OldestPointInUse(const metadata::MetadataImage& image);

}  // namespace dohle::archive
