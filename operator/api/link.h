// The link with which a Cluster copies another Kafka cluster, as plain data. link_fields.cc describes each field.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "operator/api/external_security.h"
#include "operator/api/observed.h"

namespace dohle::api {

struct Link {
  std::string bootstrap_servers;
  std::optional<TopicTls> tls;
  std::optional<TopicAuthentication> authentication;
  // These lists hold regular expressions for whole names.
  std::vector<std::string> topics = {".*"}, exclude_topics, groups = {".*"}, promote;
  std::string throttle;  // A Kubernetes quantity of bytes per second, or "" for no limit.
  bool operator==(const Link&) const = default;
};

struct LinkStatus {
  std::string source_cluster_id;
  int32_t mirrors = 0, promoting = 0, promoted = 0;  // These count topics. `mirrors` includes `promoting`.
  Observed<int64_t> lag_records, lag_seconds;
  std::vector<std::string> blockers, problems;  // Each has at most kMaxListedLinkMessages entries.
  bool operator==(const LinkStatus&) const = default;
};
inline constexpr size_t kMaxListedLinkMessages = 10;

}  // namespace dohle::api
