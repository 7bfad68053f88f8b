// Translates the conventions of the images apache/kafka (KIP-975), confluentinc/cp-kafka and bitnami/kafka into
// broker settings. A setting or a volume that a user evidently meant for the broker either takes effect, or
// causes an error that names the remedy. docs/reference/container-images.md lists the conventions.
//
// Variables are translated wherever the broker runs. Mounted files and volumes are only searched in Dohle's
// images, which the adapter recognizes by kImageDefaultsFile.
//
// The functions have no effects, and see files only through their argument. They may be called on any thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/server/config/config_sources.h"

namespace dohle::container {

// packaging/image.py writes these files. The first is a copy of the image's server.properties, which shows
// whether the user has changed that file. The second lists the image's directories, one on each line, so
// that volumes can be recognized without /proc.
inline constexpr char kImageDefaultsFile[] = "/usr/share/dohle-image/server.properties";
inline constexpr char kImageDirectoriesFile[] = "/usr/share/dohle-image/directories";

// A read-only view of a file system. Both functions return kNotFound if the path does not exist.
struct Files {
  std::function<StatusOr<std::string>(const std::string& path)> read;
  std::function<StatusOr<std::vector<env::DirectoryEntry>>(const std::string& path)> list;
};

// Returns a view whose functions block. `file_system` must outlive it.
Files FilesOf(env::FileSystem& file_system);

// Everything that the user has given to the process.
struct Invocation {
  server::Environment environment;
  std::optional<std::string> properties_file;                  // The path on the command line.
  std::vector<std::pair<std::string, std::string>> overrides;  // The options --override, in order.
  Files files;
  std::string mount_info;  // The text of /proc/self/mountinfo. It is empty if /proc is not mounted.
};

struct Adapted {
  // The argument for LoadConfigSources(), which also reports the adapter's errors. `file_system` is null.
  server::ConfigSources sources;
  // The users that new storage must be formatted with, in the syntax of `storage format --add-scram`.
  std::vector<std::string> scram_users;
  // A line to log when the node has started, because Testcontainers waits for it. It may be empty.
  std::string ready_message;
  // The remedy for a failure with kPermissionDenied. It is empty outside of an image.
  std::string permission_advice;
};

// Fails only if `properties_file` cannot be read. All other mistakes are in `sources.errors`.
StatusOr<Adapted> Adapt(const Invocation& invocation);

// Returns the options that Kafka's start script would pass to Java, separated by spaces.
std::string JavaOptions(const server::Environment& environment);

}  // namespace dohle::container
