#include "tests/sim/transactions/disruptor.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/kafka/group_partition.h"
#include "lib/kafka/messages/produce_response.h"
#include "lib/kafka/messages/transaction_log_key.h"
#include "lib/kafka/messages/transaction_log_value.h"
#include "lib/kafka/messages/update_features_request.h"
#include "lib/kafka/messages/update_features_response.h"
#include "tests/sim/admin.h"
#include "tests/sim/transactions/producer.h"

namespace dohle::sim {

env::Task<bool> SetTransactionVersion(Client* client, int16_t level) {
  constexpr int8_t kUpgrade = 1;
  constexpr int8_t kSafeDowngrade = 2;
  kafka::UpdateFeaturesRequest request;
  auto& update = request.feature_updates.emplace_back();
  update.feature = "transaction.version";
  update.max_version_level = level;
  update.upgrade_type = level == 2 ? kUpgrade : kSafeDowngrade;
  auto response =
      co_await client->Call<kafka::UpdateFeaturesResponse>(RequestTarget::Any(), std::move(request), 2);
  co_return response.ok() && response->message.error_code == 0;
}

env::Task<bool> StoreEpoch(Client* client, std::string transactional_id, int64_t producer_id, int16_t epoch) {
  kafka::TransactionLogKey key;
  key.transactional_id = kafka::Text::Copy(transactional_id);
  const StatusOr<std::string> key_bytes = kafka::TryEncodeCoordinatorKey(key);
  DOHLE_CHECK(key_bytes.ok());
  kafka::TransactionLogValue value;
  value.producer_id = producer_id;
  value.producer_epoch = epoch;
  value.transaction_timeout_ms = kTransactionTimeoutMs;
  value.transaction_partitions.reset();
  value.transaction_last_update_timestamp_ms = client->wall_ms();
  value.transaction_start_timestamp_ms = -1;
  kafka::RecordBatchBuilder builder{kafka::BatchOptions()};
  builder.Append(client->wall_ms(), *key_bytes, kafka::EncodeVersionPrefixed(value, 1));
  // Transactional ids are mapped to partitions in the same way as groups.
  const TopicPartition partition{kStateTopic,
                                 kafka::PartitionForGroup(transactional_id, kWorkloadPartitions)};
  const RequestTarget leader = RequestTarget::LeaderOf(partition);
  kafka::ProduceRequest request = ProduceRequestOf(partition, builder);
  auto response = co_await client->Call<kafka::ProduceResponse>(leader, std::move(request), 12);
  client->Forget(leader);
  co_return response.ok() && response->message.responses.at(0).partition_responses.at(0).error_code == 0;
}

env::Task<void> Disrupt(ClientContext context, bool change_feature) {
  ++context.control.running;
  Client client(context.env, context.brokers, "disruptor");
  NewTopic scratch;
  scratch.name = kScratchTopic;
  while (!context.control.stopping) {
    co_await Pause(context.control, context.Below(absl::Seconds(6)));
    if (change_feature)
      (void)co_await SetTransactionVersion(&client, static_cast<int16_t>(context.env.random.Below(3)));
    if (context.OneIn(3)) {
      (void)co_await DeleteTopic(&client, scratch.name);
      co_await env::Sleep(context.Below(absl::Seconds(1)));
    }
    (void)co_await CreateTopic(&client, scratch);
  }
  --context.control.running;
}

}  // namespace dohle::sim
