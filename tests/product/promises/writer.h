// The parts that the clients of an Application share: their reports to the history, and the requests of an idempotent
// producer. They must be used on the first executor of the clients' environment.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "lib/base/backoff.h"
#include "tests/product/promises/history.h"
#include "tests/sim/transactions/producer.h"

namespace dohle::product::promises {

// Makes one attempt to write a record that no history tracks. `turn` selects the partition. The value has the size
// `bytes`, unless that is 0. An empty `key` stands for a unique one.
env::Task<Status> WriteOne(sim::Client* client, std::string topic, int32_t turn, size_t bytes,
                           std::string key);

// Adds the waits and the failures of an application to the history, until the application is killed.
class Journal {
 public:
  // `clock` and `history` must outlive this object.
  Journal(env::Clock& clock, History& history) : clock_(clock), history_(history) {}

  // Returns null after Kill(). EndWait() accepts that.
  Wait* BeginWait(std::string what);
  void EndWait(Wait* wait);
  void Fail(std::string what, kafka::ErrorCode error = kafka::ErrorCode::kNone);
  // Ends all waits.
  void Kill();

  bool killed() const { return killed_; }
  // Returns whether a wait that began before `ms` is still in progress.
  bool WaitsSince(int64_t ms) const;

 private:
  env::Clock& clock_;
  History& history_;
  std::set<Wait*> open_waits_;
  bool killed_ = false;
};

// The objects must outlive the requests that use them.
struct IdempotentWriter {
  const sim::ClientContext& context;
  sim::Client& client;
  const Journal& journal;
  Backoff backoff;
  std::function<void()> on_retry = {};  // It may be empty.

  // Gives `producer` an id, unless it has one. It retries until it succeeds or the application is killed.
  env::Task<void> AwaitProducerId(kafka::BatchOptions* producer);
  // Adds one batch to the history before it suspends, and sends it with retries for the default delivery timeout.
  // Returns the error that the application gets, or kNone if there is none or the application was killed.
  env::Task<kafka::ErrorCode> Write(kafka::BatchOptions* producer, std::vector<sim::WrittenRecord> records);
};

}  // namespace dohle::product::promises
