// Charges one request to the quotas of its client, and computes the request's throttle time (KIP-219). If
// several quotas are exceeded, the longest delay counts. The class is not thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <memory>

#include "broker/server/quotas/quota_sensor.h"
#include "broker/server/quotas/quota_table.h"

namespace dohle::server {

class RequestQuota {
 public:
  // `windows` are those of the byte and request quotas. `clock` must outlive this object.
  RequestQuota(SamplingWindows windows, const env::Clock& clock) : windows_(windows), clock_(clock) {}

  // Subjects the request to a limit. The functions below do nothing for a kind that has none.
  void Limit(QuotaKind kind, double per_second, std::shared_ptr<QuotaSensor> sensor);
  void Exempt(QuotaKind kind) { Of(kind) = {}; }
  bool IsLimited(QuotaKind kind) const { return meters_[static_cast<size_t>(kind)].sensor != nullptr; }

  void ChargeProduce(size_t bytes);
  // Charges the time that the request has kept the node busy (KIP-124). Only the first call counts.
  void ChargeRequestTime(absl::Duration busy);

  // Returns the size of the largest Fetch response that the quota can allow.
  int64_t MaxFetchBytes() const;
  // Charges a Fetch response. Returns false and charges nothing if the response must be withheld, because this
  // quota or one that was charged before is exceeded.
  bool ChargeFetch(size_t bytes);

  // Charges partitions that are about to be created or deleted (KIP-599). If `strict` is true and the quota is
  // overdrawn, the function returns false and charges nothing.
  bool ChargeMutation(int64_t partitions, bool strict);
  // Ends the mutations of the request, and takes back the charge for the partitions whose change has failed.
  void SettleMutations(int64_t failed_partitions);

  absl::Duration throttle_time() const { return throttle_time_; }
  const env::Clock& clock() const { return clock_; }

 private:
  struct Meter {
    double limit = 0;
    std::shared_ptr<QuotaSensor> sensor;
  };

  Meter& Of(QuotaKind kind) { return meters_[static_cast<size_t>(kind)]; }
  void Throttle(const Meter& meter, absl::Duration delay);

  const SamplingWindows windows_;
  const env::Clock& clock_;
  std::array<Meter, kQuotaKinds> meters_;
  // A strict request is throttled only if one of its topics was refused.
  bool throttles_mutations_ = false;
  absl::Duration throttle_time_;
};

}  // namespace dohle::server
