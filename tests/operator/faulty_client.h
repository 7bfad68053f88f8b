// FaultyClient injects faults between the operator and its API server. It fails calls before or after they
// take effect, delays responses, and ends or stalls watches. The faults are reproducible from the seed of the
// simulation.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "lib/env/random.h"
#include "operator/k8s/client.h"

namespace dohle::tests {

class FaultyClient : public k8s::Client {
 public:
  // Each `double` is a probability between 0 and 1.
  struct Faults {
    double before = 0;               // A call fails without taking effect.
    double after = 0;                // A call takes effect, but still fails.
    double conflict = 0;             // A write is rejected with a conflict.
    double timeout_probability = 0;  // A call has no effect and times out after 30 seconds.
    double watch = 0;                // At each event, the watch stalls or ends.
    bool reads = true;               // If false, reads are neither failed nor delayed.
    bool leases = true;              // If false, the leader election is neither failed nor delayed.
    // The longest random delay of a call.
    absl::Duration max_delay = absl::ZeroDuration();
  };
  // `inner` and `random` must outlive this object.
  FaultyClient(k8s::Client& inner, env::Random& random) : inner_(inner), random_(random) {}

  void Set(const Faults& faults) { faults_ = faults; }
  // Rejects every Apply() of an object with this name as invalid. An empty name turns this off.
  void RejectApply(std::string name) { rejected_name_ = std::move(name); }
  // Denies lists of `resource` in the namespace `ns`. An empty namespace turns this off.
  void ForbidList(const k8s::Resource& resource, std::string ns) {
    forbidden_ = {resource.plural, std::move(ns)};
  }
  // Sets the one function that is called just before the inner client is asked to delete an object.
  using DeleteObserver = std::function<void(const k8s::Resource& resource, const k8s::ObjectName& name,
                                            const k8s::DeleteOptions& options)>;
  void BeforeDelete(DeleteObserver observer) { before_delete_ = std::move(observer); }
  // Returns true while the inner client handles a dry run. That client must not suspend.
  bool in_dry_run() const { return in_dry_run_; }
  // Returns the number of writes that the inner client has completed successfully, except for heartbeats.
  int64_t writes() const { return writes_ - heartbeats_; }
  // Returns the number of writes that changed nothing but the heartbeat in the status of a Cluster.
  int64_t heartbeats() const { return heartbeats_; }

  env::Task<StatusOr<k8s::Json>> Get(k8s::Resource resource, k8s::ObjectName name) override;
  env::Task<StatusOr<k8s::ListPage>> List(k8s::Resource resource, k8s::ListOptions options) override;
  env::Task<StatusOr<std::unique_ptr<k8s::Watch>>> StartWatch(k8s::Resource resource,
                                                              k8s::WatchOptions options) override;
  env::Task<StatusOr<k8s::Json>> Create(k8s::Resource resource, k8s::Json object) override;
  env::Task<StatusOr<k8s::Json>> Replace(k8s::Resource resource, k8s::Json object,
                                         k8s::Subresource subresource) override;
  env::Task<StatusOr<k8s::Json>> Apply(k8s::Resource resource, k8s::Json object,
                                       k8s::ApplyOptions options) override;
  env::Task<StatusOr<k8s::Json>> MergePatch(k8s::Resource resource, k8s::ObjectName name, k8s::Json patch,
                                            k8s::Subresource subresource) override;
  env::Task<Status> Delete(k8s::Resource resource, k8s::ObjectName name, k8s::DeleteOptions options) override;

 private:
  friend class FaultyWatch;
  bool Happens(double chance);
  env::Task<Status> Before(bool write);
  env::Task<StatusOr<k8s::Json>> ApplyClusterStatus(k8s::Json object, k8s::ApplyOptions options);
  env::Task<StatusOr<k8s::Json>> DryRun(k8s::Resource resource, k8s::Json object, k8s::ApplyOptions options);
  env::Task<Status> NotifyAndDelete(k8s::Resource resource, k8s::ObjectName name, k8s::DeleteOptions options);
  Status After(bool write);
  template <typename T>
  env::Task<T> WithFaults(bool write, env::Task<T> call);

  k8s::Client& inner_;
  env::Random& random_;
  Faults faults_;
  std::string rejected_name_;
  DeleteObserver before_delete_;
  bool in_dry_run_ = false;
  std::pair<std::string_view, std::string> forbidden_;  // The plural of a kind, and a namespace.
  int64_t writes_ = 0, heartbeats_ = 0;
  std::map<std::string, std::string> statuses_;  // The last status of each Cluster, without its heartbeat.
};

}  // namespace dohle::tests
