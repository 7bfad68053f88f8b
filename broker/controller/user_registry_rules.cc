#include "broker/controller/user_registry_rules.h"

#include "lib/kafka/attachments.h"
#include "lib/kafka/user_registry.h"

namespace dohle::controller {

static_assert(static_cast<int8_t>(metadata::ConfigResourceType::kUserRegistry) ==
              kafka::kUserRegistryResourceType);

ApiError ValidateUserRegistryChanges(const MetadataImage& image, const metadata::ConfigResource& resource,
                                     const RecordList& changes) {
  if (resource.name == kafka::kAttachmentsResourceName) {
    for (const VersionedRecord& change : changes) {
      const auto& record = std::get<kafka::ConfigRecord>(change.record);
      if (record.value && record.name.size() + record.value->size() > kafka::kMaxAttachmentBytes) {
        return MakeApiError(ErrorCode::kInvalidConfig, "An attachment can have at most {} bytes.",
                            kafka::kMaxAttachmentBytes);
      }
    }
    return ApiError();
  }
  if (resource.name != kafka::kUserRegistryResourceName) {
    return MakeApiError(ErrorCode::kInvalidRequest, "The name of the user registry is '{}'.",
                        kafka::kUserRegistryResourceName);
  }
  const metadata::ConfigMap& existing = image.configs.Find(resource.type, resource.name);
  size_t records = existing.size();
  for (const VersionedRecord& change : changes) {
    const auto& record = std::get<kafka::ConfigRecord>(change.record);
    if (!record.value) continue;
    if (record.name.size() + record.value->size() > kafka::kMaxUserRecordBytes ||
        !kafka::ParseUserRecord(record.value->view())) {
      return ApiError(ErrorCode::kInvalidConfig, "A record for the user registry is malformed or too long.");
    }
    if (!existing.contains(record.name.view()) && ++records > kafka::kMaxUserRecords) {
      return MakeApiError(ErrorCode::kPolicyViolation, "The user registry can have at most {} records.",
                          kafka::kMaxUserRecords);
    }
  }
  return ApiError();
}

}  // namespace dohle::controller
