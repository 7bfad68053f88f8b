#include "broker/authorizer/audit_log.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "lib/base/client_budget.h"
#include "lib/base/mutex.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/principal.h"

namespace dohle::authorizer {
namespace {

std::string_view AuditNameOf(kafka::AclResourceType type) {
  switch (type) {
    case kafka::AclResourceType::kTopic:
      return "Topic";
    case kafka::AclResourceType::kGroup:
      return "Group";
    case kafka::AclResourceType::kCluster:
      return "Cluster";
    case kafka::AclResourceType::kTransactionalId:
      return "TransactionalId";
    case kafka::AclResourceType::kDelegationToken:
      return "DelegationToken";
    case kafka::AclResourceType::kUser:
      return "User";
    case kafka::AclResourceType::kAny:
      break;
  }
  return "Unknown";
}

std::string RuleOf(const AuditEvent& event) {
  if (event.super_user) return "SuperUser";
  if (event.acl == nullptr) return event.allowed ? "DefaultAllow" : "DefaultDeny";
  const kafka::Acl& acl = *event.acl;
  return fmt::format(
      "MatchingAcl(acl=StandardAcl[resourceType={}, resourceName={}, patternType={}, principal={}, host={}, "
      "operation={}, permissionType={}])",
      AclName(acl.resource_type), log::Shorten(acl.resource_name), AclName(acl.pattern_type),
      log::Shorten(acl.principal), acl.host, AclName(acl.operation), AclName(acl.permission));
}

}  // namespace

std::string FormatAuditLine(const AuditEvent& event) {
  return fmt::format(
      "Principal = {} is {} operation = {} from host = {} on resource = {}:LITERAL:{} for request = {} with "
      "resourceRefCount = 1 based on rule {}",
      log::Shorten(event.client.principal), event.allowed ? "Allowed" : "Denied", AclName(event.operation),
      event.client.host, AuditNameOf(event.resource.type), log::Shorten(event.resource.name), event.api_name,
      RuleOf(event));
}

struct AuditLog::Queue {
  using Lines = std::vector<std::pair<log::Level, std::string>>;

  explicit Queue(Sink write) : sink(std::move(write)) {}

  // Writes lines until the queue is empty. The lock is not held while the sink runs.
  void Drain() {
    for (;;) {
      Lines taken;
      {
        const MutexLock lock(mutex);
        taken.swap(lines);
        queued_bytes = 0;
        draining = !taken.empty();
        if (!draining) return;
      }
      if (const int64_t dropped = unreported_drops.exchange(0); dropped > 0) {
        sink(log::Level::kWarning,
             fmt::format("{} audit lines were dropped, because clients caused them too quickly.", dropped));
      }
      for (const auto& [level, line] : taken) sink(level, line);
    }
  }

  // Counts a denial, and returns whether it may be written.
  bool AdmitDenial(const Identity& client, env::MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
    if (!denials || now >= denials_end) {
      denials.emplace(size_t{kMaxDenialLinesPerMinute}, size_t{kMaxDenialLinesPerClientAndMinute});
      denials_end = now + absl::Minutes(1);
    }
    const bool anonymous = client.principal == kafka::Principal().ToString();
    return denials->TryCharge(anonymous ? client.host : client.principal, 1);
  }

  const Sink sink;
  std::atomic<int64_t> unreported_drops{0};
  Mutex mutex;
  std::optional<ClientBudget> denials
      ABSL_GUARDED_BY(mutex);  // It counts the lines of the minute before `denials_end`.
  env::MonotonicTime denials_end ABSL_GUARDED_BY(mutex);
  Lines lines ABSL_GUARDED_BY(mutex);
  size_t queued_bytes ABSL_GUARDED_BY(mutex) = 0;
  bool draining ABSL_GUARDED_BY(mutex) = false;
};

AuditLog::AuditLog(env::BlockingPool& pool, const env::Clock& clock, Sink sink,
                   metrics::Counter dropped_lines)
    : pool_(pool),
      clock_(clock),
      dropped_lines_(std::move(dropped_lines)),
      queue_(std::make_shared<Queue>(std::move(sink))) {}

void AuditLog::CountDropped() {
  dropped_lines_.Increment();
  queue_->unreported_drops.fetch_add(1, std::memory_order_relaxed);
}

void AuditLog::Write(AuditLevel level, const Identity& client, absl::FunctionRef<std::string()> format) {
  const bool denial = level == AuditLevel::kInfo;
  const env::MonotonicTime now = clock_.Now();
  MutexLock lock(queue_->mutex);
  // Half of the queue is reserved for denials, so that allowed operations cannot displace them.
  const size_t max_bytes = denial ? kMaxQueuedAuditBytes : kMaxQueuedAuditBytes / 2;
  const bool admitted = queue_->queued_bytes < max_bytes && (!denial || queue_->AdmitDenial(client, now));
  lock.Unlock();
  if (!admitted) return CountDropped();
  std::string line = format();
  lock.Lock();
  queue_->queued_bytes += line.size();
  queue_->lines.emplace_back(denial ? log::Level::kInfo : log::Level::kDebug, std::move(line));
  const bool was_draining = std::exchange(queue_->draining, true);
  lock.Unlock();
  if (!was_draining) pool_.Submit([queue = queue_] { queue->Drain(); });
}

}  // namespace dohle::authorizer
