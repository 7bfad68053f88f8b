// Uuid is Kafka's 128-bit id for topics, directories and clusters (org.apache.kafka.common.Uuid). It is
// stored as 16 bytes in network byte order, and printed as 22 characters of unpadded base64url.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace dohle {

class Uuid {
 public:
  // Creates the zero id, "AAAAAAAAAAAAAAAAAAAAAA", which Kafka uses to mean "no id".
  constexpr Uuid() = default;
  constexpr explicit Uuid(const std::array<uint8_t, 16>& bytes) : bytes_(bytes) {}
  constexpr Uuid(uint64_t most, uint64_t least) {
    for (int i = 0; i < 8; ++i) {
      bytes_[static_cast<size_t>(i)] = static_cast<uint8_t>(most >> (56 - 8 * i));
      bytes_[static_cast<size_t>(8 + i)] = static_cast<uint8_t>(least >> (56 - 8 * i));
    }
  }

  // Parses an id. Returns nullopt unless `text` consists of 22 base64url characters.
  static std::optional<Uuid> Parse(std::string_view text);
  // Builds a version 4 UUID from 16 random bytes. The result is never one of the ids below 100, which Kafka
  // reserves. Returns nullopt if its text would start with '-' and look like a command-line option. The
  // caller should then retry with other bytes.
  static std::optional<Uuid> FromRandom(const std::array<uint8_t, 16>& random);

  const std::array<uint8_t, 16>& bytes() const { return bytes_; }
  bool is_zero() const { return *this == Uuid(); }

  friend constexpr auto operator<=>(const Uuid&, const Uuid&) = default;
  template <typename H>
  friend H AbslHashValue(H h, const Uuid& id) {
    return H::combine(std::move(h), id.bytes_);
  }

 private:
  std::array<uint8_t, 16> bytes_{};
};

std::string ToString(const Uuid& id);

using TopicId = Uuid;
using DirectoryId = Uuid;

inline constexpr TopicId kMetadataTopicId{0, 1};  // The id of the topic __cluster_metadata.
// The reserved directory ids of KIP-858.
inline constexpr DirectoryId kUnassignedDirectory{0, 0};
inline constexpr DirectoryId kLostDirectory{0, 1};
inline constexpr DirectoryId kMigratingDirectory{0, 2};

}  // namespace dohle
