// Sends admin requests that are safe to repeat. The functions block, and retry temporary errors, such as a
// change of the controller, until the session's timeout. Each `action` completes the phrase "Cannot ...".
#pragma once

#include <functional>
#include <string_view>
#include <utility>

#include "cli/core/session.h"
#include "lib/kafka/client/kafka_status.h"

namespace dohle::cli {

// Prefixes an error with the action that has failed, and adds advice for well-known Kafka errors. An error
// with ErrorCause::kNamesAction stays unchanged, and the result has that cause.
Status WithAction(std::string_view action, const Status& status);

// Connects, and calls `attempt` until it succeeds or fails permanently.
Status RetryAction(Session& session, std::string_view action,
                   const std::function<Status(kafka::client::ClusterClient&)>& attempt);

// Returns the status of a response, or of one of its entries.
template <typename Entry>
Status StatusIn(const Entry& entry) {
  std::string_view message;
  if constexpr (requires { entry.error_message; })
    message = entry.error_message ? entry.error_message->view() : "";
  return kafka::client::StatusFromKafka(entry.error_code, message);
}

// Sends `request`, and checks the top-level error code of the response.
template <typename Response, typename Request>
StatusOr<kafka::client::DecodedResponse<Response>> CallChecked(Session& session, std::string_view action,
                                                               const kafka::client::Route& route,
                                                               const Request& request) {
  StatusOr<kafka::client::DecodedResponse<Response>> response;
  DOHLE_RETURN_IF_ERROR(RetryAction(session, action, [&](kafka::client::ClusterClient&) {
    response = session.Call<Response>(route, request);
    return response.ok() ? StatusIn(response->message) : response.status();
  }));
  return response;
}

// Calls a method of an admin class once, and lets `broker` serve it.
template <typename Admin, typename Result>
StatusOr<Result> QueryBroker(Session& session, NodeId broker,
                             env::Task<StatusOr<Result>> (Admin::*method)()) {
  DOHLE_ASSIGN_OR_RETURN(kafka::client::ClusterClient * client, session.Connect());
  return session.Wait((Admin(*client, kafka::client::Route::Broker(broker)).*method)());
}

// Calls a method of an admin class, such as &ClusterAdmin::DescribeQuorum.
template <typename Admin, typename Result>
StatusOr<Result> QueryAdmin(Session& session, std::string_view action,
                            env::Task<StatusOr<Result>> (Admin::*method)()) {
  StatusOr<Result> result;
  DOHLE_RETURN_IF_ERROR(RetryAction(session, action, [&](kafka::client::ClusterClient& client) {
    result = session.Wait((Admin(client).*method)());
    return result.status();
  }));
  return result;
}

}  // namespace dohle::cli
