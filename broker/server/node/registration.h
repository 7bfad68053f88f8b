// Registers this broker with the active controller and keeps the registration alive with heartbeats
// (KIP-631). Both continue across changes of the active controller.
//
// This class is not thread-safe. The heartbeats run on the environment's first executor, and they must be
// stopped before the object is destroyed.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "broker/metadata/image.h"
#include "lib/base/ids.h"
#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/env/one_shot.h"
#include "lib/env/task.h"
#include "lib/kafka/format_feature.h"

namespace dohle::metadata {
class MetadataLog;
}
namespace dohle::replica {
class LossWatcher;
class ReplicaSet;
}  // namespace dohle::replica

namespace dohle::server {

class ControllerChannel;
class OwnBrokerEpoch;
class ProgressMonitor;

struct RegistrationOptions {
  NodeId node_id = kNoNode;
  std::string cluster_id;
  std::optional<std::string> rack;
  std::vector<metadata::ListenerEndpoint> endpoints;
  std::vector<DirectoryId> log_dirs;
  BrokerEpoch previous_broker_epoch{-1};  // The broker epoch at the last clean shutdown, or -1.
  // The incarnation id with which to register. If it is zero, a random id is generated.
  Uuid incarnation_id;
  absl::Duration heartbeat_interval = absl::Seconds(2);
  // Register() retries for this long after transient rejections, for example while the session of a previous
  // process with the same id is still valid. This is initial.broker.registration.timeout.ms.
  absl::Duration registration_timeout = absl::Seconds(60);
  // If this is false, Stop() does not ask the controller to move the leaders (controlled.shutdown.enable).
  bool controlled_shutdown = true;
  int16_t max_format_level = kafka::kMaxFormatLevel;
  bool object_storage = false;  // Whether the broker can serve tiered topics.
  bool restore_source = false;  // Whether the broker can take part in the restore of a cluster.
  // Returns the log directories that currently accept no new replicas (cordoned.log.dirs, KIP-1066). If the
  // function is empty, no directory is cordoned.
  std::function<std::vector<DirectoryId>()> cordoned_log_dirs;
  // Called after each successful registration, when the new broker epoch has been stored. May be empty.
  std::function<void()> on_registered;
  // The source of the offline directories and the replica-to-directory assignments that are reported to the
  // controller (KIP-858). May be null in tests.
  const replica::ReplicaSet* replicas = nullptr;
  // It completes the descriptions of the leaderless logs. May be null in tests.
  const replica::LossWatcher* losses = nullptr;
  // The heartbeats ask for fencing while this monitor reports a problem, and they report to the monitor whether the
  // metadata is stale. May be null in tests.
  ProgressMonitor* progress = nullptr;
};

class Registration {
 public:
  // The broker epoch of each registration is stored in `epoch`. All references must outlive this object.
  Registration(RegistrationOptions options, OwnBrokerEpoch& epoch, ControllerChannel& controller,
               const metadata::MetadataLog& log, env::Env& env);
  ~Registration();

  // Registers the broker and returns when the controller has unfenced it, at which point the resulting leader
  // elections have taken place. While no controller is available, the function waits indefinitely and logs a
  // warning periodically. Returns kCancelled if Stop() is called, or another error if the controller rejects
  // the registration.
  env::Task<Status> Register();

  // Sends heartbeats in the background until Stop() is called. If the controller no longer recognizes the
  // registration, the broker registers again.
  void StartHeartbeats();
  // Stops the heartbeats and performs a controlled shutdown (KIP-631), if that is enabled and the heartbeats
  // were started. The function waits about ten seconds at most for the controller's permission, and gives up
  // after one second if no controller responds. Before that, it waits for the heartbeat in flight and reports
  // the directories of new replicas, which can take a few more seconds.
  env::Task<void> Stop();

  // Returns whether the metadata shows the directories that are currently cordoned. If it does not, the function
  // triggers a heartbeat, which reports them. May be called on any thread.
  bool ReportCordonedDirectories();

  const Uuid& incarnation_id() const { return incarnation_id_; }

 private:
  struct HeartbeatResult {
    bool fenced = true;
    bool should_shut_down = false;
  };
  env::Task<Status> RegisterOnce();
  env::Task<void> RegisterAgain();
  // Returns whether the broker must register again to report its log directories. This happens when
  // metadata.version is upgraded to a level that stores them.
  bool LacksDirectories() const;
  env::Task<StatusOr<HeartbeatResult>> SendHeartbeat(bool want_shut_down, absl::Duration timeout);
  // Reports the directory of each replica whose directory is missing or wrong in the metadata (KIP-858).
  env::Task<void> AssignDirectories(absl::Duration timeout);
  // Updates ProgressMonitor::metadata_stale().
  void UpdateStaleness();
  // Performs the controlled shutdown.
  env::Task<void> Leave();
  env::Task<void> HeartbeatLoop();
  // Sends one heartbeat, registers again if necessary, and returns the delay before the next heartbeat.
  env::Task<absl::Duration> HeartbeatOrRegister();

  const RegistrationOptions options_;
  const Uuid incarnation_id_;
  OwnBrokerEpoch& epoch_;
  ControllerChannel& controller_;
  const metadata::MetadataLog& log_;
  env::Env& env_;
  bool fenced_ = false;          // Whether the last heartbeat response reported the broker as fenced.
  Offset reported_offset_{-1};   // The metadata offset that the last heartbeat reported.
  Offset fenced_at_offset_{-1};  // The value of `reported_offset_` when `fenced_` became true.
  // ReplicaSet::added_count() at the last check, if the metadata had the correct directory for each replica.
  std::optional<uint64_t> checked_added_count_;
  std::shared_ptr<const void> reported_logs_;  // Identifies the leaderless logs in the last heartbeat.
  env::MonotonicTime heard_at_;  // The time of the last successful heartbeat, or of the start of the loop.
  std::atomic<bool> stopped_{false};
  std::shared_ptr<env::OneShot<bool>> ended_;  // Set when the heartbeat loop has ended.
};

}  // namespace dohle::server
