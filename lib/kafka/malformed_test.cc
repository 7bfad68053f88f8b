// Feeds malformed input to every decoder. The fuzzers are more thorough, but these tests are deterministic
// and part of every test run.
#include <gtest/gtest.h>

#include <random>

#include "lib/kafka/message_registry.h"
#include "lib/kafka/messages/fetch_response.h"
#include "lib/kafka/messages/metadata_record.h"
#include "lib/kafka/messages/metadata_response.h"
#include "lib/kafka/messages/offset_fetch_request.h"
#include "lib/kafka/messages/offset_fetch_response.h"
#include "lib/kafka/record.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::kafka {
namespace {

constexpr size_t kMaxBytes = 1 << 20;

// Returns random bytes that are mostly small numbers, so that lengths and counts are often plausible.
std::string Plausible(std::mt19937& random, size_t size) {
  std::string bytes(size, '\0');
  for (char& byte : bytes)
    byte = random() % 8 == 0 ? static_cast<char>(random())
                             : static_cast<char>(random() % 4 * (random() % 3 == 0));
  return bytes;
}

// Returns a random message that can be decoded, or nullopt if none was found.
std::optional<std::string> Sample(const MessageInfo& info, int16_t version, std::mt19937& random) {
  for (int tries = 0; tries < 200; ++tries) {
    const std::string bytes = Plausible(random, 600);
    if (const auto size = info.measure(bytes, version); size.ok()) return bytes.substr(0, *size);
  }
  return std::nullopt;
}

// Checks that a decodable message can be encoded again, and that a second round trip does not change the
// bytes.
void ExpectStable(const MessageInfo& info, int16_t version, std::string_view bytes) {
  const auto once = info.reencode(bytes, version);
  if (!once.ok()) return;
  const auto twice = info.reencode(*once, version);
  ASSERT_TRUE(twice.ok()) << info.name << " v" << version << ": " << twice.status();
  ASSERT_EQ(*once, *twice) << info.name << " v" << version;
  ASSERT_TRUE(info.print(bytes, version).ok());
}

TEST(MalformedTest, TruncatedMessagesFail) {
  std::mt19937 random(4711);
  size_t samples = 0;
  size_t all = 0;
  for (const MessageInfo& info : AllMessages()) {
    for (int16_t version = info.versions.min; version <= info.versions.max; ++version) {
      ++all;
      const auto sample = Sample(info, version, random);
      if (!sample.has_value()) continue;
      ++samples;
      ExpectStable(info, version, *sample);
      for (size_t size = 0; size < sample->size(); ++size) {
        // Copy to a buffer of the exact size, so that AddressSanitizer detects reads past the end.
        const std::vector<char> cut(sample->begin(), sample->begin() + static_cast<ptrdiff_t>(size));
        ASSERT_FALSE(info.measure({cut.data(), cut.size()}, version).ok())
            << info.name << " v" << version << " of " << size;
      }
    }
  }
  EXPECT_GT(samples, all * 9 / 10) << "Random input must produce a sample of most messages.";
}

TEST(MalformedTest, MessagesWithFlippedBitsFailOrAreStable) {
  std::mt19937 random(815);
  for (const MessageInfo& info : AllMessages()) {
    for (int16_t version = info.versions.min; version <= info.versions.max; ++version) {
      const auto sample = Sample(info, version, random);
      if (!sample.has_value() || sample->empty()) continue;
      for (int i = 0; i < 40; ++i) {
        std::string flipped = *sample;
        flipped[random() % flipped.size()] ^= static_cast<char>(1 << random() % 8);
        ExpectStable(info, version, flipped);
        if (HasFatalFailure()) return;
      }
    }
  }
}

TEST(MalformedTest, HugeCountsAllocateNothing) {
  // These bytes make every length huge. Each decoder must reject the length before it allocates memory.
  for (const MessageInfo& info : AllMessages()) {
    for (int16_t version = info.versions.min; version <= info.versions.max; ++version) {
      info.measure(std::string(64, '\x7f'), version).IgnoreError();
      info.measure(std::string(64, '\xff'), version).IgnoreError();
    }
  }
}

TEST(MalformedTest, LimitsMemoryOfArraysWithSmallElements) {
  // Each group takes three bytes on the wire.
  OffsetFetchRequest groups;
  groups.groups.resize(500'000);
  for (auto& group : groups.groups) group.topics.reset();
  EXPECT_FALSE(DecodeFromBytes(EncodeToBytes(groups, 8), 8, &groups).ok());
  // The limit also applies if the elements are spread over many small arrays.
  OffsetFetchRequest topics;
  topics.groups.resize(1'000);
  for (auto& group : topics.groups) group.topics.emplace().resize(500);
  EXPECT_FALSE(DecodeFromBytes(EncodeToBytes(topics, 8), 8, &topics).ok());
}

template <typename M>
void ExpectDecoded(const M& message) {
  const std::string bytes = EncodeToBytes(message, M::kVersions.max);
  M decoded;
  const absl::Status status = DecodeFromBytes(bytes, M::kVersions.max, &decoded);
  EXPECT_TRUE(status.ok()) << M::kName << ": " << status;
}

// These are the densest legitimate messages: each partition has one replica and otherwise only default
// values.
TEST(MalformedTest, MessagesAboutVeryManyPartitionsAreDecoded) {
  constexpr size_t kPartitions = 400'000;
  {
    MetadataResponse metadata;
    metadata.topics.resize(1);
    metadata.topics[0].partitions.resize(kPartitions);
    for (auto& partition : metadata.topics[0].partitions) partition.replica_nodes = partition.isr_nodes = {1};
    ExpectDecoded(metadata);
  }
  {
    FetchResponse fetched;
    fetched.responses.resize(1);
    fetched.responses[0].partitions.resize(kPartitions);
    ExpectDecoded(fetched);
  }
  {
    OffsetFetchResponse offsets;
    offsets.groups.resize(1);
    offsets.groups[0].topics.resize(1);
    offsets.groups[0].topics[0].partitions.resize(kPartitions);
    ExpectDecoded(offsets);
  }
}

TEST(MalformedTest, MetadataRecords) {
  std::mt19937 random(99);
  size_t good = 0;
  for (int i = 0; i < 20000; ++i) {
    std::string bytes = Plausible(random, random() % 60);
    if (bytes.size() > 3) {
      bytes[0] = 1;
      bytes[1] = static_cast<char>(random() % 30);
    }
    const auto record = DecodeMetadataRecord(bytes);
    if (!record.ok()) continue;
    ++good;
    ToString(*record);
  }
  EXPECT_GT(good, 10u);
}

std::string Batch(Codec codec) {
  BatchOptions options;
  options.codec = codec;
  RecordBatchBuilder builder(options);
  const RecordHeader headers[] = {{"header", "value"}};
  for (int i = 0; i < 10; ++i)
    builder.Append(i, "key" + std::to_string(i), std::string(static_cast<size_t>(i) * 10, 'v'), headers);
  return *builder.Build();
}

// Reads all records of the batch, and returns whether the batch is valid.
bool ReadAll(std::string_view bytes) {
  const std::vector<char> exact(bytes.begin(), bytes.end());
  const auto batch = RecordBatchView::Parse({exact.data(), exact.size()});
  if (!batch.ok() || !CheckHeader(*batch).ok()) return false;
  auto reader = RecordReader::Open(*batch, kMaxBytes);
  if (!reader.ok()) return false;
  Record record;
  while (reader->Next(&record)) {
  }
  return reader->status().ok();
}

TEST(MalformedTest, BatchesWithFlippedBits) {
  std::mt19937 random(5);
  for (int id = 0; id <= 4; ++id) {
    const std::string batch = Batch(*CodecFromId(id));
    EXPECT_TRUE(ReadAll(batch));
    for (int i = 0; i < 3000; ++i) {
      std::string flipped = batch;
      const size_t at = random() % flipped.size();
      flipped[at] ^= static_cast<char>(1 << random() % 8);
      ReadAll(flipped);
      if (at >= 21) {
        EXPECT_FALSE(RecordBatchView(flipped).CrcMatches()) << at;
      }
    }
  }
}

TEST(MalformedTest, BatchesWithTruncatedPayloadFail) {
  for (int id = 0; id <= 4; ++id) {
    const std::string batch = Batch(*CodecFromId(id));
    for (size_t size = kBatchHeaderSize; size < batch.size(); ++size) {
      std::string cut = batch.substr(0, size);
      StoreBigEndian(cut.data() + 8, static_cast<int32_t>(size - kBatchPrefixSize));
      EXPECT_FALSE(ReadAll(cut)) << Name(*CodecFromId(id)) << " at " << size;
    }
  }
}

}  // namespace
}  // namespace dohle::kafka
