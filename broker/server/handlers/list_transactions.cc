#include "broker/server/handlers/list_transactions.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "broker/server/api/request_entries.h"
#include "lib/kafka/messages/list_transactions_request.h"
#include "lib/kafka/messages/list_transactions_response.h"

namespace dohle::server {
namespace {

// The state names of Apache Kafka's TransactionState.
constexpr std::array<std::string_view, 8> kStates = {"Ongoing",        "PrepareCommit",    "PrepareAbort",
                                                     "CompleteCommit", "CompleteAbort",    "Empty",
                                                     "Dead",           "PrepareEpochFence"};

}  // namespace

env::Task<kafka::ListTransactionsResponse> ListTransactionsHandler::Handle(
    RequestContext& context, const kafka::ListTransactionsRequest& request) {
  kafka::ListTransactionsResponse response;
  if (!AdmitEntries(context, request.state_filters.size())) co_return response;
  for (const kafka::Text& state : request.state_filters) {
    const bool known = std::find(kStates.begin(), kStates.end(), state.view()) != kStates.end();
    if (!known) response.unknown_state_filters.push_back(state);
  }
  co_return response;
}

}  // namespace dohle::server
