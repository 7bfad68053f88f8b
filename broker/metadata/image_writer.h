// Converts a metadata image back into records, in the order and with the record versions that Apache Kafka
// uses in its snapshots. The functions are pure.
#pragma once

#include <functional>

#include "broker/metadata/image.h"
#include "broker/metadata/record.h"

namespace dohle::metadata {

// These functions return the version of a record that a cluster at `metadata_version` writes. They follow
// Kafka's MetadataVersion.
int16_t RegisterBrokerRecordVersion(int16_t metadata_version);
int16_t PartitionRecordVersion(int16_t metadata_version);
int16_t PartitionChangeRecordVersion(int16_t metadata_version);

// These functions return the record that registers a partition, a broker or a controller. The record owns its
// strings.
VersionedRecord ToRecord(const TopicId& topic, PartitionIndex index, const PartitionRegistration& partition,
                         int16_t metadata_version);
VersionedRecord ToRecord(const BrokerRegistration& broker, int16_t metadata_version);
VersionedRecord ToRecord(const ControllerRegistration& controller);

// Calls `write` with every framed record of the image, in order.
void WriteImage(const MetadataImage& image, const std::function<void(std::string framed)>& write);

}  // namespace dohle::metadata
