// Serves WriteTxnMarkers (key 27), which commits or aborts a producer's transaction in partitions that this
// broker leads (KIP-98).
//
// Dohle has no transaction coordinator. The request therefore comes from an Apache Kafka coordinator in the
// same cluster, or from `kafka-transactions.sh abort` for a transaction that such a coordinator left open
// (KIP-664).
#pragma once

#include "lib/env/task.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka {
struct WriteTxnMarkersRequest;
struct WriteTxnMarkersResponse;
}  // namespace dohle::kafka

namespace dohle::server {

class RequestContext;

struct WriteTxnMarkersHandler {
  using Request = kafka::WriteTxnMarkersRequest;
  using Response = kafka::WriteTxnMarkersResponse;
  static constexpr kafka::VersionRange kVersions{1, 2};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

}  // namespace dohle::server
