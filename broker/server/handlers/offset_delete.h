// Serves OffsetDelete (key 47), which deletes a group's committed offsets for topics to which the group is
// not subscribed (KIP-496).
#pragma once

#include "lib/env/task.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka {
struct OffsetDeleteRequest;
struct OffsetDeleteResponse;
}  // namespace dohle::kafka

namespace dohle::server {

class RequestContext;

struct OffsetDeleteHandler {
  using Request = kafka::OffsetDeleteRequest;
  using Response = kafka::OffsetDeleteResponse;
  static constexpr kafka::VersionRange kVersions{0, 0};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

}  // namespace dohle::server
