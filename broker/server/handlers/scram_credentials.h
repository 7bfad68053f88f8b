// Serves DescribeUserScramCredentials (key 50) and AlterUserScramCredentials (key 51) of KIP-554.
//
// Credentials are validated, stored in the metadata and described as in Apache Kafka, but Dohle does not
// authenticate clients. StoredConfigMonitor logs a warning about that.
#pragma once

#include "lib/env/task.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka {
struct DescribeUserScramCredentialsRequest;
struct DescribeUserScramCredentialsResponse;
struct AlterUserScramCredentialsRequest;
struct AlterUserScramCredentialsResponse;
}  // namespace dohle::kafka

namespace dohle::server {

class RequestContext;

struct DescribeUserScramCredentialsHandler {
  using Request = kafka::DescribeUserScramCredentialsRequest;
  using Response = kafka::DescribeUserScramCredentialsResponse;
  static constexpr kafka::VersionRange kVersions{0, 0};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

struct AlterUserScramCredentialsHandler {
  using Request = kafka::AlterUserScramCredentialsRequest;
  using Response = kafka::AlterUserScramCredentialsResponse;
  static constexpr kafka::VersionRange kVersions{0, 0};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

}  // namespace dohle::server
