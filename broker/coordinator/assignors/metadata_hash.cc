#include "broker/coordinator/assignors/metadata_hash.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <array>

#include "lib/base/utf16.h"

namespace dohle::coordinator {
namespace {

// Hashes values in the encoding of hash4j, the library that Apache Kafka uses.
class HashStream {
 public:
  HashStream() { XXH3_64bits_reset(&state_); }

  template <size_t kBytes>
  void PutLittleEndian(uint64_t value) {
    std::array<uint8_t, kBytes> bytes;
    for (size_t i = 0; i < kBytes; ++i) bytes[i] = static_cast<uint8_t>(value >> (8 * i));
    XXH3_64bits_update(&state_, bytes.data(), bytes.size());
  }
  void PutString(std::u16string_view text) {
    for (const char16_t unit : text) PutLittleEndian<2>(unit);
    PutLittleEndian<4>(text.size());
  }
  // Adds the id as two 64-bit numbers, of which the more significant one comes first.
  void PutId(const TopicId& id) {
    std::array<uint8_t, 16> bytes = id.bytes();
    std::reverse(bytes.begin(), bytes.begin() + 8);
    std::reverse(bytes.begin() + 8, bytes.end());
    XXH3_64bits_update(&state_, bytes.data(), bytes.size());
  }
  int64_t Finish() const { return static_cast<int64_t>(XXH3_64bits_digest(&state_)); }

 private:
  XXH3_state_t state_{};
};

void ConvertToUtf16(std::string_view utf8, std::u16string* text) {
  text->clear();
  ForEachUtf16Unit(utf8, [text](char16_t unit) { text->push_back(unit); });
}

}  // namespace

int64_t HashTopic(const TopicId& id, std::string_view name, int32_t partitions, AppendRacks append_racks) {
  constexpr uint8_t kFormatVersion = 0;
  HashStream stream;
  stream.PutLittleEndian<1>(kFormatVersion);
  stream.PutId(id);
  std::u16string java_name;
  ConvertToUtf16(name, &java_name);
  stream.PutString(java_name);
  stream.PutLittleEndian<4>(static_cast<uint32_t>(partitions));
  std::vector<std::string_view> racks;
  std::vector<std::u16string> java_racks;
  for (int32_t partition = 0; partition < partitions; ++partition) {
    stream.PutLittleEndian<4>(static_cast<uint32_t>(partition));
    racks.clear();
    append_racks(partition, racks);
    java_racks.resize(racks.size());
    for (size_t i = 0; i < racks.size(); ++i) ConvertToUtf16(racks[i], &java_racks[i]);
    std::ranges::sort(java_racks);
    for (const std::u16string& rack : java_racks) {
      stream.PutLittleEndian<4>(rack.size());
      stream.PutString(rack);
    }
  }
  return stream.Finish();
}

int64_t HashGroupTopics(std::vector<NamedTopicHash> topics) {
  if (topics.empty()) return 0;
  // Topic names are ASCII, so the order of their bytes is Java's order.
  std::ranges::sort(topics, {}, &NamedTopicHash::name);
  HashStream stream;
  for (const NamedTopicHash& topic : topics) stream.PutLittleEndian<8>(static_cast<uint64_t>(topic.hash));
  return stream.Finish();
}

}  // namespace dohle::coordinator
