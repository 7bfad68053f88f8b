// Reports the settings in the metadata that are invalid or have no effect on this node.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>

#include "broker/metadata/delta.h"

namespace dohle::server {

// Logs each such setting when it is stored and after every start, and counts the invalid ones for the
// metrics. One update logs a limited number of lines. The monitor also warns once if the metadata contains
// ACLs while the node has no authorizer.
class StoredConfigMonitor {
 public:
  // The settings of brokers other than `node_id` are not examined.
  StoredConfigMonitor(NodeId node_id, bool has_authorizer)
      : node_id_(node_id), has_authorizer_(has_authorizer) {}

  // Examines the settings that `update` changed. Calls must come in commit order and must not overlap.
  void Update(const metadata::MetadataUpdate& update);

  // Returns the number of stored values that are invalid now. May be called on any thread.
  int64_t invalid_settings() const { return invalid_settings_; }

 private:
  struct ReportCounts {
    int64_t ignored = 0;
    int64_t invalid = 0;
  };

  void Examine(const metadata::ConfigResource& resource, const metadata::MetadataUpdate& update,
               ReportCounts* reports);

  const NodeId node_id_;
  const bool has_authorizer_;
  std::map<metadata::ConfigResource, int64_t> invalid_by_resource_;  // Has no entries with the count zero.
  std::atomic<int64_t> invalid_settings_{0};
};

}  // namespace dohle::server
