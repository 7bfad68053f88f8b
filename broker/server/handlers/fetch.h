// Serves Fetch (key 1) on broker listeners. It returns stored record batches to consumers and followers, and
// supports long polling and incremental fetch sessions (KIP-227).
#pragma once

#include "lib/env/task.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka {
struct FetchRequest;
struct FetchResponse;
}  // namespace dohle::kafka

namespace dohle::server {

class RequestContext;

// Returns the replica id of a Fetch request, whose location depends on `version`. It is the broker id of a
// follower, -1 for a consumer, or kafka::kDebuggingReplicaId.
int32_t ReplicaIdOf(const kafka::FetchRequest& request, int16_t version);

struct FetchHandler {
  using Request = kafka::FetchRequest;
  using Response = kafka::FetchResponse;
  static constexpr kafka::VersionRange kVersions{4, 18};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

}  // namespace dohle::server
