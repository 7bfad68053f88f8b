// Pure functions that decide how a request changes the state of one transactional id (KIP-98, KIP-360,
// KIP-890). They know nothing about writes or waiting, which TransactionShard adds.
//
// The decisions are those of Apache Kafka 4.4.0, with these exceptions:
// - A commit of a transaction that the coordinator has aborted gets PRODUCER_FENCED instead of
//   INVALID_TXN_STATE, as in later versions of Apache Kafka (KAFKA-20785).
// - InitProducerId with an old epoch gets PRODUCER_FENCED at once. Apache Kafka first aborts the open
//   transaction, which fences the producer's successor too.
// - At the end of the epochs, InitProducerId treats retries and old epochs as it does at any other epoch,
//   instead of returning UNKNOWN_SERVER_ERROR.
// - A producer can neither obtain nor use the epoch 32767, whatever state was loaded from the log.
// - A producer id is retired if a request shows that the log has lost some of its epochs. If the log only
//   may have lost some, a producer that starts afresh, asks for an epoch or aborts with version 5 gets a new id.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>

#include "broker/coordinator/transaction/transaction_state.h"
#include "lib/kafka/error_code.h"

namespace dohle::coordinator {

struct ProducerIdAndEpoch {
  ProducerId id = kNoProducerId;
  int16_t epoch = kUnsetEpoch;
};

// InitProducerId. The producer is not set unless it wants to continue with the next epoch (KIP-360).
struct InitOperation {
  int32_t timeout_ms = 0;
};
// AddPartitionsToTxn or AddOffsetsToTxn.
struct AddOperation {
  PartitionSet partitions;
  bool verify_only = false;
};
// EndTxn.
struct EndOperation {
  bool commit = false;
};

// A request for one transactional id, independent of its API version.
struct TransactionRequest {
  ProducerIdAndEpoch producer;
  // Whether the request belongs to the protocol in which every transaction has its own epoch (KIP-890). This
  // depends on the version of the request, and not on the level of the feature.
  bool epoch_per_transaction = false;
  std::variant<InitOperation, AddOperation, EndOperation> operation;
};

struct TransactionResult {
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  ProducerIdAndEpoch producer;  // The id and the epoch to use next, after InitProducerId and EndTxn.
  PartitionSet unverified;      // The partitions of a verification that are not in the transaction.
  // If true, nothing has happened, and the caller must repeat the request with an unused producer id.
  bool needs_producer_id = false;
};

struct Transition {
  TransactionResult result;
  std::optional<TransactionState> next;  // The state to write before the result may be sent, if any.
};

struct TransitionContext {
  int64_t now_ms = 0;               // The time on the wall clock.
  int16_t transaction_version = 0;  // The finalized level of the feature.
  ProducerId unused_producer_id = kNoProducerId;
  // The log may have lost epochs of the ids below this one. Only InitProducerId and aborts need it.
  ProducerId end_of_doubtful_producers{0};
};

// Decides `request`. `state` is null if the id is unknown. The error CONCURRENT_TRANSACTIONS without a next
// state means that the request can be decided once the transaction is complete.
Transition DecideRequest(const TransactionState* state, const TransactionRequest& request,
                         const TransitionContext& context);

// Aborts an ongoing transaction on the coordinator's own initiative, and fences its producer.
Transition AbortAndFence(const TransactionState& state, const TransitionContext& context);

// Returns the state that follows a prepared transaction once all of its markers are written.
TransactionState CompleteTransaction(const TransactionState& state, int64_t now_ms);

// Exhausts the epochs of a producer id that a partition no longer accepts. This fences the current producer, and
// the next InitProducerId request gets a new id. `state` must not have an open transaction.
void RetireProducerId(TransactionState& state);

}  // namespace dohle::coordinator
