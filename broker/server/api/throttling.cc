#include "broker/server/api/throttling.h"

#include <algorithm>
#include <array>

#include "broker/server/api/access.h"
#include "broker/server/network/dispatcher.h"
#include "lib/kafka/reader.h"

namespace dohle::server {
namespace {

using kafka::ApiKey;

bool IsMutation(ApiKey key) {
  return key == ApiKey::kCreateTopics || key == ApiKey::kCreatePartitions || key == ApiKey::kDeleteTopics;
}

// Returns whether throttle_time_ms is the first field in the response of a forwarded API.
bool StartsWithThrottleTime(ApiKey key) {
  using enum ApiKey;
  constexpr std::array kOthers = {kCreateAcls,        kDeleteAcls,
                                  kAlterClientQuotas, kElectLeaders,
                                  kUpdateFeatures,    kAlterUserScramCredentials,
                                  kUnregisterBroker,  kUnregisterController,
                                  kAddRaftVoter,      kAlterPartitionReassignments,
                                  kRemoveRaftVoter,   kListPartitionReassignments};
  return IsMutation(key) || std::ranges::find(kOthers, key) != kOthers.end();
}

// The exemption belongs to a request and not to its connection, so a client gains nothing by sending one request
// of a node first. The Fetch handler exempts followers, because only the request's body identifies them.
bool IsFromNode(const RequestContext& context) {
  if (context.enveloped) return false;
  const bool may_be_node = context.dispatcher->role() == ListenerRole::kController ||
                           static_cast<ApiKey>(context.api_key) == ApiKey::kWriteTxnMarkers;
  return may_be_node &&
         IsAllowed(context, AclOperation::kClusterAction, AclResource::Cluster(), Audit::kNever);
}

// Returns the time for which the request has been served, without its waits for records, replicas, group
// members or the controller. Those waits begin when the handler has both allowed the next request and suspended.
absl::Duration ServiceTime(const RequestContext& context) {
  const env::MonotonicTime waiting_since = std::max(context.next_allowed_at, context.suspended_at);
  if (waiting_since != env::MonotonicTime::Max()) return waiting_since - context.received_at;
  return context.quota->clock().Now() - context.received_at - absl::Microseconds(context.remote_us);
}

void Mute(RequestContext& context, absl::Duration time) {
  if (time <= absl::Microseconds(context.throttle_us)) return;
  context.throttle_us = absl::ToInt64Microseconds(time);
  env::MonotonicTime& until = context.connection.muted_until;
  until = std::max(until, context.quota->clock().Now() + time);
}

}  // namespace

void BeginThrottling(ClientQuotas& quotas, RequestContext& context) {
  if (context.quota != nullptr || IsFromNode(context)) return;
  const auto key = static_cast<ApiKey>(context.api_key);
  std::array<QuotaKind, 2> kinds{};
  size_t count = 0;
  // The broker that sent an envelope charges the request's time.
  if (!context.enveloped) kinds[count++] = QuotaKind::kRequestTime;
  if (key == ApiKey::kProduce) {
    kinds[count++] = QuotaKind::kProduce;
  } else if (key == ApiKey::kFetch || key == ApiKey::kShareFetch) {
    kinds[count++] = QuotaKind::kFetch;
  } else if (IsMutation(key)) {
    kinds[count++] = QuotaKind::kMutations;
  }
  context.quota =
      quotas.ForRequest({kinds.data(), count}, context.connection.principal.name, context.client_id);
  if (context.quota != nullptr) context.quota_clock = &context.quota->clock();
}

int32_t EndThrottling(RequestContext& context) {
  context.quota->ChargeRequestTime(ServiceTime(context));
  Mute(context, context.quota->throttle_time());
  return static_cast<int32_t>(context.throttle_us / 1000);
}

void EndThrottlingOfForwarded(RequestContext& context, kafka::EncodedMessage& response) {
  EndThrottling(context);
  const auto key = static_cast<ApiKey>(context.api_key);
  if (!StartsWithThrottleTime(key)) return;
  // The size and the correlation id come first. A flexible header adds the number of its tagged fields.
  size_t position = 2 * sizeof(int32_t);
  if (response.bytes.size() <= position + sizeof(int32_t)) return;
  if (kafka::ResponseHeaderVersion(key, context.api_version) > 0 && response.bytes[position++] != 0) return;
  Mute(context, absl::Milliseconds(kafka::Reader(std::string_view(response.bytes).substr(position)).Int32()));
  kafka::Writer field;
  field.Int32(static_cast<int32_t>(context.throttle_us / 1000));
  response.bytes.replace(position, sizeof(int32_t), field.Finish().bytes);
}

void ThrottleProduce(RequestContext& context, bool has_response) {
  if (!has_response) context.quota->Exempt(QuotaKind::kRequestTime);
  context.quota->ChargeProduce(context.frame().size());
  Mute(context, context.quota->throttle_time());
}

bool ThrottleFetch(RequestContext& context, size_t bytes) {
  context.quota->ChargeRequestTime(ServiceTime(context));
  return !context.quota->ChargeFetch(bytes);
}

}  // namespace dohle::server
