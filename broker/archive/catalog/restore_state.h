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

// Returns the description of the running restore of `topic`, or nothing if the topic is not being restored.
// If `property` is kRestoreResultProperty, it returns the topic's completed restore instead.
std::optional<backup::TopicRestore> TopicRestoreOf(const metadata::MetadataImage& image,
                                                   std::string_view topic,
                                                   std::string_view property = kafka::kRestoreSourceProperty);

// Returns the sequence of the oldest restore point that a running restore reads from this cluster's own
// archive, or nothing if there is no such restore. It scans all topics.
std::optional<int64_t> OldestPointInUse(const metadata::MetadataImage& image);

}  // namespace dohle::archive
