#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/topic/input_record.h"
#include "cli/topic/record_printer.h"
#include "lib/kafka/control_record.h"

namespace dohle::cli {
namespace {

// Returns a batch that covers the offsets `first` to `last`, and has records only at `offsets`.
std::string Batch(int64_t first, int64_t last, const std::vector<int64_t>& offsets, int64_t producer = -1) {
  kafka::RecordBatchBuilder builder(
      {.base_offset = Offset(first), .producer_id = ProducerId(producer), .transactional = producer >= 0});
  for (const int64_t offset : offsets) builder.AppendAt(Offset(offset), 0, "key", "value");
  builder.ExtendTo(Offset(last));
  return *builder.Build();
}

std::string Marker(int64_t offset, int64_t producer, bool commit) {
  return kafka::EndTransactionBatch({.base_offset = Offset(offset), .producer_id = ProducerId(producer)},
                                    commit, 0, 0);
}

class RecordPrinterTest : public testing::Test {
 protected:
  Status Print(std::string batches, int64_t max_records = INT64_MAX) {
    data_.records.emplace(std::move(batches));
    RecordPrinter printer(*RecordFormat::Parse("%o ", false), max_records, [&](std::string_view text) {
      output_ += text;
      return OkStatus();
    });
    return printer.Print("orders", data_, range_);
  }

  kafka::FetchResponse::PartitionData data_;
  UnreadRange range_;
  std::string output_;
};

TEST_F(RecordPrinterTest, PrintsOnlyTheRange) {
  range_ = {1, 3};
  ASSERT_TRUE(Print(Batch(0, 3, {0, 1, 2, 3})).ok());
  EXPECT_EQ(output_, "1 2 ");
}

TEST_F(RecordPrinterTest, DoesNotAdvancePastTheLastPrintedRecord) {
  ASSERT_TRUE(Print(Batch(0, 3, {0, 1, 2, 3}), /*max_records=*/2).ok());
  EXPECT_EQ(range_.next, 2);
}

TEST_F(RecordPrinterTest, AdvancesPastCompactedOffsetsButNotPastAnIncompleteBatch) {
  ASSERT_TRUE(Print(Batch(2, 5, {3}) + Batch(8, 9, {}) + Batch(10, 10, {10}).substr(0, 65)).ok());
  EXPECT_EQ(output_, "3 ");
  EXPECT_EQ(range_.next, 10);
}

TEST_F(RecordPrinterTest, SkipsOnlyTheAbortedTransactionsOfAProducer) {
  data_.aborted_transactions->push_back({7, 5});
  data_.aborted_transactions->push_back({7, 0});
  ASSERT_TRUE(Print(Batch(0, 0, {0}, 7) + Batch(1, 1, {1}, 8) + Marker(2, 7, false) + Batch(3, 3, {3}, 7) +
                    Marker(4, 7, true) + Batch(5, 5, {5}, 7) + Marker(6, 8, true) + Batch(7, 7, {7}, 7))
                  .ok());
  EXPECT_EQ(output_, "1 3 ");
}

TEST_F(RecordPrinterTest, StopsAtAWrongChecksum) {
  std::string damaged = Batch(1, 1, {1});
  damaged[damaged.find("value")] = 'V';
  const Status status = Print(Batch(0, 0, {0}) + damaged + Batch(2, 2, {2}));
  EXPECT_EQ(status.code(), StatusCode::kDataLoss);
  EXPECT_THAT(status.ToString(), testing::HasSubstr("partition 0 of topic orders at offset 1"));
  EXPECT_EQ(output_, "0 ");
}

TEST(RecordFormatTest, EscapesControlCharactersAndInvalidBytesForATerminal) {
  std::string out;
  RecordFormat::Parse("%s\\r", true)->Append("", 0, {.value = "é\t\x1b\r\xc2\x9b\xc1\x9b\xff"}, out);
  EXPECT_EQ(out, "é\t\\x1b\\x0d\\xc2\\x9b\\xc1\\x9b\\xff\r");
}

TEST(RecordFormatTest, RejectsInvalidFormats) {
  for (const char* format : {"%", "%x", "\\", "\\q"})
    EXPECT_FALSE(RecordFormat::Parse(format, false).ok()) << format;
}

TEST(InputRecordTest, RejectsAmbiguousJson) {
  for (const char* line : {"", "[]", R"({"key":"a"})", R"({"value":1})", R"({"value_base64":"?"})",
                           R"({"value":"","value_base64":""})", R"({"value":"","headers":{}})",
                           R"({"value":"","headers":["a"]})"})
    EXPECT_FALSE(ParseJsonRecord(line).ok()) << line;
}

}  // namespace
}  // namespace dohle::cli
