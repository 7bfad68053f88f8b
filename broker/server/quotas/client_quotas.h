// The client quotas of one node. This class follows the quotas in the metadata, and owns the sensors that
// measure the clients. Each request looks up its limits again, so a change also affects open connections.
//
// The class is thread-safe.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <span>
#include <string_view>

#include "broker/metadata/publisher.h"
#include "broker/server/quotas/quota_table.h"
#include "broker/server/quotas/request_quota.h"
#include "broker/server/quotas/sensor_pool.h"

namespace dohle::server {

class ClientQuotas final : public metadata::MetadataPublisher {
 public:
  // `clock` and `registry` must outlive this object.
  ClientQuotas(SamplingWindows windows, SamplingWindows mutation_windows, const env::Clock& clock,
               metrics::Registry& registry);

  // Returns whether any user or client id has a quota. This is all that a request pays if none has.
  bool limits_requests() const { return limits_requests_.load(std::memory_order_relaxed); }
  // Returns the limits of the given kinds that apply to a request, or null if there are none.
  std::shared_ptr<RequestQuota> ForRequest(std::span<const QuotaKind> kinds, std::string_view user,
                                           std::string_view client_id);
  // Counts a new connection from `host`, and returns zero. If the address is over its limit, the function
  // instead returns how long the connection must be held before it is closed (KIP-612).
  absl::Duration AdmitConnection(std::string_view host);

  // Replaces all quotas. The usage is kept for each kind that still has a quota.
  void SetTable(QuotaTable table);

  std::string_view name() const override { return "client quotas"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;
  // Removes expired sensors. The metadata log advances regularly even if nothing changes.
  void OnApplied() override;

 private:
  SensorPool& Pool(QuotaKind kind, bool with_client_id);

  const SamplingWindows windows_;
  const env::Clock& clock_;
  metadata::Published<QuotaTable> table_;
  std::atomic<bool> limits_requests_{false};
  // Each kind has two pools, so that a flood of client ids cannot displace the sensor of a user.
  std::deque<SensorPool> pools_;
};

}  // namespace dohle::server
