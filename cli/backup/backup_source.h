// A BackupSource gives `dohle backup` the same view of a backup through a cluster as in its bucket. All
// functions block, and only the main thread may call them. Their errors are fit for the user.
// A bucket source selects its point as a restore does, unless the request's operation is kList or kVerify.
#pragma once

#include <functional>
#include <memory>

#include "cli/core/command_spec.h"
#include "cli/core/session.h"
#include "lib/backup/messages.h"

namespace dohle::cli {

class BackupSource {
 public:
  using Progress = std::function<void(const backup::Verification&)>;

  virtual ~BackupSource() = default;

  // Returns the status, the periods and, if there is a point, the plan of the one that `request` selects.
  virtual StatusOr<backup::Response> List(backup::Request request) = 0;
  // Calls `progress` from time to time. Damage does not fail the call, but sets Verification::error.
  virtual StatusOr<backup::Verification> Verify(backup::Request request, const Progress& progress) = 0;
};

// Returns a source that asks the active controller. `session` must outlive it.
std::unique_ptr<BackupSource> NewClusterSource(Session& session);
// Returns a source that reads the store at --url, and never writes to it. `session` must outlive it.
StatusOr<std::unique_ptr<BackupSource>> OpenBucketSource(const Invocation& invocation, Session& session);

// Sends `request` to the active controller, and retries transient errors until the session's timeout.
StatusOr<backup::Response> CallBackup(Session& session, backup::Operation operation,
                                      backup::Request request = {});

}  // namespace dohle::cli
