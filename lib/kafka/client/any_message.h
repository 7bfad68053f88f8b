// Requests and responses whose type is known only at run time.
//
// Code that connects, negotiates versions and retries is the same for every API. With these types it is
// compiled once, instead of once for each API.
//
//   AnyRequest request(std::move(vote_request));
//   StatusOr<RawResponse> raw = co_await connection.CallRaw(std::move(request), version);
//   StatusOr<DecodedResponse<VoteResponse>> response = DecodeResponse<VoteResponse>(std::move(raw));
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "lib/base/status.h"
#include "lib/env/task.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/decode_limit.h"
#include "lib/kafka/messages/api_keys.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka::client {

// Owns a request message of any API. Bytes that the message borrows must stay valid until the call that sends
// it has returned. An AnyRequest cannot be copied. It can be moved, also to another thread.
class AnyRequest {
 public:
  template <typename Request>
  explicit AnyRequest(Request request)
      : key_(Request::kApiKey),
        versions_(Request::kVersions),
        message_(new Request(std::move(request)),
                 [](void* message) { delete static_cast<Request*>(message); }),
        size_([](const void* message, int16_t version) {
          return EncodedSize(*static_cast<const Request*>(message), version);
        }),
        write_([](const void* message, int16_t version, Writer& writer) {
          Encode(*static_cast<const Request*>(message), version, writer);
        }) {}

  ApiKey key() const { return key_; }
  // Returns the versions in which the message can be encoded.
  VersionRange versions() const { return versions_; }

  // Returns the number of bytes that Write() produces. Both functions require a version in versions().
  size_t Size(int16_t version) const { return size_(message_.get(), version); }
  // Encodes the message, without a request header.
  void Write(int16_t version, Writer& writer) const { write_(message_.get(), version, writer); }

 private:
  ApiKey key_;
  VersionRange versions_;
  std::unique_ptr<void, void (*)(void*)> message_;
  size_t (*size_)(const void*, int16_t);
  void (*write_)(const void*, int16_t, Writer&);
};

// A response that has been received but not decoded.
struct RawResponse {
  std::unique_ptr<const std::string> bytes;  // The response header, followed by the message.
  std::string_view body;                     // The part of `bytes` that follows the header.
  int16_t version = 0;                       // The version of the request, and therefore of the response.
  size_t max_decoded_bytes = SIZE_MAX;       // The DecodeLimit for the message.
  // If it is set, it is called after decoding, and an error replaces the message.
  std::function<Status(const DecodeLimit&)> admit_decoded = nullptr;
};

// A decoded response, together with the bytes that it borrows from.
template <typename Response>
struct DecodedResponse {
  std::unique_ptr<const std::string> bytes;  // Null if the response was produced in this process.
  Response message;
};

// Decodes `raw`, or passes its error on. Returns kInvalidArgument if the response is malformed.
template <typename Response>
StatusOr<DecodedResponse<Response>> DecodeResponse(StatusOr<RawResponse> raw) {
  if (!raw.ok()) return raw.status();
  DecodedResponse<Response> answer;
  answer.bytes = std::move(raw->bytes);
  DecodeLimit limit(raw->max_decoded_bytes);
  const Status decoded = DecodeFromBytes(raw->body, raw->version, &answer.message);
  if (raw->admit_decoded) DOHLE_RETURN_IF_ERROR(raw->admit_decoded(limit));
  if (!decoded.ok()) return decoded;
  return answer;
}

// Runs `call` and decodes its result with DecodeResponse().
template <typename Response>
env::Task<StatusOr<DecodedResponse<Response>>> AwaitResponse(env::Task<StatusOr<RawResponse>> call) {
  co_return DecodeResponse<Response>(co_await call);
}

}  // namespace dohle::kafka::client
