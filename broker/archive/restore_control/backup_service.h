// Serves the messages of lib/backup on the active controller, and completes the restores of topics.
//
// Brokers forward the clients' requests over the connection that also carries their heartbeats, so a request
// must not wait for the store. Work that needs the store runs as a background job, and the client repeats its
// request until the response has the result. All methods run on the first executor.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "broker/archive/restore_control/restore_context.h"
#include "broker/archive/restore_control/topic_decisions.h"
#include "lib/env/running_tasks.h"
#include "lib/env/stop_signal.h"

namespace dohle::archive {

class BackupService {
 public:
  explicit BackupService(RestoreContext context) : context_(std::move(context)) {}

  // Returns the encoded response to a backup::Request of a client that may describe the cluster.
  env::Task<std::string> Serve(std::string text, bool may_alter);
  // Accepts a backup::BrokerReport about the progress of restores. Returns the last offset of the metadata as
  // a decimal number, or kUnavailable if this node is not the active controller. The response does not
  // confirm that the report has taken effect, because brokers repeat their reports anyway.
  env::Task<StatusOr<std::string>> ServeReport(std::string text);
  // Waits for all tasks. Call it after the store, the metadata log and the listeners have been stopped.
  env::Task<void> Join() { return running_.WaitUntilIdle(); }

 private:
  struct Job {
    backup::Request request;
    backup::Response response;
    env::StopSignal done;
    env::MonotonicTime expiry;  // It is set when the job is done.
  };

  env::Task<StatusOr<backup::Response>> Answer(backup::Request request);
  backup::BackupStatus CurrentStatus() const;
  std::optional<backup::RestoreProgress> Progress(const metadata::MetadataImage& image,
                                                  std::string_view topic) const;
  // Starts the job of `request` unless it exists, and waits briefly for its result.
  env::Task<backup::Response> Poll(backup::Request request);
  env::Task<void> RunJob(env::RunningTasks::Hold, std::shared_ptr<Job> job);
  env::Task<Status> Perform(Job& job);
  // Verifies the objects of the restore point in `catalog`. `loaded` is an error if the metadata of that
  // restore point is unreadable. In that case the method checks all topics, and always reports the restore
  // point as damaged.
  env::Task<Status> Verify(const History& history, const Catalog& catalog,
                           const StatusOr<LoadedPoint>& loaded, Job& job);
  env::Task<Status> RestoreTopic(const History& history, const LoadedPoint& loaded, Job& job);
  env::Task<void> CompleteRestores(env::RunningTasks::Hold);

  const RestoreContext context_;
  std::map<std::string, std::shared_ptr<Job>> jobs_;  // The keys are the encoded requests.
  std::map<TopicId, TopicReports> reports_;
  // The default retention that each broker has last reported, with the time of that report. Only recent
  // reports are used, because a broker may have restarted with other defaults since.
  std::map<NodeId, std::pair<env::MonotonicTime, backup::TextMap>> retention_;
  bool completing_ = false;
  env::RunningTasks running_;
};

}  // namespace dohle::archive
