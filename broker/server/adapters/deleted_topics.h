// Lists the topics that a metadata update has deleted.
#pragma once

#include <map>
#include <string>

#include "broker/metadata/delta.h"

namespace dohle::server {

// Returns the ids and names of the topics, including those that a loaded snapshot lacks. The function is pure.
inline std::map<TopicId, std::string> DeletedTopicsOf(const metadata::MetadataUpdate& update) {
  std::map<TopicId, std::string> deleted = update.changes.deleted_topics;
  if (!update.changes.everything) return deleted;
  for (const auto& [id, topic] : update.before->topics.by_id) {
    if (update.after->topics.Find(id) == nullptr) deleted.emplace(id, topic.name);
  }
  return deleted;
}

}  // namespace dohle::server
