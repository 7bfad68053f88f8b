// A client that reads tiered topics at random offsets and times. It records its reads in the history, and reports gaps,
// damaged batches, errors that are not retriable, and log start offsets that nothing justifies.
#pragma once

#include <map>
#include <string>

#include "tests/sim/consumer.h"
#include "tests/sim/tiering/workload.h"

namespace dohle::sim::tiering {

class Reader {
 public:
  explicit Reader(Workload& workload);

  // Reads until `control.stopping` is set.
  env::Task<void> Run();
  // Reads the whole topic, compares its replicas, and stores its final log in the history. The records that were rightly
  // deleted are taken from the batches that were sent, so that the checkers can compare earlier reads with them.
  env::Task<Status> RecordFinalLog(std::string topic);

 private:
  env::Task<StatusOr<Fetched>> Read(TopicPartition partition, int64_t offset);
  env::Task<void> SearchByTime(SentBatch batch);
  // Reports a violation unless all records below `start` may have been deleted.
  void CheckStart(const std::string& topic, int64_t start, std::string_view evidence);
  void Report(const std::string& topic, std::string_view what);

  Workload& workload_;
  Client client_;
  std::map<std::string, int64_t> starts_;  // The highest offset of each topic that CheckStart() has examined.
};

}  // namespace dohle::sim::tiering
