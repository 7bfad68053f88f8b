// Reads the start offsets and the counts of finished records of share groups (KIP-932) from the share coordinators,
// so that the lag of these groups can be computed.
//
// The reader must be used on one executor, and its calls must not overlap.
#pragma once

#include <map>
#include <vector>

#include "absl/time/time.h"
#include "broker/metadata/image.h"
#include "broker/share/persister/share_persister.h"
#include "lib/env/task.h"
#include "lib/kafka/lag/lag_tracker.h"

namespace dohle::server {

class ShareProgressReader {
 public:
  // A read can continue after Fill() has returned, so both objects must remain valid until the executor has stopped.
  explicit ShareProgressReader(share::SharePersister& persister) : persister_(persister) {}

  // Completes each entry of ConsumerGroup::share_progress, and adds the start offset to ConsumerGroup::topics. An
  // entry becomes unknown if its state cannot be read, or if it exceeds the limits on the series of lag.
  //
  // After `timeout`, it uses the results of the previous read and marks the groups as stale. No further read starts
  // until the slow one has finished.
  env::Task<void> Fill(metadata::ImagePtr image, std::vector<kafka::lag::ConsumerGroup>* groups,
                       absl::Duration timeout);

 private:
  env::Task<StatusOr<bool>> Read(std::vector<share::SharePartitionKey> keys);

  share::SharePersister& persister_;
  bool reading_ = false;
  // The successful results of the latest read.
  std::map<share::SharePartitionKey, share::ShareState> states_;
};

}  // namespace dohle::server
