#include "operator/k8s/namespace_shares.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "lib/base/check.h"
#include "lib/env/executor.h"
#include "lib/env/limited_log.h"
#include "operator/k8s/object.h"
#include "operator/k8s/object_filter.h"

namespace dohle::k8s {
namespace {

// The reconcilers keep state for each object, and much more for a Cluster.
constexpr size_t kBytesPerObject = 2 << 10, kBytesPerCluster = 512 << 10;
// A namespace below this size may use the last part of the memory, so that large ones cannot lock it out.
constexpr size_t kSmallNamespaceBytes = size_t{4} << 20;
constexpr size_t kLargeResponseBytes = size_t{1} << 20;
constexpr double kParsedBytesPerSecond = 32 << 20;
constexpr double kResponseTimeShare = 0.5;
constexpr absl::Duration kWorkBurst = absl::Seconds(2);
constexpr absl::Duration kResponseWindow = absl::Minutes(1);

std::string NamespaceOfOwner(const std::string& owner) { return owner.substr(0, owner.find('/')); }

// Returns an upper bound for the memory that a cache keeps of `object`. No cache keeps the managed fields.
size_t CachedBytes(const Resource& kind, const Json& object) {
  const Json* dropped = Find(object, "metadata.managedFields");
  size_t parsed = ParsedBytes(object);
  if (dropped != nullptr) parsed -= std::min(parsed, ParsedBytes(*dropped));
  // The other kinds may be kept both as JSON and in decoded form.
  if (kind != kTopics) return 2 * parsed;
  // A namespace can have thousands of Topics. Each is kept only in decoded form and as the text of its manifest.
  size_t text = WriteJson(object).size();
  if (dropped != nullptr) text -= std::min(text, WriteJson(*dropped).size());
  return parsed / 2 + 2 * text;
}

}  // namespace

NamespaceShares::NamespaceShares(const env::Clock& clock, size_t memory_limit, Handler on_change)
    : clock_(clock),
      memory_limit_(memory_limit),
      on_change_(std::move(on_change)),
      // The charges overestimate the memory. With this total, a full namespace leaves the others a share's worth.
      budget_(memory_limit == SIZE_MAX ? SIZE_MAX : memory_limit + memory_limit / 4, share()) {}

Status NamespaceShares::ShareError(const std::string& ns) const {
  if (budget_.used_by(ns) < share() / 2 && budget_.used() > memory_limit_ / 2)
    return absl::ResourceExhaustedError("the operator has reached its memory limit");
  return MakeStatus(StatusCode::kResourceExhausted,
                    "it does not fit into the namespace's share of {} MiB of the operator's memory",
                    share() >> 20);
}

Status NamespaceShares::ChargeObject(const Resource& kind, const Json& object, ClientCharge& charge) {
  const std::string ns = NameOf(object).ns;
  const size_t bytes = CachedBytes(kind, object) + (kind == kClusters ? kBytesPerCluster : kBytesPerObject);
  // A flood of one kind leaves room for Clusters, Pods and responses, which the revocation of a User needs.
  size_t eighths = kind == kClusters || kind == kPods ? 8 : 7;
  if (charge.amount() > 0 || budget_.used_by(ns) + bytes < kSmallNamespaceBytes) eighths = 8;
  return charge.TrySet(budget_, ns, bytes, eighths) ? OkStatus() : ShareError(ns);
}

Status NamespaceShares::ChargeResponse(const std::string& owner, const std::string& source, size_t bytes) {
  Owner& known = owners_[owner];
  const env::MonotonicTime now = clock_.Now();
  if (now >= known.reset_at) {
    known.sources.clear();
    known.sum = 0;
    known.reset_at = now + kResponseWindow;
  }
  const auto found = known.sources.find(source);
  const size_t before = found == known.sources.end() ? 0 : found->second;
  if (bytes <= before) return OkStatus();
  DOHLE_CHECK(before <= known.sum && known.sum <= known.charge.amount());
  const size_t sum = known.sum - before + bytes;
  const std::string ns = NamespaceOfOwner(owner);
  // Any Kafka client can cause a large response. Its lasting charge must leave room for new objects.
  const size_t eighths = bytes > kLargeResponseBytes ? 6 : 8;
  if (sum > known.charge.amount() && !known.charge.TrySet(budget_, ns, sum, eighths))
    return RefuseResponse(owner);
  known.sources[source] = bytes;
  known.sum = sum;
  return OkStatus();
}

Status NamespaceShares::RefuseResponse(const std::string& owner) {
  owners_[owner].refused_until = clock_.Now() + kResponseWindow;
  const Status cause = ShareError(NamespaceOfOwner(owner));
  log::LimitedWarning("operator", "Ignoring a response of the cluster {}, because {}.", owner,
                      Message(cause));
  return MakeStatus(cause.code(), "the response was ignored, because {}", Message(cause));
}

void NamespaceShares::RetainOwners(const std::function<bool(const std::string& owner)>& exists) {
  std::erase_if(owners_, [&](const auto& entry) { return !exists(entry.first); });
}

std::vector<std::string> NamespaceShares::RefusingResponses() const {
  std::vector<std::string> namespaces;
  for (const auto& [name, owner] : owners_) {
    if (clock_.Now() >= owner.refused_until) continue;
    if (namespaces.empty() || namespaces.back() != NamespaceOfOwner(name))
      namespaces.push_back(NamespaceOfOwner(name));
  }
  return namespaces;
}

absl::Duration NamespaceShares::Spend(const std::string& ns, Activity activity, absl::Duration work) {
  if (memory_limit_ == SIZE_MAX) return absl::ZeroDuration();
  const env::MonotonicTime now = clock_.Now();
  const std::pair<std::string, Activity> key(ns, activity);
  if (!busy_until_.contains(key))
    std::erase_if(busy_until_, [&](const auto& entry) { return entry.second <= now; });
  env::MonotonicTime& until = busy_until_[key];
  until = std::max(until, now) + work;
  return std::max(until - now - kWorkBurst, absl::ZeroDuration());
}

absl::Duration NamespaceShares::Pace(const std::string& ns, bool listing, size_t bytes) {
  return Spend(ns, listing ? Activity::kList : Activity::kWatch,
               absl::Seconds(static_cast<double>(bytes) / kParsedBytesPerSecond));
}

// A small response can cause much work, so this function measures the time instead of the size.
absl::Duration NamespaceShares::PaceResponse(const std::string& owner) {
  env::Executor* const executor = env::Executor::Current();
  const absl::Duration busy_time = executor->BusyTime();
  if (memory_limit_ == SIZE_MAX || busy_time == absl::ZeroDuration()) return absl::ZeroDuration();
  const bool end_is_posted = !responding_.empty();
  EndResponse(busy_time);
  std::string ns = NamespaceOfOwner(owner);
  const absl::Duration pause = Spend(ns, Activity::kResponses, absl::ZeroDuration());
  if (pause > absl::ZeroDuration()) return pause;
  responding_ = std::move(ns);
  responding_since_ = busy_time;
  if (!end_is_posted) executor->Post([this, executor] { EndResponse(executor->BusyTime()); });
  return absl::ZeroDuration();
}

void NamespaceShares::EndResponse(absl::Duration busy_time) {
  if (responding_.empty()) return;
  Spend(std::exchange(responding_, ""), Activity::kResponses,
        (busy_time - responding_since_) / kResponseTimeShare);
}

void NamespaceShares::Ignore(const std::string& ns, std::string_view plural, Reason reason) {
  const auto [entry, added] = ignored_[ns].emplace(plural, reason);
  if (!added && entry->second.cause == reason.cause) return;
  if (reason.cause == Cause::kListing) {
    log::LimitedInfo("operator", "The namespace {} is not managed yet, because {}.", ns, reason.text);
  } else {
    log::LimitedWarning("operator", "The namespace {} is not managed, because {}.", ns, reason.text);
  }
  entry->second = std::move(reason);
  if (on_change_) on_change_(ns);
}

std::vector<std::string> NamespaceShares::Exceeding(std::string_view plural) const {
  std::vector<std::string> namespaces;
  for (const auto& [ns, reasons] : ignored_) {
    const auto found = reasons.find(plural);
    if (found != reasons.end() && found->second.cause != Cause::kForbidden) namespaces.push_back(ns);
  }
  return namespaces;
}

void NamespaceShares::Observe(const std::string& ns, std::string_view plural) {
  if (!Ignores(ns, plural)) return;
  Reasons& reasons = ignored_[ns];
  reasons.erase(reasons.find(plural));
  if (reasons.empty()) {
    ignored_.erase(ns);
    log::LimitedInfo("operator", "The namespace {} is managed again.", ns);
  }
  if (on_change_) on_change_(ns);
}

bool NamespaceShares::Ignores(const std::string& ns, std::string_view plural) const {
  const auto found = ignored_.find(ns);
  return found != ignored_.end() && found->second.contains(plural);
}

bool NamespaceShares::IsListing(const std::string& ns) const {
  const auto found = ignored_.find(ns);
  if (found == ignored_.end()) return false;
  for (const auto& entry : found->second) {
    if (entry.second.cause != Cause::kListing) return false;
  }
  return true;
}

std::string NamespaceShares::WhyIgnored(const std::string& ns,
                                        const std::vector<std::string_view>& unused) const {
  const auto found = ignored_.find(ns);
  if (found == ignored_.end()) return "";
  DOHLE_CHECK(!found->second.empty());
  for (const auto& [plural, reason] : found->second) {
    if (std::ranges::find(unused, std::string_view(plural)) != unused.end()) continue;
    return fmt::format(
        "The operator does not manage this namespace, because {}. It resumes when the cause is removed.",
        reason.text);
  }
  return "";
}

}  // namespace dohle::k8s
