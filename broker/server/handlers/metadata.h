// Serves Metadata (key 3), which returns the brokers, topics and partition leaders. It creates missing topics
// if both the request and auto.create.topics.enable allow that.
#pragma once

#include "lib/env/task.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka {
struct MetadataRequest;
struct MetadataResponse;
}  // namespace dohle::kafka

namespace dohle::server {

class RequestContext;

struct MetadataHandler {
  using Request = kafka::MetadataRequest;
  using Response = kafka::MetadataResponse;
  static constexpr kafka::VersionRange kVersions{0, 13};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

}  // namespace dohle::server
