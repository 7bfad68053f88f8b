// Tests whether the controller accepts this broker's uploads, by uploading an object of a few bytes (a
// probe). If a broker has another encryption key or bucket than the controller, all its uploads are refused
// until an administrator corrects that. Retrying with real records would be wasteful, because each refused
// object stays in the bucket until the restore points of that time expire.
//
// All calls must be made on the first executor.
#pragma once

#include <optional>

#include "broker/archive/catalog/catalog_client.h"
#include "lib/env/env.h"
#include "lib/env/running_tasks.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

// Returns how long to wait before uploading the same records again, after the controller has refused them
// `refusals` times in a row. The first refusal causes no wait, because it is normal after a failover. A new
// controller refuses all uploads that began before its term.
absl::Duration DelayAfterRefusals(int refusals);

class UploadProbe {
 public:
  // The references must outlive this object, which must stay valid until `running` is idle.
  UploadProbe(env::Env& env, CatalogClient& catalog, object_store::ObjectStore& store,
              env::RunningTasks& running)
      : env_(env), catalog_(catalog), store_(store), running_(running) {}

  // Returns true if the controller has accepted a probe upload that began after `time`. Otherwise the method
  // returns false and starts a new probe, unless one is in progress or has just failed. The broker must
  // already have received the catalog.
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
