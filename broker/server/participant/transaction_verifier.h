// TransactionVerifier makes sure that a partition belongs to a producer's transaction before the first batch of
// that transaction is appended (KIP-890). Produce and TxnOffsetCommit use it. For a current client it adds the
// partition to the transaction. An older client has done that itself, so the partition is only verified.
//
// A coordinator confirms a producer epoch only after the markers of all earlier epochs are replicated. If such an
// earlier transaction is still open, all replicas have lost its marker. The verifier aborts it, because its records
// would otherwise be committed together with the new transaction. It then reports a loss, because the marker may
// have been a commit.
//
// The class is thread-safe. Verify() must not be called from inside a lane.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "broker/replica/partition/partition.h"
#include "broker/server/participant/coordinator_client.h"
#include "lib/base/metrics.h"
#include "lib/kafka/loss.h"
#include "lib/kafka/transaction_marker.h"

namespace dohle::server {

// The transaction protocol of a client, which follows from the version of the request.
enum class TransactionProtocol : uint8_t {
  kOriginal,   // The client adds the partitions itself.
  kAbortable,  // It also understands TRANSACTION_ABORTABLE.
  kVersion2,   // The leader adds the partitions, and every transaction has a new epoch.
};

struct TransactionalProducer {
  std::string_view transactional_id;
  ProducerId id = kNoProducerId;
  ProducerEpoch epoch{-1};
  TransactionProtocol protocol = TransactionProtocol::kOriginal;
};

// A batch that a request wants to append, and the result of its verification.
struct PendingAppend {
  std::shared_ptr<replica::Partition> partition;  // It may be null only if `error` is set.
  bool transactional = false;
  int32_t base_sequence = -1;
  kafka::ErrorCode error = kafka::ErrorCode::kNone;
  kafka::AppendVerification verification;  // The evidence to pass to the append.
};

// Returns true if `error` from Verify() means that the coordinator could not decide yet, so that the client should
// retry.
bool IsCoordinatorUnavailable(kafka::ErrorCode error);

class TransactionVerifier {
 public:
  struct Options {
    // Returns the current value of transaction.partition.verification.enable. Any thread may call it.
    std::function<bool()> verifies_old_clients;
    // After CONCURRENT_TRANSACTIONS, an addition is retried at this interval until `max_retry_time` has passed.
    absl::Duration retry_backoff;
    absl::Duration max_retry_time;
    // Does the same as MarkerWriter::Write(). It must not be null.
    std::function<env::Task<kafka::ErrorCode>(std::string_view, PartitionIndex, kafka::TransactionMarker)>
        write_marker;
    kafka::LossSink report_loss;  // It must not be null.
  };

  // The references must outlive this object.
  TransactionVerifier(Options options, CoordinatorClient& coordinators, const env::Clock& clock,
                      metrics::Registry& registry);

  // Fills in `error` or `verification` for all of `appends` that are transactional and have no error yet. The
  // coordinator is asked about all of them together, except for those whose transaction is already open. The
  // arguments must outlive the task. The errors include:
  // - INVALID_PRODUCER_EPOCH or INVALID_PRODUCER_ID_MAPPING if the producer is fenced or unknown.
  // - TRANSACTION_ABORTABLE or INVALID_TXN_STATE if the partition is not in the transaction.
  // - NOT_LEADER_OR_FOLLOWER or KAFKA_STORAGE_ERROR if this broker cannot append to the partition.
  // - Those for which IsCoordinatorUnavailable() is true.
  env::Task<void> Verify(const TransactionalProducer& producer, std::span<PendingAppend> appends);

 private:
  struct Unverified {
    PendingAppend* append;
    // The coordinator epoch of the producer's last marker in the partition.
    int32_t marker_coordinator_epoch;
    // True if an earlier transaction was open when the guard was issued. Its marker may have arrived since then.
    bool follows_open_transaction;
  };

  // Obtains a guard for each append that needs one, and returns those whose guard is new.
  static env::Task<std::vector<Unverified>> TakeGuards(const TransactionalProducer& producer,
                                                       std::span<PendingAppend> appends);
  // Asks the coordinator, and stores the errors.
  env::Task<void> Confirm(const TransactionalProducer& producer, std::vector<Unverified> unverified);
  // Aborts the producer's open transaction if it has an earlier epoch than the confirmed one. Returns false if the
  // marker has failed.
  env::Task<bool> AbortEarlierTransaction(const TransactionalProducer& producer,
                                          replica::Partition& partition) const;

  const Options options_;
  CoordinatorClient& coordinators_;
  const env::Clock& clock_;
  const metrics::Counter failures_;
  const metrics::Histogram time_us_;
};

}  // namespace dohle::server
