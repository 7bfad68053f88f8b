#include "operator/local_mode/page_process.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/transport.h"
#include "operator/k8s/object.h"
#include "operator/k8s/requests.h"

namespace dohle {
namespace {

// The first starts may fail only because the operator has not created the Cluster's Secrets yet.
constexpr int kSilentPageFailures = 5;
constexpr int kMaxPagePauseSeconds = 10;

// Returns a text that changes only if `dohle` must choose another listener, because a restart invalidates the
// printed address. The text is empty until the operator has planned the Cluster.
std::string PageAccessKey(const k8s::Json& cluster) {
  const std::string stage = k8s::FindString(cluster, "status.internalTls");
  if (stage.empty()) return "";
  return k8s::FindString(cluster, "metadata.uid") +
         (stage == "Disabled" ? k8s::WriteJson(k8s::FindList(cluster, "spec.listeners")) : std::string());
}

}  // namespace

PageProcess::PageProcess(env::Executor& executor, env::ProcessLauncher& launcher, k8s::Client& store,
                         std::vector<std::string> command)
    : executor_(executor), launcher_(launcher), store_(store), command_(std::move(command)) {}

env::Task<void> PageProcess::Run() {
  std::string served;  // The key for which the process was started.
  while (!stop_.stopped()) {
    const k8s::ListOptions everywhere;
    const StatusOr<std::vector<k8s::Json>> clusters =
        co_await k8s::ListAll(&store_, k8s::kClusters, everywhere);
    const std::string wanted = clusters.ok() && !clusters->empty() ? PageAccessKey(clusters->front()) : "";
    // Without a Cluster, the page keeps running and reports that.
    if (!wanted.empty() && !stop_.stopped()) {
      if (process_ == nullptr) {
        served = wanted;
        Launch(k8s::NameOf(clusters->front()));
      } else if (wanted != served) {
        process_->Signal(env::ProcessSignal::kKill);
      }
    }
    co_await stop_.SleepFor(absl::Seconds(std::clamp(failures_, 1, kMaxPagePauseSeconds)));
  }
}

void PageProcess::Stop() {
  stop_.Stop();
  if (process_ != nullptr) process_->Signal(env::ProcessSignal::kKill);
}

void PageProcess::Launch(const k8s::ObjectName& cluster) {
  DOHLE_CHECK(process_ == nullptr);
  // The page reads DOHLE_SCHEMA_REGISTRY, and the variables to which that configuration refers.
  env::ProcessSpec spec{.argv = command_, .capture_output = true};
  spec.inherit_environment = true;
  spec.argv.push_back(cluster.name);
  if (cluster.ns != "default") spec.argv.insert(spec.argv.end(), {"--namespace", cluster.ns});
  StatusOr<std::unique_ptr<env::Process>> process = launcher_.Launch(executor_, spec);
  if (!process.ok()) return NoteFailure(Message(process.status()));
  process_ = *std::move(process);
  env::Spawn(executor_, Follow());
}

env::Task<void> PageProcess::Follow() {
  constexpr size_t kKeptBytes = 4096;
  std::string output;
  bool serving = false;
  while (process_->output() != nullptr) {
    char buffer[512];
    const StatusOr<size_t> size = co_await env::ReadSome(*process_->output(), buffer, sizeof buffer);
    if (!size.ok() || *size == 0) break;
    if (serving || output.size() > kKeptBytes) continue;
    output.append(buffer, *size);
    const size_t begin = ("\n" + output).find("\nhttp://"), end = output.find('\n', begin);
    if (end == std::string::npos) continue;
    serving = true;
    failures_ = 0;
    hint_ = "Watch the cluster: " + output.substr(begin, end - begin);
  }
  co_await process_->Wait();
  process_.reset();
  if (serving) {
    hint_.clear();
  } else {
    NoteFailure(output.substr(0, output.find('\n')));
  }
}

void PageProcess::NoteFailure(std::string_view reason) {
  if (++failures_ >= kSilentPageFailures)
    hint_ = "The page of `dohle ui` cannot start: " + std::string(reason);
}

}  // namespace dohle
