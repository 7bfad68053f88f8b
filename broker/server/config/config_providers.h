// Replaces placeholders such as ${file:/etc/secrets.properties:password} in the values of settings. It
// implements Apache Kafka's providers for files, directories and variables (KIP-297, KIP-421, KIP-632,
// KIP-887 and KIP-993).
//
// The class is immutable, and may be used on any thread. The functions that take a file system block while
// they read, so an event loop must not call them. No error message contains a value that a provider has read.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/server/config/config_def.h"
#include "broker/server/config/environment.h"
#include "lib/env/file_system.h"

namespace dohle::server {

// A reference of the form ${provider:path:key} or ${provider:key}. The fields borrow from the searched text.
struct Placeholder {
  std::string_view text;  // The whole reference.
  std::string_view provider;
  std::string_view path;
  std::string_view key;
};

// Returns the placeholders in `value` from left to right, whether their providers exist or not.
std::vector<Placeholder> FindPlaceholders(std::string_view value);

// Returns whether `name` is config.providers.<provider>.class or config.providers.<provider>.param.<name>.
bool IsProviderKey(std::string_view name);

class ConfigProviders {
 public:
  // Creates the providers that config.providers names in the static `settings`. Returns kInvalidArgument for
  // an unknown class, and for a parameter that is invalid or unknown.
  static StatusOr<ConfigProviders> Create(const ConfigMap& settings, const Environment& environment);

  // Returns kInvalidArgument if `name` is the class or a parameter of a provider that cannot be created from
  // `settings`. As in Apache Kafka, a provider without a class is no error.
  static Status CheckSetting(const ConfigMap& settings, std::string_view name);

  bool Has(std::string_view provider) const { return providers_.contains(provider); }

  // Returns a static `value` with its placeholders replaced. The replacements are not searched again, and
  // they are appended to `secrets`. As in Apache Kafka, the placeholder of an unknown provider stays as it is.
  // Any other placeholder that has no value is an error, because it would become a predictable password.
  StatusOr<std::string> ResolveStatic(env::FileSystem& file_system, std::string_view value,
                                      std::vector<std::string>* secrets) const;

  // Returns whether the dynamic setting `name` must be passed to ResolveDynamic(). It does not block.
  bool NeedsResolution(std::string_view name, std::string_view value) const;

  // Returns the value of a dynamic setting for which NeedsResolution() is true. A client has chosen `value`
  // and must not learn the result. The function therefore returns kInvalidArgument unless `name` is of the
  // type PASSWORD, `value` is exactly one placeholder, and the provider has an allowlist.
  //
  // `settings` are the effective settings, in which the client may have declared further providers. Such a
  // provider reads only what the allowlist of a static provider of its class permits. It never replaces a
  // static provider.
  StatusOr<std::string> ResolveDynamic(env::FileSystem& file_system, std::string_view name,
                                       std::string_view value, const ConfigMap& settings = {}) const;

 private:
  enum class Kind { kFile, kDirectory, kEnvironment };

  struct Provider {
    Kind kind = Kind::kFile;
    bool has_allowlist = false;
    std::vector<std::string> allowed_paths;  // The paths are normalized and end with a slash.
    Environment variables;                   // Only the allowed variables.
  };

  static StatusOr<Provider> CreateProvider(const ConfigMap& settings, const std::string& name,
                                           const Environment& environment);
  static StatusOr<std::string> Read(env::FileSystem& file_system, const Provider& provider,
                                    const Placeholder& placeholder);
  // Returns the provider that `settings` declare for `placeholder`, if the static allowlists permit what it
  // reads.
  StatusOr<Provider> DeclaredProvider(const ConfigMap& settings, const Placeholder& placeholder) const;

  std::map<std::string, Provider, std::less<>> providers_;
};

}  // namespace dohle::server
