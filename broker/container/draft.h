// The configuration that the steps of Adapt() build together. This header is private to the directory.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/container/adapter.h"

namespace dohle::container {

inline constexpr char kSecretsDirectory[] = "/etc/kafka/secrets/";

// An `origin` is the place that messages name, such as "environment variable KAFKA_NODE_ID".
struct Draft {
  // Returns the value of a variable or a setting, or an empty string if it is not set.
  std::string Variable(std::string_view name) const;
  std::string Value(std::string_view key) const;
  // Returns whether process.roles includes `role`. By default, a node has both roles.
  bool HasRole(std::string_view role) const;
  // Returns whether the value of any setting contains `text`.
  bool Mentions(std::string_view text) const;
  // Returns the content of a file without its final line breaks. If that fails, refuses `origin` with a message
  // that quotes `path`, and returns an empty string.
  std::string Read(const std::string& path, std::string_view origin);

  // Overrides the properties file, but not --override. Refuses to replace a different value from an earlier
  // call of Set() or SetDefault().
  void Set(const std::string& key, const std::string& value, const std::string& origin);
  // Does nothing if the key is already set, or if `value` is empty.
  void SetDefault(const std::string& key, const std::string& value,
                  const std::string& origin = "default of the image");
  // Prevents the start. `message` explains the remedy, and must not quote a secret.
  void Refuse(std::string_view origin, std::string_view message);
  void Warn(std::string_view origin, std::string_view message);

  const Invocation& given;
  server::Environment variables;  // The environment, in which NAME_FILE has been replaced with NAME.
  bool in_image = false;
  std::string image_defaults;  // The text of kImageDefaultsFile.
  // True in an image, unless the command line names a file of the user, as it does in the operator's Pods.
  bool uses_image_conventions = false;
  server::ConfigMap values;  // The settings of all sources so far.
  Adapted result;
};

std::string OriginOfVariable(std::string_view name);

// The steps follow in the order in which they run. adapter.cc adds the default listeners after the second
// step, and runs the last two only in an image.

// Loads the file on the command line, or else a file that is mounted where one of Kafka's images reads it.
Status ChoosePropertiesFile(Draft& draft);
// Translates the variables that stand for one setting each.
void TranslateVariables(Draft& draft);
// Adds the key stores, the JAAS file and the users that the variables and the mounted files describe.
void AddCredentials(Draft& draft);
// Refuses the security settings that would have no effect.
void CheckSecuritySettings(Draft& draft);
// Refuses the mounted files that would have no effect.
void CheckUnusedFiles(Draft& draft);
// Puts the log directory on the user's volume, or refuses directories that miss it.
void PlaceData(Draft& draft);

// The steps share the following functions.

// Returns whether the broker reads `key`, which may have the prefix of any listener.
bool IsKnownKey(std::string_view key);
// Returns whether `key`, which may be unknown, is about encryption, authentication or authorization.
bool IsSecurityKey(std::string_view key);
// Maps the lower-case name of each listener that the settings mention to its upper-case security protocol.
std::map<std::string, std::string> ListenerProtocols(const Draft& draft);

struct Mount {
  std::string path;
  bool anonymous = false;  // The container engine has created the volume without a name.
};
// Parses the format of proc_pid_mountinfo(5). The result omits /, /proc and /sys, but has mounted files.
std::vector<Mount> ParseMounts(std::string_view mount_info);

}  // namespace dohle::container
