#include "lib/kafka/compressor.h"

#include <gtest/gtest.h>

#include <string>

#include "lib/kafka/record.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::kafka {
namespace {

constexpr Codec kEveryCodec[] = {Codec::kNone, Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd};

std::string NumberedText(size_t bytes) {
  std::string text;
  for (int i = 0; text.size() < bytes; ++i) text += std::to_string(i) + std::string(40, ' ');
  text.resize(bytes);
  return text;
}

TEST(CompressorTest, RoundTripsAroundTheChunkSize) {
  constexpr size_t kChunk = Compressor::kChunkBytes;
  for (const size_t size : {size_t{0}, kChunk, kChunk + 1, 3 * kChunk}) {
    const std::string text = NumberedText(size);
    for (const Codec codec : kEveryCodec) {
      SCOPED_TRACE(std::string(Name(codec)) + " " + std::to_string(size));
      Compressor compressor(codec, kDefaultCompressionLevel);
      for (size_t at = 0; at < size; at += 70'000)
        compressor.Write(std::string_view(text).substr(at, 70'000));
      const auto compressed = compressor.Finish();
      ASSERT_TRUE(compressed.ok()) << compressed.status();
      EXPECT_TRUE(Decompress(codec, *compressed, size).value() == text);
      EXPECT_TRUE(size > kChunk || *compressed == Compress(codec, text).value());
    }
  }
}

TEST(CompressorTest, FailsWhenTheOutputExceedsItsLimit) {
  for (const size_t size : {size_t{100'000}, 2 * Compressor::kChunkBytes}) {
    const std::string text = NumberedText(size);
    for (const Codec codec : kEveryCodec) {
      Compressor compressor(codec, kDefaultCompressionLevel, /*max_output_bytes=*/100);
      compressor.Write(text);
      EXPECT_TRUE(absl::IsOutOfRange(compressor.Finish().status())) << Name(codec);
    }
  }
}

// The second record is too large for Skim() to parse it in one piece.
std::string BatchWithLargeRecord(Codec codec) {
  BatchOptions options;
  options.codec = codec;
  RecordBatchBuilder builder(options);
  const std::vector<RecordHeader> headers(10'000, RecordHeader{"h", std::nullopt});
  builder.Append(5, "first", "value");
  builder.Append(3, std::nullopt, std::string(70'000, 'v'), headers);
  builder.Append(9, "last", std::nullopt);
  return builder.Build().value();
}

// Returns the outlines of all records as text, followed by whether the batch was valid.
std::string OutlinesOf(const std::string& batch, bool skim) {
  RecordReader reader = RecordReader::Open(RecordBatchView(batch), 1 << 20).value();
  std::string text;
  Record record;
  RecordOutline outline;
  while (skim ? reader.Skim(&outline) : reader.Next(&record)) {
    if (!skim) outline = {record.offset, record.timestamp_ms, record.key.has_value()};
    text += std::to_string(outline.offset.value()) + "@" + std::to_string(outline.timestamp_ms) +
            (outline.has_key ? "k " : " ");
  }
  return text + (reader.status().ok() ? "valid" : "invalid");
}

TEST(RecordSkimTest, ReadsLargeRecordsInEveryCodec) {
  for (const Codec codec : kEveryCodec)
    EXPECT_EQ(OutlinesOf(BatchWithLargeRecord(codec), /*skim=*/true), "0@5k 1@3 2@9k valid") << Name(codec);
}

TEST(RecordSkimTest, RejectsTheSameDamageAsNext) {
  const std::string header = BatchWithLargeRecord(Codec::kLz4).substr(0, kBatchHeaderSize);
  const std::string records = BatchWithLargeRecord(Codec::kNone).substr(kBatchHeaderSize);
  int rejected = 0;
  // These ranges hold the start of the large record, the start of its headers, and their end.
  for (const size_t start : {size_t{15}, size_t{70'020}, records.size() - 20}) {
    for (size_t at = start; at < start + 15; ++at) {
      for (const int mask : {0x01, 0x02, 0x80}) {
        std::string damaged = records;
        damaged[at] = static_cast<char>(damaged[at] ^ mask);
        std::string batch = header + Compress(Codec::kLz4, damaged).value();
        StoreBigEndian(batch.data() + 8, static_cast<int32_t>(batch.size() - kBatchPrefixSize));
        const std::string expected = OutlinesOf(batch, /*skim=*/false);
        EXPECT_EQ(OutlinesOf(batch, /*skim=*/true), expected) << at << " " << mask;
        rejected += expected.ends_with("invalid") ? 1 : 0;
      }
    }
  }
  EXPECT_GT(rejected, 20);
}

TEST(RecordCopyTest, CopiedRecordsKeepTheirBytes) {
  const std::string original = BatchWithLargeRecord(Codec::kZstd);
  RecordReader reader = RecordReader::Open(RecordBatchView(original), 1 << 20).value();
  RecordBatchBuilder builder(BatchOptions{});
  for (Record record; reader.Next(&record);) builder.AppendCopy(record);
  const std::string expected = BatchWithLargeRecord(Codec::kNone);
  EXPECT_EQ(builder.size(), expected.size());
  EXPECT_TRUE(builder.Build().value() == expected);
}

}  // namespace
}  // namespace dohle::kafka
