// The settings of Tiering.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "lib/base/ids.h"
#include "lib/env/task.h"
#include "lib/kafka/loss.h"

namespace dohle::archive {

struct TieringOptions {
  // These values of dohle.object.storage.url and dohle.object.storage.credentials.dir appear in messages.
  std::string url;
  std::string credentials_dir;
  absl::Duration retention_interval = absl::Seconds(30);  // remote.log.manager.task.interval.ms
  // Returns remote.log.manager.copy.max.bytes.per.second (KIP-956). Null means no limit.
  std::function<double()> copy_rate;
  // If true, retention removes a chunk only after the partition's backup has stopped relying on it.
  bool backup_enabled = false;
  // Makes the log start offsets of all replicas durable, and returns whether it has succeeded. It may be null.
  std::function<env::Task<bool>()> write_checkpoints;
  // When a truncation removes chunks from the archive, the leader reports their records with `report_loss`.
  // The objects are kept until that loss is acknowledged. `stored_losses` returns the losses that the
  // metadata has for a partition. Either both functions are null or neither is.
  std::function<std::vector<kafka::Loss>(const TopicId&, PartitionIndex)> stored_losses;
  kafka::LossSink report_loss;
};

}  // namespace dohle::archive
