#include "cli/link/log_comparison.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "cli/link/link_status.h"
#include "lib/kafka/control_record.h"
#include "lib/kafka/record_batch_builder.h"

namespace dohle::cli {
namespace {

struct Entry {
  int64_t offset;
  std::string key;
  std::optional<std::string> value = "v";
};
using Batches = std::vector<std::string>;

std::string BatchOf(int64_t first, int64_t last, const std::vector<Entry>& entries,
                    kafka::BatchOptions options = {}) {
  options.base_offset = Offset(first);
  kafka::RecordBatchBuilder builder(options);
  for (const Entry& entry : entries) builder.AppendAt(Offset(entry.offset), 1000, entry.key, entry.value);
  builder.ExtendTo(Offset(last));
  return builder.Build().value();
}

std::string Single(int64_t offset, std::string key, std::optional<std::string> value = "v") {
  return BatchOf(offset, offset, {{offset, key, value}});
}

// Returns one batch and the start of the next one, as a broker may.
BatchReader ReaderOf(Batches log) {
  return [log](int64_t offset) -> StatusOr<std::string> {
    for (size_t i = 0; i < log.size(); ++i) {
      if (kafka::RecordBatchView(log[i]).next_offset().value() <= offset) continue;
      return log[i] + (i + 1 < log.size() ? log[i + 1].substr(0, 30) : "");
    }
    return std::string();
  };
}

int64_t FirstDifference(const Batches& source, const Batches& copy, ComparedRange range) {
  const LogComparison forward = CompareLogs(ReaderOf(source), ReaderOf(copy), range).value();
  EXPECT_EQ(CompareLogs(ReaderOf(copy), ReaderOf(source), range).value().offset, forward.offset);
  return forward.offset;
}

TEST(LogComparisonTest, IgnoresLeaderEpochsAndBatchesWithoutRecords) {
  const Batches source = {Single(0, "a"), Single(5, "b")};
  const Batches copy = {BatchOf(0, 0, {{0, "a"}}, {.partition_leader_epoch = LeaderEpoch(7)}),
                        BatchOf(1, 4, {}), Single(5, "b")};
  const LogComparison result = CompareLogs(ReaderOf(source), ReaderOf(copy), {0, 6}).value();
  EXPECT_EQ(result.offset, -1);
  EXPECT_EQ(result.equal_records, 2);
}

TEST(LogComparisonTest, NamesTheFirstRecordThatDiffers) {
  const Batches source = {Single(0, "a"), BatchOf(1, 3, {{1, "b"}, {2, "c"}, {3, "d"}})};
  for (const bool compacted : {false, true}) {
    const ComparedRange range{0, 4, compacted};
    EXPECT_EQ(FirstDifference(source, {source[0], BatchOf(1, 3, {{1, "b"}, {2, "c", "x"}, {3, "x"}})}, range),
              2);
    EXPECT_EQ(FirstDifference(source, {source[0], BatchOf(1, 3, {{1, "b"}, {2, "c"}})}, range), 3);
    EXPECT_EQ(FirstDifference(source, {source[1]}, range), 0);
    EXPECT_EQ(FirstDifference(source, {BatchOf(0, 0, {{0, "a"}}, {.producer_id = ProducerId(3)}), source[1]},
                              range),
              0);
  }
}

TEST(LogComparisonTest, IgnoresWhatLiesOutsideTheRange) {
  const std::string shared = BatchOf(1, 2, {{1, "b"}, {2, "c"}});
  EXPECT_EQ(FirstDifference({Single(0, "a"), shared, Single(3, "d")}, {shared, Single(3, "e")}, {2, 3}), -1);
}

TEST(LogComparisonTest, CompactionNeedsALaterRecordOfTheKey) {
  const Batches source = {BatchOf(0, 1, {{0, "a"}, {1, "b"}}), Single(2, "a")};
  const Batches copy = {BatchOf(0, 1, {{1, "b"}}), Single(2, "a")};
  EXPECT_EQ(FirstDifference(source, copy, {0, 3, true}), -1);
  EXPECT_EQ(FirstDifference(source, copy, {0, 2, true}), -1);
  EXPECT_EQ(FirstDifference(source, copy, {0, 3, false}), 0);
  EXPECT_EQ(FirstDifference({source[0]}, {copy[0], Single(2, "a")}, {0, 2, true}), -1);
  EXPECT_EQ(FirstDifference({source[0], Single(2, "x")}, {copy[0], Single(2, "y")}, {0, 2, true}), 0);
}

TEST(LogComparisonTest, FindsAMissedTombstone) {
  const Batches source = {Single(2, "b")};
  EXPECT_EQ(FirstDifference(source, {Single(0, "a"), Single(1, "a", {}), source[0]}, {0, 3, true}), -1);
  EXPECT_EQ(FirstDifference(source, {Single(0, "a"), source[0]}, {0, 3, true}), 0);
}

TEST(LogComparisonTest, CompactionRemovesOnlyAbortedTransactions) {
  kafka::BatchOptions options{
      .producer_id = ProducerId(3), .producer_epoch = ProducerEpoch(0), .transactional = true};
  const std::string written = BatchOf(0, 0, {{0, "a"}}, options);
  options.base_offset = Offset(1);
  for (const bool commit : {false, true}) {
    const std::string marker = kafka::EndTransactionBatch(options, commit, 0, 1000);
    EXPECT_EQ(FirstDifference({written, marker}, {marker}, {0, 2, true}), commit ? 0 : -1);
  }
}

TEST(LogComparisonTest, CountsTheRecordsThatExceedTheMemory) {
  const Batches source = {Single(0, "a"), Single(1, "b"), Single(2, "a"), Single(3, "b")};
  const auto result = CompareLogs(ReaderOf(source), ReaderOf({source[2], source[3]}), {0, 4, true, 1});
  EXPECT_EQ(result.value().offset, -1);
  EXPECT_EQ(result.value().unchecked_records, 1);
}

TEST(LogComparisonTest, FailsAtADamagedBatch) {
  Batches log = {Single(0, "a")};
  log[0].back() ^= 1;
  EXPECT_FALSE(CompareLogs(ReaderOf(log), ReaderOf(log), {0, 1}).ok());
}

TEST(LinkReportTest, AnUnknownLagIsNotZero) {
  link::LinkStatus status;
  status.topics.resize(3);
  status.topics[0].phase = status.topics[1].phase = link::Phase::kCopying;
  status.topics[1].lag_ms = 1250;
  status.topics[2].phase = link::Phase::kPromoted;
  const auto rows = LinkReport(status).tables[0].second.rows;
  EXPECT_EQ(rows[0][3].text + rows[0][4].text + rows[0][4].json, "unknownunknownnull");
  EXPECT_EQ(rows[1][4].json, "1.2");
  EXPECT_EQ(rows[2][4].text, Cell().text);
}

}  // namespace
}  // namespace dohle::cli
