// Converts the records of the user registry, the attachments, the losses, the promotions (see lib/kafka) and the
// doubtful producers to and from their stored form.
//
// Apache Kafka drops the settings of unknown resource types when it writes a snapshot, but it keeps all settings
// of brokers. The log and the snapshots therefore hold the registry as the settings of a broker with a negative
// id. Neither implementation lets a client describe or alter such a broker. The functions are pure.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "broker/metadata/doubtful_producers.h"
#include "broker/metadata/image.h"
#include "broker/metadata/record.h"
#include "lib/kafka/attachments.h"
#include "lib/kafka/link_properties.h"
#include "lib/kafka/loss.h"
#include "lib/kafka/user_registry.h"

namespace dohle::metadata {

// Apache Kafka's controller requires that the name of a broker resource is a number.
inline constexpr std::string_view kUserRegistryBroker = "-100";
// The prefix prevents that the name of a user is mistaken for a setting.
inline constexpr std::string_view kUserRegistryKeyPrefix = "dohle.user.";
inline constexpr std::string_view kAttachmentKeyPrefix = "dohle.attachment.";
inline constexpr std::string_view kLossKeyPrefix = "dohle.loss.";
inline constexpr std::string_view kPromotionKeyPrefix = "dohle.promotion.";
inline constexpr std::string_view kDoubtKeyPrefix = "dohle.doubtful.producers.";

// Returns the form of `record` for the log or a snapshot. Records of other resources are returned unchanged.
inline kafka::ConfigRecord ToStoredForm(kafka::ConfigRecord record) {
  if (record.resource_type != kafka::kUserRegistryResourceType) return record;
  std::string_view prefix = kUserRegistryKeyPrefix;
  if (record.resource_name.view() == kafka::kAttachmentsResourceName) prefix = kAttachmentKeyPrefix;
  if (record.resource_name.view() == kafka::kLossesResourceName) prefix = kLossKeyPrefix;
  if (record.resource_name.view() == kDoubtfulProducersResourceName) prefix = kDoubtKeyPrefix;
  if (record.resource_name.view() == kafka::kPromotionsResourceName) prefix = kPromotionKeyPrefix;
  record.resource_type = static_cast<int8_t>(ConfigResourceType::kBroker);
  record.resource_name = kUserRegistryBroker;
  record.name = std::string(prefix) + std::string(record.name.view());
  return record;
}

// Reverses ToStoredForm().
inline kafka::ConfigRecord FromStoredForm(kafka::ConfigRecord record) {
  if (record.resource_type != static_cast<int8_t>(ConfigResourceType::kBroker) ||
      record.resource_name.view() != kUserRegistryBroker)
    return record;
  for (const auto& [prefix, resource] : {std::pair(kUserRegistryKeyPrefix, kafka::kUserRegistryResourceName),
                                         std::pair(kAttachmentKeyPrefix, kafka::kAttachmentsResourceName),
                                         std::pair(kLossKeyPrefix, kafka::kLossesResourceName),
                                         std::pair(kPromotionKeyPrefix, kafka::kPromotionsResourceName),
                                         std::pair(kDoubtKeyPrefix, kDoubtfulProducersResourceName)}) {
    if (!record.name.view().starts_with(prefix)) continue;
    record.resource_type = kafka::kUserRegistryResourceType;
    record.resource_name = resource;
    record.name = std::string(record.name.view().substr(prefix.size()));
    break;
  }
  return record;
}

}  // namespace dohle::metadata
