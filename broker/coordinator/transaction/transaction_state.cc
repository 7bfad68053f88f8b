#include "broker/coordinator/transaction/transaction_state.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <utility>

#include "broker/coordinator/state/group_records.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/transaction_log_key.h"
#include "lib/kafka/messages/transaction_log_value.h"

namespace dohle::coordinator {
namespace {

constexpr std::array<std::string_view, 8> kStatusNames = {"Empty",        "Ongoing",          "PrepareCommit",
                                                          "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                                          "Dead",         "PrepareEpochFence"};

StatusOr<std::string> EncodeTransactionValue(const TransactionState& state, int16_t transaction_version) {
  kafka::TransactionLogValue value;
  value.producer_id = state.producer_id.value();
  value.producer_epoch = state.epoch;
  value.transaction_timeout_ms = state.timeout_ms;
  value.transaction_status = static_cast<int8_t>(state.status);
  value.transaction_last_update_timestamp_ms = state.update_ms;
  value.transaction_start_timestamp_ms = state.start_ms;
  for (const auto& [topic, partitions] : state.partitions)
    value.transaction_partitions->push_back({topic, partitions});
  if (state.status == TransactionStatus::kEmpty) value.transaction_partitions.reset();
  if (transaction_version == 0) return kafka::TryEncodeVersionPrefixed(value, 0);
  value.previous_producer_id = state.previous_producer_id.value();
  value.next_producer_id = state.next_producer_id.value();
  value.client_transaction_version = state.client_transaction_version;
  return kafka::TryEncodeVersionPrefixed(value, 1);
}

}  // namespace

std::string_view TransactionStatusName(TransactionStatus status) {
  return kStatusNames[static_cast<size_t>(status)];
}

std::optional<TransactionStatus> TransactionStatusByName(std::string_view name) {
  const auto found = std::ranges::find(kStatusNames, name);
  if (found == kStatusNames.end()) return std::nullopt;
  return static_cast<TransactionStatus>(found - kStatusNames.begin());
}

void NormalizePartitions(PartitionSet* set) {
  std::erase_if(*set, [](const auto& topic) { return topic.second.empty(); });
  for (auto& [topic, partitions] : *set) {
    std::ranges::sort(partitions);
    partitions.erase(std::unique(partitions.begin(), partitions.end()), partitions.end());
  }
}

PartitionSet PartitionDifference(const PartitionSet& set, const PartitionSet& other) {
  PartitionSet difference;
  for (const auto& [topic, partitions] : set) {
    std::vector<int32_t> missing;
    for (const int32_t partition : partitions) {
      if (!ContainsPartition(other, topic, partition)) missing.push_back(partition);
    }
    if (!missing.empty()) difference.emplace(topic, std::move(missing));
  }
  return difference;
}

void MergePartitions(const PartitionSet& added, PartitionSet* set) {
  for (const auto& [topic, partitions] : added) {
    std::vector<int32_t>& existing = (*set)[topic];
    std::vector<int32_t> merged;
    merged.reserve(existing.size() + partitions.size());
    std::ranges::set_union(existing, partitions, std::back_inserter(merged));
    existing = std::move(merged);
  }
}

bool ContainsPartition(const PartitionSet& set, std::string_view topic, int32_t partition) {
  const auto found = set.find(topic);
  return found != set.end() && std::ranges::binary_search(found->second, partition);
}

size_t TransactionState::HeapBytes() const {
  // This covers the node of the map and the overhead of three allocations.
  constexpr size_t kBytesPerTopic = 144;
  size_t bytes = 0;
  for (const auto& [topic, indexes] : partitions)
    bytes += kBytesPerTopic + topic.size() + indexes.capacity() * sizeof(int32_t);
  return bytes;
}

Record TransactionRecord(std::string_view transactional_id, const TransactionState* state,
                         int16_t transaction_version) {
  kafka::TransactionLogKey key;
  key.transactional_id = transactional_id;
  StatusOr<std::string> key_bytes = kafka::TryEncodeCoordinatorKey(key);
  if (state == nullptr) return MakeTombstone(std::move(key_bytes));
  return MakeRecord(std::move(key_bytes), EncodeTransactionValue(*state, transaction_version));
}

StatusOr<std::string_view> DecodeTransactionKey(std::string_view key) {
  kafka::TransactionLogKey decoded;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeCoordinatorKey(key, &decoded));
  return decoded.transactional_id.view();
}

StatusOr<TransactionState> DecodeTransactionValue(std::string_view value) {
  kafka::TransactionLogValue decoded;
  DOHLE_RETURN_IF_ERROR(kafka::DecodeVersionPrefixed(value, &decoded));
  if (decoded.producer_id < 0 || decoded.producer_epoch < 0 || decoded.transaction_status < 0 ||
      decoded.transaction_status >= static_cast<int8_t>(TransactionStatus::kDead)) {
    return DataLossError("producer id {}, epoch {} and status {} are not a valid state", decoded.producer_id,
                         decoded.producer_epoch, int{decoded.transaction_status});
  }
  TransactionState state;
  state.producer_id = ProducerId(decoded.producer_id);
  state.previous_producer_id = ProducerId(decoded.previous_producer_id);
  state.epoch = decoded.producer_epoch;
  state.client_transaction_version = decoded.client_transaction_version;
  state.status = static_cast<TransactionStatus>(decoded.transaction_status);
  state.timeout_ms = decoded.transaction_timeout_ms;
  state.start_ms = decoded.transaction_start_timestamp_ms;
  state.update_ms = decoded.transaction_last_update_timestamp_ms;
  if (state.is_prepared() && decoded.next_producer_id >= 0)
    state.next_producer_id = ProducerId(decoded.next_producer_id);
  if (state.is_open() && decoded.transaction_partitions) {
    for (const auto& topic : *decoded.transaction_partitions) {
      std::vector<int32_t>& partitions = state.partitions[std::string(topic.topic.view())];
      partitions.insert(partitions.end(), topic.partition_ids.begin(), topic.partition_ids.end());
    }
    NormalizePartitions(&state.partitions);
  }
  return state;
}

}  // namespace dohle::coordinator
