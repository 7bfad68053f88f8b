#include "broker/backup_command.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "broker/startup/restore_plane.h"
#include "lib/base/log.h"
#include "lib/env/posix/environment_variable.h"
#include "lib/env/posix/posix_env.h"
#include "lib/env/run_and_wait.h"
#include "lib/http/http_server.h"
#include "lib/kafka/settings/host_port.h"

namespace dohle {
namespace {

constexpr absl::Duration kMinPlanRetryDelay = absl::Seconds(5);

// The object must outlive the threads of its environment, which has a single executor.
class PlanCommand {
 public:
  PlanCommand(env::Env& env, const server::LoadedConfig& config, object_store::Platform platform)
      : env_(env), config_(config), platform_(std::move(platform)) {}

  Status Print() {
    const backup::Response response =
        env::RunAndWait(*env_.executors.front(), Plan(OpenStores(), /*with_attachments=*/false));
    std::puts(backup::Encode(response).c_str());
    return Status(static_cast<StatusCode>(response.error_code), response.error);
  }

  Status Serve(const std::string& address) {
    const std::optional<env::Endpoint> endpoint = kafka::ParseHostPort(address);
    if (!endpoint) return InvalidArgumentError("--listen {} is not of the form HOST:PORT.", address);
    std::vector<http::HttpRoute> routes;
    routes.push_back(
        {std::string(backup::kPlanPath), [this] { return Page(); }, http::RouteCost::kExpensive});
    DOHLE_ASSIGN_OR_RETURN(server_, http::HttpServer::Listen(env_, *endpoint, std::move(routes)));
    log::Info("restore", "Serving the plan on http://{}{}", ToString(server_->local()), backup::kPlanPath);
    env::Spawn(*env_.executors.front(), PlanUntilSuccess(running_.Take(), OpenStores()));
    return OkStatus();
  }

  env::Task<void> Stop() {
    server_->Stop();
    stop_.Stop();
    if (own_ != nullptr) own_->Stop();
    if (separate_ != nullptr) separate_->Stop();
    co_await running_.WaitUntilIdle();
  }

 private:
  StatusOr<archive::RestoreStores> OpenStores() {
    if (config_.config.dohle_restore_url.empty())
      return InvalidArgumentError("backup plan requires the setting dohle.restore.url.");
    if (!config_.config.dohle_object_storage_url.empty()) {
      DOHLE_ASSIGN_OR_RETURN(own_, OpenObjectStore(env_, config_.config, platform_));
    }
    if (!HasSeparateRestoreStore(config_)) return archive::RestoreStores{own_.get(), own_.get()};
    DOHLE_ASSIGN_OR_RETURN(separate_, OpenRestoreStore(env_, config_, platform_));
    return archive::RestoreStores{own_.get(), separate_.get()};
  }

  env::Task<backup::Response> Plan(StatusOr<archive::RestoreStores> stores, bool with_attachments) {
    if (!stores.ok()) co_return backup::ErrorResponse(stores.status());
    const StatusOr<archive::LoadedPoint> loaded =
        co_await archive::PlanClusterRestore(env_, config_.config, *stores, config_.config.dohle_cluster_id);
    if (!loaded.ok()) co_return backup::ErrorResponse(loaded.status());
    backup::Response response;
    response.plan = archive::DescribePoint(*loaded);
    if (with_attachments) response.plan->attachments = archive::AttachmentsOf(*loaded);
    co_return response;
  }

  env::Task<void> PlanUntilSuccess(env::RunningTasks::Hold, StatusOr<archive::RestoreStores> stores) {
    while (!stop_.stopped()) {
      const env::MonotonicTime began = env_.clock.Now();
      const backup::Response response = co_await Plan(stores, /*with_attachments=*/true);
      page_ = {200, backup::Encode(response), "application/json"};
      if (response.plan) co_return;
      log::Warning("restore", "Cannot plan the restore yet: {}", response.error);
      co_await stop_.SleepFor(std::max(kMinPlanRetryDelay, env_.clock.Now() - began));
    }
  }

  env::Task<http::HttpResponse> Page() { co_return page_; }

  env::Env& env_;
  const server::LoadedConfig& config_;
  const object_store::Platform platform_;
  std::unique_ptr<object_store::ObjectStore> own_;
  std::unique_ptr<object_store::ObjectStore> separate_;
  std::unique_ptr<http::HttpServer> server_;
  http::HttpResponse page_{503, "The backup is still being checked.\n"};
  env::StopSignal stop_;
  env::RunningTasks running_;
};

}  // namespace

StatusOr<std::function<env::Task<void>()>> ServeBackupPlan(env::Env& env, const std::string& address,
                                                           const server::LoadedConfig& config,
                                                           const object_store::Platform& platform) {
  const auto command = std::make_shared<PlanCommand>(env, config, platform);
  DOHLE_RETURN_IF_ERROR(command->Serve(address));
  return std::function<env::Task<void>()>([command] { return command->Stop(); });
}

Status RunBackupPlan(const CommandLine& line, const server::LoadedConfig& config) {
  // Without own_process, Ctrl-C ends the command while it waits for the store.
  env::PosixEnv posix({.event_loops = 1, .io_threads = 4, .own_process = !line.listen.empty()});
  posix.Start();
  PlanCommand command(posix.env(), config, {env::EnvironmentVariables()});
  Status done = line.listen.empty() ? command.Print() : command.Serve(line.listen);
  if (done.ok() && !line.listen.empty()) {
    posix.WaitForTermination();
    env::RunAndWait(*posix.env().executors.front(), command.Stop());
  }
  posix.Stop();
  return done;
}

}  // namespace dohle
