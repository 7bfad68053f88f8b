// Stores copies of a Cluster's Topics, Users and Secrets in the Kafka cluster's metadata, and keeps them up
// to date. The copies are called attachments (common/ownership/attachment.h), and are part of the backup.
//
// A missing resource does not lose its attachment at once, because it may have vanished in the very disaster
// from which the backup should protect:
// - The attachment of a User is removed when its principal is revoked.
// - When a Topic is deleted, its attachment loses the manifest, unless the namespace was deleted too. The
//   rest of the attachment records the owner until the Kafka topic is deleted.
// - Nothing is written while the Cluster or its namespace is being deleted.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "lib/kafka/client/security_admin.h"
#include "operator/reconcile/common/kafka/kafka_clients.h"
#include "operator/reconcile/controllers/backup/sealed_secrets.h"
#include "operator/reconcile/controllers/base/resource_controller.h"
#include "operator/reconcile/controllers/topic/topic_resource.h"
#include "operator/reconcile/controllers/user/user_resource.h"

namespace dohle::reconcile {

struct AttachmentInput {
  std::shared_ptr<const ClusterResource> cluster;  // Its spec is valid and has objectStorage.
  std::vector<TopicRef> topics;  // The Topics that name the Cluster, and all Topics with bootstrap servers.
  std::vector<UserRef> users;    // The Users that name the Cluster.
  std::map<std::string, kafka::UserRecord> records;  // The brokers' registry of Users, by user name.
  std::string credentials_revision;                  // It is empty if the Cluster has no authorities.
  // The topic ids that the Cluster's brokers report, by topic name. A Topic from another namespace gets an
  // attachment only if the id in its status is confirmed, because a tenant can forge that status.
  std::map<std::string, std::string> topic_ids;
};

struct AttachmentPlan {
  struct Secret {
    std::string key, name;  // The key of the attachment, and the name of the Secret.
    std::string version;    // The Secret needs to be read only if this text has changed.
    UserRef user;           // It is null for the authorities.
  };
  // The attachments that should be stored. The entries for `secrets` and `orphans` still have their old
  // values. The caller updates those, because that takes requests to Kubernetes and Kafka.
  kafka::Attachments wanted;
  std::vector<Secret> secrets;       // The Secrets that the caller must read and seal.
  std::vector<std::string> orphans;  // The Kafka names of the topics that have an attachment but no Topic.
  // The topics of other namespaces that are left out because AttachmentInput::topic_ids does not confirm
  // their ids.
  std::vector<std::string> unproven;
};

// Returns the attachments that should replace `stored`. Pure.
AttachmentPlan PlanAttachments(const AttachmentInput& input, const kafka::Attachments& stored);

// The class is not thread-safe, and its tasks must not overlap.
class AttachmentKeeper {
 public:
  // `context` must outlive the keeper.
  explicit AttachmentKeeper(const ControllerContext& context) : context_(context) {}

  // Writes the attachments that have changed. It reads `input.records` and `input.topic_ids` from the brokers.
  // A resource that cannot be stored causes an error, but does not hold up the others. `client` must outlive
  // the task.
  env::Task<Status> Sync(KafkaClient* client, AttachmentInput input);

 private:
  env::Task<Status> SealSecrets(const ClusterResource* cluster, AttachmentPlan* plan);
  env::Task<void> ReleaseOrphans(KafkaClient* client, std::string cluster_ns, AttachmentPlan* plan);
  env::Task<Status> Write(KafkaClient* client, const ClusterResource* cluster,
                          const kafka::Attachments* wanted);

  const ControllerContext& context_;
  kafka::Attachments stored_;
  env::MonotonicTime reread_at_;                 // `stored_` and `versions_` are trusted until this time.
  std::map<std::string, std::string> versions_;  // The versions of the sealed Secrets, by attachment.
};

}  // namespace dohle::reconcile
