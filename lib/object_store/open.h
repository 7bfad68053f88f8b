// Creates the ObjectStore for a URL. docs/reference/object-stores.md describes the stores and their
// credentials.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "lib/base/status.h"
#include "lib/env/env.h"
#include "lib/object_store/object_store.h"

namespace dohle::object_store {

// The static credentials. Each name is that of a file in Options::credentials_dir, or of an environment
// variable if no directory is set. Google Cloud Storage takes an HMAC key under the first two names.
inline constexpr std::string_view kAwsAccessKeyId = "AWS_ACCESS_KEY_ID";
inline constexpr std::string_view kAwsSecretAccessKey = "AWS_SECRET_ACCESS_KEY";
inline constexpr std::string_view kAwsSessionToken = "AWS_SESSION_TOKEN";  // It is optional.
// Azure needs one of these two.
inline constexpr std::string_view kAzureStorageKey = "AZURE_STORAGE_KEY";
inline constexpr std::string_view kAzureStorageSasToken = "AZURE_STORAGE_SAS_TOKEN";

using Variables = std::map<std::string, std::string, std::less<>>;

struct Url;

// Holds the services that the process provides to every store that it opens.
struct Platform {
  // The result of env::EnvironmentVariables(), in which the platforms announce a workload identity.
  Variables environment;
  // If it is set, it replaces the client for the server or the directory. Only simulations set it.
  std::function<std::unique_ptr<ObjectStore>(const Url& url)> connect = {};
};

// The strings are the values of the settings dohle.object.storage.*. Only `url` is required.
struct Options {
  std::string url;
  std::string endpoint;
  std::string region;
  std::string credentials_dir;
  std::string ca_file;
  std::string kms_key;
  std::string encryption_keys_dir;
  std::string encryption_key;
  // These two are the fields of a Platform.
  Variables environment;
  decltype(Platform::connect) connect = {};
};

// Returns a store without contacting it and without reading any credential, so an outage cannot make this
// function fail. Returns kInvalidArgument for malformed options, and kFailedPrecondition if libcurl cannot be
// loaded. A simulation needs `connect` or a file:// store. `env` must outlive the store.
StatusOr<std::unique_ptr<ObjectStore>> Open(env::Env& env, Options options);

}  // namespace dohle::object_store
