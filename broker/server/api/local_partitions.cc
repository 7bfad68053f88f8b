#include "broker/server/api/local_partitions.h"

#include "broker/replica/partition/partition.h"

namespace dohle::server {

kafka::ErrorCode LocalPartitions::AuthorizeTopicId(const RequestContext& context, AclOperation operation,
                                                   const TopicId& id,
                                                   const replica::Partition* replica) const {
  if (context.authorizer == nullptr) return kafka::ErrorCode::kNone;
  // The replica has the name too, which saves the lock of the metadata cache.
  if (replica != nullptr) return Authorize(context, operation, AclResource::Topic(replica->name().topic));
  const metadata::ImagePtr image = metadata_.Current();
  const metadata::TopicImage* topic = image->topics.Find(id);
  if (topic == nullptr) return kafka::ErrorCode::kUnknownTopicId;
  return Authorize(context, operation, AclResource::Topic(topic->name));
}

}  // namespace dohle::server
