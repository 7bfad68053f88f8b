// Serves DescribeClientQuotas (key 48) and AlterClientQuotas (key 49) of KIP-546.
//
// Quotas are validated, stored in the metadata and described as in Apache Kafka, but Dohle does not enforce
// them. StoredConfigMonitor logs a warning about that.
#pragma once

#include "lib/env/task.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka {
struct DescribeClientQuotasRequest;
struct DescribeClientQuotasResponse;
struct AlterClientQuotasRequest;
struct AlterClientQuotasResponse;
}  // namespace dohle::kafka

namespace dohle::server {

class RequestContext;

struct DescribeClientQuotasHandler {
  using Request = kafka::DescribeClientQuotasRequest;
  using Response = kafka::DescribeClientQuotasResponse;
  static constexpr kafka::VersionRange kVersions{0, 1};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

struct AlterClientQuotasHandler {
  using Request = kafka::AlterClientQuotasRequest;
  using Response = kafka::AlterClientQuotasResponse;
  static constexpr kafka::VersionRange kVersions{0, 1};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

}  // namespace dohle::server
