// Finds the properties files that a user has mounted into the container.

#include <fmt/format.h>

#include <algorithm>

#include "broker/container/draft.h"
#include "broker/server/config/properties.h"
#include "broker/server/config/setting_names.h"

namespace dohle::container {
namespace {

// A server.properties in an earlier directory is preferred.
constexpr const char* kConfigDirectories[] = {"/etc/dohle",
                                              "/mnt/shared/config",
                                              "/etc/kafka/docker",
                                              "/opt/kafka/config/kraft",
                                              "/opt/kafka/config",  // Apache
                                              "/etc/kafka/kraft",
                                              "/etc/kafka",  // Confluent
                                              "/bitnami/kafka/config",
                                              "/opt/bitnami/kafka/config/kraft",
                                              "/opt/bitnami/kafka/config"};
constexpr char kConfluentFile[] = "/etc/kafka/kafka.properties";
constexpr char kInitScriptDirectory[] = "/docker-entrypoint-initdb.d";

// These keys distinguish the file of a broker from those of clients and of Log4j.
constexpr std::string_view kBrokerOnlyKeys[] = {"advertised.listeners",
                                                "authorizer.class.name",
                                                "listener.security.protocol.map",
                                                "listeners",
                                                "log.dirs",
                                                "process.roles",
                                                "sasl.enabled.mechanisms",
                                                "ssl.client.auth"};

struct MountedFile {
  std::string path;
  std::string text;
  bool conventional = false;  // The file has the name and the place of a broker's configuration.
};

// Returns the properties files that differ from the image's own, in order of preference.
std::vector<MountedFile> FindMountedFiles(Draft& draft) {
  std::vector<MountedFile> found;
  const auto add = [&](const std::string& path, bool conventional) {
    if (!path.ends_with(".properties") || std::ranges::count(found, path, &MountedFile::path) > 0) return;
    const StatusOr<std::string> text = draft.given.files.read(path);
    if (text.ok() && *text != draft.image_defaults) found.push_back({path, *text, conventional});
    if (!text.ok() && conventional) draft.Read(path, path);  // This reports the reason.
  };
  std::vector<std::string> directories(std::begin(kConfigDirectories), std::end(kConfigDirectories));
  if (const std::string own = draft.Variable("KAFKA_MOUNTED_CONF_DIR"); !own.empty())
    directories.insert(directories.begin(), own);
  for (const std::string& directory : directories) {
    const auto entries = draft.given.files.list(directory);
    if (absl::IsNotFound(entries.status())) continue;
    if (!entries.ok()) {
      draft.Refuse(directory, fmt::format("{}. Mount a directory there that the broker's user may read.",
                                          Message(entries.status())));
      continue;
    }
    for (const env::DirectoryEntry& entry : *entries) {
      const std::string path = env::JoinPath(directory, entry.name);
      add(path, entry.name == "server.properties" || path == kConfluentFile);
    }
  }
  for (const Mount& mount : ParseMounts(draft.given.mount_info)) {
    add(mount.path, false);
    add(mount.path + "/server.properties", false);
  }
  if (const auto secrets = draft.given.files.list(kSecretsDirectory); secrets.ok()) {
    for (const env::DirectoryEntry& entry : *secrets) add(kSecretsDirectory + entry.name, false);
  }
  return found;
}

// Returns whether the user evidently expects the value that an unused file gives to `key`.
bool WouldBeMissed(const Draft& draft, const MountedFile& file, const std::string& key) {
  if (draft.result.sources.file_name.empty()) return true;
  // A file with another name may belong to another node.
  if (!file.conventional) return IsSecurityKey(key) && !draft.values.contains(key);
  if (draft.uses_image_conventions || !draft.values.contains(key)) return true;
  // The file may be the template of the one on the command line, with other addresses and passwords.
  return IsSecurityKey(key) && std::ranges::count(kBrokerOnlyKeys, key) > 0;
}

}  // namespace

Status ChoosePropertiesFile(Draft& draft) {
  server::ConfigSources& sources = draft.result.sources;
  if (const auto& path = draft.given.properties_file) {
    DOHLE_ASSIGN_OR_RETURN(const std::string text, draft.given.files.read(*path));
    if (!draft.in_image || text != draft.image_defaults) {
      sources.file_name = *path;
      sources.file_text = text;
    }
  }
  draft.uses_image_conventions = draft.in_image && sources.file_name.empty();
  if (draft.uses_image_conventions) {
    const std::vector<MountedFile> files = FindMountedFiles(draft);
    if (const auto file = std::ranges::find(files, true, &MountedFile::conventional); file != files.end()) {
      sources.file_name = file->path;
      sources.file_text = file->text;
    }
  }
  // LoadConfigSources() reports syntax errors.
  draft.values = server::ParseProperties(sources.file_text).value_or(server::ConfigMap());
  return OkStatus();
}

void CheckUnusedFiles(Draft& draft) {
  const server::ConfigSources& used = draft.result.sources;
  for (const MountedFile& file : FindMountedFiles(draft)) {
    // A placeholder such as ${file:PATH:KEY} also uses a file.
    if (file.text == used.file_text || draft.Mentions(":" + file.path + ":")) continue;
    const server::ConfigMap values = server::ParseProperties(file.text).value_or(server::ConfigMap());
    const bool for_broker =
        !values.contains("bootstrap.servers") && !values.contains("kafkastore.bootstrap.servers") &&
        std::ranges::any_of(kBrokerOnlyKeys, [&](std::string_view key) { return values.contains(key); });
    if (!file.conventional && !for_broker) continue;
    for (const auto& [key, value] : values) {
      if (!server::LooksLikeSetting(key, value)) continue;
      if (draft.Value(key) == Trimmed(value) || !WouldBeMissed(draft, file, key)) continue;
      draft.Refuse(
          file.path,
          fmt::format(
              "This file sets {}, but the broker does not read it. Move its settings to {}, or remove it.",
              key, used.file_name.empty() ? "/mnt/shared/config/server.properties" : used.file_name));
      break;
    }
  }
  if (const auto scripts = draft.given.files.list(kInitScriptDirectory); scripts.ok() && !scripts->empty()) {
    draft.Refuse(kInitScriptDirectory,
                 "This image does not run initialization scripts. Run them in a second container that waits "
                 "for the broker.");
  }
}

}  // namespace dohle::container
