// Runs an ActiveJournal whenever this node is the active controller. The owner registers the object with the
// metadata log, as a publisher and as a listener after the controller's own. All methods must run on the
// first executor.
#pragma once

#include <memory>
#include <string>

#include "broker/archive/journal/journal_rules.h"
#include "broker/metadata/metadata_log.h"
#include "lib/env/running_tasks.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

class ActiveJournal;

class Journal : public BackupJournal, public metadata::QuorumListener, public metadata::MetadataPublisher {
 public:
  // The references must outlive this object.
  Journal(JournalOptions options, object_store::ObjectStore& store, metadata::MetadataLog& log, env::Env& env)
      : options_(std::move(options)), store_(store), log_(log), env_(env) {}

  // Returns the encoded response to an encoded request (catalog_messages.h). Errors are a part of the
  // response.
  env::Task<std::string> Serve(std::string request);

  StatusOr<Catalog> SettledCatalog() const override;
  env::Task<StatusOr<RestorePoint>> CommitRound(RoundCommit round) override;
  StatusOr<RestorablePeriod> Restorable() const override;
  std::string BackupProblem() const override;
  void SetRoundProblem(std::string problem) override;
  std::shared_ptr<const RestorePoint> LastPoint() const override;
  StatusOr<PointHold> Hold(int64_t point) override;
  void Suspect(UnusableObject entry) override;
  void OnDamage(const Status& damage) override;
  void SuspectPoint(int64_t point) override;
  void CheckWindow(bool full) override;

  env::Task<void> OnLeaderChange(metadata::QuorumLeader leader) override;
  std::string_view name() const override { return "journal"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;

  // Ends the current term, and begins no other.
  void Stop();
  // Waits for all tasks. Call it after this object, the store and the metadata log have been stopped.
  env::Task<void> Join() { return running_.WaitUntilIdle(); }

 private:
  void EndTerm();

  const JournalOptions options_;
  object_store::ObjectStore& store_;
  metadata::MetadataLog& log_;
  env::Env& env_;
  std::shared_ptr<ActiveJournal> active_;  // The tasks of a term share it, because they can outlast the term.
  LeaderEpoch active_epoch_{-1};
  bool stopped_ = false;
  env::RunningTasks running_;
};

}  // namespace dohle::archive
