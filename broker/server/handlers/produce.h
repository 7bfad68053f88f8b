// Serves Produce (key 0), which appends record batches to partitions that this broker leads. The first
// batch of a transaction is verified with the transaction's coordinator (KIP-890).
#pragma once

#include "broker/metadata/publisher.h"
#include "broker/server/adapters/topic_metrics.h"
#include "broker/server/api/api_table.h"
#include "broker/server/api/local_partitions.h"
#include "broker/server/api/record_workers.h"
#include "broker/server/participant/transaction_verifier.h"
#include "lib/env/clock.h"
#include "lib/kafka/messages/produce_request.h"
#include "lib/kafka/messages/produce_response.h"

namespace dohle::server {

// The components that the handler uses. They must outlive all requests.
struct ProduceComponents {
  LocalPartitions partitions;
  const metadata::MetadataCache& metadata;
  RecordWorkers& workers;
  const ServerMetrics& metrics;
  TopicMetricsTable& topic_metrics;
  WaitingRequests& waiting;
  const env::Clock& clock;
  TransactionVerifier& verifier;
};

// Appends the batches, and with acks=all waits until they are committed or the request times out. With
// acks=0, no response is sent and a failure closes the connection. Validation may modify the batches in the
// frame. The handler frees the frame before it waits, so the caller must not use the strings or the records
// of `request` afterwards.
env::Task<kafka::ProduceResponse> HandleProduce(RequestContext& context, const kafka::ProduceRequest& request,
                                                ProduceComponents components);

// Adds the API to `table`.
void AddProduceApi(ApiTable& table, ProduceComponents components);

}  // namespace dohle::server
