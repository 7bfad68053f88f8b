#include "broker/broker_process.h"

#include <utility>

#include "broker/format/metadata_directory.h"
#include "broker/metadata/quorum_recovery.h"
#include "broker/server/config/config_sources.h"
#include "broker/server/network/limits.h"
#include "broker/storage/registry/disk_diagnosis.h"
#include "broker/version.h"
#include "lib/base/error_cause.h"
#include "lib/base/log.h"
#include "lib/base/parse_number.h"
#include "lib/env/sleep.h"

namespace dohle {
namespace {

constexpr int kUsageError = 2;
// The operator knows the next two exit codes (operator/reconcile/decide/healing/heal_plan.h). It replaces volumes
// only after kDiskFailure.
constexpr int kDamagedData = 3;  // The stored data is corrupt, or a newer version wrote it.
constexpr int kDiskFailure = 4;  // The disk returned an I/O error.
constexpr absl::Duration kAwaitedFileInterval = absl::Milliseconds(50);

}  // namespace

StatusOr<ProcessConfig> LoadProcessConfig(env::FileSystem& file_system, const CommandLine& line,
                                          const server::Environment& environment, std::string mount_info) {
  const container::Invocation invocation{environment, line.properties_file, line.overrides,
                                         container::FilesOf(file_system), std::move(mount_info)};
  DOHLE_ASSIGN_OR_RETURN(container::Adapted adapted, container::Adapt(invocation));
  adapted.sources.file_system = &file_system;
  DOHLE_ASSIGN_OR_RETURN(server::LoadedConfig config, server::LoadConfigSources(adapted.sources));
  const auto delay = environment.find("DOHLE_EXIT_DELAY_SECONDS");
  const std::optional<uint16_t> seconds =
      ParseNumber<uint16_t>(delay == environment.end() ? "0" : delay->second);
  if (!seconds) {
    return InvalidArgumentError("DOHLE_EXIT_DELAY_SECONDS must be a number of seconds, but it is '{}'.",
                                delay->second);
  }
  return ProcessConfig{std::move(config), std::move(adapted), absl::Seconds(*seconds)};
}

void FitIntoMemoryLimit(int64_t limit_bytes, server::BrokerConfig& config) {
  config.usable_memory_bytes = limit_bytes;
  if (config.queued_max_request_bytes > 0 || limit_bytes / 4 >= server::kDefaultMemoryBudgetBytes) return;
  config.queued_max_request_bytes = limit_bytes / 4;
  log::Info("config",
            "The default of queued.max.request.bytes is {} MiB, which is a quarter of the memory that the "
            "broker may use.",
            config.queued_max_request_bytes >> 20);
}

int ExitCodeOfError(const Status& error) {
  if (absl::IsDataLoss(error)) return kDamagedData;
  return absl::IsInvalidArgument(error) ? kUsageError : 1;
}

env::Task<void> AwaitFile(env::FileSystem* file_system, std::string file) {
  while (file_system->ReadFileToString(file).value_or("").empty()) co_await env::Sleep(kAwaitedFileInterval);
}

BrokerProcess::BrokerProcess(env::Env& env, ProcessConfig config, std::string host_name,
                             std::function<void()> terminate)
    : env_(env),
      adapted_(std::move(config.adapted)),
      exit_delay_(config.exit_delay),
      directories_(StorageDirectories(config.config.config)),
      terminate_(std::move(terminate)),
      broker_(env, std::move(config.config), std::move(host_name),
              [this](const Status& status) { OnFailure(status); }) {
  broker_.SetInitialUsers(adapted_.scram_users);
}

void BrokerProcess::OnFailure(const Status& status) {
  restarts_ = CauseOf(status) == ErrorCause::kRestartForRecovery;
  failure_ = status;
  terminate_();
}

env::Task<void> BrokerProcess::Start() {
  const int64_t began_ms = env_.clock.WallTimeMs();
  started_ = co_await broker_.Start();
  if (!started_.ok()) {
    terminate_();
    co_return;
  }
  for (const std::string& listener : broker_.ListenerUrls())
    log::Info("broker", "This node is listening on {}", listener);
  if (const std::string metrics = broker_.MetricsUrl(); !metrics.empty()) {
    log::Info("broker", "Serving metrics and health on {}", metrics);
  }
  log::Info("broker", "Started dohle-broker {} in {} ms.", kVersion, env_.clock.WallTimeMs() - began_ms);
  if (!adapted_.ready_message.empty()) log::Info("broker", "{}", adapted_.ready_message);
}

BrokerProcess::Ending BrokerProcess::Finish() {
  if (restarts_) {
    log::Info("broker", "{}", Message(metadata::RestartForRecovery()));
    return {.restarts = true};
  }
  Status failure = failure_.ok() && !absl::IsCancelled(started_) ? started_ : failure_;
  if (failure.ok()) {
    log::Info("broker", "Shutdown is complete.");
    return {.delay = exit_delay_};
  }
  if (absl::IsPermissionDenied(failure) && !adapted_.permission_advice.empty())
    failure = MakeStatus(failure.code(), "{}. {}", Message(failure), adapted_.permission_advice);
  log::Error("broker", "{}", Message(failure));
  if (!env::IsDeviceFailure(failure)) return {.exit_code = ExitCodeOfError(failure), .failure = failure};
  // A sync that fails on a full disk is treated like an I/O error, but the disk does not need replacing.
  for (const std::string& directory : directories_) {
    if (storage::IsDiskFull(env_.file_system, directory)) return {.exit_code = 1, .failure = failure};
  }
  return {.exit_code = kDiskFailure, .failure = failure};
}

}  // namespace dohle
