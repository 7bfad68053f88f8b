// Serves DescribeAcls (key 29), CreateAcls (key 30) and DeleteAcls (key 31) of KIP-140. Dohle has no
// authorizer, so it responds with SECURITY_DISABLED, as Apache Kafka does without one.
#pragma once

#include "lib/env/task.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka {
struct DescribeAclsRequest;
struct DescribeAclsResponse;
struct CreateAclsRequest;
struct CreateAclsResponse;
struct DeleteAclsRequest;
struct DeleteAclsResponse;
}  // namespace dohle::kafka

namespace dohle::server {

class RequestContext;

struct DescribeAclsHandler {
  using Request = kafka::DescribeAclsRequest;
  using Response = kafka::DescribeAclsResponse;
  static constexpr kafka::VersionRange kVersions{1, 3};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

struct CreateAclsHandler {
  using Request = kafka::CreateAclsRequest;
  using Response = kafka::CreateAclsResponse;
  static constexpr kafka::VersionRange kVersions{1, 3};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

struct DeleteAclsHandler {
  using Request = kafka::DeleteAclsRequest;
  using Response = kafka::DeleteAclsResponse;
  static constexpr kafka::VersionRange kVersions{1, 3};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

}  // namespace dohle::server
