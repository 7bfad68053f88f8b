#include "broker/controller/producer_ids.h"

namespace dohle::controller {

Decision<kafka::AllocateProducerIdsResponse> AllocateProducerIds(
    const DecisionContext& context, const kafka::AllocateProducerIdsRequest& request) {
  constexpr int64_t kProducerIdBlock = 1000;
  ApiError error = CheckBrokerEpoch(context, NodeId(request.broker_id), BrokerEpoch(request.broker_epoch));
  const int64_t first = context.image.next_producer_id.value();
  // Apache Kafka returns the same code when the producer IDs are exhausted.
  if (error.ok() && first > INT64_MAX - kProducerIdBlock) error = ApiError(ErrorCode::kUnknownServerError);
  if (!error.ok()) return Reject<kafka::AllocateProducerIdsResponse>(error);
  Decision<kafka::AllocateProducerIdsResponse> decision;
  kafka::ProducerIdsRecord record;
  record.broker_id = request.broker_id;
  record.broker_epoch = request.broker_epoch;
  record.next_producer_id = first + kProducerIdBlock;
  decision.records.push_back({std::move(record), 0});
  decision.response.producer_id_start = first;
  decision.response.producer_id_len = kProducerIdBlock;
  return decision;
}

}  // namespace dohle::controller
