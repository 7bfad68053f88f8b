// NodeClient sends requests to one node, which may be a broker or a controller. It connects on demand,
// negotiates the API versions, and connects again after a failure. It never repeats a request, because only the
// caller knows whether that is safe.
//
//   NodeClient client(env.transport, executor, {.connection = {.client_id = "example"}}, endpoint);
//   auto response = co_await client.Call<MetadataResponse>(std::move(request));
//
// A client has at most one connection, and a node responds to the requests of a connection in order. Each kind
// of traffic therefore needs its own client, so that a slow request does not delay an urgent one.
//
// The timeouts grow while the node is alive but slow (lib/base/patience.h), because each timeout costs that node
// another handshake. A caller still waits for a connection only for the configured time. The attempt then continues,
// and the next call uses it.
//
// The class is not thread-safe, and must be used on its executor. A client may be destroyed while calls are
// waiting, which then fail. After Close(), it may be destroyed on any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "lib/base/backoff.h"
#include "lib/base/patience.h"
#include "lib/kafka/client/connection.h"

namespace dohle::kafka::client {

// Selects what a client asks for with ApiVersions when it has connected.
enum class Negotiation : uint8_t {
  kNone,                 // The client sends no ApiVersions, and assumes that the node supports all versions.
  kVersions,             // This requires Apache Kafka 2.4.
  kVersionsAndFeatures,  // This requires Apache Kafka 3.9, and enables SupportedFeature().
};

struct NodeClientOptions {
  ConnectionOptions connection;
  Negotiation negotiation = Negotiation::kVersions;
  // After a failed connection attempt, calls fail at once with its error for this long. The loss of an
  // established connection starts no backoff.
  Backoff backoff = {};
  // Further requests wait, and the request timeout does not include that wait.
  size_t max_in_flight = SIZE_MAX;
  // The error code for a connection that the node accepted and that was then closed. With another code,
  // kUnavailable always means that the node could not be reached.
  StatusCode lost_connection_code = StatusCode::kUnavailable;
  Patience patience = {};  // Sets how far the request timeout grows.
};

class NodeClient {
 public:
  // `transport` and `executor` must outlive this object. A connection attempt that has been abandoned continues
  // in the background until its timeout, and uses the environment's network.
  NodeClient(env::Transport& transport, env::Executor& executor, NodeClientOptions options,
             std::optional<env::Endpoint> endpoint = std::nullopt);
  ~NodeClient() { Close(); }
  NodeClient(const NodeClient&) = delete;

  // Sets the node's address, and calls Disconnect() if it has changed. Without one, calls return kUnavailable.
  void SetEndpoint(std::optional<env::Endpoint> endpoint);

  // Connects if necessary. Concurrent callers share one attempt. If the result is OK, connected() is true.
  // Returns the errors of the transport unchanged, so env::IsRefused() applies to them, and kCancelled after
  // Close(). Returns kDeadlineExceeded after `max_wait` or the configured timeouts. The attempt may then continue.
  env::Task<Status> Connect(absl::Duration max_wait = absl::InfiniteDuration());

  // Sends `request` in the highest of `versions` that both sides support, and returns the response. Returns
  // kUnimplemented if there is no such version, and the errors of Connect() and BrokerConnection::Call(). If
  // the client is connected and below max_in_flight, the request is encoded before the task suspends.
  template <typename Response, typename Request>
  env::Task<StatusOr<DecodedResponse<Response>>> Call(Request request,
                                                      VersionRange versions = Request::kVersions) {
    return AwaitResponse<Response>(CallRaw(AnyRequest(std::move(request)), versions));
  }
  // Does the same as Call(), but leaves the response undecoded.
  env::Task<StatusOr<RawResponse>> CallRaw(AnyRequest request, VersionRange versions);

  // Returns the levels of `feature` that the node supports, or [0, 0] if it lists none. Requires connected().
  VersionRange SupportedFeature(std::string_view feature) const;

  bool connected() const;
  // Returns whether a connection attempt is in progress, and whether it has got more time because the node is slow.
  bool connecting() const;
  bool connecting_patiently() const;
  // Returns how long a caller with a timeout of its own should wait instead, given the node's recent responses.
  absl::Duration Stretch(absl::Duration timeout) const;
  // Returns to the configured timeout for requests.
  void ForgetDelays();
  // Returns whether calls currently fail without a connection attempt.
  bool backing_off() const;

  // Closes the connection or abandons the attempt, so that all calls in progress fail at once. It also ends the
  // backoff. The next call connects again.
  void Disconnect();
  // Disconnects permanently. Safe to call more than once.
  void Close();

 private:
  struct Delays;
  struct Session;
  void StartSession();

  env::Transport& transport_;
  env::Executor& executor_;
  const NodeClientOptions options_;
  std::optional<env::Endpoint> endpoint_;
  const std::shared_ptr<Delays> delays_;
  std::shared_ptr<Session> session_;  // It is null before the first call and after Disconnect().
  bool closed_ = false;
};

}  // namespace dohle::kafka::client
