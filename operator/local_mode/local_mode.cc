#include "operator/local_mode/local_mode.h"

#include <fmt/core.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "lib/base/log.h"
#include "lib/env/stop_signal.h"
#include "lib/http/http_server.h"
#include "operator/api/kinds.h"
#include "operator/api/user.h"
#include "operator/local/api_store.h"
#include "operator/local/manifest_directory.h"
#include "operator/local/pod_runner.h"
#include "operator/local/schema_validator.h"
#include "operator/local/secret_rules.h"
#include "operator/local/service_proxy.h"
#include "operator/local_mode/client_configs.h"

namespace dohle {
namespace {

// Serves all objects in the store, for `get` and `describe`.
env::Task<http::HttpResponse> AllObjects(k8s::Client* store) {
  k8s::Json all = k8s::Json::array();
  for (const local::Kind& kind : local::AllKinds()) {
    k8s::ListOptions options;
    options.limit = 0;
    StatusOr<k8s::ListPage> page = co_await store->List(kind.resource, options);
    if (!page.ok()) continue;
    for (k8s::Json& item : page->items) {
      if (kind.resource == k8s::kSecrets) local::RedactSecret(item);
      all.push_back(std::move(item));
    }
  }
  http::HttpResponse response;
  response.content_type = "application/json";
  response.body = k8s::WriteJson(all);
  co_return response;
}

}  // namespace

struct LocalMode::Parts {
  Parts(env::Env& environment, env::ProcessLauncher& process_launcher, Options o)
      : env(environment),
        executor(*environment.executors[0]),
        launcher(process_launcher),
        options(std::move(o)) {}

  Status OpenStore() {
    DOHLE_RETURN_IF_ERROR(env.file_system.CreateDirectories(options.data_directory));
    auto locked = env.file_system.Lock(env::JoinPath(options.data_directory, ".lock"));
    if (!locked.ok()) {
      return MakeStatus(
          locked.status().code(),
          "another operator is already running for {}. Stop it first, or use another directory ({})",
          options.directory, Message(locked.status()));
    }
    lock = std::move(*locked);
    DOHLE_ASSIGN_OR_RETURN(
        store, local::ApiStore::Open(env, executor, env::JoinPath(options.data_directory, "objects")));
    for (const api::Kind& kind : api::Kinds())
      store->AddRule(kind.resource, local::SchemaValidator::For(kind.resource).Rule());
    return OkStatus();
  }

  void SetErrors(const std::vector<local::ManifestError>& now) {
    errors.clear();
    for (const local::ManifestError& error : now) errors.push_back(ToString(error));
  }

  env::Env& env;
  env::Executor& executor;
  env::ProcessLauncher& launcher;
  const Options options;
  std::unique_ptr<env::FileLock> lock;
  std::unique_ptr<local::ApiStore> store;
  std::unique_ptr<local::PodRunner> pods;
  std::unique_ptr<local::ServiceProxy> proxy;
  std::unique_ptr<local::ManifestDirectory> manifests;
  std::unique_ptr<ClientConfigWriter> client_configs;
  std::vector<std::string> errors;  // The current errors in the manifests.
};

LocalMode::LocalMode(env::Env& env, env::ProcessLauncher& launcher, Options options)
    : parts_(std::make_unique<Parts>(env, launcher, std::move(options))) {}
LocalMode::~LocalMode() = default;

StatusOr<k8s::Client*> LocalMode::OpenStore() {
  DOHLE_RETURN_IF_ERROR(parts_->OpenStore());
  return parts_->store.get();
}

http::HttpRoute LocalMode::ObjectsRoute() {
  k8s::Client* store = parts_->store.get();
  return {"/objects", [store] { return AllObjects(store); }, http::RouteCost::kExpensive};
}

Status LocalMode::Start(const env::Endpoint& http) {
  Parts& p = *parts_;
  DOHLE_RETURN_IF_ERROR(
      p.env.file_system.WriteFileAtomically(HttpAddressFile(p.options.data_directory), ToString(http)));
  local::PodRunner::Options pods;
  pods.data_directory = p.options.data_directory;
  pods.program_directory = p.options.program_directory;
  p.pods = std::make_unique<local::PodRunner>(p.env, p.executor, *p.store, p.launcher, std::move(pods));
  env::Spawn(p.executor, p.pods->Run());
  p.proxy = std::make_unique<local::ServiceProxy>(p.env, p.executor, *p.store);
  env::Spawn(p.executor, p.proxy->Run());
  p.client_configs =
      std::make_unique<ClientConfigWriter>(p.env, p.executor, *p.store, p.options.data_directory);
  env::Spawn(p.executor, p.client_configs->Run());
  p.manifests = std::make_unique<local::ManifestDirectory>(p.env, *p.store, p.options.directory,
                                                           [&p](const auto& errors) { p.SetErrors(errors); });
  env::Spawn(p.executor, p.manifests->Run());
  return OkStatus();
}

void LocalMode::StopApplyingManifests() {
  if (parts_->manifests != nullptr) parts_->manifests->Stop();
}

env::Task<void> LocalMode::Stop() {
  Parts& p = *parts_;
  if (p.proxy != nullptr) p.proxy->Stop();
  if (p.client_configs != nullptr) p.client_configs->Stop();
  if (p.pods != nullptr) co_await p.pods->Stop();
  static_cast<void>(p.env.file_system.Remove(HttpAddressFile(p.options.data_directory)));
}

std::vector<std::string> LocalMode::errors() const {
  std::vector<std::string> all = parts_->errors;
  if (parts_->proxy != nullptr) {
    const std::vector<std::string>& proxy_errors = parts_->proxy->errors();
    all.insert(all.end(), proxy_errors.begin(), proxy_errors.end());
  }
  if (parts_->client_configs != nullptr) {
    const std::vector<std::string>& hints = parts_->client_configs->hints();
    all.insert(all.end(), hints.begin(), hints.end());
  }
  return all;
}

std::string HttpAddressFile(const std::string& data_directory) {
  return env::JoinPath(data_directory, "http-address");
}

}  // namespace dohle
