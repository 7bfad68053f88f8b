// Tests that loading and repairing a log keep messages from before Kafka 0.11.
#include "broker/storage/old_messages.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "absl/strings/match.h"
#include "broker/storage/log.h"
#include "broker/storage/repair/segment_repair.h"
#include "broker/storage/testing/test_segments.h"
#include "lib/kafka/crc32.h"

namespace dohle::storage {
namespace {

class OldMessagesTest : public testing::SegmentsFixture {
 protected:
  // Returns a message with a null key.
  static std::string OldMessage(int64_t offset, char magic, const std::string& value = "value") {
    std::string body{magic, '\0'};
    if (magic == 1) testing::AppendBig<int64_t>(body, 1000);
    testing::AppendBig<int32_t>(body, -1);
    testing::AppendBig(body, static_cast<int32_t>(value.size()));
    body += value;
    std::string message;
    testing::AppendBig(message, offset);
    testing::AppendBig(message, static_cast<int32_t>(sizeof(uint32_t) + body.size()));
    testing::AppendBig(message, kafka::Crc32Extend(0, body));
    return message + body;
  }
  static std::string BatchAt(int64_t offset) {
    std::string batch = testing::SimpleBatch(1);
    kafka::StoreBigEndian(batch.data(), offset);
    return batch;
  }
  static std::string Damaged(std::string bytes) {
    bytes.back() ^= 1;
    return bytes;
  }

  // Writes a segment file without indexes, and returns its path.
  std::string Write(int64_t base_offset, const std::string& bytes, std::string_view suffix = kLogSuffix) {
    std::string path = PathOf(base_offset, suffix);
    EXPECT_TRUE(file_system_.WriteFileAtomically(path, bytes).ok());
    return path;
  }
  StatusOr<std::unique_ptr<Log>> Open(bool clean_shutdown = false) {
    LogOpenOptions options{&file_system_, directory_.path(), directory_.partition(),
                           std::make_shared<LogConfig>()};
    options.clean_shutdown = clean_shutdown;
    return Log::Open(options);
  }
  void ExpectRefused(const Status& status, const std::string& path, const std::string& bytes) {
    EXPECT_EQ(status.code(), StatusCode::kFailedPrecondition) << status;
    EXPECT_TRUE(absl::StrContains(status.message(), path + " contains records from before Kafka 0.11"))
        << status;
    EXPECT_EQ(file_system_.ReadFileToString(path).value_or(""), bytes);
  }
};

TEST_F(OldMessagesTest, TheChecksumUsesThePolynomialOfZlib) {
  EXPECT_EQ(kafka::Crc32Extend(kafka::Crc32Extend(0, "1234"), "56789"), 0xCBF43926u);
}

TEST_F(OldMessagesTest, RefusesALogInsteadOfTruncatingOldMessages) {
  for (const std::string& bytes :
       {OldMessage(0, 0, ""), OldMessage(0, 1), OldMessage(0, 1, std::string(200'000, 'x')),
        BatchAt(0) + OldMessage(1, 1), Damaged(OldMessage(0, 0)) + OldMessage(1, 0),
        std::string(65'530, '\0') + OldMessage(1, 1)}) {
    for (const bool clean_shutdown : {false, true}) {
      const std::string path = Write(0, bytes);
      ExpectRefused(Open(clean_shutdown).status(), path, bytes);
    }
  }
}

TEST_F(OldMessagesTest, StillTruncatesDamage) {
  testing::TestBatch carrier;
  carrier.base_offset = Offset(1);
  carrier.records = {{.value = OldMessage(1, 1) + "padding"}};
  const std::string with_old_value = testing::Encode(carrier);
  std::string wrong_magic = BatchAt(1);
  wrong_magic[kMagicPosition] = 1;
  for (const std::string& tail :
       {std::string(100'000, '\0'), wrong_magic, Damaged(OldMessage(1, 0)), Damaged(OldMessage(1, 1)),
        OldMessage(1, 1).substr(0, 36), with_old_value.substr(0, with_old_value.size() - 2)}) {
    const std::string path = Write(0, BatchAt(0) + tail);
    ASSERT_TRUE(Open().ok());
    EXPECT_EQ(file_system_.ReadFileToString(path).value(), BatchAt(0));
  }
}

TEST_F(OldMessagesTest, KeepsASegmentThatFollowsATornBatch) {
  Write(0, BatchAt(0) + Damaged(BatchAt(1)));
  const std::string path = Write(2, OldMessage(2, 1));
  ExpectRefused(Open().status(), path, OldMessage(2, 1));
}

TEST_F(OldMessagesTest, AnInterruptedCompactionIsNotReportedAsCorruption) {
  const std::string path = Write(0, OldMessage(0, 1), ".log.swap");
  ExpectRefused(Open().status(), path, OldMessage(0, 1));
}

TEST_F(OldMessagesTest, ARepairDoesNotReplaceOldMessages) {
  const std::string bytes = OldMessage(0, 1) + BatchAt(1);
  const std::string path = Write(0, bytes);
  Write(2, BatchAt(2));
  const std::unique_ptr<Log> opened = Open(/*clean_shutdown=*/true).value();
  const auto repair = SegmentRepair::Start(*opened, Offset(0), /*gaps_allowed=*/true, 1).value();
  ExpectRefused(repair->Step(1 << 20), path, bytes);
}

}  // namespace
}  // namespace dohle::storage
