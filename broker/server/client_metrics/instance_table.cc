#include "broker/server/client_metrics/instance_table.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/kafka/compression.h"

namespace dohle::server {
namespace {

using kafka::ErrorCode;

constexpr absl::Duration kMinInstanceLifetime = absl::Minutes(1);

bool IsReservedInstanceId(const Uuid& id) { return id.is_zero() || id == Uuid(0, 1); }

}  // namespace

ErrorCode InstanceTable::AdmitGet(const TelemetryClient& client, const ClientSubscription& subscription,
                                  env::MonotonicTime now) {
  Instance& instance = Touch(client, subscription, now);
  if (now < instance.next_get) return ErrorCode::kThrottlingQuotaExceeded;
  instance.next_get = now + absl::Milliseconds(subscription.interval_ms);
  // Clients send their first push after a random part of the interval.
  instance.next_push = now;
  return ErrorCode::kNone;
}

ErrorCode InstanceTable::AdmitPush(const TelemetryClient& client, const ClientSubscription& subscription,
                                   const kafka::PushTelemetryRequest& request, env::MonotonicTime now) {
  if (IsReservedInstanceId(client.instance_id)) return ErrorCode::kInvalidRequest;
  Instance& instance = Touch(client, subscription, now);
  if (instance.terminated) return ErrorCode::kInvalidRequest;
  instance.terminated = request.terminating;
  if (now < instance.next_push && !request.terminating) return ErrorCode::kThrottlingQuotaExceeded;
  instance.next_push = now + absl::Milliseconds(subscription.interval_ms);

  // After the next two errors, the client asks for its subscription at once.
  instance.next_get = now;
  if (request.subscription_id != subscription.id) return ErrorCode::kUnknownSubscriptionId;
  if (!kafka::CodecFromId(request.compression_type)) return ErrorCode::kUnsupportedCompressionType;
  instance.next_get = instance.next_push;
  return request.metrics.size() > max_push_bytes_ ? ErrorCode::kTelemetryTooLarge : ErrorCode::kNone;
}

void InstanceTable::Expire(env::MonotonicTime now) {
  while (!by_expiry_.empty() && by_expiry_.begin()->first <= now) RemoveFirstToExpire();
}

InstanceTable::Instance& InstanceTable::Touch(const TelemetryClient& client,
                                              const ClientSubscription& subscription,
                                              env::MonotonicTime now) {
  Key key(client.instance_id, client.address, client.port);
  if (instances_.size() == max_instances_ && !instances_.contains(key)) RemoveFirstToExpire();
  const auto [entry, is_new] = instances_.try_emplace(key);
  Instance& instance = entry->second;
  by_expiry_.erase({instance.expires, key});
  if (is_new || instance.expires <= now || instance.subscription_id != subscription.id)
    instance = {.subscription_id = subscription.id, .next_get = now, .next_push = now};
  instance.expires = now + std::max(kMinInstanceLifetime, 3 * absl::Milliseconds(subscription.interval_ms));
  by_expiry_.emplace(instance.expires, std::move(key));
  DOHLE_CHECK(by_expiry_.size() == instances_.size() && instances_.size() <= max_instances_);
  return instance;
}

void InstanceTable::RemoveFirstToExpire() {
  instances_.erase(by_expiry_.begin()->second);
  by_expiry_.erase(by_expiry_.begin());
}

}  // namespace dohle::server
