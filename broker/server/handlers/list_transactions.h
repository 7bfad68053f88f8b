// Serves ListTransactions (key 66, KIP-664). The list is always empty, because Dohle coordinates no
// transactions. From that, `kafka-transactions.sh find-hanging` concludes that an open transaction is
// hanging.
#pragma once

#include "lib/env/task.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka {
struct ListTransactionsRequest;
struct ListTransactionsResponse;
}  // namespace dohle::kafka

namespace dohle::server {

class RequestContext;

struct ListTransactionsHandler {
  using Request = kafka::ListTransactionsRequest;
  using Response = kafka::ListTransactionsResponse;
  static constexpr kafka::VersionRange kVersions{0, 2};
  static env::Task<Response> Handle(RequestContext& context, const Request& request);
};

}  // namespace dohle::server
