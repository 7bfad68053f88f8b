#include "tests/operator/faulty_client.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "lib/env/sleep.h"
#include "lib/env/stop_signal.h"

namespace dohle::tests {

// The message of a request that has taken effect although it returns an error.
constexpr std::string_view kAnswerLost = "the answer was lost";
namespace {

constexpr absl::Duration kCallTimeout = absl::Seconds(30);  // The request timeout of rest_client.h.

const Status& StatusOf(const Status& status) { return status; }
template <typename T>
const Status& StatusOf(const StatusOr<T>& result) {
  return result.status();
}

env::Task<StatusOr<k8s::Json>> Invalid() {
  co_return MakeStatus(StatusCode::kInvalidArgument, "the server finds it invalid");
}

}  // namespace

// A watch that randomly ends or stalls. A stalled watch delivers no further events.
class FaultyWatch : public k8s::Watch {
 public:
  FaultyWatch(std::unique_ptr<k8s::Watch> inner, FaultyClient& client)
      : inner_(std::move(inner)), client_(client) {}

  env::Task<StatusOr<k8s::WatchEvent>> Next(absl::Duration timeout) override {
    if (!stalled_ && client_.Happens(client_.faults_.watch)) {
      if (client_.Happens(0.5)) return EndWatch();
      stalled_ = true;
    }
    return stalled_ ? Stall(timeout) : inner_->Next(timeout);
  }
  void Close() override {
    inner_->Close();
    closed_.Stop();
  }

 private:
  static env::Task<StatusOr<k8s::WatchEvent>> EndWatch() {
    co_return MakeStatus(StatusCode::kUnavailable, "the stream ended");
  }
  env::Task<StatusOr<k8s::WatchEvent>> Stall(absl::Duration timeout) {
    const bool closed = co_await closed_.SleepFor(timeout);
    if (closed) co_return MakeStatus(StatusCode::kCancelled, "closed");
    co_return MakeStatus(StatusCode::kDeadlineExceeded, "nothing came");
  }

  const std::unique_ptr<k8s::Watch> inner_;
  FaultyClient& client_;
  env::StopSignal closed_;
  bool stalled_ = false;
};

bool FaultyClient::Happens(double chance) {
  constexpr uint64_t kSteps = 1'000'000;
  return static_cast<double>(random_.Below(kSteps)) < chance * kSteps;
}

env::Task<Status> FaultyClient::Before(bool write) {
  if (!write && !faults_.reads) co_return OkStatus();
  if (faults_.max_delay > absl::ZeroDuration()) {
    constexpr uint64_t kSteps = 1000;
    co_await env::Sleep(faults_.max_delay * static_cast<double>(random_.Below(kSteps)) / kSteps);
  }
  // No random number is drawn if this fault is disabled, so that it does not change the runs of other tests.
  if (faults_.timeout_probability > 0 && Happens(faults_.timeout_probability)) {
    co_await env::Sleep(kCallTimeout);
    co_return MakeStatus(StatusCode::kDeadlineExceeded, "no answer");
  }
  if (Happens(faults_.before)) co_return MakeStatus(StatusCode::kUnavailable, "no connection");
  if (write && Happens(faults_.conflict)) co_return MakeStatus(StatusCode::kAborted, "it has been modified");
  co_return OkStatus();
}

Status FaultyClient::After(bool write) {
  if (write) ++writes_;
  if (!write && !faults_.reads) return OkStatus();
  if (Happens(faults_.after)) return MakeStatus(StatusCode::kUnavailable, "{}", kAnswerLost);
  return OkStatus();
}

template <typename T>
env::Task<T> FaultyClient::WithFaults(bool write, env::Task<T> call) {
  const Status before = co_await Before(write);
  if (!before.ok()) co_return before;
  T result = co_await std::move(call);
  if (!StatusOf(result).ok()) co_return result;
  const Status after = After(write);
  if (!after.ok()) co_return after;
  co_return result;
}

env::Task<StatusOr<k8s::Json>> FaultyClient::Get(k8s::Resource resource, k8s::ObjectName name) {
  if (!faults_.leases && resource == k8s::kLeases) return inner_.Get(resource, std::move(name));
  return WithFaults(false, inner_.Get(resource, std::move(name)));
}
env::Task<StatusOr<k8s::ListPage>> FaultyClient::List(k8s::Resource resource, k8s::ListOptions options) {
  if (!options.ns.empty() && options.ns == forbidden_.second && resource.plural == forbidden_.first)
    co_return absl::PermissionDeniedError("injected: the list is forbidden");
  co_return co_await WithFaults(false, inner_.List(resource, std::move(options)));
}
env::Task<StatusOr<std::unique_ptr<k8s::Watch>>> FaultyClient::StartWatch(k8s::Resource resource,
                                                                          k8s::WatchOptions options) {
  auto started = co_await WithFaults(false, inner_.StartWatch(resource, std::move(options)));
  if (!started.ok()) co_return started.status();
  std::unique_ptr<k8s::Watch> watch = std::make_unique<FaultyWatch>(std::move(*started), *this);
  co_return watch;
}
env::Task<StatusOr<k8s::Json>> FaultyClient::Create(k8s::Resource resource, k8s::Json object) {
  return WithFaults(true, inner_.Create(resource, std::move(object)));
}
env::Task<StatusOr<k8s::Json>> FaultyClient::Replace(k8s::Resource resource, k8s::Json object,
                                                     k8s::Subresource subresource) {
  if (!faults_.leases && resource == k8s::kLeases)
    return inner_.Replace(resource, std::move(object), subresource);
  return WithFaults(true, inner_.Replace(resource, std::move(object), subresource));
}
env::Task<StatusOr<k8s::Json>> FaultyClient::Apply(k8s::Resource resource, k8s::Json object,
                                                   k8s::ApplyOptions options) {
  if (!rejected_name_.empty() && object["metadata"]["name"] == rejected_name_) return Invalid();
  if (options.dry_run) return WithFaults(false, DryRun(resource, std::move(object), std::move(options)));
  if (resource == k8s::kClusters && options.subresource == k8s::Subresource::kStatus)
    return ApplyClusterStatus(std::move(object), std::move(options));
  return WithFaults(true, inner_.Apply(resource, std::move(object), std::move(options)));
}
env::Task<StatusOr<k8s::Json>> FaultyClient::DryRun(k8s::Resource resource, k8s::Json object,
                                                    k8s::ApplyOptions options) {
  in_dry_run_ = true;
  StatusOr<k8s::Json> result = co_await inner_.Apply(resource, std::move(object), std::move(options));
  in_dry_run_ = false;
  co_return result;
}
env::Task<StatusOr<k8s::Json>> FaultyClient::ApplyClusterStatus(k8s::Json object, k8s::ApplyOptions options) {
  k8s::Json content = object;
  content["status"].erase("lastHeartbeatTime");
  StatusOr<k8s::Json> result = co_await WithFaults(true, inner_.Apply(k8s::kClusters, object, options));
  if (!result.ok() && Message(result.status()) != kAnswerLost) co_return result;
  const std::string text = k8s::WriteJson(content);
  if (std::exchange(statuses_[k8s::WriteJson(content["metadata"])], text) == text) ++heartbeats_;
  co_return result;
}
env::Task<StatusOr<k8s::Json>> FaultyClient::MergePatch(k8s::Resource resource, k8s::ObjectName name,
                                                        k8s::Json patch, k8s::Subresource subresource) {
  return WithFaults(true, inner_.MergePatch(resource, std::move(name), std::move(patch), subresource));
}
env::Task<Status> FaultyClient::Delete(k8s::Resource resource, k8s::ObjectName name,
                                       k8s::DeleteOptions options) {
  return WithFaults(true, NotifyAndDelete(resource, std::move(name), std::move(options)));
}
env::Task<Status> FaultyClient::NotifyAndDelete(k8s::Resource resource, k8s::ObjectName name,
                                                k8s::DeleteOptions options) {
  if (before_delete_) before_delete_(resource, name, options);
  co_return co_await inner_.Delete(resource, std::move(name), std::move(options));
}

}  // namespace dohle::tests
