#include "broker/server/node/registration.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "broker/metadata/format.h"
#include "broker/metadata/metadata_log.h"
#include "broker/metadata/object_storage_feature.h"
#include "broker/replica/loss/loss_watcher.h"
#include "broker/replica/replica_set.h"
#include "broker/server/node/awaited_heartbeats.h"
#include "broker/server/node/controller_channel.h"
#include "broker/server/node/own_broker_epoch.h"
#include "broker/server/node/progress_monitor.h"
#include "lib/base/check.h"
#include "lib/base/log.h"
#include "lib/env/env.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/assign_replicas_to_dirs_request.h"
#include "lib/kafka/messages/assign_replicas_to_dirs_response.h"
#include "lib/kafka/messages/broker_heartbeat_request.h"
#include "lib/kafka/messages/broker_heartbeat_response.h"
#include "lib/kafka/messages/broker_registration_request.h"
#include "lib/kafka/messages/broker_registration_response.h"

namespace dohle::server {
namespace {

constexpr absl::Duration kRetryInterval = absl::Milliseconds(50);
constexpr absl::Duration kRegisterInterval = absl::Milliseconds(500);
constexpr absl::Duration kWaitLogInterval = absl::Seconds(10);
constexpr absl::Duration kIsolatedAfter = absl::Seconds(10);
constexpr absl::Duration kRegisterTimeout = absl::Seconds(5);
constexpr absl::Duration kAssignTimeout = absl::Seconds(2);
// The timeout of one heartbeat attempt. It is short, because Stop() waits for the heartbeat in flight.
constexpr absl::Duration kAttemptTimeout = absl::Seconds(3);
constexpr absl::Duration kLeaveInterval = absl::Milliseconds(10);
// The timeout of a controlled shutdown if there is no controller, as in a cluster whose nodes all stop.
constexpr absl::Duration kMaxControlledShutdownTime = absl::Seconds(1);
// The timeout if the active controller is silent. It covers the fetch timeout after which this node looks for a successor.
constexpr absl::Duration kMaxFailoverTime = absl::Seconds(5);
// The total timeout of a controlled shutdown, during which the controller elects new leaders.
constexpr absl::Duration kMaxHandOverTime = absl::Seconds(10);
constexpr int16_t kDirectoryAssignment = 17;  // The feature level of metadata.version 3.7-IV2.
constexpr int16_t kCordoning = 30;            // The feature level of metadata.version 4.3-IV0.
constexpr size_t kMaxAssignments = 2250;      // The limit for one request, as in Apache Kafka.

// Converts the controller's error code to a status. kResourceExhausted marks a transient error, kAborted
// means that the controller does not recognize the registration, and kFailedPrecondition marks a permanent
// error.
Status Refused(std::string_view what, int16_t code) {
  DOHLE_CHECK(code != 0);
  const auto error = static_cast<kafka::ErrorCode>(code);
  StatusCode kind = StatusCode::kFailedPrecondition;
  if (error == kafka::ErrorCode::kDuplicateBrokerRegistration ||
      error == kafka::ErrorCode::kRequestTimedOut || error == kafka::ErrorCode::kUnknownServerError) {
    kind = StatusCode::kResourceExhausted;
  }
  if (error == kafka::ErrorCode::kStaleBrokerEpoch || error == kafka::ErrorCode::kBrokerIdNotRegistered) {
    kind = StatusCode::kAborted;
  }
  return MakeStatus(kind, "the controller refused the {}: {}", what, kafka::Name(error));
}

// Returns the pause before the next poll of a wait that has lasted for `waited`.
absl::Duration PollInterval(absl::Duration shortest, absl::Duration waited) {
  return std::clamp(waited / 4, shortest, kRegisterInterval);
}

bool IsControllerUnreachable(const Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

}  // namespace

Registration::Registration(RegistrationOptions options, OwnBrokerEpoch& epoch, ControllerChannel& controller,
                           const metadata::MetadataLog& log, env::Env& env)
    : options_(std::move(options)),
      incarnation_id_(options_.incarnation_id.is_zero() ? env.random.NextUuid() : options_.incarnation_id),
      epoch_(epoch),
      controller_(controller),
      log_(log),
      env_(env) {}

Registration::~Registration() = default;

void Registration::UpdateStaleness() {
  if (options_.progress == nullptr) return;
  options_.progress->set_metadata_stale(fenced_ && log_.applied_offset() == fenced_at_offset_ &&
                                        log_.cache().Current()->cluster.IsActive(options_.node_id));
}

env::Task<StatusOr<Registration::HeartbeatResult>> Registration::SendHeartbeat(bool want_shut_down,
                                                                               absl::Duration timeout) {
  DOHLE_CHECK(!want_shut_down || stopped_);
  kafka::BrokerHeartbeatRequest request;
  request.broker_id = options_.node_id.value();
  request.broker_epoch = epoch_.Get().value();
  reported_offset_ = log_.applied_offset();
  request.current_metadata_offset = reported_offset_.value();
  if (options_.replicas != nullptr) {
    request.offline_log_dirs = options_.replicas->directories().offline()->ids;
    const replica::LeaderlessLogs::Report logs = options_.replicas->leaderless_logs();
    request.leaderless_logs = *logs;
    if (options_.losses != nullptr) options_.losses->Annotate(*request.leaderless_logs);
    reported_logs_ = logs;
  }
  if (options_.cordoned_log_dirs && log_.cache().Current()->features.metadata_version() >= kCordoning)
    request.cordoned_log_dirs = options_.cordoned_log_dirs();
  UpdateStaleness();
  request.want_fence = options_.progress != nullptr &&
                       options_.progress->ShouldWithdraw(*log_.cache().Current(), options_.node_id);
  request.want_shut_down = want_shut_down;
  auto result = co_await controller_.Call<kafka::BrokerHeartbeatResponse>(
      request, timeout, want_shut_down ? timeout : kAttemptTimeout);
  if (!result.ok()) co_return result.status();
  const kafka::BrokerHeartbeatResponse& response = result->message;
  if (response.error_code != 0) co_return Refused("heartbeat", response.error_code);
  co_return HeartbeatResult{response.is_fenced, response.should_shut_down};
}

bool Registration::ReportCordonedDirectories() {
  const metadata::ImagePtr image = log_.cache().Current();
  const metadata::BrokerRegistration* own = image->cluster.Broker(options_.node_id);
  if (own == nullptr || !options_.cordoned_log_dirs || image->features.metadata_version() < kCordoning)
    return true;
  const bool recorded = std::ranges::is_permutation(
      own->cordoned_log_dirs.value_or(std::vector<DirectoryId>()), options_.cordoned_log_dirs());
  if (!recorded) controller_.Wake();
  return recorded;
}

env::Task<Status> Registration::RegisterOnce() {
  kafka::BrokerRegistrationRequest request;
  request.broker_id = options_.node_id.value();
  request.cluster_id = options_.cluster_id;
  DOHLE_CHECK(!incarnation_id_.is_zero());
  request.incarnation_id = incarnation_id_;
  for (const metadata::ListenerEndpoint& endpoint : options_.endpoints) {
    request.listeners.push_back({.name = endpoint.name,
                                 .host = endpoint.host,
                                 .port = endpoint.port,
                                 .security_protocol = endpoint.security_protocol});
  }
  for (const auto& [name, range] : metadata::RegisteredFeatures(options_.max_format_level)) {
    request.features.push_back({.name = kafka::Text::Copy(name),
                                .min_supported_version = range.min,
                                .max_supported_version = range.max});
  }
  if (options_.object_storage) {
    request.features.push_back(
        {.name = metadata::kObjectStorageFeature, .min_supported_version = 0, .max_supported_version = 1});
  }
  if (options_.restore_source) {
    request.features.push_back(
        {.name = metadata::kRestoreSourceFeature, .min_supported_version = 0, .max_supported_version = 1});
  }
  request.rack.reset();
  if (options_.rack) request.rack = *options_.rack;
  request.log_dirs = options_.log_dirs;
  std::sort(request.log_dirs.begin(), request.log_dirs.end());
  // If this process has registered before, it has lost no data since then. Sending its own epoch prevents the
  // controller from treating the new registration as an unclean restart.
  const BrokerEpoch own = epoch_.Get();
  request.previous_broker_epoch =
      own > BrokerEpoch(-1) ? own.value() : options_.previous_broker_epoch.value();
  auto result = co_await controller_.Call<kafka::BrokerRegistrationResponse>(request, kRegisterTimeout);
  if (!result.ok()) co_return result.status();
  const kafka::BrokerRegistrationResponse& response = result->message;
  if (response.error_code != 0) co_return Refused("registration", response.error_code);
  epoch_.Set(BrokerEpoch(response.broker_epoch));
  if (options_.on_registered) options_.on_registered();
  co_return OkStatus();
}

env::Task<Status> Registration::Register() {
  const env::MonotonicTime began = env_.clock.Now();
  const env::MonotonicTime give_up = began + options_.registration_timeout;
  env::MonotonicTime next_warning = env_.clock.Now();
  bool registered = false;
  while (!stopped_) {
    Status problem;
    absl::Duration pause = kRegisterInterval;
    if (!registered) {
      problem = co_await RegisterOnce();
      registered = problem.ok();
    }
    if (registered) {
      // The controller keeps the broker fenced until it has applied its own registration record. The broker
      // epoch is the offset of that record.
      if (log_.applied_offset().value() < epoch_.Get().value())
        co_await controller_.WaitForChange(kRetryInterval);
      const StatusOr<HeartbeatResult> heartbeat_result =
          co_await SendHeartbeat(/*want_shut_down=*/false, kRegisterTimeout);
      if (heartbeat_result.ok() && !heartbeat_result->fenced) co_return OkStatus();
      if (heartbeat_result.ok()) {
        pause = PollInterval(kRetryInterval, env_.clock.Now() - began);
      } else {
        problem = heartbeat_result.status();
        registered = !absl::IsAborted(problem);
      }
    }
    const bool wait = IsControllerUnreachable(problem) || absl::IsAborted(problem) ||
                      (absl::IsResourceExhausted(problem) && env_.clock.Now() < give_up);
    if (!problem.ok() && !wait) co_return problem;
    if (env_.clock.Now() >= next_warning) {
      next_warning = env_.clock.Now() + kWaitLogInterval;
      if (!problem.ok())
        log::Warning("server", "This broker is still waiting to register with the controller: {}",
                     Message(problem));
    }
    co_await controller_.WaitForChange(pause);
  }
  co_return MakeStatus(StatusCode::kCancelled, "the broker was stopped during registration");
}

void Registration::StartHeartbeats() {
  DOHLE_CHECK(ended_ == nullptr);
  ended_ = std::make_shared<env::OneShot<bool>>();
  heard_at_ = env_.clock.Now();
  env::Spawn(*env_.executors.front(), HeartbeatLoop());
}

env::Task<void> Registration::HeartbeatLoop() {
  const auto ended = ended_;
  absl::Duration pause = options_.heartbeat_interval;
  while (!stopped_) {
    // An election may be waiting for logs that were described while the last heartbeat was in flight.
    if (options_.replicas != nullptr && options_.replicas->leaderless_logs() != reported_logs_)
      pause = std::min(pause, kRetryInterval);
    // The wait ends early on a leader change, so that a new active controller gets a heartbeat immediately.
    co_await controller_.WaitForChange(pause);
    if (!stopped_) pause = co_await HeartbeatOrRegister();
  }
  ended->Set(true);
}

env::Task<absl::Duration> Registration::HeartbeatOrRegister() {
  // Assignments are sent first. If the heartbeat reports a failed directory, the controller must already know
  // which replicas it holds.
  co_await AssignDirectories(kAssignTimeout);
  if (stopped_) co_return absl::ZeroDuration();
  const StatusOr<HeartbeatResult> heartbeat_result =
      co_await SendHeartbeat(/*want_shut_down=*/false, options_.heartbeat_interval);
  if (heartbeat_result.ok()) heard_at_ = env_.clock.Now();
  if (options_.progress != nullptr)
    options_.progress->set_isolated(env_.clock.Now() - heard_at_ > kIsolatedAfter);
  if (heartbeat_result.ok()) {
    if (heartbeat_result->fenced && !fenced_)
      log::Warning("server", "The controller has fenced this broker.");
    if (!heartbeat_result->fenced && fenced_) log::Info("server", "The controller has unfenced this broker.");
    if (!fenced_) fenced_at_offset_ = reported_offset_;
    fenced_ = heartbeat_result->fenced;
    UpdateStaleness();
    if (!stopped_ && LacksDirectories()) co_await RegisterAgain();
    // More metadata was applied during the heartbeat, and a broker in controlled shutdown is waiting for this
    // broker to report the new offset.
    if (reported_offset_ < log_.applied_offset() &&
        IsAnotherBrokerShuttingDown(*log_.cache().Current(), options_.node_id))
      co_return kLeaveInterval;
    co_return fenced_ ? kRegisterInterval : options_.heartbeat_interval;
  }
  if (stopped_) co_return absl::ZeroDuration();
  log::Warning("server", "The heartbeat to the active controller failed: {}",
               Message(heartbeat_result.status()));
  if (absl::IsAborted(heartbeat_result.status())) co_await RegisterAgain();
  co_return kRegisterInterval;
}

env::Task<void> Registration::RegisterAgain() {
  const Status registered = co_await RegisterOnce();
  if (!registered.ok())
    log::Warning("server", "Failed to register this broker again: {}", Message(registered));
}

// This follows Apache Kafka's BrokerRegistrationTracker. The controller ignores the failure of a directory
// that is not part of the registration.
bool Registration::LacksDirectories() const {
  const metadata::ImagePtr image = log_.cache().Current();
  if (image->features.metadata_version() < kDirectoryAssignment) return false;
  const metadata::BrokerRegistration* own = image->cluster.Broker(options_.node_id);
  return own != nullptr && own->incarnation_id == incarnation_id_ && own->log_dirs.empty();
}

env::Task<void> Registration::AssignDirectories(absl::Duration timeout) {
  if (options_.replicas == nullptr) co_return;
  const metadata::ImagePtr image = log_.cache().Current();
  if (image->features.metadata_version() < kDirectoryAssignment) co_return;
  // If the broker has only one directory, the controller assigns new replicas to it. Existing replicas must
  // be checked once they have a log, because they may still be assigned to a directory that was lost.
  const uint64_t added_count = options_.replicas->added_count();
  if (options_.log_dirs.size() == 1 && checked_added_count_ == added_count) co_return;
  kafka::AssignReplicasToDirsRequest request;
  request.broker_id = options_.node_id.value();
  request.broker_epoch = epoch_.Get().value();
  std::map<DirectoryId, std::map<TopicId, std::vector<PartitionIndex>>> by_directory;
  for (const auto& unknown : options_.replicas->UnknownDirectories(*image, kMaxAssignments)) {
    by_directory[unknown.directory_id][unknown.topic_id].push_back(unknown.partition);
  }
  checked_added_count_ = by_directory.empty() ? std::optional(added_count) : std::nullopt;
  if (by_directory.empty()) co_return;
  for (const auto& [directory_id, topics] : by_directory) {
    auto& directory = request.directories.emplace_back();
    directory.id = directory_id;
    for (const auto& [topic_id, partitions] : topics) {
      auto& topic = directory.topics.emplace_back();
      topic.topic_id = topic_id;
      for (const PartitionIndex index : partitions)
        topic.partitions.emplace_back().partition_index = index.value();
    }
  }
  const auto result =
      co_await controller_.Call<kafka::AssignReplicasToDirsResponse>(request, timeout, timeout);
  if (!result.ok()) {
    log::Warning("server", "Failed to report the log directories of replicas to the controller: {}",
                 Message(result.status()));
  } else if (result->message.error_code != 0) {
    log::Warning("server", "Failed to report the log directories of replicas: {}",
                 Message(Refused("assignment of directories", result->message.error_code)));
  }
}

// A timeout is harmless here, because the next registration shows the controller that this process has ended.
env::Task<void> Registration::Leave() {
  DOHLE_CHECK(stopped_);
  // A directory may be lost while the broker is down, so the controller must know where the most recently
  // created replicas are.
  co_await AssignDirectories(kMaxControlledShutdownTime);
  if (!options_.controlled_shutdown) co_return;
  const env::MonotonicTime began = env_.clock.Now();
  bool was_silent = false;
  while (env_.clock.Now() < began + kMaxHandOverTime) {
    const StatusOr<HeartbeatResult> heartbeat_result =
        co_await SendHeartbeat(/*want_shut_down=*/true, kMaxControlledShutdownTime);
    // A drain can evict the active controller together with this broker, and its address then drops all packets.
    was_silent = was_silent || absl::IsDeadlineExceeded(heartbeat_result.status());
    const bool may_retry = was_silent && env_.clock.Now() < began + kMaxFailoverTime;
    if (!heartbeat_result.ok() && !may_retry) {
      log::Warning("server",
                   "Shutting down without the controller's approval, because the heartbeat failed: {}",
                   Message(heartbeat_result.status()));
      co_return;
    }
    if (heartbeat_result.ok() && heartbeat_result->should_shut_down) co_return;
    // Each of these heartbeats makes the controller examine all partitions, which delays the shutdown that they ask about.
    co_await controller_.WaitForChange(PollInterval(kLeaveInterval, env_.clock.Now() - began));
  }
  log::Warning("server",
               "Shutting down without the controller's approval, because the controlled shutdown timed out.");
}

env::Task<void> Registration::Stop() {
  stopped_ = true;
  controller_.Wake();
  auto ended = std::exchange(ended_, nullptr);
  if (ended == nullptr) co_return;
  co_await ended->WaitForever();
  co_await Leave();
}

}  // namespace dohle::server
