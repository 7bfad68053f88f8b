// Turns the bytes of a request into the bytes of its response. The dispatcher decodes the request header,
// checks the API key and the version, and calls the function that serves the API.
//
// Every request passes through Dispatcher::Dispatch(), including the requests that a broker forwards inside
// an Envelope. The exceptions are the requests of a SASL authentication, which an Authenticator serves.
//
// ApiTable (broker/server/api/api_table.h) defines which APIs are served, and creates one dispatcher for the
// listeners of each role. A dispatcher is immutable after construction, and may be used on any thread.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "broker/server/network/request_context.h"
#include "lib/env/task.h"
#include "lib/kafka/messages/api_keys.h"
#include "lib/kafka/version_range.h"
#include "lib/kafka/writer.h"

namespace dohle::server {

// Serves one API. The function decodes `body`, runs the handler, and returns the encoded response with its
// size prefix and header. It returns nullopt if no response is to be sent.
using ServeFunction = std::function<env::Task<std::optional<kafka::EncodedMessage>>(RequestContext& context,
                                                                                    std::string_view body)>;

// The role of a listener. Broker listeners serve clients and replica fetchers. Controller listeners serve the
// metadata quorum and the requests that brokers send to the active controller.
enum class ListenerRole { kBroker, kController };

// Returns whether requests of this API keep replication, the quorum or the cluster's membership alive. These
// APIs are Fetch, FetchSnapshot, Vote, BeginQuorumEpoch, BrokerHeartbeat and AlterPartition. Consumers send
// Fetch too, so the result does not prove that the sender is a node.
bool IsNodeTraffic(kafka::ApiKey key);

struct ServedApi {
  kafka::ApiKey key;
  kafka::VersionRange versions;  // The versions that are served.
  // The versions that ApiVersions reports. They differ from `versions` only where Apache Kafka's do.
  kafka::VersionRange announced_versions;
  ServeFunction serve;
  // True if a controller accepts this API inside an Envelope request from a broker (KIP-590).
  bool forwardable = false;
  // Encodes a response that has only the top-level error code `error`, without looking at the request. It is
  // null if the response has no such field.
  std::optional<kafka::EncodedMessage> (*refuse)(RequestContext& context, int16_t error) = nullptr;
  // Returns whether the sender is authorized to act as a node. If it is empty, every sender is.
  std::function<bool(RequestContext& context)> may_act_as_node = nullptr;
};

class Dispatcher {
 public:
  // `apis` must have at most one entry for each key. `metrics` may be null. Otherwise it must outlive this
  // object. `count_replicas` implements CountReplicas(). It may be empty, and it is called on any thread.
  explicit Dispatcher(std::vector<ServedApi> apis, RequestMetricsTable* metrics = nullptr,
                      ListenerRole role = ListenerRole::kBroker,
                      std::function<size_t()> count_replicas = nullptr);
  Dispatcher(const Dispatcher&) = delete;
  Dispatcher& operator=(const Dispatcher&) = delete;

  ListenerRole role() const { return role_; }
  std::span<const ServedApi> apis() const { return apis_; }
  // Returns the API with the given key, or null if it is not served.
  const ServedApi* Find(int16_t key) const;
  // Returns the number of replicas on this node, which determines how many partitions a request may name.
  size_t CountReplicas() const { return count_replicas_ ? count_replicas_() : 0; }

  // Serves the request in `frame`, which excludes the size prefix. Returns the encoded response, or nullopt
  // if there is none. If the request is malformed or unsupported, the function marks the connection for
  // closing in `context`, as Apache Kafka does. The exception is an unsupported version of ApiVersions, which
  // gets an UNSUPPORTED_VERSION response (KIP-511). `context` and the bytes of `frame` must outlive the task.
  //
  // On a controller listener, a request for which IsNodeTraffic() is true also calls
  // ConnectionInfo::mark_as_node, unless ServedApi::may_act_as_node rejects the sender.
  env::Task<std::optional<kafka::EncodedMessage>> Dispatch(RequestContext& context,
                                                           std::string_view frame) const;

 private:
  std::vector<ServedApi> apis_;
  RequestMetricsTable* const metrics_;
  const ListenerRole role_;
  const std::function<size_t()> count_replicas_;
  static constexpr size_t kMaxApiKeys = 128;
  std::array<const ServedApi*, kMaxApiKeys> by_key_{};
};

}  // namespace dohle::server
