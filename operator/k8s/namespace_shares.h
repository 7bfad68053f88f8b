// Divides the operator's memory and time among the namespaces, and records the namespaces that it cannot observe.
//
// Each namespace may use half of the memory limit. Two things are charged to it, at estimates that include the state
// which the reconcilers derive from them: its cached objects, and the responses of its brokers and Pods. An object
// that does not fit is ignored. The caches are then incomplete, so nothing may be planned for that namespace.
//
// The class does no I/O and is not thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "lib/base/client_budget.h"
#include "lib/base/status.h"
#include "lib/env/clock.h"
#include "operator/k8s/json.h"
#include "operator/k8s/resource.h"

namespace dohle::k8s {

// The default of the chart.
inline constexpr size_t kDefaultMemoryLimit = size_t{512} << 20;

class NamespaceShares {
 public:
  // Is called when the operator begins or ceases to ignore a kind in the namespace `ns`.
  using Handler = std::function<void(const std::string& ns)>;

  // The causes for which a cache is incomplete.
  enum class Cause {
    kExceeded,   // The namespace has exceeded one of its limits.
    kForbidden,  // The operator lacks a permission.
    kListing,    // The first list is still in progress, and the other namespaces no longer wait for it.
  };
  struct Reason {
    Cause cause;
    std::string text;  // A clause that names the object.
  };

  // `clock` must outlive this object. With a `memory_limit` of SIZE_MAX, neither memory nor time is limited.
  NamespaceShares(const env::Clock& clock, size_t memory_limit, Handler on_change = {});

  // Sets `charge` to the cost of caching `object`. Returns kResourceExhausted and changes nothing if it does not fit.
  Status ChargeObject(const Resource& kind, const Json& object, ClientCharge& charge);
  // Restores an amount that `charge` had before ChargeObject().
  void RestoreCharge(ClientCharge& charge, size_t bytes) {
    charge.Set(budget_, std::string(charge.client()), bytes);
  }

  // Charges `bytes` for a response before the memory is allocated, or returns kResourceExhausted. `owner` identifies
  // a Kafka cluster, and has the form "namespace/name". A response replaces the previous ones of the same `source`,
  // such as a broker, so only the largest counts. The reconcilers keep the last state that they have observed, so the
  // charge of an owner falls only when RetainOwners() drops it.
  Status ChargeResponse(const std::string& owner, const std::string& source, size_t bytes);
  // Records that a response for `owner` is too large, and returns the error for its request.
  Status RefuseResponse(const std::string& owner);
  void RetainOwners(const std::function<bool(const std::string& owner)>& exists);

  // Records that `bytes` of parsed objects were processed for `ns`, and returns how long its stream must now pause.
  // Lists have an allowance of their own, so that a large list does not make the watches look too busy.
  absl::Duration Pace(const std::string& ns, bool listing, size_t bytes);

  // Returns how long the caller must pause before it asks again, or zero if it may process a response for `owner`
  // now. In that case, the namespace is charged for the processor time until the executor has run the work that is
  // ready. The responses of a namespace get half of the executor's time at most. Call it on the executor.
  absl::Duration PaceResponse(const std::string& owner);

  // Records that the cache of the kind `plural` lacks an object or a change in `ns`. If the kind is already ignored
  // there for the same cause, the first reason is kept.
  void Ignore(const std::string& ns, std::string_view plural, Reason reason);
  // Returns the namespaces in which `plural` is ignored for another reason than a missing permission.
  std::vector<std::string> Exceeding(std::string_view plural) const;
  // Records that the cache is complete again.
  void Observe(const std::string& ns, std::string_view plural);
  bool Ignores(const std::string& ns, std::string_view plural) const;
  // Returns the sentences that explain why `ns` cannot be observed, or "" if all its caches are complete.
  // The kinds in `unused` do not count.
  std::string WhyIgnored(const std::string& ns, const std::vector<std::string_view>& unused = {}) const;
  // Returns true if `ns` is ignored only because lists are in progress. Its statuses should then stay as they are.
  bool IsListing(const std::string& ns) const;
  // Returns the ignored kinds of each namespace, with the reasons.
  using Reasons = std::map<std::string, Reason, std::less<>>;
  const std::map<std::string, Reasons>& ignored() const { return ignored_; }
  // Returns the namespaces for which a response was refused in the last minute, each one once.
  std::vector<std::string> RefusingResponses() const;

  size_t share() const { return memory_limit_ / 2; }
  size_t used_by(const std::string& ns) const { return budget_.used_by(ns); }

 private:
  struct Owner {
    ClientCharge charge;
    // The largest recent response of each source, and their sum. Brokers change their addresses, so both are reset.
    std::map<std::string, size_t> sources;
    size_t sum = 0;
    env::MonotonicTime reset_at, refused_until;
  };
  // Each activity of a namespace has its own allowance of time.
  enum class Activity { kWatch, kList, kResponses };

  Status ShareError(const std::string& ns) const;
  // Adds `work` to the time that `ns` has used, and returns how long the activity must pause.
  absl::Duration Spend(const std::string& ns, Activity activity, absl::Duration work);
  // Charges the response in progress, if there is one. `busy_time` is the present value of Executor::BusyTime().
  void EndResponse(absl::Duration busy_time);

  const env::Clock& clock_;
  const size_t memory_limit_;
  const Handler on_change_;
  ClientBudget budget_;
  std::map<std::string, Owner> owners_;
  std::map<std::pair<std::string, Activity>, env::MonotonicTime> busy_until_;
  std::string responding_;           // The namespace whose response is being processed, or "".
  absl::Duration responding_since_;  // The value of Executor::BusyTime() when that processing began.
  std::map<std::string, Reasons> ignored_;
};

}  // namespace dohle::k8s
