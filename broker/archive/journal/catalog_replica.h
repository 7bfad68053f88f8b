// Implements CatalogClient on a broker, and keeps the broker's copy of the catalog. At most one request to
// the active controller is in progress at a time, and the calls that arrive meanwhile are combined into the
// next request. When no call is waiting, the object polls the controller once a second. The methods that are
// not part of CatalogClient must run on the first executor.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "broker/archive/catalog/catalog_client.h"
#include "broker/archive/journal/catalog_messages.h"
#include "broker/metadata/metadata_log.h"
#include "lib/env/auto_reset_event.h"
#include "lib/env/running_tasks.h"

namespace dohle::archive {

class CatalogReplica : public CatalogClient, public metadata::QuorumListener {
 public:
  // Passes an encoded request to Journal::Serve() on the active controller.
  using Send = std::function<env::Task<StatusOr<std::string>>(std::string)>;

  // A hook that runs before changes are sent to the controller. If it returns an error, the changes are not
  // sent, and their calls fail with that error.
  using BeforeChanges = std::function<env::Task<Status>(const std::vector<LogChange>&)>;

  // `env` must outlive this object. `before_changes` may be null.
  CatalogReplica(NodeId broker, Send send, env::Env& env, BeforeChanges before_changes = nullptr);

  void Start();
  // Makes current and later calls fail at once with kCancelled.
  void Stop();
  // Waits for the request in progress. Call it after Stop().
  env::Task<void> Join() { return running_.WaitUntilIdle(); }
  env::Task<void> OnLeaderChange(metadata::QuorumLeader leader) override;

  std::shared_ptr<const Catalog> Current() const override { return catalog_.Current(); }
  env::Task<StatusOr<std::shared_ptr<const Catalog>>> Refresh() override;
  env::Task<Status> Commit(LogChange change) override;
  env::Task<Status> CheckUpload(PackId pack) override;
  void SetRecordsMissing(bool missing) override;
  void Suspect(PackId id) override;
  ArchiveHealth Health() const override { return *health_.Current(); }

 private:
  struct Call {
    // A refresh has neither of these.
    std::optional<LogChange> change;
    std::optional<PackId> probe;
    std::shared_ptr<env::OneShot<Status>> done;
  };

  env::Task<Status> Submit(std::optional<LogChange> change, std::optional<PackId> probe = std::nullopt);
  env::Task<void> Loop(env::RunningTasks::Hold);
  // Moves waiting calls to `sent_`, and returns their request.
  CatalogRequest TakeCalls();
  // Sends `request`, brings the catalog up to date, and returns the results of the changes.
  env::Task<StatusOr<std::vector<Status>>> Synchronize(CatalogRequest request);
  // Sends one request, and updates the health.
  env::Task<StatusOr<CatalogResponse>> Exchange(const CatalogRequest& request);

  const NodeId broker_;
  const Send send_;
  env::Env& env_;
  const BeforeChanges before_changes_;
  JournalState state_;
  metadata::Published<Catalog> catalog_;
  metadata::Published<ArchiveHealth> health_;
  env::MonotonicTime health_expiry_;
  std::atomic<bool> records_missing_{false};
  std::set<PackId> suspects_;
  std::deque<Call> waiting_;
  std::vector<Call> sent_;
  bool stopped_ = false;
  env::AutoResetEvent wake_;
  env::RunningTasks running_;
};

}  // namespace dohle::archive
