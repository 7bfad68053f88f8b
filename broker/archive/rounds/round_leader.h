// RoundLeader runs the rounds of the backup while this node is the active controller. It serves the brokers'
// polls, uploads the metadata, and commits the restore points. The owner adds it to the listeners of the
// metadata log. All methods must run on the first executor.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>

#include "broker/archive/journal/backup_journal.h"
#include "broker/archive/rounds/round.h"
#include "broker/metadata/metadata_log.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"
#include "lib/object_store/object_store.h"

namespace dohle::archive {

struct RoundOptions {
  absl::Duration interval = absl::Seconds(5);
  bool with_secrets = false;  // It may be true only if the store encrypts its objects.
};

class RoundLeader : public metadata::QuorumListener {
 public:
  // The references must outlive this object.
  RoundLeader(RoundOptions options, BackupJournal& journal, object_store::ObjectStore& store,
              metadata::MetadataLog& log, env::Env& env)
      : options_(options), journal_(journal), store_(store), log_(log), env_(env) {}

  // Takes an encoded RoundReport, and returns the broker's next encoded RoundCommand within five seconds.
  env::Task<std::string> Serve(std::string request);

  env::Task<void> OnLeaderChange(metadata::QuorumLeader leader) override;
  // Answers the waiting polls, and begins no further round.
  void Stop();
  // Waits for all tasks. Call it after this object, the journal, the store and the log have been stopped.
  env::Task<void> Join() { return running_.WaitUntilIdle(); }

 private:
  struct StoredMetadata {
    metadata::ImagePtr image;
    std::optional<RetentionDefaults> retention;
    std::string bytes;
    PackRange range;
  };

  env::Task<void> Loop(env::RunningTasks::Hold);
  // Runs `round_`. Returns an empty string on success, and otherwise the reason why no restore point was
  // made.
  env::Task<std::string_view> RunRound(const Catalog& catalog);
  // Advances `round_` until it has no deadline, or this node is no longer active.
  env::Task<void> AwaitBrokers();
  // Makes `stored_` describe the metadata in `image`. It uploads the encoded metadata as a new pack, unless
  // the bytes equal those of the previous upload.
  env::Task<Status> StoreMetadata(metadata::ImagePtr image, int64_t sequence);
  // Commits the restore point. The commit is skipped if nothing has changed since the last restore point in
  // `catalog`, unless that one is almost a minute old or is affected by damage.
  env::Task<Status> Commit(RoundCommit commit, const Catalog& catalog);
  env::Task<void> WaitForChange(env::MonotonicTime deadline);
  void NotifyChange();

  const RoundOptions options_;
  BackupJournal& journal_;
  object_store::ObjectStore& store_;
  metadata::MetadataLog& log_;
  env::Env& env_;
  bool active_ = false;
  bool looping_ = false;
  bool stopped_ = false;
  RoundPacing pacing_;
  std::optional<Round> round_;
  RoundStatus status_;
  int64_t ended_rounds_ = 0;
  std::optional<StoredMetadata> stored_;
  // The default retention that each broker has last reported. An entry stays in effect while its broker is
  // down.
  std::map<NodeId, RetentionDefaults> retention_;
  env::MonotonicTime idle_point_due_;
  std::shared_ptr<env::StopSignal> changed_ = std::make_shared<env::StopSignal>();
  env::RunningTasks running_;
};

}  // namespace dohle::archive
