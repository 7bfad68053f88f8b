// BrokerConnection is a client connection to one broker. A request is sent when the task of its call is
// awaited, not when Call() returns. Requests are sent in that order, and responses are matched by correlation
// id, so any number of requests may be in flight. The caller chooses the API versions and interprets the
// responses. The connection sends no requests of its own, not even ApiVersions. Production code uses
// it through NodeClient (node_client.h).
//
//   auto connection = co_await client::BrokerConnection::Open(transport, executor, endpoint, options);
//   MetadataRequest request;
//   auto response = co_await (*connection)->Call<MetadataResponse>(std::move(request), 12);
//   if (response.ok()) ... response->message ...
//
// The class is not thread-safe. It must be used on the executor that opened it.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "lib/base/status.h"
#include "lib/env/transport.h"
#include "lib/kafka/client/any_message.h"
#include "lib/kafka/decode_limit.h"
#include "lib/kafka/messages/api_keys.h"

namespace dohle::kafka::client {

// Limits what the responses of an untrusted cluster can cost. `bytes` is the size of a response as it is sent.
class ResponseGate {
 public:
  virtual ~ResponseGate() = default;
  // Is called before the memory for a response is allocated. An error closes the connection.
  virtual Status AdmitFrame(const env::Endpoint& peer, ApiKey key, size_t bytes) = 0;
  // Returns how long a response that has arrived must wait before the gate is asked again, or zero if the caller may
  // have it now. The request timeout does not include that wait.
  virtual absl::Duration Pause() = 0;
  // Returns the DecodeLimit for one response.
  virtual size_t MaxDecodedBytes() const = 0;
  // Is called when the response has been decoded within `limit`, or has exceeded it. An error fails the call.
  virtual Status AdmitDecoded(const env::Endpoint& peer, ApiKey key, size_t bytes,
                              const DecodeLimit& limit) = 0;
};

struct ConnectionOptions {
  std::string client_id;
  absl::Duration connect_timeout = absl::Seconds(10);
  // If a response takes longer, its request fails. The connection is closed too, because the response might
  // still arrive.
  absl::Duration request_timeout = absl::Seconds(30);
  // A larger response closes the connection, and all requests in flight fail with kInvalidArgument.
  size_t max_response_bytes = size_t{64} << 20;
  std::shared_ptr<ResponseGate> gate = nullptr;  // It is optional.
};

// Returns `request` as it is sent, with its size and its header. Returns kInvalidArgument if it cannot be encoded.
StatusOr<std::string> EncodeRequestFrame(const AnyRequest& request, int16_t version, int32_t correlation_id,
                                         std::string_view client_id);

class BrokerConnection {
 public:
  // Connects to `endpoint`. The caller must run on `executor`. Returns kUnavailable or kDeadlineExceeded if
  // the connection cannot be established.
  static env::Task<StatusOr<std::unique_ptr<BrokerConnection>>> Open(env::Transport& transport,
                                                                     env::Executor& executor,
                                                                     env::Endpoint endpoint,
                                                                     ConnectionOptions options);
  ~BrokerConnection();  // Closes the connection, so that requests in flight fail.

  // Sends `request` and waits for its response. `version` must be within Request::kVersions. The request must
  // be one that gets a response, so a Produce request with acks=0 would time out.
  //
  // Returns kUnavailable if the connection has failed, and kDeadlineExceeded after a timeout. In both cases
  // the connection is closed, and the broker may or may not have processed the request. Returns
  // kInvalidArgument if the request cannot be encoded or the response is malformed. The connection then stays
  // open, unless the response had an invalid size or an unknown correlation id. Once the connection is
  // closed, all requests in flight and all later calls return the error that closed it.
  template <typename Response, typename Request>
  env::Task<StatusOr<DecodedResponse<Response>>> Call(Request request, int16_t version) {
    return AwaitResponse<Response>(CallRaw(AnyRequest(std::move(request)), version));
  }
  // Does the same as Call(), but leaves the response undecoded. `timeout` replaces the request timeout.
  env::Task<StatusOr<RawResponse>> CallRaw(AnyRequest request, int16_t version,
                                           std::optional<absl::Duration> timeout = std::nullopt);

  // Closes the connection. Requests in flight and all later requests fail with kUnavailable, unless an
  // earlier error has already closed the connection. Safe to call more than once.
  void Close();
  bool closed() const;

 private:
  struct State;
  explicit BrokerConnection(std::shared_ptr<State> state) : state_(std::move(state)) {}

  Status Send(std::string bytes);
  static env::Task<void> WriteRequests(std::shared_ptr<State> state);
  // Reads the next response. `arrived` buffers the bytes that were read beyond the end of a response.
  static env::Task<StatusOr<std::string>> ReadResponse(State& state, std::string& arrived);
  static env::Task<void> ReadResponses(std::shared_ptr<State> state);

  const std::shared_ptr<State> state_;
};

}  // namespace dohle::kafka::client
