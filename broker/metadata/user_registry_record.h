// Converts the records of the user registry and of the attachments (see lib/kafka) to and from their stored form.
//
// Apache Kafka drops the settings of unknown resource types when it writes a snapshot, but it keeps all settings
// of brokers. The log and the snapshots therefore hold the registry as the settings of a broker with a negative
// id. Neither implementation lets a client describe or alter such a broker. The functions are pure.
#pragma once

#include <string>
#include <string_view>

#include "broker/metadata/image.h"
#include "broker/metadata/record.h"
#include "lib/kafka/attachments.h"
#include "lib/kafka/user_registry.h"

namespace dohle::metadata {

// Apache Kafka's controller requires that the name of a broker resource is a number.
inline constexpr std::string_view kUserRegistryBroker = "-100";
// The prefix prevents that the name of a user is mistaken for a setting.
inline constexpr std::string_view kUserRegistryKeyPrefix = "dohle.user.";
inline constexpr std::string_view kAttachmentKeyPrefix = "dohle.attachment.";

// Returns the form of `record` for the log or a snapshot. Records of other resources are returned unchanged.
inline kafka::ConfigRecord ToStoredForm(kafka::ConfigRecord record) {
  if (record.resource_type != kafka::kUserRegistryResourceType) return record;
  const bool attachment = record.resource_name.view() == kafka::kAttachmentsResourceName;
  record.resource_type = static_cast<int8_t>(ConfigResourceType::kBroker);
  record.resource_name = kUserRegistryBroker;
  record.name = std::string(attachment ? kAttachmentKeyPrefix : kUserRegistryKeyPrefix) +
                std::string(record.name.view());
  return record;
}

// Reverses ToStoredForm().
inline kafka::ConfigRecord FromStoredForm(kafka::ConfigRecord record) {
  const bool attachment = record.name.view().starts_with(kAttachmentKeyPrefix);
  const std::string_view prefix = attachment ? kAttachmentKeyPrefix : kUserRegistryKeyPrefix;
  if (record.resource_type != static_cast<int8_t>(ConfigResourceType::kBroker) ||
      record.resource_name.view() != kUserRegistryBroker || !record.name.view().starts_with(prefix))
    return record;
  record.resource_type = kafka::kUserRegistryResourceType;
  record.resource_name = attachment ? kafka::kAttachmentsResourceName : kafka::kUserRegistryResourceName;
  record.name = std::string(record.name.view().substr(prefix.size()));
  return record;
}

}  // namespace dohle::metadata
