// The entry point of dohle-broker. It creates the real environment and runs the requested command.

#include <malloc.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "broker/backup_command.h"
#include "broker/broker.h"
#include "broker/command_line.h"
#include "broker/container/adapter.h"
#include "broker/format/metadata_directory.h"
#include "broker/metadata/quorum_recovery.h"
#include "broker/migrate_command.h"
#include "broker/recover_command.h"
#include "broker/server/config/config_sources.h"
#include "broker/server/config/environment.h"
#include "broker/server/network/limits.h"
#include "broker/storage/registry/disk_diagnosis.h"
#include "broker/storage_command.h"
#include "broker/version.h"
#include "lib/base/log.h"
#include "lib/env/posix/environment_variable.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/posix/posix_process_launcher.h"
#include "lib/env/posix/resource_limits.h"
#include "lib/env/posix/standard_streams.h"
#include "lib/env/sleep.h"

namespace dohle {
namespace {

constexpr int kUsageError = 2;
// The operator knows the next two exit codes (operator/reconcile/healing/heal_plan.h). It replaces volumes
// only after kDiskFailure.
constexpr int kDamagedData = 3;  // The stored data is corrupt, or a newer version wrote it.
constexpr int kDiskFailure = 4;  // The disk returned an I/O error.
constexpr absl::Duration kAwaitedFileInterval = absl::Milliseconds(50);

int Fail(const Status& status) {
  std::fprintf(stderr, "dohle-broker: %.*s\n", static_cast<int>(Message(status).size()),
               Message(status).data());
  if (absl::IsDataLoss(status)) return kDamagedData;
  return absl::IsInvalidArgument(status) ? kUsageError : 1;
}

// `variables` is the null-terminated array of NAME=VALUE strings that main() receives.
server::Environment ReadEnvironment(char** variables) {
  server::Environment environment;
  for (; *variables != nullptr; ++variables) {
    const std::string_view text = *variables;
    const size_t equals = text.find('=');
    if (equals != std::string_view::npos)
      environment.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return environment;
}

StatusOr<container::Adapted> CollectSources(env::FileSystem& file_system, const CommandLine& line,
                                            const server::Environment& environment) {
  constexpr size_t kMaxMountInfoBytes = size_t{16} << 20;
  auto adapted =
      container::Adapt({environment, line.properties_file, line.overrides, container::FilesOf(file_system),
                        env::ReadStream("/proc/self/mountinfo", kMaxMountInfoBytes).value_or("")});
  if (adapted.ok()) adapted->sources.file_system = &file_system;
  return adapted;
}

// MIT Kerberos takes the path of krb5.conf only from the environment, which must not change once threads run.
void ExportKerberosConfig(const server::Environment& environment) {
  const std::string path =
      server::FileInJavaOptions(container::JavaOptions(environment), "java.security.krb5.conf");
  if (!path.empty()) setenv("KRB5_CONFIG", path.c_str(), /*replace=*/1);
}

void SetUpLog(const server::BrokerConfig& config) {
  if (config.dohle_log_format == "json") log::SetFormat(log::Format::kJson);
  if (config.dohle_log_level == "debug") log::SetLevel(log::Level::kDebug);
  if (config.dohle_log_level == "warn" || config.dohle_log_level == "warning")
    log::SetLevel(log::Level::kWarning);
  if (config.dohle_log_level == "error") log::SetLevel(log::Level::kError);
}

// Starts the broker on the first executor while the main thread waits for a termination signal. Startup may
// wait for other nodes indefinitely, and must not prevent a shutdown.
env::Task<void> StartOrTerminate(Broker* broker, env::PosixEnv* posix, Status* outcome,
                                 std::string ready_message, std::function<void()> terminate) {
  const int64_t began_ms = posix->env().clock.WallTimeMs();
  *outcome = co_await broker->Start();
  if (!outcome->ok()) {
    terminate();
    co_return;
  }
  for (const std::string& listener : broker->ListenerUrls())
    log::Info("broker", "This node is listening on {}", listener);
  if (const std::string metrics = broker->MetricsUrl(); !metrics.empty()) {
    log::Info("broker", "Serving metrics and health on {}", metrics);
  }
  log::Info("broker", "Started dohle-broker {} in {} ms.", kVersion,
            posix->env().clock.WallTimeMs() - began_ms);
  if (!ready_message.empty()) log::Info("broker", "{}", ready_message);
}

env::Task<void> AwaitFile(std::string file, env::PosixEnv* posix) {
  for (;;) {
    const StatusOr<std::string> text = posix->env().file_system.ReadFileToString(file);
    if (text.ok() && !text->empty()) break;
    co_await env::Sleep(kAwaitedFileInterval);
  }
  posix->RequestTermination();
}

// Also returns 0 if a termination signal arrives before the file has content.
int RunAwaitFile(const std::string& file) {
  env::PosixEnv posix({.event_loops = 1, .io_threads = 1});
  posix.Start();
  env::Spawn(*posix.env().executors.front(), AwaitFile(file, &posix));
  posix.WaitForTermination();
  posix.Stop();
  return 0;
}

// By default, glibc keeps up to 64 MiB of free memory at the end of each thread's heap, and all free memory
// in between. A few large requests would therefore raise the resident memory permanently.
env::Task<void> ReturnFreeMemoryPeriodically() {
  // The fetch responses that a follower receives have up to 10 MiB by default. Their memory must be reused.
  constexpr int kMaxReusedBytes = 12 << 20;
  mallopt(M_MMAP_THRESHOLD, kMaxReusedBytes);
  mallopt(M_TRIM_THRESHOLD, kMaxReusedBytes);
  for (;;) {
    co_await env::Sleep(absl::Seconds(10));
    malloc_trim(0);
  }
}

// With the default budgets, one kind of request or state alone could fill a small container.
void FitIntoMemoryLimit(server::BrokerConfig& config) {
  const std::optional<int64_t> limit_bytes = env::ReadResourceLimits().memory_bytes;
  if (!limit_bytes) return;
  config.max_state_budget_bytes = *limit_bytes / 2;
  if (config.queued_max_request_bytes > 0 || *limit_bytes / 4 >= server::kDefaultMemoryBudgetBytes) return;
  config.queued_max_request_bytes = *limit_bytes / 4;
  log::Info("config",
            "The default of queued.max.request.bytes is {} MiB, which is a quarter of the container's memory "
            "limit.",
            config.queued_max_request_bytes >> 20);
}

// `arguments` is the command line, with which the process restarts itself during a recovery of the quorum.
int Serve(env::PosixEnv& posix, server::LoadedConfig config, const container::Adapted& adapted,
          const std::vector<std::string>& arguments) {
  posix.Start();
  env::Spawn(*posix.env().background_executor, ReturnFreeMemoryPeriodically());
  const std::vector<std::string> log_dirs = StorageDirectories(config.config);
  // The pings have a thread of their own, so that neither requests nor a slow disk can delay them.
  env::PosixEnv for_pings({.event_loops = 1, .io_threads = 1, .own_process = false});
  for_pings.Start();
  Status failure;  // It is only read after all other threads have stopped.
  bool restarts = false;
  // A second signal would stay pending and end the restarted process.
  std::atomic<bool> terminating{false};
  const auto terminate = [&] {
    if (!terminating.exchange(true)) posix.RequestTermination();
  };
  Broker broker(posix.env(), std::move(config), env::LocalHostName(), [&](const Status& status) {
    restarts = status == metadata::RestartForRecovery();
    failure = MakeStatus(status.code(), "This node must stop, because its metadata log has failed: {}",
                         Message(status));
    if (env::IsDeviceFailure(status)) failure = env::MarkDeviceFailure(std::move(failure));
    terminate();
  });
  broker.SetInitialUsers(adapted.scram_users);
  broker.SetEnvironment(env::EnvironmentVariables());
  broker.SetPingExecutor(*for_pings.env().executors.front());
  Status started;
  env::Spawn(*posix.env().executors.front(),
             StartOrTerminate(&broker, &posix, &started, adapted.ready_message, terminate));
  posix.WaitForTermination();
  log::Info("broker", "Shutting down.");
  broker.Stop();
  // The I/O threads of `posix` may still work for a connection attempt of the other loop, so they stop first.
  posix.Stop();
  for_pings.Stop();
  if (restarts) {
    log::Info("broker", "{}", Message(metadata::RestartForRecovery()));
    return Fail(env::ExecProgram(arguments));
  }
  if (failure.ok() && !absl::IsCancelled(started)) failure = started;
  if (!failure.ok()) {
    if (absl::IsPermissionDenied(failure) && !adapted.permission_advice.empty())
      failure = MakeStatus(failure.code(), "{}. {}", Message(failure), adapted.permission_advice);
    log::Error("broker", "{}", Message(failure));
    const int code = Fail(failure);
    if (!env::IsDeviceFailure(failure)) return code;
    // A sync that fails on a full disk is treated like an I/O error, but the disk does not need replacing.
    for (const std::string& directory : log_dirs) {
      if (storage::IsDiskFull(posix.env().file_system, directory)) return 1;
    }
    return kDiskFailure;
  }
  log::Info("broker", "Shutdown is complete.");
  return 0;
}

int Main(int argc, char** argv, char** variables) {
  auto line = ParseCommandLine({argv + 1, static_cast<size_t>(argc - 1)});
  if (!line.ok()) return Fail(line.status());
  if (line->command == CommandLine::Command::kHelp) {
    std::fwrite(HelpText().data(), 1, HelpText().size(), stdout);
    return 0;
  }
  if (line->command == CommandLine::Command::kVersion) {
    std::printf("dohle-broker %s\n", kVersion);
    return 0;
  }
  if (line->command == CommandLine::Command::kAwaitFile) return RunAwaitFile(line->awaited_file);
  const bool serve = line->command == CommandLine::Command::kServe;
  if (!serve) log::LogToStderr();
  const server::Environment environment = ReadEnvironment(variables);
  ExportKerberosConfig(environment);
  if (line->command == CommandLine::Command::kMigrateCheck) {
    const StatusOr<bool> passed = RunMigrateCheck(*line, environment);
    return passed.ok() ? int{!*passed} : Fail(passed.status());
  }
  // The configuration determines the number of threads, so a minimal environment is used to read it.
  env::PosixEnv for_files({.event_loops = 1, .io_threads = 1, .own_process = false});
  if (line->command == CommandLine::Command::kStorageRandomUuid) {
    std::printf("%s\n", ToString(for_files.env().random.NextUuid()).c_str());
    return 0;
  }
  const auto adapted = CollectSources(for_files.env().file_system, *line, environment);
  if (!adapted.ok()) return Fail(adapted.status());
  line->scram_users.insert(line->scram_users.begin(), adapted->scram_users.begin(),
                           adapted->scram_users.end());
  auto config = server::LoadConfigSources(adapted->sources);
  if (!config.ok()) return Fail(config.status());
  SetUpLog(config->config);
  for (const std::string& warning : config->warnings) log::Warning("config", "{}", warning);
  if (line->command == CommandLine::Command::kRecoverQuorum) {
    const Status recovered = RunRecoverQuorum(*line, *config);
    return recovered.ok() ? 0 : Fail(recovered);
  }
  if (line->command == CommandLine::Command::kBackupPlan) {
    const Status planned = RunBackupPlan(*line, *config);
    return planned.ok() ? 0 : Fail(planned);
  }
  if (serve) FitIntoMemoryLimit(config->config);
  const server::BrokerConfig& own = config->config;
  env::PosixEnv posix({.event_loops = own.dohle_event_loops,
                       .io_threads = own.dohle_io_threads > 0 ? own.dohle_io_threads : 8,
                       .background_loop = true});
  if (serve) return Serve(posix, std::move(*config), *adapted, {argv, argv + argc});
  if (line->command == CommandLine::Command::kStorageForgetDirectory) {
    const Status forgotten = RunStorageForgetDirectory(posix.env(), line->directory, config->config);
    return forgotten.ok() ? 0 : Fail(forgotten);
  }
  Status done = line->command == CommandLine::Command::kStorageFormat
                    ? RunStorageFormat(posix.env(), *line, config->config, env::LocalHostName())
                    : RunStorageInfo(posix.env(), config->config);
  return done.ok() ? 0 : Fail(done);
}

}  // namespace
}  // namespace dohle

int main(int argc, char** argv, char** variables) { return dohle::Main(argc, argv, variables); }
