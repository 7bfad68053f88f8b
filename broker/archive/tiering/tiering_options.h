// The settings of Tiering.
#pragma once

#include <functional>
#include <string>

#include "absl/time/time.h"
#include "broker/archive/catalog/rules.h"
#include "lib/env/task.h"

namespace dohle::archive {

struct TieringOptions {
  // These values of dohle.object.storage.url and dohle.object.storage.credentials.dir appear in messages.
  std::string url;
  std::string credentials_dir;
  absl::Duration retention_interval = absl::Seconds(30);  // remote.log.manager.task.interval.ms
  // Returns remote.log.manager.copy.max.bytes.per.second (KIP-956). Null means no limit.
  std::function<double()> copy_rate;
  bool backup_enabled = false;  // If it is true, a chunk is trimmed only after the backup has released it.
  ArchiveRules rules;
  // Makes the log start offsets of all replicas durable, and returns whether it has succeeded. It may be null.
  std::function<env::Task<bool>()> write_checkpoints;
};

}  // namespace dohle::archive
