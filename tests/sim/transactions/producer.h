// A simulated transactional producer, which speaks either version of the protocol (KIP-98 and KIP-890). It
// retries requests like Apache Kafka's producer, sometimes sends delayed duplicates on other connections, and
// records its transactions in the history.
//
// The first protocol version cannot distinguish two transactions of one epoch, so a delayed request can
// change the next transaction on any broker (KAFKA-17754). A producer of that version therefore requests a
// new epoch after each transaction that may have left a request in the network.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "lib/kafka/messages/produce_request.h"
#include "lib/kafka/record_batch_builder.h"
#include "tests/sim/client.h"
#include "tests/sim/transactions/workload.h"

namespace dohle::sim {

struct TransactionalOptions {
  std::string transactional_id;
  bool version2 = true;
  // Whether a producer of the first version keeps its epoch after a transaction without delayed requests.
  bool reuse_epoch = false;
  bool duplicates = true;          // Whether the producer sends delayed duplicates.
  std::string software_name = {};  // See Client::set_software_name().
};

// The transaction timeout of the impatient producers.
inline constexpr int32_t kTransactionTimeoutMs = 6000;

// Adds `records`, which belong to one partition, to the transaction `number` of the history, and returns a
// request with their batch.
kafka::ProduceRequest RecordBatch(const ClientContext& context, int number,
                                  const kafka::BatchOptions& options, std::vector<WrittenRecord> records);
// Records that the batch with the last `count` records of `transaction` has been acknowledged.
void RecordAcknowledgement(Transaction& transaction, size_t count, int64_t base_offset, int64_t now_ms);

// Only one of the coroutines may run at a time. All but Begin() require that Begin() has returned true, and
// that the transaction has not been ended or abandoned since.
class TransactionalProducer {
 public:
  TransactionalProducer(ClientContext context, TransactionalOptions options);

  // Starts a transaction, after InitProducerId if that is needed. Returns false if that request fails.
  env::Task<bool> Begin();
  // Writes one batch with a record for each of `source_offsets` (see WrittenRecord). If it returns false, the
  // transaction must not be committed.
  env::Task<bool> Send(TopicPartition partition, std::vector<int64_t> source_offsets);
  // Works like Send() for records of one partition, which may have keys or be tombstones.
  env::Task<bool> SendRecords(std::vector<WrittenRecord> records);
  // Sends a batch that races with the end of the transaction, which must not be committed.
  env::Task<void> SendLate(TopicPartition partition);
  // Adds the offset of a group's member, with the transaction's number as its metadata. If it returns false, the
  // transaction must not be committed.
  env::Task<bool> SendOffset(std::string member_id, GroupPosition position);
  // These two functions end the transaction, and return whether the coordinator has confirmed that.
  env::Task<bool> Commit();
  env::Task<bool> Abort();
  // Forgets the transaction and the producer id, as a restarted process does.
  void Abandon();

  // See Client::DropClosedConnections(). It may be called while another coroutine runs.
  bool DropClosedConnections() { return client_.DropClosedConnections(); }

  bool version2() const { return options_.version2; }
  // Returns the index of the latest transaction in the history.
  int transaction_number() const { return number_; }
  // Returns the error of the latest request.
  kafka::ErrorCode last_error() const { return last_error_; }

 private:
  struct Reply;

  env::Task<bool> InitProducerId();
  env::Task<bool> AddPartition(TopicPartition partition);
  env::Task<Reply> End(bool commit);
  kafka::ProduceRequest NextBatch(std::vector<WrittenRecord> records);
  void AdoptEpoch(const Reply& reply);
  // Sends `request` until it succeeds, gets a fatal error, or has been tried too often.
  template <typename Response, typename Request>
  env::Task<Reply> Exchange(RequestTarget target, Request request, int16_t version);
  // Sends `request` once after a random delay, and ignores the response.
  template <typename Response, typename Request>
  env::Task<void> SendDelayed(RequestTarget target, Request request, int16_t version);
  Transaction& transaction() { return context_.history.transactions[static_cast<size_t>(number_)]; }

  const ClientContext context_;
  const TransactionalOptions options_;
  const RequestTarget coordinator_;
  Client client_;
  Client delayed_client_;
  int64_t producer_id_ = -1;
  int16_t epoch_ = -1;
  bool needs_epoch_ = true;
  bool has_delayed_request_ = false;  // Whether a request of this epoch may still be in the network.
  int number_ = -1;
  kafka::ErrorCode last_error_ = kafka::ErrorCode::kNone;
  std::map<TopicPartition, int32_t> sequences_;
};

}  // namespace dohle::sim
