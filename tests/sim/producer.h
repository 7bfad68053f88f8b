// A simulated producer that writes small batches to one partition. An idempotent producer has up to three
// batches in flight and resends them until they are acknowledged, like Apache Kafka's producer. A
// non-idempotent producer sends each batch once and never retries.
#pragma once

#include <deque>
#include <memory>

#include "lib/env/one_shot.h"
#include "lib/kafka/messages/produce_request.h"
#include "lib/kafka/record_batch_builder.h"
#include "tests/sim/client.h"
#include "tests/sim/control.h"
#include "tests/sim/history.h"

namespace dohle::sim {

struct ProducerOptions {
  int number = 0;
  TopicPartition partition;
  bool idempotent = true;
};

// Builds a version 12 Produce request with acks=all for `batch`. A `producer_id` of -1 disables idempotence.
kafka::ProduceRequest ProduceRequestOf(const SentBatch& batch, int64_t producer_id, int16_t producer_epoch,
                                       int32_t base_sequence, int64_t now_ms);

// Returns a request with acks=all for the batch in `builder`, which cannot be used afterwards.
kafka::ProduceRequest ProduceRequestOf(const TopicPartition& where, kafka::RecordBatchBuilder& builder);

class Producer {
 public:
  // `env`, `history` and `control` must outlive this object.
  Producer(env::Env& env, std::vector<env::Endpoint> brokers, History& history, Control& control,
           ProducerOptions options);
  // Produces until `control.stopping` is set. The producer is counted in `control.running` until it returns.
  env::Task<void> Run();

 private:
  struct Pending {
    size_t batch;  // The index of the batch in the history.
    int32_t sequence;
  };
  struct Outcome {
    StatusOr<int16_t> error = absl::UnknownError("not sent");
    int64_t base_offset = -1;
  };
  struct Window {
    std::vector<Outcome> outcomes;
    size_t left = 0;
    MonotonicTime sent_at;
    std::shared_ptr<env::OneShot<bool>> done;
  };
  env::Task<void> Round();
  env::Task<bool> HaveId();
  void FillWindow();
  void NewBatch();
  static env::Task<void> Send(Client::ConnectionPtr connection, kafka::ProduceRequest request,
                              std::shared_ptr<Window> window, size_t index);
  // Records the acknowledgements of `window`. Returns false if any batch failed.
  bool Settle(const Window& window);
  void OnRejected(int16_t error);
  env::Task<void> SendPlain();

  env::Env& env_;
  Client client_;
  History& history_;
  Control& control_;
  const ProducerOptions options_;
  int64_t next_number_ = 0;
  int incarnation_ = 0;
  MonotonicTime incarnation_began_;
  int64_t producer_id_ = -1;
  int16_t producer_epoch_ = -1;
  int32_t next_sequence_ = 0;
  std::deque<Pending> pending_;
};

}  // namespace dohle::sim
