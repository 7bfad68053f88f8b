// Describes why adding partitions to a topic could stop an application. client/topic_readers.h finds obstacles.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace dohle::kafka {

struct GrowthObstacle {
  // True if there is evidence that something depends on the number of partitions, and false if the readers are
  // unknown.
  bool certain = false;
  std::string cause;  // A lower-case clause. It can contain text from clients and brokers.

  bool operator==(const GrowthObstacle&) const = default;
};

// Returns true if a member of a classic group with this assignor and client id belongs to Kafka Streams.
inline bool IsStreamsMember(std::string_view assignor, std::string_view client_id) {
  return assignor == "stream" || client_id.find("-StreamThread-") != std::string_view::npos;
}

// A stopped application with the classic protocol reveals only some of its topics. Returns true if a topic with
// `partitions` may be a further input, which is merged or joined with a revealed topic that has `revealed_partitions`.
inline bool MayBeHiddenStreamsInput(size_t partitions, size_t revealed_partitions) {
  return partitions <= revealed_partitions;
}

// Kafka Streams commits the version 1 or 2 and a timestamp or -1 with each offset, encoded in base64.
inline bool IsStreamsOffsetMetadata(std::string_view metadata) {
  constexpr size_t kEncodedBytes = 12;
  return metadata.size() >= kEncodedBytes && (metadata.starts_with("AQAA") || metadata.starts_with("AgAA") ||
                                              metadata.starts_with("Af//") || metadata.starts_with("Av//"));
}

}  // namespace dohle::kafka
