// The common declarations of the generated message headers. Include the header of a message instead of this
// one, for example "lib/kafka/messages/produce_request.h".
//
// A message is a plain struct with the fields of all its versions. A field that is missing from a version
// keeps its default value when decoded, and is omitted when encoded. The defaults are the same as in Kafka.
// In particular, a nullable field defaults to empty rather than null, unless its schema specifies `= null` or
// its type is `records`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "lib/base/uuid.h"
#include "lib/kafka/text.h"
#include "lib/kafka/version_range.h"

namespace dohle::kafka {

class Reader;
class Writer;

// These functions are generated for each message M:
//
// absl::Status Decode(Reader&, int16_t version, M* out);
//   Decodes a message, which points into the reader's buffer. Returns kUnimplemented for an unknown version.
//   Returns kInvalidArgument for malformed input, and *out is then unspecified. To reject trailing bytes, the
//   caller must check reader.empty().
// size_t EncodedSize(const M&, int16_t version);
//   Returns the exact number of bytes that Encode() produces, including file slices.
// void Encode(const M&, int16_t version, Writer&);
//   Encodes a message. `version` must be in M::kVersions. Fields that the version lacks are silently dropped,
//   even if they are not ignorable, so the caller must take the limits of old versions into account.
// std::string ToString(const M&);
//   Returns one line of bounded length for debugging. It shows the fields of all versions, including secrets.
//   The caller must link the library kafka_inspection.

}  // namespace dohle::kafka
