#include "lib/kafka/client/connection.h"

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "lib/env/one_shot.h"
#include "lib/env/sleep.h"
#include "lib/kafka/endian.h"
#include "lib/kafka/messages/request_header.h"
#include "lib/kafka/messages/response_header.h"

namespace dohle::kafka::client {
namespace {

// Appends the bytes that have arrived to `arrived`. It reads a large chunk, which usually contains a whole response.
// All connections of a thread share the buffer. This function must not be a coroutine, because an event loop can move
// to another thread while a coroutine is suspended.
env::IoResult::Kind TryReadChunk(env::Connection& stream, std::string& arrived) {
  thread_local std::array<char, size_t{16} << 10> chunk;
  const env::IoResult got = stream.TryRead(chunk.data(), chunk.size());
  if (got.kind == env::IoResult::Kind::kDone) arrived.append(chunk.data(), got.bytes);
  return got.kind;
}

}  // namespace

// The state that is shared with the reading coroutine, which runs until the connection is closed.
struct BrokerConnection::State {
  using Received = StatusOr<std::string>;

  struct Waiter {
    ApiKey key;
    std::shared_ptr<env::OneShot<Received>> result;
  };

  std::unique_ptr<env::Connection> stream;
  env::Endpoint endpoint;  // Unlike the address of the peer, it stays the same when a Pod is recreated.
  ConnectionOptions options;
  int32_t next_correlation_id = 0;
  std::map<int32_t, Waiter> waiting;
  std::string outgoing;  // The bytes that wait for WriteRequests().
  bool writing = false;
  Status failure;

  void Fail(const Status& reason) {
    if (failure.ok()) failure = reason;
    stream->Close();
    for (auto& [id, waiter] : std::exchange(waiting, {})) waiter.result->Set(failure);
  }
};

env::Task<StatusOr<std::unique_ptr<BrokerConnection>>> BrokerConnection::Open(env::Transport& transport,
                                                                              env::Executor& executor,
                                                                              env::Endpoint endpoint,
                                                                              ConnectionOptions options) {
  auto stream = co_await transport.Connect(executor, endpoint, options.connect_timeout);
  if (!stream.ok()) co_return stream.status();
  auto state = std::make_shared<State>();
  state->stream = std::move(*stream);
  state->endpoint = std::move(endpoint);
  state->options = std::move(options);
  env::Spawn(executor, ReadResponses(state));
  co_return std::unique_ptr<BrokerConnection>(new BrokerConnection(std::move(state)));
}

BrokerConnection::~BrokerConnection() { Close(); }

void BrokerConnection::Close() { state_->Fail(UnavailableError("the client closed the connection")); }

bool BrokerConnection::closed() const { return !state_->failure.ok(); }

StatusOr<std::string> EncodeRequestFrame(const AnyRequest& request, int16_t version, int32_t correlation_id,
                                         std::string_view client_id) {
  RequestHeader header;
  header.request_api_key = static_cast<int16_t>(request.key());
  header.request_api_version = version;
  header.correlation_id = correlation_id;
  header.client_id = client_id;
  const int16_t header_version = RequestHeaderVersion(request.key(), version);
  const size_t size = EncodedSize(header, header_version) + request.Size(version);
  Writer writer(sizeof(int32_t) + size);
  writer.Int32(static_cast<int32_t>(size));
  Encode(header, header_version, writer);
  request.Write(version, writer);
  EncodedMessage message = writer.Finish();
  if (message.splices.empty() && message.error == nullptr) return std::move(message.bytes);
  return Flatten(message);
}

env::Task<StatusOr<RawResponse>> BrokerConnection::CallRaw(AnyRequest request, int16_t version,
                                                           std::optional<absl::Duration> timeout) {
  const int32_t correlation_id = state_->next_correlation_id;
  // The ID wraps to 0, as it does in Apache Kafka's client.
  state_->next_correlation_id = correlation_id == INT32_MAX ? 0 : correlation_id + 1;
  StatusOr<std::string> frame =
      EncodeRequestFrame(request, version, correlation_id, state_->options.client_id);
  if (!frame.ok()) co_return frame.status();
  const std::shared_ptr<State> state = state_;
  if (!state->failure.ok()) co_return state->failure;
  auto pending = std::make_shared<env::OneShot<State::Received>>();
  state->waiting.emplace(correlation_id, State::Waiter{request.key(), pending});
  DOHLE_CO_RETURN_IF_ERROR(Send(*std::move(frame)));
  std::optional<State::Received> received =
      co_await pending->WaitFor(timeout.value_or(state->options.request_timeout));
  if (!received) {
    Status late = MakeStatus(StatusCode::kDeadlineExceeded, "{} did not respond in time",
                             env::ToString(state->stream->peer()));
    state->Fail(late);
    co_return late;
  }
  if (!received->ok()) co_return received->status();
  RawResponse response;
  response.version = version;
  response.bytes = std::make_unique<const std::string>(std::move(**received));
  if (const std::shared_ptr<ResponseGate>& gate = state->options.gate; gate != nullptr) {
    for (absl::Duration pause = gate->Pause(); pause > absl::ZeroDuration(); pause = gate->Pause()) {
      co_await env::Sleep(pause);
      if (!state->failure.ok()) co_return state->failure;
    }
    response.max_decoded_bytes = gate->MaxDecodedBytes();
    response.admit_decoded = std::bind_front(&ResponseGate::AdmitDecoded, gate, state->endpoint,
                                             request.key(), response.bytes->size());
  }
  Reader reader(*response.bytes);
  ResponseHeader header;
  DOHLE_CO_RETURN_IF_ERROR(Decode(reader, ResponseHeaderVersion(request.key(), version), &header));
  response.body = std::string_view(*response.bytes).substr(reader.position());
  co_return response;
}

Status BrokerConnection::Send(std::string bytes) {
  if (!state_->failure.ok()) return state_->failure;
  if (!state_->writing) {
    // The socket buffer nearly always has room for the whole request, which avoids starting a coroutine.
    const std::string_view whole = bytes;
    const env::IoResult written = state_->stream->TryWrite({&whole, 1});
    if (written.kind == env::IoResult::Kind::kDone) bytes.erase(0, written.bytes);
    if (bytes.empty()) return OkStatus();
  }
  state_->outgoing += bytes;
  if (!state_->writing) env::Spawn(state_->stream->executor(), WriteRequests(state_));
  return state_->failure;
}

// A single coroutine writes all queued requests, so that their bytes are not interleaved.
env::Task<void> BrokerConnection::WriteRequests(std::shared_ptr<State> state) {
  state->writing = true;
  while (!state->outgoing.empty() && state->failure.ok()) {
    const std::string now = std::exchange(state->outgoing, {});
    Status written = co_await env::WriteAll(*state->stream, now);
    if (!written.ok()) state->Fail(written);
  }
  state->writing = false;
}

env::Task<StatusOr<std::string>> BrokerConnection::ReadResponse(State& state, std::string& arrived) {
  constexpr size_t kSizeBytes = sizeof(int32_t);
  while (arrived.size() < kSizeBytes) {
    const env::IoResult::Kind result = TryReadChunk(*state.stream, arrived);
    if (result == env::IoResult::Kind::kEndOfStream)
      co_return UnavailableError("{} closed the connection", env::ToString(state.stream->peer()));
    if (result == env::IoResult::Kind::kFailed)
      co_return UnavailableError("the connection to {} was lost", env::ToString(state.stream->peer()));
    if (result == env::IoResult::Kind::kWouldBlock) co_await env::Readable{state.stream.get()};
  }
  const auto size = LoadBigEndian<int32_t>(arrived.data());
  if (size < 4 || static_cast<size_t>(size) > state.options.max_response_bytes) {
    co_return InvalidArgumentError("{} sent a response with an invalid size of {} bytes",
                                   env::ToString(state.stream->peer()), size);
  }
  const auto whole = static_cast<size_t>(size);
  if (state.options.gate != nullptr) {
    // A node responds in the order of the requests. An unsolicited response is refused once it has been read.
    const ApiKey key = state.waiting.empty() ? ApiKey::kApiVersions : state.waiting.begin()->second.key;
    DOHLE_CO_RETURN_IF_ERROR(state.options.gate->AdmitFrame(state.endpoint, key, whole));
  }
  std::string bytes(arrived, kSizeBytes, whole);
  const size_t there = bytes.size();
  arrived.erase(0, kSizeBytes + there);
  if (there < whole) {
    bytes.resize(whole);
    const Status read = co_await env::ReadExactly(*state.stream, bytes.data() + there, whole - there);
    if (!read.ok()) co_return read;
  }
  co_return bytes;
}

env::Task<void> BrokerConnection::ReadResponses(std::shared_ptr<State> state) {
  std::string arrived;  // The bytes that were received but do not belong to a response yet.
  while (state->failure.ok()) {
    StatusOr<std::string> bytes = co_await ReadResponse(*state, arrived);
    if (!bytes.ok()) {
      state->Fail(bytes.status());
      break;
    }
    const auto found = state->waiting.find(LoadBigEndian<int32_t>(bytes->data()));
    if (found == state->waiting.end()) {
      state->Fail(InvalidArgumentError("{} sent a response that does not match a pending request",
                                       env::ToString(state->stream->peer())));
      break;
    }
    const auto waiter = found->second.result;
    state->waiting.erase(found);
    waiter->Set(std::move(bytes));
  }
}

}  // namespace dohle::kafka::client
