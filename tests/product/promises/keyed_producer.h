// A producer that chooses the partition from the key, as the Java client does with its default settings. It hashes with
// murmur2, and keeps its metadata for five minutes, unless a connection closes or a request gets a retriable error. It
// believes the latest response, and never moves a record to another partition. All producers of a topic write the same
// keys. The class must be used on the first executor of its environment, and must outlive the coroutines there.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/xoshiro.h"
#include "tests/product/promises/writer.h"

namespace dohle::product::promises {

class KeyedProducer {
 public:
  // `context`, `history` and `journal` must outlive this object. It stops when `context.control.stopping` is set.
  // No send may fail, unless the topic refuses late records and the producer is frozen.
  KeyedProducer(const sim::ClientContext& context, History& history, Journal& journal, std::string topic,
                std::string name, ProducerKind kind, bool refuses_late_records);

  void Start();
  // Sets the number of records that a busy producer sends about once in a second.
  void set_burst(int records) { burst_ = records; }

 private:
  struct Queued {
    sim::WrittenRecord record;
    KeyedSend* send = nullptr;
  };
  // The state of one partition, which has at most one batch in flight.
  struct Lane {
    std::vector<Queued> queue;
    kafka::BatchOptions producer;
    bool draining = false;
  };

  env::Task<void> KeepMetadata();
  env::Task<void> Produce();
  env::Task<void> Drain(int32_t index);
  env::Task<void> Transact();
  // Draws keys, and appends each to the queue of the partition that the current metadata gives it.
  void Enqueue(int count);
  // Empties the queue, and returns its records, which must next be added to the transaction `number`.
  std::vector<sim::WrittenRecord> TakeBatch(Lane& lane, int number);

  const sim::ClientContext& context_;
  History& history_;
  Journal& journal_;
  const std::string topic_;
  const ProducerKind kind_;
  const bool refuses_late_records_;
  Xoshiro random_;
  sim::Client metadata_;
  sim::Client client_;
  IdempotentWriter writer_;
  std::optional<sim::TransactionalProducer> transactions_;  // Transact() creates it.
  std::vector<std::string> keys_;
  size_t next_key_ = 0;
  int burst_ = 1;
  int32_t partitions_ = 0;
  bool outdated_ = true;  // Whether the metadata must be refreshed.
  bool frozen_ = false;
  std::map<int32_t, Lane> lanes_;
};

}  // namespace dohle::product::promises
