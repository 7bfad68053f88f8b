#include "broker/metadata/control_records.h"

#include <gtest/gtest.h>

#include "lib/kafka/messages/leader_change_message.h"
#include "lib/kafka/reader.h"
#include "lib/kafka/record.h"

namespace dohle::metadata {
namespace {

TEST(ControlRecords, LeaderChangeNamesLeaderInsteadOfFirstVoter) {
  raft::AppendLeaderChange change;
  change.epoch = LeaderEpoch(4);
  change.voters = {NodeId(1), NodeId(2), NodeId(3)};
  change.granting_voters = {NodeId(1), NodeId(3)};
  kafka::BatchOptions options;
  options.control = true;
  kafka::RecordBatchBuilder builder(options);
  AppendLeaderChangeRecord(change, NodeId(3), 1'000, &builder);
  const StatusOr<std::string> bytes = builder.Build();
  ASSERT_TRUE(bytes.ok()) << bytes.status();
  StatusOr<kafka::RecordReader> reader =
      kafka::RecordReader::Open(kafka::RecordBatchView(*bytes), size_t{1} << 20);
  ASSERT_TRUE(reader.ok()) << reader.status();
  kafka::Record record;
  ASSERT_TRUE(reader->Next(&record));
  kafka::LeaderChangeMessage message;
  kafka::Reader value(*record.value);
  ASSERT_TRUE(kafka::Decode(value, 0, &message).ok());
  EXPECT_EQ(message.leader_id, 3);
  ASSERT_EQ(message.granting_voters.size(), 2u);
  EXPECT_EQ(message.granting_voters[0].voter_id, 1);
  EXPECT_EQ(message.voters.size(), 3u);
}

}  // namespace
}  // namespace dohle::metadata
