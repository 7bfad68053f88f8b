#include "broker/server/network/dispatcher.h"

#include <utility>

#include "broker/server/network/message_codec.h"
#include "lib/base/check.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/error_code.h"
#include "lib/kafka/messages/api_versions_response.h"
#include "lib/kafka/messages/request_header.h"

namespace dohle::server {
namespace {

constexpr size_t kApiKeyAndVersionBytes = 4;

// Builds the response to an unsupported version of ApiVersions. KIP-511 requires a version 0 response that
// lists the supported range.
std::optional<kafka::EncodedMessage> UnsupportedApiVersions(RequestContext& context, const ServedApi& api) {
  kafka::ApiVersionsResponse response;
  response.error_code = static_cast<int16_t>(kafka::ErrorCode::kUnsupportedVersion);
  response.api_keys.push_back({.api_key = static_cast<int16_t>(api.key),
                               .min_version = api.announced_versions.min,
                               .max_version = api.announced_versions.max});
  return EncodeResponse(context, api.key, 0, response);
}

}  // namespace

bool IsNodeTraffic(kafka::ApiKey key) {
  using enum kafka::ApiKey;
  return key == kFetch || key == kFetchSnapshot || key == kVote || key == kBeginQuorumEpoch ||
         key == kBrokerHeartbeat || key == kAlterPartition;
}

Dispatcher::Dispatcher(std::vector<ServedApi> apis, RequestMetricsTable* metrics, ListenerRole role,
                       std::function<size_t()> count_replicas)
    : apis_(std::move(apis)), metrics_(metrics), role_(role), count_replicas_(std::move(count_replicas)) {
  for (const ServedApi& api : apis_) {
    const auto index = static_cast<size_t>(api.key);
    DOHLE_CHECK(index < kMaxApiKeys && by_key_[index] == nullptr);
    by_key_[index] = &api;
  }
}

const ServedApi* Dispatcher::Find(int16_t key) const {
  return key < 0 || static_cast<size_t>(key) >= kMaxApiKeys ? nullptr : by_key_[static_cast<size_t>(key)];
}

env::Task<std::optional<kafka::EncodedMessage>> Dispatcher::Dispatch(RequestContext& context,
                                                                     std::string_view frame) const {
  kafka::Reader peek(frame);
  const int16_t key = peek.Int16();
  const int16_t version = peek.Int16();
  const ServedApi* found = frame.size() < kApiKeyAndVersionBytes ? nullptr : Find(key);
  if (found == nullptr) {
    log::LimitedWarning("server",
                        "Closing the connection from {}. It requested API {} version {}, which this listener "
                        "does not support.",
                        context.connection.client_host, key, version);
    context.CloseConnection(CloseReason::kInvalidRequest);
    co_return std::nullopt;
  }
  const ServedApi& api = *found;
  context.dispatcher = this;
  context.api_key = key;
  context.api_version = version;
  if (!api.versions.contains(version)) {
    if (api.key == kafka::ApiKey::kApiVersions) {
      // Every header version starts with the fields of version 0, so the correlation id can still be read.
      context.correlation_id = peek.Int32();
      co_return UnsupportedApiVersions(context, api);
    }
    log::LimitedWarning("server",
                        "Closing the connection from {}. It requested {} version {}, but only versions {} to "
                        "{} are supported.",
                        context.connection.client_host, kafka::ApiName(api.key), version, api.versions.min,
                        api.versions.max);
    context.CloseConnection(CloseReason::kInvalidRequest);
    co_return std::nullopt;
  }
  kafka::RequestHeader header;
  kafka::Reader reader(frame);
  Status decoded = Decode(reader, kafka::RequestHeaderVersion(api.key, version), &header);
  if (!decoded.ok()) {
    RefuseMalformed(context, api.key, Message(decoded));
    co_return std::nullopt;
  }
  context.correlation_id = header.correlation_id;
  if (header.client_id) context.client_id = header.client_id->view();
  if (metrics_ != nullptr) {
    context.metrics = &metrics_->For(api.key);
    context.metrics->Request(version, frame.size());
  }
  if (role_ == ListenerRole::kController && context.connection.mark_as_node && IsNodeTraffic(api.key) &&
      (!api.may_act_as_node || api.may_act_as_node(context)))
    std::exchange(context.connection.mark_as_node, nullptr)();
  auto result = co_await api.serve(context, frame.substr(reader.position()));
  if (context.metrics != nullptr) context.metrics->Errors(context.errors);
  if (result && result->error != nullptr) {
    log::LimitedWarning("server",
                        "Closing the connection from {}: the {} response cannot be encoded because {}",
                        context.connection.client_host, kafka::ApiName(api.key), result->error);
    context.CloseConnection();
    co_return std::nullopt;
  }
  co_return result;
}

}  // namespace dohle::server
