// A client's connection to one broker: requests go out as they are asked for, answers are matched by their
// correlation id, so any number may be under way at once. Versions are the caller's choice: nothing is
// negotiated and nothing is sent that wasn't asked for. What the answers mean is for the caller, too.
//
//   auto connection = co_await client::BrokerConnection::Open(transport, executor, endpoint, options);
//   MetadataRequest request;
//   auto answer = co_await (*connection)->Call<MetadataResponse>(std::move(request), 12);
//   if (answer.ok()) ... answer->message ...
//
// All of it on one executor.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "lib/base/status.h"
#include "lib/env/transport.h"
#include "lib/kafka/client/any_message.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/messages/api_keys.h"

namespace dohle::kafka::client {

struct ConnectionOptions {
  std::string client_id;
  absl::Duration connect_timeout = absl::Seconds(10);
  // An answer that takes longer fails its request and, since it may still come, the connection.
  absl::Duration request_timeout = absl::Seconds(30);
  size_t max_response_bytes = size_t{64} << 20;
};

class BrokerConnection {
 public:
  // kUnavailable, kDeadlineExceeded. On `executor`.
  static env::Task<StatusOr<std::unique_ptr<BrokerConnection>>> Open(env::Transport& transport,
                                                                     env::Executor& executor,
                                                                     env::Endpoint endpoint,
                                                                     ConnectionOptions options);
  ~BrokerConnection();  // closes; requests under way fail

  // Sends `request` and waits for its answer. kUnavailable: the connection is gone, the broker may or may not
  // have acted; kDeadlineExceeded: likewise, and now it is gone; kInvalidArgument: the answer is malformed.
  template <typename Response, typename Request>
  env::Task<StatusOr<Answer<Response>>> Call(Request request, int16_t version) {
    return AwaitResponse<Response>(CallRaw(AnyRequest(std::move(request)), version));
  }
  // Does the same as Call(), but leaves the response undecoded.
  env::Task<StatusOr<RawResponse>> CallRaw(AnyRequest request, int16_t version);

  // Requests fail from now on.
  void Close();
  bool closed() const;

 private:
  struct Frame {
    int32_t correlation_id = 0;
    std::string bytes;
  };
  struct State;
  explicit BrokerConnection(std::shared_ptr<State> state) : state_(std::move(state)) {}

  StatusOr<Frame> Prepare(const AnyRequest& request, int16_t version);
  Status Send(std::string bytes);
  static env::Task<void> WriteRequests(std::shared_ptr<State> state);
  // The next one. `arrived`: what has been read of those behind it.
  static env::Task<StatusOr<std::string>> ReadResponse(State& state, std::string& arrived);
  static env::Task<void> ReadResponses(std::shared_ptr<State> state);

  const std::shared_ptr<State> state_;
};

}  // namespace dohle::kafka::client
