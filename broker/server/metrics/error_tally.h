// Counts the error codes in a response, including those in nested structures.
#pragma once

#include "broker/server/metrics/request_metrics_table.h"

namespace dohle::server {

// Adds all error codes in `message` to `errors`, like errorCounts() in Apache Kafka's response classes. Only
// the nested arrays that are listed below are visited.
template <typename Message>
void TallyErrors(const Message& message, ErrorTally& errors) {
  const auto each = [&errors](const auto& parts) {
    for (const auto& part : parts) TallyErrors(part, errors);
  };
  if constexpr (requires { message.error_code; }) errors.Add(message.error_code);
  if constexpr (requires { message.acknowledge_error_code; }) {
    if (message.acknowledge_error_code != 0) errors.Add(message.acknowledge_error_code);
  }
  if constexpr (requires { message.topics.begin(); }) each(message.topics);
  if constexpr (requires { message.markers.begin(); }) each(message.markers);
  if constexpr (requires { message.responses.begin(); }) each(message.responses);
  if constexpr (requires { message.partitions.begin(); }) each(message.partitions);
  if constexpr (requires { message.partition_responses.begin(); }) each(message.partition_responses);
  if constexpr (requires { message.partition_results.begin(); }) each(message.partition_results);
  if constexpr (requires { message.results.begin(); }) each(message.results);
  if constexpr (requires { message.filter_results.begin(); }) each(message.filter_results);
  if constexpr (requires { message.groups.begin(); }) each(message.groups);
  if constexpr (requires { message.coordinators.begin(); }) each(message.coordinators);
  if constexpr (requires { message.transaction_states.begin(); }) each(message.transaction_states);
  // The following fields belong to AddPartitionsToTxn.
  if constexpr (requires { message.results_by_transaction; }) {
    each(message.results_by_transaction);
    each(message.results_by_topic_v3_and_below);
  }
  if constexpr (requires { message.topic_results.begin(); }) each(message.topic_results);
  if constexpr (requires { message.results_by_partition[0].partition_error_code; }) {
    for (const auto& result : message.results_by_partition) errors.Add(result.partition_error_code);
  }
}

}  // namespace dohle::server
