#include "broker/server/quotas/client_quotas.h"

#include <algorithm>
#include <utility>

#include "broker/metadata/raw_records.h"

namespace dohle::server {

ClientQuotas::ClientQuotas(SamplingWindows windows, SamplingWindows mutation_windows, const env::Clock& clock,
                           metrics::Registry& registry)
    : windows_(windows), clock_(clock) {
  for (size_t i = 0; i < 2 * kQuotaKinds; ++i) {
    const auto kind = static_cast<QuotaKind>(i / 2);
    pools_.emplace_back(kind, kind == QuotaKind::kMutations ? mutation_windows : windows, clock, registry);
  }
}

SensorPool& ClientQuotas::Pool(QuotaKind kind, bool with_client_id) {
  return pools_[2 * static_cast<size_t>(kind) + (with_client_id ? 1 : 0)];
}

std::shared_ptr<RequestQuota> ClientQuotas::ForRequest(std::span<const QuotaKind> kinds,
                                                       std::string_view user, std::string_view client_id) {
  const std::shared_ptr<const QuotaTable> table = table_.Current();
  std::shared_ptr<RequestQuota> quota;
  for (const QuotaKind kind : kinds) {
    const QuotaLimit limit = table->Find(kind, user, client_id);
    if (!limit.exists()) continue;
    if (quota == nullptr) quota = std::make_shared<RequestQuota>(windows_, clock_);
    const std::string_view owner = limit.by_user ? user : std::string_view();
    const std::string_view id = limit.by_client_id ? client_id : std::string_view();
    quota->Limit(kind, limit.per_second, Pool(kind, !id.empty()).Get(owner, id));
  }
  return quota;
}

absl::Duration ClientQuotas::AdmitConnection(std::string_view host) {
  const std::shared_ptr<const QuotaTable> table = table_.Current();
  const double limit = table->Has(QuotaKind::kConnections) ? table->FindConnectionRate(host) : 0;
  if (limit == 0) return absl::ZeroDuration();
  const std::shared_ptr<QuotaSensor> sensor = Pool(QuotaKind::kConnections, false).Get(host, "");
  const env::MonotonicTime now = clock_.Now();
  const absl::Duration delay = std::min(windows_.length, sensor->RecordIfWithinLimit(1, limit, now));
  sensor->CountThrottle(delay, now);
  return delay;
}

void ClientQuotas::SetTable(QuotaTable table) {
  const auto published = std::make_shared<const QuotaTable>(std::move(table));
  table_.Set(published);
  bool limits_requests = false;
  for (size_t i = 0; i < pools_.size(); ++i) {
    const auto kind = static_cast<QuotaKind>(i / 2);
    if (!published->Has(kind)) {
      pools_[i].Expire(absl::ZeroDuration());
    } else if (kind != QuotaKind::kConnections) {
      limits_requests = true;
    }
  }
  limits_requests_ = limits_requests;
}

env::Task<void> ClientQuotas::Publish(const metadata::MetadataUpdate& update) {
  if (!update.changes.everything && !update.changes.others) co_return;
  QuotaTable table;
  for (const auto& record : metadata::StoredRecords<kafka::ClientQuotaRecord>(*update.after))
    table.Set(kafka::ToQuotaEntity(record.entity), record.key.view(), record.value);
  SetTable(std::move(table));
}

void ClientQuotas::OnApplied() {
  for (SensorPool& pool : pools_) pool.Expire(kSensorExpiry);
}

}  // namespace dohle::server
