// The entry point of dohle-broker. It creates the real environment and runs the requested command.

#include <malloc.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "broker/backup_command.h"
#include "broker/broker_process.h"
#include "broker/command_line.h"
#include "broker/container/adapter.h"
#include "broker/migrate_command.h"
#include "broker/recover_command.h"
#include "broker/server/config/environment.h"
#include "broker/storage_command.h"
#include "broker/version.h"
#include "lib/base/log.h"
#include "lib/env/posix/environment_variable.h"
#include "lib/env/posix/free_memory.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/posix/posix_process_launcher.h"
#include "lib/env/posix/resource_limits.h"
#include "lib/env/posix/standard_streams.h"
#include "lib/env/sleep.h"
#include "lib/tls/allocation.h"

namespace dohle {
namespace {

int Fail(const Status& status) {
  std::fprintf(stderr, "dohle-broker: %.*s\n", static_cast<int>(Message(status).size()),
               Message(status).data());
  return ExitCodeOfError(status);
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

env::Task<void> TerminateAfter(env::Task<void> task, env::PosixEnv* posix) {
  co_await std::move(task);
  posix->RequestTermination();
}

// Runs the task that `make_task` returns, until it ends or a termination signal arrives.
void RunInterruptibly(const std::function<env::Task<void>(env::Env&)>& make_task) {
  env::PosixEnv posix({.event_loops = 1, .io_threads = 1});
  posix.Start();
  env::Spawn(*posix.env().executors.front(), TerminateAfter(make_task(posix.env()), &posix));
  posix.WaitForTermination();
  posix.Stop();
}

env::Task<void> Pause(absl::Duration duration) { co_await env::Sleep(duration); }

env::Task<void> ReturnFreeMemoryPeriodically() {
  env::LimitFreeMemory();
  for (;;) {
    co_await env::Sleep(absl::FromChrono(env::kHeapTrimInterval));
    env::TrimThreadHeap();
    malloc_trim(0);
  }
}

// `arguments` is the command line, with which the process restarts itself during a recovery of the quorum.
int Serve(env::PosixEnv& posix, ProcessConfig config, const std::vector<std::string>& arguments) {
  // Event loops write log lines, and a container runtime stops reading them while it waits for the node's disk.
  env::EnlargePipe(fileno(stdout));
  posix.Start();
  env::Spawn(*posix.env().background_executor, ReturnFreeMemoryPeriodically());
  // The pings have a thread of their own, so that neither requests nor a slow disk can delay them.
  env::PosixEnv for_pings({.event_loops = 1, .io_threads = 1, .own_process = false});
  for_pings.Start();
  // A second signal would stay pending and end the restarted process.
  std::atomic<bool> terminating{false};
  const auto terminate = [&] {
    if (!terminating.exchange(true)) posix.RequestTermination();
  };
  BrokerProcess process(posix.env(), std::move(config), env::LocalHostName(), terminate);
  process.broker().SetPlatform({env::EnvironmentVariables()});
  process.broker().SetPingExecutor(*for_pings.env().executors.front());
  const auto event_loops = static_cast<int>(posix.env().executors.size());
  process.broker().SetProcessorTimesReader([event_loops] { return env::ReadProcessorTimes(event_loops); });
  // Startup may wait for other nodes indefinitely, and must not prevent a shutdown.
  env::Spawn(*posix.env().executors.front(), process.Start());
  posix.WaitForTermination();
  log::Info("broker", "Shutting down.");
  process.broker().Stop();
  // The I/O threads of `posix` may still work for a connection attempt of the other loop, so they stop first.
  posix.Stop();
  for_pings.Stop();
  const BrokerProcess::Ending ending = process.Finish();
  if (ending.restarts) return Fail(env::ExecProgram(arguments));
  if (!ending.failure.ok()) Fail(ending.failure);
  if (ending.delay > absl::ZeroDuration()) RunInterruptibly([&](env::Env&) { return Pause(ending.delay); });
  return ending.exit_code;
}

int Main(int argc, char** argv, char** variables) {
  tls::UseNewHandlerInOpenSsl();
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
  if (line->command == CommandLine::Command::kAwaitFile) {
    RunInterruptibly([&](env::Env& own) { return AwaitFile(&own.file_system, line->awaited_file); });
    return 0;
  }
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
  constexpr size_t kMaxMountInfoBytes = size_t{16} << 20;
  auto loaded = LoadProcessConfig(for_files.env().file_system, *line, environment,
                                  env::ReadStream("/proc/self/mountinfo", kMaxMountInfoBytes).value_or(""));
  if (!loaded.ok()) return Fail(loaded.status());
  line->scram_users.insert(line->scram_users.begin(), loaded->adapted.scram_users.begin(),
                           loaded->adapted.scram_users.end());
  server::LoadedConfig* const config = &loaded->config;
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
  if (serve) FitIntoMemoryLimit(env::UsableMemoryBytes(env::ReadResourceLimits()), config->config);
  const server::BrokerConfig& own = config->config;
  env::PosixEnv posix({.event_loops = own.dohle_event_loops,
                       .io_threads = own.dohle_io_threads > 0 ? own.dohle_io_threads : 8,
                       .background_loop = true});
  if (serve) return Serve(posix, std::move(*loaded), {argv, argv + argc});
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
