#include "operator/reconcile/controllers/backup/attachment_keeper.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <set>

#include "lib/base/check.h"
#include "operator/reconcile/common/ownership/attachment.h"
#include "operator/reconcile/common/ownership/ownership.h"
#include "operator/resources/secrets.h"

namespace dohle::reconcile {
namespace {

// The keeper rereads all attachments at this interval, in case it has read them from a lagging broker or an
// administrator has changed them by hand.
constexpr absl::Duration kAttachmentRereadInterval = absl::Minutes(10);
constexpr size_t kAttachmentsPerRequest = 30;  // A request then has less than a megabyte.

bool HasProvenId(const TopicResource& topic, const AttachmentInput& input,
                 const kafka::Attachments& attached) {
  if (const auto real = input.topic_ids.find(topic.KafkaName()); real != input.topic_ids.end())
    return real->second == topic.status.topic_id;
  const auto known = attached.find(kTopicAttachments + topic.KafkaName());
  return known != attached.end() && AttachedResource::Parse(known->second).mark == topic.status.topic_id;
}

// Adds the attachments of the Topics to `plan`. Returns the namespace and the key for each Topic that exists.
std::set<std::pair<std::string, std::string>> AttachTopics(const AttachmentInput& input,
                                                           AttachmentPlan* plan) {
  std::set<std::pair<std::string, std::string>> existing;
  std::set<std::string> own;
  for (const TopicRef& topic : input.topics) {
    const std::string ns = topic->meta.name.ns == input.cluster->meta.name.ns ? "" : topic->meta.name.ns;
    const std::string key = kTopicAttachments + topic->KafkaName();
    existing.emplace(ns, key);
    const api::TopicStatus& status = topic->status;
    if (!topic->errors.empty() || status.topic_id.empty() ||
        status.cluster_id != input.cluster->status.cluster_id)
      continue;
    // A tenant can point its Topics at a fake broker, which can put any ids into their status. A Topic from
    // another namespace therefore needs a confirmed id, and never replaces one from the Cluster's namespace.
    if (ns.empty()) {
      own.insert(key);
    } else if (own.contains(key)) {
      continue;
    } else if (!HasProvenId(*topic, input, plan->wanted)) {
      plan->unproven.push_back(topic->KafkaName());
      continue;
    }
    plan->wanted[key] = AttachedResource{ns, status.topic_id, topic->manifest}.Text();
  }
  return existing;
}

// Adds the attachments of the Users to `plan`. Returns the keys of all Users whose principals are not revoked.
std::set<std::string> AttachUsers(const AttachmentInput& input, AttachmentPlan* plan) {
  using enum kafka::UserRecord::State;
  std::set<std::string> registered;
  for (const auto& [username, record] : input.records) {
    if (record.state == kActive || record.state == kSuspended)
      registered.insert(kUserAttachments + record.name);
  }
  for (const UserRef& user : input.users) {
    const auto record = input.records.find(user->Username());
    const std::string key = kUserAttachments + user->meta.name.name;
    // An invalid User keeps its last valid spec, just as it keeps its access.
    if (!user->errors.empty() || !registered.contains(key) || record == input.records.end() ||
        record->second.owner != user->mark.owner)
      continue;
    plan->wanted[key] = AttachedResource{"", user->mark.Text(), user->manifest}.Text();
    if (!user->needs_secret()) continue;
    const std::string version = fmt::format("{} {} {} {}", user->mark.Text(), record->second.password_version,
                                            user->status.certificate_expiry_ms, input.credentials_revision);
    plan->secrets.push_back({kSecretAttachments + key, user->SecretName().name, version, user});
  }
  return registered;
}

// Returns true if the Secret `object` has the type or the annotation that the operator gives it. Without this
// check, the author of a User could copy any Secret into the backup's bucket just by naming it.
bool IsAttachable(const k8s::Json& object, const AttachmentPlan::Secret& secret) {
  if (secret.user == nullptr) return k8s::FindString(object, "type") == resources::kCertificatesSecretType;
  const StatusOr<k8s::ObjectMeta> meta = k8s::ReadMeta(object);
  return meta.ok() && CredentialMark::Of(*meta, secret.user->meta.name.name).owner == secret.user->mark.owner;
}

// Returns kCancelled if the Cluster or its namespace is being deleted, which the caches may not show yet.
env::Task<Status> CheckNotTornDown(k8s::Client* client, const ClusterResource* cluster) {
  DOHLE_CO_ASSIGN_OR_RETURN(const bool torn_down,
                            co_await IsTornDown(client, k8s::kClusters, cluster->meta.name.ns));
  const StatusOr<k8s::Json> current = co_await client->Get(k8s::kClusters, cluster->meta.name);
  if (!current.ok() && !absl::IsNotFound(current.status())) co_return current.status();
  const bool exists = current.ok() && k8s::FindString(*current, "metadata.uid") == cluster->meta.uid &&
                      k8s::FindString(*current, "metadata.deletionTimestamp").empty();
  co_return exists && !torn_down ? OkStatus() : absl::CancelledError("the Cluster is being deleted");
}

}  // namespace

AttachmentPlan PlanAttachments(const AttachmentInput& input, const kafka::Attachments& stored) {
  const ClusterResource& cluster = *input.cluster;
  DOHLE_CHECK(cluster.spec.object_storage.has_value());
  const bool encrypted = cluster.spec.object_storage->encryption.has_value();
  AttachmentPlan plan{stored};
  plan.wanted[kClusterAttachment] = ToString(cluster.meta.name);
  const auto topics = AttachTopics(input, &plan);
  const std::set<std::string> users = AttachUsers(input, &plan);
  if (!input.credentials_revision.empty())
    plan.secrets.push_back({kAuthoritiesAttachment, resources::AuthoritiesSecretName(cluster.meta.name.name),
                            input.credentials_revision});
  if (!encrypted) plan.secrets.clear();
  for (const auto& [key, value] : stored) {
    if (key.starts_with(kTopicAttachments) &&
        !topics.contains({AttachedResource::Parse(plan.wanted[key]).ns, key}))
      plan.orphans.push_back(key.substr(std::string_view(kTopicAttachments).size()));
    const bool secret = key.starts_with(kSecretAttachments);
    const std::string owner = secret ? key.substr(std::string_view(kSecretAttachments).size()) : key;
    if ((secret && !encrypted) || (owner.starts_with(kUserAttachments) && !users.contains(owner)))
      plan.wanted.erase(key);
  }
  // No Secret may reach a backup that is not encrypted.
  DOHLE_CHECK(encrypted || std::ranges::none_of(plan.wanted, [](const auto& entry) {
                return entry.first.starts_with(kSecretAttachments);
              }));
  return plan;
}

env::Task<Status> AttachmentKeeper::Sync(KafkaClient* client, AttachmentInput input) {
  // The Pod's IP address may have been reused by another Cluster. Without internal TLS, only the cluster id
  // reveals that.
  DOHLE_CO_ASSIGN_OR_RETURN(const kafka::client::ClusterView view, co_await client->client.RefreshView());
  if (view.cluster_id != input.cluster->status.cluster_id)
    co_return UnavailableError("the broker at the Cluster's address belongs to another cluster");
  kafka::client::SecurityAdmin admin(client->client);
  DOHLE_CO_ASSIGN_OR_RETURN(input.records, co_await admin.DescribeUserRecords());
  if (context_.env.clock.Now() >= reread_at_) {
    DOHLE_CO_ASSIGN_OR_RETURN(stored_, co_await admin.DescribeAttachments());
    versions_.clear();
    reread_at_ = context_.env.clock.Now() + kAttachmentRereadInterval;
  }
  AttachmentPlan plan = PlanAttachments(input, stored_);
  if (!plan.unproven.empty()) {
    const auto topics = co_await client->admin.DescribeTopics(plan.unproven);
    DOHLE_CHECK(topics.size() == plan.unproven.size());
    for (size_t i = 0; i < topics.size(); ++i) {
      if (topics[i].ok()) input.topic_ids[plan.unproven[i]] = ToString(topics[i]->id);
    }
    plan = PlanAttachments(input, stored_);
  }
  Status result = co_await SealSecrets(input.cluster.get(), &plan);
  co_await ReleaseOrphans(client, input.cluster->meta.name.ns, &plan);
  std::erase_if(plan.wanted, [&](const auto& entry) {
    if (entry.first.size() + entry.second.size() <= kafka::kMaxAttachmentBytes) return false;
    result.Update(
        FailedPreconditionError("{} needs more than {} bytes", entry.first, kafka::kMaxAttachmentBytes));
    return true;
  });
  if (plan.wanted == stored_) co_return result;
  const Status written = co_await Write(client, input.cluster.get(), &plan.wanted);
  stored_ = std::move(plan.wanted);
  if (!written.ok()) reread_at_ = env::MonotonicTime();
  co_return written.ok() ? result : written;
}

env::Task<Status> AttachmentKeeper::SealSecrets(const ClusterResource* cluster, AttachmentPlan* plan) {
  if (plan->secrets.empty()) co_return OkStatus();
  DOHLE_CHECK(cluster->spec.object_storage->encryption.has_value());
  const std::string& ns = cluster->meta.name.ns;
  DOHLE_CO_ASSIGN_OR_RETURN(
      const object_store::KeyRing keys,
      co_await ReadKeyRing(&context_.client, ns, *cluster->spec.object_storage->encryption));
  DOHLE_CO_ASSIGN_OR_RETURN(const std::string active, keys.ActiveName());
  for (const AttachmentPlan::Secret& secret : plan->secrets) {
    DOHLE_CHECK(secret.key.starts_with(kSecretAttachments));
    const std::string present = stored_.contains(secret.key) ? stored_.at(secret.key) : "";
    const std::string version = active + " " + secret.version;
    if (!present.empty() && versions_[secret.key] == version) continue;
    const k8s::ObjectName name{ns, secret.name};
    const StatusOr<k8s::Json> object = co_await context_.client.Get(k8s::kSecrets, name);
    if (!object.ok() && !absl::IsNotFound(object.status())) co_return object.status();
    if (!object.ok() || !IsAttachable(*object, secret)) continue;
    DOHLE_CO_ASSIGN_OR_RETURN(plan->wanted[secret.key],
                              SealSecret(keys, secret.key, k8s::DecodedSecretData(*object), present));
    versions_[secret.key] = version;
  }
  co_return OkStatus();
}

env::Task<void> AttachmentKeeper::ReleaseOrphans(KafkaClient* client, std::string cluster_ns,
                                                 AttachmentPlan* plan) {
  if (plan->orphans.empty()) co_return;
  const auto topics = co_await client->admin.DescribeTopics(plan->orphans);
  DOHLE_CHECK(topics.size() == plan->orphans.size());
  std::map<std::string, bool> torn_down;
  for (size_t i = 0; i < topics.size(); ++i) {
    const std::string key = kTopicAttachments + plan->orphans[i];
    AttachedResource attached = AttachedResource::Parse(plan->wanted[key]);
    if (topics[i].ok() ? ToString(topics[i]->id) != attached.mark : absl::IsNotFound(topics[i].status())) {
      plan->wanted.erase(key);
      continue;
    }
    if (attached.manifest.empty()) continue;
    const std::string ns = attached.ns.empty() ? cluster_ns : attached.ns;
    if (!torn_down.contains(ns)) {
      const StatusOr<bool> checked = co_await IsTornDown(&context_.client, k8s::kTopics, ns);
      torn_down[ns] = checked.value_or(true);
    }
    attached.manifest.clear();
    if (!torn_down[ns]) plan->wanted[key] = attached.Text();
  }
}

env::Task<Status> AttachmentKeeper::Write(KafkaClient* client, const ClusterResource* cluster,
                                          const kafka::Attachments* wanted) {
  DOHLE_CO_RETURN_IF_ERROR(co_await CheckNotTornDown(&context_.client, cluster));
  // Send the removals first, because they free space. The other changes follow in key order, which stores the
  // Secret of a User before that User.
  std::vector<kafka::client::AttachmentChange> changes;
  for (const auto& [key, value] : stored_) {
    if (!wanted->contains(key)) changes.push_back({key, std::nullopt});
  }
  for (const auto& [key, value] : *wanted) {
    if (!stored_.contains(key) || stored_.at(key) != value) changes.push_back({key, value});
  }
  kafka::client::SecurityAdmin admin(client->client);
  DOHLE_CHECK(!changes.empty());
  for (size_t i = 0; i < changes.size(); i += kAttachmentsPerRequest) {
    if (!context_.is_leader()) co_return absl::CancelledError("this operator is no longer the leader");
    std::vector slice(changes.data() + i,
                      changes.data() + std::min(changes.size(), i + kAttachmentsPerRequest));
    DOHLE_CO_RETURN_IF_ERROR(co_await admin.AlterAttachments(std::move(slice)));
  }
  co_return OkStatus();
}

}  // namespace dohle::reconcile
