// A table of all messages, for tools that choose the message type at run time, such as conformance tests and
// fuzzers.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "lib/base/check.h"
#include "lib/kafka/codec.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka {

struct MessageInfo {
  std::string_view name;  // For example, "ProduceRequest".
  std::string_view kind;  // The kind in the schema, such as "request" or "metadata_record".
  int key;                // The API key or record type, or -1 if the message has none.
  VersionRange versions;
  // Decodes all of `bytes` and encodes the message again. Aborts if EncodedSize() disagrees with the result.
  absl::StatusOr<std::string> (*reencode)(std::string_view bytes, int16_t version);
  // Decodes one message from the start of `bytes` and returns its size in bytes.
  absl::StatusOr<size_t> (*measure)(std::string_view bytes, int16_t version);
  // Decodes all of `bytes` and returns the message as text.
  absl::StatusOr<std::string> (*print)(std::string_view bytes, int16_t version);
};

// Returns all messages, sorted by name.
std::span<const MessageInfo> AllMessages();

template <typename M>
constexpr MessageInfo InfoFor(int key, std::string_view kind) {
  return {M::kName,
          kind,
          key,
          M::kVersions,
          [](std::string_view bytes, int16_t version) -> absl::StatusOr<std::string> {
            M message;
            if (absl::Status status = DecodeFromBytes(bytes, version, &message); !status.ok()) return status;
            Writer writer;
            Encode(message, version, writer);
            absl::StatusOr<std::string> again = Flatten(writer.Finish());
            if (again.ok()) DOHLE_CHECK(again->size() == EncodedSize(message, version));
            return again;
          },
          [](std::string_view bytes, int16_t version) -> absl::StatusOr<size_t> {
            M message;
            Reader reader(bytes);
            if (absl::Status status = Decode(reader, version, &message); !status.ok()) return status;
            return reader.position();
          },
          [](std::string_view bytes, int16_t version) -> absl::StatusOr<std::string> {
            M message;
            if (absl::Status status = DecodeFromBytes(bytes, version, &message); !status.ok()) return status;
            return ToString(message);
          }};
}

}  // namespace dohle::kafka
