#include "broker/migrate_command.h"

#include <cstdio>
#include <utility>

#include "broker/client_security/client_security.h"
#include "broker/container/adapter.h"
#include "broker/migrate/checks.h"
#include "broker/migrate/cluster_inspection.h"
#include "broker/migrate/local_inspection.h"
#include "broker/startup/node_security.h"
#include "lib/env/posix/posix_env.h"

namespace dohle {
namespace {

env::Task<void> InspectAndTerminate(server::ClientSecurity* security, kafka::client::ClusterClient* client,
                                    env::PosixEnv* posix, StatusOr<migrate::Inventory>* outcome) {
  const Status started = co_await security->Start();
  if (started.ok()) {
    *outcome = co_await migrate::InspectCluster(*client);
  } else {
    *outcome = started;
  }
  client->Close();
  co_await security->Stop();
  posix->RequestTermination();
}

StatusOr<migrate::Inventory> InspectRunningCluster(env::PosixEnv& posix, const CommandLine& line,
                                                   const server::Environment& environment) {
  DOHLE_ASSIGN_OR_RETURN(auto bootstrap, kafka::client::ParseBootstrapServers(line.bootstrap_servers));
  server::ClientSecurity security(posix.env());
  if (!line.command_config.empty()) {
    const StatusOr<std::string> text = posix.env().file_system.ReadFileToString(line.command_config);
    const Status loaded = text.ok() ? security.Load(*text, environment) : text.status();
    if (!loaded.ok()) {
      return MakeStatus(StatusCode::kInvalidArgument, "--command-config {}: {}", line.command_config,
                        Message(loaded));
    }
  }
  env::Executor& executor = *posix.env().executors.front();
  kafka::client::ClusterClientOptions options;
  options.connection.client_id = "dohle-migrate";
  kafka::client::ClusterClient client(security.transport(), executor, std::move(bootstrap), options);
  StatusOr<migrate::Inventory> inventory = absl::CancelledError("The check was interrupted.");
  posix.Start();
  env::Spawn(executor, InspectAndTerminate(&security, &client, &posix, &inventory));
  posix.WaitForTermination();
  posix.Stop();
  return inventory;
}

env::Task<void> StartAndStop(NodeSecurity* security, metrics::Registry* registry, env::PosixEnv* posix,
                             Status* outcome) {
  Status status = co_await security->Start(*registry);
  if (status.ok()) status = security->tls().CheckListeners();
  co_await security->Stop();
  *outcome = status;
  posix->RequestTermination();
}

// Starts the broker's own components for TLS and SASL. They bind no port and change no file.
Status TryNodeSecurity(const server::LoadedConfig& loaded) {
  env::PosixEnv posix({.event_loops = 1, .io_threads = 1});
  const server::LiveConfig config(loaded);
  metrics::Registry registry;
  NodeSecurity security(posix.env(), config);
  Status outcome = absl::CancelledError("The check was interrupted.");
  posix.Start();
  env::Spawn(*posix.env().executors.front(), StartAndStop(&security, &registry, &posix, &outcome));
  posix.WaitForTermination();
  posix.Stop();
  return outcome;
}

}  // namespace

StatusOr<bool> RunMigrateCheck(const CommandLine& line, const server::Environment& environment) {
  env::PosixEnv posix({.event_loops = 1, .io_threads = 1});
  migrate::Commands commands{line.bootstrap_servers, line.command_config};
  std::optional<migrate::LocalNode> local;
  if (line.properties_file) {
    commands.properties_file = *line.properties_file;
    env::FileSystem& file_system = posix.env().file_system;
    DOHLE_ASSIGN_OR_RETURN(
        container::Adapted adapted,
        container::Adapt({environment, line.properties_file, {}, container::FilesOf(file_system)}));
    adapted.sources.file_system = &file_system;
    DOHLE_ASSIGN_OR_RETURN(local, migrate::InspectLocalNode(posix.env(), adapted.sources, &TryNodeSecurity));
  }
  DOHLE_ASSIGN_OR_RETURN(migrate::Inventory inventory, InspectRunningCluster(posix, line, environment));
  inventory.local = std::move(local);
  const std::vector<migrate::Finding> findings = migrate::CheckInventory(inventory, commands);
  const std::string report =
      fmt::format("Checked the cluster {} (brokers: {}, topics: {}, groups: {}).\n\n{}",
                  ShellWord(inventory.cluster_id), inventory.brokers.size(), inventory.topics.size(),
                  inventory.group_types.size(), migrate::FormatReport(findings));
  std::fwrite(report.data(), 1, report.size(), stdout);
  return migrate::CountProblems(findings) == 0;
}

}  // namespace dohle
