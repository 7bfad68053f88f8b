#include "operator/local_mode/local_mode.h"

#include <fmt/core.h>

#include <map>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "lib/base/shell_word.h"
#include "lib/env/stop_signal.h"
#include "lib/http/http_server.h"
#include "operator/api/kinds.h"
#include "operator/k8s/object.h"
#include "operator/k8s/requests.h"
#include "operator/local/schema_validator.h"
#include "operator/local/secret_rules.h"
#include "operator/local_mode/local_advice.h"

namespace dohle {
namespace {

// The file holds "host:port" while the operator runs.
std::string HttpAddressFile(const std::string& data_directory) {
  return env::JoinPath(data_directory, "http-address");
}

env::Task<http::HttpResponse> AllObjects(k8s::Client* store, std::string tool) {
  k8s::Json all = k8s::Json::array();
  for (const local::Kind& kind : local::AllKinds()) {
    const k8s::ListOptions options;
    StatusOr<std::vector<k8s::Json>> items = co_await k8s::ListAll(store, kind.resource, options);
    if (!items.ok()) continue;
    for (k8s::Json& item : *items) {
      if (kind.resource == k8s::kSecrets) local::RedactSecret(item);
      AdaptAdviceIn(item, tool);
      all.push_back(std::move(item));
    }
  }
  http::HttpResponse response;
  response.content_type = "application/json";
  response.body = k8s::WriteJson(all);
  co_return response;
}

// Returns the note of an event for `errors`, or an empty string if there are none.
std::string ManifestProblemNote(const std::vector<local::ManifestError>& errors) {
  if (errors.empty()) return "";
  const std::string first = ToString(errors.front());
  if (errors.size() == 1) return first;
  return fmt::format("The operator's output lists {} problems. The first is {}", errors.size(), first);
}

}  // namespace

LocalMode::LocalMode(env::Env& env, env::ProcessLauncher& launcher, Options options)
    : env_(env), executor_(*env.executors[0]), launcher_(launcher), options_(std::move(options)) {}

StatusOr<k8s::Client*> LocalMode::OpenStore() {
  DOHLE_RETURN_IF_ERROR(env_.file_system.CreateDirectories(options_.data_directory));
  auto locked = env_.file_system.Lock(env::JoinPath(options_.data_directory, ".lock"));
  if (!locked.ok()) {
    return MakeStatus(
        locked.status().code(),
        "another operator is already running for {}. Stop it first, or use another directory ({})",
        options_.directory, Message(locked.status()));
  }
  lock_ = std::move(*locked);
  DOHLE_ASSIGN_OR_RETURN(
      store_, local::ApiStore::Open(env_, executor_, env::JoinPath(options_.data_directory, "objects")));
  for (const api::Kind& kind : api::Kinds())
    store_->AddRule(kind.resource, local::SchemaValidator::For(kind.resource).Rule());
  return store_.get();
}

std::vector<http::HttpRoute> LocalMode::Routes() {
  k8s::Client* store = store_.get();
  const std::string tool = options_.tool + " " + options_.tool_flags;
  const auto check = [this](const http::HttpRequest& request) -> std::optional<http::HttpResponse> {
    if (options_.is_own_connection == nullptr || !options_.is_own_connection(request.peer, http_))
      return http::HttpResponse{403, "only the user who runs the operator may read this page\n"};
    return http::RequireLoopbackHost(request);
  };
  return {
      api_.Route(store),
      {"/objects", [store, tool] { return AllObjects(store, tool); }, http::RouteCost::kExpensive, check}};
}

Status LocalMode::Start(const env::Endpoint& http) {
  http_ = http;
  DOHLE_RETURN_IF_ERROR(api_.Publish(env_.file_system, options_.data_directory, http));
  DOHLE_RETURN_IF_ERROR(
      env_.file_system.WriteFileAtomically(HttpAddressFile(options_.data_directory), ToString(http)));
  local::PodRunner::Options pods{options_.data_directory, options_.program_directory};
  pods_ = std::make_unique<local::PodRunner>(env_, executor_, *store_, launcher_, std::move(pods));
  env::Spawn(executor_, pods_->Run());
  proxy_ = std::make_unique<local::ServiceProxy>(env_, executor_, *store_);
  env::Spawn(executor_, proxy_->Run());
  client_configs_ = std::make_unique<ClientConfigWriter>(env_, executor_, *store_, options_.data_directory,
                                                         options_.tool, options_.tool_flags);
  env::Spawn(executor_, client_configs_->Run());
  manifests_ = std::make_unique<local::ManifestDirectory>(env_, *store_, options_.directory);
  env::Spawn(executor_, manifests_->Run());
  const k8s::EventRecorder::Options recorder{.reporting_instance = "local"};
  events_ = std::make_unique<k8s::EventRecorder>(*store_, env_, recorder);
  env::Spawn(executor_, events_->Run());
  env::Spawn(executor_, RecordManifestEvents());
  if (options_.ui) {
    std::vector<std::string> command = {env::JoinPath(options_.program_directory, "dohle"), "ui", "--local",
                                        options_.directory};
    // The page repeats these flags in its advice, so it gets only the necessary ones.
    if (options_.data_directory != env::JoinPath(options_.directory, ".dohle"))
      command.insert(command.end(), {"--data", options_.data_directory});
    page_ = std::make_unique<PageProcess>(executor_, launcher_, *store_, std::move(command));
    env::Spawn(executor_, page_->Run());
  }
  return OkStatus();
}

env::Task<void> LocalMode::RecordManifestEvents() {
  // Events expire, so a problem that remains is recorded again.
  constexpr absl::Duration kRepeatInterval = absl::Minutes(5);
  std::map<std::string, std::string> recorded;  // The last note for the uid of each Cluster.
  env::MonotonicTime repeat_at = env_.clock.Now();
  std::string previous;
  while (!stop_events_.stopped()) {
    co_await stop_events_.SleepFor(2 * local::kManifestPollInterval);
    const std::string note = ManifestProblemNote(manifests_->errors());
    // A file that is being written has mistakes for a moment.
    if (std::exchange(previous, note) != note || (note.empty() && recorded.empty())) continue;
    const k8s::ListOptions everywhere;
    const auto clusters = co_await k8s::ListAll(store_.get(), k8s::kClusters, everywhere);
    if (!clusters.ok()) continue;
    const bool repeat = env_.clock.Now() >= repeat_at;
    if (repeat) repeat_at = env_.clock.Now() + kRepeatInterval;
    std::map<std::string, std::string> before = std::exchange(recorded, {});
    for (const k8s::Json& cluster : *clusters) {
      const k8s::ObjectReference about{k8s::kClusters.ApiVersion(), std::string(k8s::kClusters.kind),
                                       k8s::NameOf(cluster), k8s::FindString(cluster, "metadata.uid")};
      const bool changed = before[about.uid] != note;
      if (!note.empty()) {
        recorded[about.uid] = note;
        if (changed || repeat)
          events_->Record(about, k8s::EventType::kWarning, "ManifestProblem", "ApplyManifests", note);
      } else if (changed) {
        events_->Record(about, k8s::EventType::kNormal, "ManifestsCorrected", "ApplyManifests",
                        "The manifests have no problems any more.");
      }
    }
  }
}

void LocalMode::StopApplyingManifests() {
  stop_events_.Stop();
  if (events_ != nullptr) events_->Stop();
  if (manifests_ != nullptr) manifests_->Stop();
}

env::Task<void> LocalMode::Stop() {
  if (page_ != nullptr) page_->Stop();
  if (proxy_ != nullptr) proxy_->Stop();
  if (client_configs_ != nullptr) client_configs_->Stop();
  if (pods_ != nullptr) co_await pods_->Stop();
  static_cast<void>(env_.file_system.Remove(ApiAccessFile(options_.data_directory)));
  static_cast<void>(env_.file_system.Remove(HttpAddressFile(options_.data_directory)));
}

std::vector<std::string> LocalMode::errors() const {
  std::vector<std::string> all;
  if (manifests_ == nullptr) return all;  // Start() creates all components together.
  for (const local::ManifestError& error : manifests_->errors()) all.push_back(ToString(error));
  all.insert(all.end(), proxy_->errors().begin(), proxy_->errors().end());
  return all;
}

std::vector<std::string> LocalMode::hints() const {
  std::vector<std::string> all;
  if (client_configs_ != nullptr) all = client_configs_->hints();
  // The advice of `dohle` names the tool without a path. The table drops the last hints first.
  if (options_.tool != "dohle") {
    all.insert(all.begin(), fmt::format("If dohle is not found: export PATH={}:\"$PATH\"",
                                        ShellWord(options_.program_directory)));
  }
  if (page_ != nullptr && !page_->hint().empty()) all.insert(all.begin(), page_->hint());
  return all;
}

}  // namespace dohle
