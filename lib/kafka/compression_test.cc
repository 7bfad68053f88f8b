#include "lib/kafka/compression.h"

#include <gtest/gtest.h>
#include <lz4frame.h>
#include <snappy.h>

#include <random>
#include "tests/support/test_scale.h"

namespace dohle::kafka {
namespace {

constexpr size_t kMax = size_t{64} << 20;

std::string Words(size_t size) {
  std::mt19937 random(17);
  std::string text;
  while (text.size() < size) text += "word" + std::to_string(random() % 1000) + " ";
  text.resize(size);
  return text;
}

class CodecTest : public testing::TestWithParam<Codec> {};

TEST_P(CodecTest, RoundTripsAllSizes) {
  for (const size_t size : {0, 1, 100, 32767, 32768, 32769, 65536, 1000000}) {
    const std::string data = Words(size);
    const auto compressed = Compress(GetParam(), data);
    ASSERT_TRUE(compressed.ok()) << compressed.status();
    const auto back = Decompress(GetParam(), *compressed, kMax);
    ASSERT_TRUE(back.ok()) << back.status();
    EXPECT_EQ(*back, data);
    if (size == 1000000 && GetParam() != Codec::kNone) {
      EXPECT_LT(compressed->size(), size / 2);
    }
  }
}

TEST_P(CodecTest, StreamsInPiecesOfAnySize) {
  const std::string data = Words(100000);
  const std::string compressed = *Compress(GetParam(), data);
  for (const size_t piece : {1, 7, 4096, 1 << 20}) {
    auto stream = Decompressor::Open(GetParam(), compressed, kMax);
    ASSERT_TRUE(stream.ok());
    std::string out;
    std::string buffer(piece, '\0');
    while (true) {
      const auto n = (*stream)->Read(buffer.data(), buffer.size());
      ASSERT_TRUE(n.ok()) << n.status();
      if (*n == 0) break;
      out.append(buffer, 0, *n);
    }
    EXPECT_EQ(out, data) << piece;
    EXPECT_EQ(*(*stream)->Read(buffer.data(), buffer.size()), 0u)
        << "Reading again at the end returns no data.";
  }
}

TEST_P(CodecTest, BoundsItsOutput) {
  const std::string zeros(Scaled(2 << 20, 10 << 20), '\0');
  const std::string bomb = *Compress(GetParam(), zeros);
  EXPECT_EQ(Decompress(GetParam(), bomb, 1 << 20).status().code(), absl::StatusCode::kResourceExhausted);
  EXPECT_TRUE(Decompress(GetParam(), bomb, zeros.size()).ok());
  EXPECT_FALSE(Decompress(GetParam(), bomb, zeros.size() - 1).ok());
}

// A thread reuses the contexts of the codecs, so one client's batch must not affect that of the next client.
TEST_P(CodecTest, IsNotAffectedByEarlierOrConcurrentStreams) {
  const std::string data = Words(200000);
  const std::string compressed = *Compress(GetParam(), data);
  for (const std::string& earlier :
       {compressed, compressed.substr(0, 3000), compressed + compressed.substr(0, 9)}) {
    Decompress(GetParam(), earlier, kMax).IgnoreError();
    const auto unfinished = Decompressor::Open(GetParam(), compressed, kMax);
    char start[10];
    ASSERT_TRUE((*unfinished)->Read(start, sizeof(start)).ok());
    EXPECT_EQ(Decompress(GetParam(), compressed, kMax).value_or(""), data);
  }
}

TEST_P(CodecTest, DetectsTruncatedInput) {
  if (GetParam() == Codec::kNone) return;
  const std::string data = Words(70000);
  const std::string compressed = *Compress(GetParam(), data);
  for (size_t size = 0; size < compressed.size(); size += size < 200 ? 1 : 97) {
    const auto back = Decompress(GetParam(), std::string_view(compressed).substr(0, size), kMax);
    // The snappy framing has no end marker, so a stream that ends between two blocks is valid but shorter.
    if (back.ok()) {
      EXPECT_EQ(GetParam(), Codec::kSnappy);
      EXPECT_LT(back->size(), data.size());
      EXPECT_TRUE(data.starts_with(*back));
    }
  }
}

TEST_P(CodecTest, ClampsLevelsOutOfRange) {
  const std::string data = Words(5000);
  for (const int level : {-200000, -1, 0, 1, 6, 9, 12, 22, 100}) {
    const auto compressed = Compress(GetParam(), data, level);
    ASSERT_TRUE(compressed.ok()) << level;
    EXPECT_EQ(*Decompress(GetParam(), *compressed, kMax), data) << level;
  }
}

INSTANTIATE_TEST_SUITE_P(All, CodecTest,
                         testing::Values(Codec::kNone, Codec::kGzip, Codec::kSnappy, Codec::kLz4,
                                         Codec::kZstd),
                         [](const auto& codec) { return std::string(Name(codec.param)); });

TEST(CompressionTest, NamesAndNumbers) {
  EXPECT_EQ(CodecFromId(4), Codec::kZstd);
  EXPECT_EQ(CodecFromId(5), std::nullopt);
  EXPECT_EQ(CodecFromId(-1), std::nullopt);
  EXPECT_EQ(Name(Codec::kLz4), "lz4");
}

TEST(CompressionTest, ReadsRawSnappy) {
  const std::string data = Words(50000);
  std::string raw;
  snappy::Compress(data.data(), data.size(), &raw);
  EXPECT_EQ(*Decompress(Codec::kSnappy, raw, kMax), data);
}

TEST(CompressionTest, ReadsConcatenatedStreams) {
  for (const Codec codec : {Codec::kGzip, Codec::kSnappy, Codec::kZstd}) {
    const std::string twice = *Compress(codec, "first ") + *Compress(codec, "second");
    const auto back = Decompress(codec, twice, kMax);
    ASSERT_TRUE(back.ok()) << Name(codec) << back.status();
    EXPECT_EQ(*back, "first second") << Name(codec);
  }
}

TEST(CompressionTest, ReadsLz4NoFurtherThanJavaDoes) {
  const std::string first = *Compress(Codec::kLz4, "first ");
  EXPECT_EQ(*Decompress(Codec::kLz4, first + *Compress(Codec::kLz4, "second"), kMax), "first ");
  EXPECT_EQ(*Decompress(Codec::kLz4, first + "anything", kMax), "first ");

  const std::string data = Words(200'000);
  LZ4F_preferences_t preferences{};
  preferences.frameInfo.blockSizeID = LZ4F_max64KB;
  for (const LZ4F_blockMode_t mode : {LZ4F_blockIndependent, LZ4F_blockLinked}) {
    preferences.frameInfo.blockMode = mode;
    std::string frame(LZ4F_compressFrameBound(data.size(), &preferences), '\0');
    frame.resize(LZ4F_compressFrame(frame.data(), frame.size(), data.data(), data.size(), &preferences));
    const auto back = Decompress(Codec::kLz4, frame, kMax);
    EXPECT_EQ(back.ok(), mode == LZ4F_blockIndependent) << back.status();
  }
}

TEST(CompressionTest, RejectsForgedSnappyLengthWithoutAllocating) {
  // This raw block claims to hold 2^31 bytes, but is empty.
  EXPECT_EQ(Decompress(Codec::kSnappy, "\x80\x80\x80\x80\x08", size_t{1} << 32).status().code(),
            absl::StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace dohle::kafka
