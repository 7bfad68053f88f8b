#include "broker/storage_command.h"

#include <cstdio>
#include <string>
#include <utility>

#include "broker/format/auto_format.h"
#include "broker/format/directory_identity.h"
#include "broker/format/initial_controllers.h"
#include "broker/format/metadata_directory.h"
#include "broker/format/scram_users.h"
#include "broker/metadata/format.h"
#include "broker/storage/registry/log_registry.h"

namespace dohle {
namespace {

// Determines the initial voters from the command line and the configuration.
Status ChooseVoters(const CommandLine& line, const server::BrokerConfig& config, const std::string& host_name,
                    metadata::FormatOptions* options) {
  if (!line.initial_controllers.empty()) {
    const auto& names = config.listeners.controller_listener_names;
    DOHLE_ASSIGN_OR_RETURN(
        options->initial_controllers.voters,
        ParseInitialControllers(line.initial_controllers, names.empty() ? "CONTROLLER" : names.front()));
    return OkStatus();
  }
  if (line.no_initial_controllers || !config.controller_role) return OkStatus();
  if (!config.quorum.voters.empty() && !line.standalone) return OkStatus();
  if (!line.standalone && !IsQuorumOfOne(config, host_name)) {
    return MakeStatus(StatusCode::kInvalidArgument,
                      "Because controller.quorum.voters is not set on this controller, you must specify one "
                      "of the following: --standalone, --initial-controllers, or --no-initial-controllers.");
  }
  for (const server::ListenerConfig& listener : ControllerEndpoints(config, host_name)) {
    options->controller_endpoints.push_back({listener.name, listener.endpoint.host, listener.endpoint.port});
  }
  return OkStatus();
}

}  // namespace

Status RunStorageFormat(env::Env& env, const CommandLine& line, const server::BrokerConfig& config,
                        const std::string& host_name) {
  metadata::FormatOptions options;
  options.cluster_id = line.cluster_id;
  options.node_id = config.node_id;
  options.log_dirs = StorageDirectories(config);
  options.metadata_log_dir = config.metadata_log_dir;
  DOHLE_RETURN_IF_ERROR(ChooseVoters(line, config, host_name, &options));
  options.features = line.features;
  options.ignore_formatted = line.ignore_formatted;
  if (line.release_version) {
    const auto level = metadata::MetadataVersionByName(*line.release_version);
    if (!level) {
      return MakeStatus(StatusCode::kInvalidArgument, "--release-version {}: unknown metadata.version",
                        *line.release_version);
    }
    options.metadata_version = *level;
  }
  for (const std::string& argument : line.scram_users) {
    DOHLE_ASSIGN_OR_RETURN(options.credential_records.emplace_back(), ScramUserRecord(argument));
  }
  // Scripts pass this option at every start, so a lost meta.properties must not give a directory a new identity.
  if (line.ignore_formatted)
    DOHLE_RETURN_IF_ERROR(RepairMetaProperties(env, options.log_dirs, config.node_id));
  auto formatted = metadata::FormatStorage(env.file_system, env.random, env.clock, options);
  if (!formatted.ok()) return formatted.status();
  for (const std::string& text : *formatted) std::printf("%s\n", text.c_str());
  return OkStatus();
}

Status RunStorageInfo(env::Env& env, const server::BrokerConfig& config) {
  const metadata::StorageInfo info = metadata::DescribeStorage(env.file_system, StorageDirectories(config));
  for (const std::string& text : info.lines) std::printf("%s\n", text.c_str());
  if (info.problems.empty()) return OkStatus();
  return MakeStatus(StatusCode::kFailedPrecondition, "the log directories are not ready for use");
}

Status RunStorageForgetDirectory(env::Env& env, const std::string& path, const server::BrokerConfig& config) {
  // This removes the clean shutdown files. The next start therefore reports to the controller that records may be
  // missing, and an empty replica is not elected instead of a complete one.
  DOHLE_ASSIGN_OR_RETURN(
      const auto logs,
      storage::LogRegistry::Open(env.file_system, env.random, config.log_dirs, config.metadata_log_dir));
  std::string known;
  for (const storage::ListedDirectory& directory : logs->omitted_directories()) {
    known += fmt::format(" It waits for {}.", directory.path);
    if (!storage::IsSamePath(directory.path, path)) continue;
    DOHLE_RETURN_IF_ERROR(logs->ForgetOmitted(directory.id));
    std::printf("The broker has forgotten %s. The replicas in that directory will start empty.\n",
                path.c_str());
    return OkStatus();
  }
  return FailedPreconditionError(
      "The broker does not wait for {}.{} Remove a directory from log.dirs before you give it up.", path,
      known);
}

}  // namespace dohle
