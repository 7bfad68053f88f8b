#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/client_security/client_security.h"
#include "broker/migrate/local_inspection.h"
#include "broker/storage/files/segment_place.h"
#include "lib/env/sim/sim_world.h"

namespace dohle::migrate {
namespace {

class InspectionTest : public ::testing::Test {
 protected:
  InspectionTest() { EXPECT_TRUE(env_.file_system.CreateDirectories("/data").ok()); }

  // Writes a segment that begins with a batch of the format `magic`. A format of -1 means a preallocated file.
  void AddSegment(const std::string& partition, int64_t base_offset, int magic) {
    std::string bytes(64, '\0');
    if (magic >= 0) {
      bytes[11] = 52;
      bytes[16] = static_cast<char>(magic);
    }
    const std::string directory = "/data/" + partition;
    const std::string name = storage::SegmentFileName(Offset(base_offset), storage::kLogSuffix);
    EXPECT_TRUE(env_.file_system.CreateDirectories(directory).ok());
    EXPECT_TRUE(env_.file_system.WriteFileAtomically(env::JoinPath(directory, name), bytes).ok());
  }

  StatusOr<LocalNode> Inspect(const std::string& more) {
    return InspectLocalNode(env_,
                            {.file_name = "f",
                             .file_text = "node.id=7\nlog.dirs=/data\n" + more,
                             .file_system = &env_.file_system},
                            [](const server::LoadedConfig& loaded) {
                              return loaded.values.Set("ssl.keystore.location") == nullptr
                                         ? OkStatus()
                                         : absl::NotFoundError("/none");
                            });
  }

  std::string ClientError(std::string_view properties) {
    return std::string(Message(server::ClientSecurity(env_).Load(properties, {})));
  }

  env::SimWorld world_{1};
  env::Env& env_ = world_.AddNode("node").env();
};

TEST_F(InspectionTest, FindsTheEndOfTheOldRecords) {
  AddSegment("mixed-3", 0, 0);
  AddSegment("mixed-3", 10, 1);
  AddSegment("mixed-3", 20, 2);
  AddSegment("mixed-3", 30, 2);
  AddSegment("new-0", 0, 2);
  AddSegment("new-0", 10, -1);
  AddSegment("old-0", 0, 1);
  const StatusOr<LocalNode> node = Inspect("");
  ASSERT_TRUE(node.ok()) << node.status();
  EXPECT_EQ(node->start_error, "");
  ASSERT_EQ(node->old_records.size(), 2u);
  EXPECT_EQ(node->old_records[0].partition, (TopicPartition{"mixed", PartitionIndex(3)}));
  EXPECT_EQ(node->old_records[0].end_offset, 20);
  EXPECT_EQ(node->old_records[1].end_offset, -1);
}

TEST_F(InspectionTest, ReportsWhatBrokersDoNotReveal) {
  for (const auto& [properties, expected] : std::map<std::string, std::string>{
           {"config.providers=v\nconfig.providers.v.class=a.Vault\n", "config.providers.v.class"},
           {"listeners=SSL://:1\ninter.broker.listener.name=SSL\nssl.keystore.location=/none\n", "/none"}}) {
    const StatusOr<LocalNode> node = Inspect(properties);
    ASSERT_TRUE(node.ok()) << node.status();
    EXPECT_EQ(node->id, NodeId(7));
    EXPECT_THAT(node->start_error, ::testing::HasSubstr(expected));
  }
}

TEST_F(InspectionTest, AMissingLogDirectoryIsNoSuccess) { EXPECT_FALSE(Inspect("log.dirs=/other\n").ok()); }

TEST_F(InspectionTest, ErrorsInTheClientPropertiesNameTheClientsKeys) {
  EXPECT_EQ(ClientError("request.timeout.ms=1\n"), "");
  EXPECT_THAT(ClientError("security.protocol=TLS\n"), ::testing::HasSubstr("security.protocol must be"));
  EXPECT_THAT(ClientError("security.protocol=sasl_plaintext\n"), ::testing::HasSubstr("sasl.jaas.config"));
  EXPECT_THAT(
      ClientError("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=X\nsasl.jaas.config=a.B required;"),
      ::testing::HasSubstr("sasl.mechanism must be"));
  EXPECT_THAT(ClientError("security.protocol=SSL\nssl.truststore.location=/none\n"),
              ::testing::HasSubstr("/none"));
}

}  // namespace
}  // namespace dohle::migrate
