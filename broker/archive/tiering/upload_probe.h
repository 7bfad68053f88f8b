// Finds out whether the controller accepts this broker's uploads, with an object of a few bytes. A broker with another
// key or bucket is refused until an administrator corrects it. Each further upload of records would leave an orphan,
// which stays as long as the restore points of its time.
//
// All calls must be made on the first executor.
#pragma once

#include <optional>

#include "broker/archive/catalog/catalog_client.h"
#include "lib/env/env.h"
#include "lib/env/running_tasks.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

// Returns how long to wait before uploading the same records again, after the controller has refused them so many
// times in a row. A new controller refuses older uploads once, so the first refusal causes no wait.
absl::Duration DelayAfterRefusals(int refusals);

class UploadProbe {
 public:
  // The references must outlive this object, which must stay valid until `running` is idle.
  UploadProbe(env::Env& env, CatalogClient& catalog, object_store::ObjectStore& store,
              env::RunningTasks& running)
      : env_(env), catalog_(catalog), store_(store), running_(running) {}

  // Returns whether the controller has accepted a probe that began after `time`. Otherwise it starts one, unless one
  // is in progress or has just failed. The catalog must be known.
  bool AcceptedSince(env::MonotonicTime time);

 private:
  env::Task<void> Probe(env::RunningTasks::Hold);

  env::Env& env_;
  CatalogClient& catalog_;
  object_store::ObjectStore& store_;
  env::RunningTasks& running_;
  std::optional<env::MonotonicTime> accepted_;  // The start of the last accepted probe.
  env::MonotonicTime next_probe_;               // It is Max() during a probe.
  int failures_ = 0;
};

}  // namespace dohle::archive
