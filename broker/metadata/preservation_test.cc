// Tests that a snapshot keeps the metadata that only Apache Kafka uses, so that a cluster can return to it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/metadata/delta.h"
#include "broker/metadata/image_writer.h"
#include "broker/metadata/record.h"

namespace dohle::metadata {
namespace {

std::vector<std::string> SnapshotAfter(const std::vector<std::string>& log) {
  MetadataDelta delta(std::make_shared<const MetadataImage>());
  for (const std::string& framed : log) EXPECT_TRUE(delta.Replay(std::string_view(framed)).ok());
  std::vector<std::string> snapshot;
  WriteImage(*delta.Take({}).after, [&](std::string framed) { snapshot.push_back(std::move(framed)); });
  return snapshot;
}

std::string FramedSetting(int8_t resource_type, std::string key) {
  kafka::ConfigRecord record;
  record.resource_type = resource_type;
  record.resource_name = "name";
  record.name = std::move(key);
  record.value = kafka::Text("value");
  return kafka::EncodeMetadataRecord(record, 0);
}

TEST(PreservationTest, KeepsUnknownFeaturesSettingsAndAclOperations) {
  kafka::AccessControlEntryRecord acl;
  acl.id = Uuid(1, 2);
  acl.resource_type = 77;
  acl.pattern_type = 3;
  acl.operation = 78;
  acl.permission_type = 3;
  std::vector<std::string> log = {FramedSetting(32, "share.auto.offset.reset"), FramedSetting(32, "unknown"),
                                  FramedSetting(16, "metrics"), FramedSetting(77, "of.unknown.resource"),
                                  kafka::EncodeMetadataRecord(acl, 0)};
  for (const std::string_view name : {"share.version", "streams.version", "unknown.version"})
    log.push_back(
        kafka::EncodeMetadataRecord(kafka::FeatureLevelRecord{.name = name, .feature_level = 1}, 0));
  EXPECT_THAT(SnapshotAfter(log), ::testing::UnorderedElementsAreArray(log));
}

}  // namespace
}  // namespace dohle::metadata
