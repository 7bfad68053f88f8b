#include "broker/format/auto_format.h"

#include <algorithm>

#include "absl/strings/str_join.h"
#include "broker/format/enforced_identity.h"
#include "broker/format/initial_controllers.h"
#include "broker/format/metadata_directory.h"
#include "broker/format/scram_users.h"
#include "broker/metadata/format.h"
#include "broker/metadata/metadata_log.h"
#include "broker/storage/registry/meta_properties.h"
#include "lib/base/log.h"

namespace dohle {

std::vector<server::ListenerConfig> ControllerEndpoints(const server::BrokerConfig& config,
                                                        const std::string& host_name) {
  if (!config.controller_role) return {};
  std::vector<server::ListenerConfig> endpoints = config.listeners.advertised_controller;
  for (server::ListenerConfig& listener : endpoints) {
    if (listener.endpoint.host.empty()) listener.endpoint.host = host_name;
  }
  if (!endpoints.empty()) return endpoints;
  server::ListenerConfig placeholder;
  placeholder.name = "CONTROLLER";
  placeholder.endpoint = {"localhost", 9093};
  return {placeholder};
}

bool IsQuorumOfOne(const server::BrokerConfig& config, const std::string& host_name) {
  if (!config.controller_role) return false;
  const server::QuorumConfig& quorum = config.quorum;
  if (!quorum.voters.empty()) return quorum.voters.size() == 1 && quorum.voters.front().id == config.node_id;
  if (quorum.bootstrap_servers.empty()) return true;
  if (quorum.bootstrap_servers.size() > 1) return false;
  const env::Endpoint& server = quorum.bootstrap_servers.front();
  const bool local = server.host == "localhost" || server.host == "127.0.0.1" || server.host == "::1";
  const auto own = ControllerEndpoints(config, host_name);
  return std::any_of(own.begin(), own.end(), [&](const server::ListenerConfig& listener) {
    return listener.endpoint.port == server.port && (local || listener.endpoint.host == server.host);
  });
}

namespace {

struct Directories {
  std::vector<std::string> all;
  std::vector<std::string> unformatted;
};

Directories FindUnformatted(env::FileSystem& file_system, const server::BrokerConfig& config) {
  Directories found;
  found.all = StorageDirectories(config);
  for (const std::string& directory : found.all) {
    auto properties = storage::ReadMetaProperties(file_system, directory);
    if (absl::IsNotFound(properties.status())) found.unformatted.push_back(directory);
  }
  return found;
}

// Returns whether the unformatted directories may be added to the formatted ones. A new metadata directory
// requires other nodes from which the log can be fetched. If another directory has the log, a path is wrong.
bool MayBeAdded(env::FileSystem& file_system, const Directories& found, const server::BrokerConfig& config,
                const std::string& host_name) {
  if (std::ranges::count(found.unformatted, config.metadata_log_dir) == 0) return true;
  return !IsQuorumOfOne(config, host_name) &&
         std::ranges::none_of(found.all, [&](const std::string& directory) {
           return file_system.Exists(env::JoinPath(directory, metadata::kMetadataLogDirectory));
         });
}

// Returns the voters in dohle.initial.controllers. The set is empty if this node is not one of them, and the
// node then finds the quorum through the bootstrap servers.
StatusOr<raft::VoterSet> FirstVoters(const server::LoadedConfig& loaded) {
  const std::string& given = loaded.config.dohle_initial_controllers;
  raft::VoterSet voters;
  if (given.empty()) return voters;
  const server::BrokerConfig& config = loaded.config;
  if (!config.quorum.voters.empty()) {
    return InvalidArgumentError(
        "dohle.initial.controllers and controller.quorum.voters cannot both be set. Remove one of them.");
  }
  const auto& names = config.listeners.controller_listener_names;
  DOHLE_ASSIGN_OR_RETURN(voters.voters,
                         ParseInitialControllers(given, names.empty() ? "CONTROLLER" : names.front()));
  if (!config.controller_role || voters.Find(config.node_id) == nullptr) voters.voters.clear();
  return voters;
}

StatusOr<int16_t> FirstMetadataVersion(const server::LoadedConfig& loaded) {
  const std::string& release = loaded.config.dohle_release_version;
  if (release.empty()) return metadata::kLatestMetadataVersion;
  const std::optional<int16_t> level = metadata::MetadataVersionByName(release);
  if (!level) {
    return InvalidArgumentError("dohle.release.version: unknown metadata.version {}", release);
  }
  return *level;
}

}  // namespace

Status FormatNewDirectories(env::Env& env, const server::LoadedConfig& loaded, const std::string& host_name,
                            const std::vector<std::string>& scram_users) {
  const server::BrokerConfig& config = loaded.config;
  const std::string& given_id = loaded.config.dohle_cluster_id;
  if (!given_id.empty() && loaded.config.dohle_cluster_id_enforced)
    DOHLE_RETURN_IF_ERROR(
        EnforceIdentity(env.file_system, StorageDirectories(config), given_id, config.node_id));
  const Directories found = FindUnformatted(env.file_system, config);
  if (found.unformatted.empty()) return OkStatus();
  const bool all = found.unformatted.size() == found.all.size();
  if (all ? given_id.empty() && !IsQuorumOfOne(config, host_name)
          : given_id.empty() || !MayBeAdded(env.file_system, found, config, host_name)) {
    return FailedPreconditionError(
        "These directories are not formatted: {}. Check log.dirs and metadata.log.dir for a "
        "wrong path. If the directories are new, run dohle-broker storage format -t "
        "CLUSTER_ID{} with the same configuration.",
        absl::StrJoin(found.unformatted, ", "), all ? "" : " --ignore-formatted");
  }
  metadata::FormatOptions options;
  options.cluster_id = given_id.empty() ? ToString(env.random.NextUuid()) : given_id;
  options.node_id = config.node_id;
  options.log_dirs = found.all;
  options.metadata_log_dir = config.metadata_log_dir;
  options.ignore_formatted = !all;  // The formatted directories must have the same cluster id.
  DOHLE_ASSIGN_OR_RETURN(options.initial_controllers, FirstVoters(loaded));
  if (!all) options.initial_controllers = {};  // The node has run before, so it needs a new directory id.
  DOHLE_ASSIGN_OR_RETURN(options.metadata_version, FirstMetadataVersion(loaded));
  for (const std::string& user : scram_users) {
    DOHLE_ASSIGN_OR_RETURN(options.credential_records.emplace_back(), ScramUserRecord(user));
  }
  const bool chosen = !loaded.config.dohle_initial_controllers.empty();
  // Only a standalone node makes itself the first voter. With controller.quorum.voters, the voters are not
  // stored in the log, and the voters of a larger dynamic quorum are unknown here.
  if (!chosen && config.quorum.voters.empty() && IsQuorumOfOne(config, host_name)) {
    for (const server::ListenerConfig& listener : ControllerEndpoints(config, host_name)) {
      options.controller_endpoints.push_back({listener.name, listener.endpoint.host, listener.endpoint.port});
    }
  }
  DOHLE_RETURN_IF_ERROR(metadata::FormatStorage(env.file_system, env.random, env.clock, options).status());
  log::Info("broker", "Formatted {} for the cluster {}.", absl::StrJoin(found.unformatted, ", "),
            options.cluster_id);
  return OkStatus();
}

}  // namespace dohle
