// Serves the four delegation token APIs of KIP-48 (keys 38 to 41). Tokens require an authenticated
// connection, and Dohle has only PLAINTEXT listeners. It therefore responds with
// DELEGATION_TOKEN_REQUEST_NOT_ALLOWED, as Apache Kafka does on such a listener.
#pragma once

#include "lib/env/task.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka {
struct CreateDelegationTokenRequest;
struct CreateDelegationTokenResponse;
struct RenewDelegationTokenRequest;
struct RenewDelegationTokenResponse;
struct ExpireDelegationTokenRequest;
struct ExpireDelegationTokenResponse;
struct DescribeDelegationTokenRequest;
struct DescribeDelegationTokenResponse;
}  // namespace dohle::kafka

namespace dohle::server {

class RequestContext;

struct CreateDelegationTokenHandler {
  using Request = kafka::CreateDelegationTokenRequest;
  using Response = kafka::CreateDelegationTokenResponse;
  static constexpr kafka::VersionRange kVersions{1, 3};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

struct RenewDelegationTokenHandler {
  using Request = kafka::RenewDelegationTokenRequest;
  using Response = kafka::RenewDelegationTokenResponse;
  static constexpr kafka::VersionRange kVersions{1, 2};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

struct ExpireDelegationTokenHandler {
  using Request = kafka::ExpireDelegationTokenRequest;
  using Response = kafka::ExpireDelegationTokenResponse;
  static constexpr kafka::VersionRange kVersions{1, 2};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

struct DescribeDelegationTokenHandler {
  using Request = kafka::DescribeDelegationTokenRequest;
  using Response = kafka::DescribeDelegationTokenResponse;
  static constexpr kafka::VersionRange kVersions{1, 3};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

}  // namespace dohle::server
