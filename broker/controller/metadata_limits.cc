#include "broker/controller/metadata_limits.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "broker/controller/acls.h"
#include "broker/controller/request_limits.h"
#include "broker/metadata/user_registry_record.h"
#include "lib/base/crc32c.h"
#include "lib/base/parse_number.h"
#include "lib/kafka/internal_topics.h"
#include "lib/kafka/user_registry.h"

namespace dohle::controller {
namespace {

constexpr int64_t kMaxClusterTopics = 100'000;
constexpr int64_t kMaxReplicasPerBroker = 150'000;
constexpr int64_t kMaxClusterReplicas = 3'000'000;
constexpr size_t kMaxNumberBytes = 20;

// The counts of a kind start again at this number of clients, which bounds their memory.
constexpr size_t kMaxCountedClients = 100'000;
// Further users of a reserve are counted only in memory.
constexpr size_t kMaxStoredCounts = 2000;

std::string CountPrefix(std::string_view kind) { return fmt::format("dohle.reserve.{}.", kind); }
std::string CountKey(std::string_view kind, std::string_view client) {
  return fmt::format("{}{:08x}", CountPrefix(kind), Crc32c(client));
}

int64_t StoredCount(const metadata::ConfigMap& stored, const std::string& key) {
  const auto found = stored.find(key);
  return found == stored.end()
             ? 0
             : std::clamp<int64_t>(ParseNumber<int64_t>(found->second).value_or(0), 0, INT32_MAX);
}

// Appends the changes of the stored counts after `client` has changed a kind by `growth`, and thereby to `amount`.
void UpdateStoredCounts(const metadata::ConfigMap& stored, const MetadataAmount& amount, int64_t growth,
                        std::string_view client, RecordList* counts) {
  const metadata::ConfigResource hidden{metadata::ConfigResourceType::kBroker,
                                        std::string(metadata::kUserRegistryBroker)};
  if (amount.used <= amount.limit) {
    if (stored.empty()) return;
    const std::string prefix = CountPrefix(amount.kind);
    for (auto each = stored.lower_bound(prefix); each != stored.end() && each->first.starts_with(prefix);
         ++each)
      counts->push_back(ConfigChange(hidden, each->first, std::nullopt));
    return;
  }
  const std::string key = CountKey(amount.kind, client);
  const int64_t old = StoredCount(stored, key);
  const int64_t taken = std::max<int64_t>(old + growth, 0);
  if (client.empty() || taken == old || (old == 0 && stored.size() >= kMaxStoredCounts)) return;
  counts->push_back(
      ConfigChange(hidden, key, taken > 0 ? std::optional(std::to_string(taken)) : std::nullopt));
}

// Specifies by how much a record may exceed a limit.
enum class Excess {
  kNone,
  kQuarter,  // The record is important, but a client could create any number of such records.
  kAny,      // The existing topics, nodes or users bound the total size of such records.
};

bool IsRegisteredNode(const MetadataImage& image, const std::string& name) {
  int32_t id = 0;
  if (!absl::SimpleAtoi(name, &id) || std::to_string(id) != name) return false;
  return image.cluster.brokers.Contains(NodeId(id)) || image.cluster.controllers.Contains(NodeId(id));
}

Excess ExcessOfSetting(const MetadataImage& before, const kafka::ConfigRecord& record) {
  using Type = metadata::ConfigResourceType;
  if (!record.value) return Excess::kAny;
  const auto type = static_cast<Type>(record.resource_type);
  const std::string resource(record.resource_name.view());
  const std::string_view name = record.name.view();
  const bool is_short = record.value->size() <= kMaxNumberBytes;
  if (type == Type::kTopic) {
    if (is_short && (name == "retention.ms" || name == "retention.bytes")) return Excess::kAny;
    if (kafka::IsInternalTopic(resource)) return Excess::kAny;
    if (name.ends_with(".throttled.replicas")) return Excess::kQuarter;
  } else if (type == Type::kBroker) {
    // The settings of one broker have a limit of their own. They include its restart permit and its throttles.
    if (resource.empty() || IsRegisteredNode(before, resource)) return Excess::kAny;
  } else if (type == Type::kUserRegistry && resource == kafka::kLossesResourceName) {
    return Excess::kAny;
  } else if (type == Type::kUserRegistry && resource == kafka::kUserRegistryResourceName) {
    const auto user = kafka::ParseUserRecord(record.value->view());
    if (user && user->state != kafka::UserRecord::State::kActive)
      return before.configs.Find(type, resource).contains(name) ? Excess::kAny : Excess::kQuarter;
  }
  return Excess::kNone;
}

Excess ExcessOf(const MetadataImage& before, const MetadataImage& after,
                const kafka::MetadataRecord& record) {
  if (const auto* setting = std::get_if<kafka::ConfigRecord>(&record))
    return ExcessOfSetting(before, metadata::FromStoredForm(*setting));
  if (const auto* partition = std::get_if<kafka::PartitionRecord>(&record)) {
    const TopicImage* topic = after.topics.Find(partition->topic_id);
    const bool is_new = topic != nullptr && before.topics.Find(topic->id) == nullptr;
    return is_new && kafka::IsInternalTopic(topic->name) ? Excess::kAny : Excess::kNone;
  }
  if (const auto* acl = std::get_if<kafka::AccessControlEntryRecord>(&record))
    return acl->permission_type == static_cast<int8_t>(kafka::AclPermission::kDeny) ? Excess::kQuarter
                                                                                    : Excess::kNone;
  // The partitions of a new topic decide for it. A reassignment adds replicas before it removes others.
  const bool exempt = std::holds_alternative<kafka::TopicRecord>(record) ||
                      std::holds_alternative<kafka::PartitionChangeRecord>(record) ||
                      std::holds_alternative<kafka::ClearElrRecord>(record);
  return exempt ? Excess::kAny : Excess::kNone;
}

}  // namespace

std::vector<MetadataAmount> MeasureMetadata(const MetadataImage& image) {
  const metadata::MetadataUsage& usage = image.usage;
  const int64_t brokers = std::max<int64_t>(std::ssize(image.cluster.brokers), 1);
  const metadata::ConfigMap& users =
      image.configs.Find(metadata::ConfigResourceType::kUserRegistry, kafka::kUserRegistryResourceName);
  return {
      {"acl_bytes", usage.acl_bytes, 128 << 20},
      {"acls", std::ssize(image.acls), kMaxAcls},
      {"attachment_bytes", usage.attachment_bytes, 32 << 20},
      {"broker_settings_bytes", usage.broker_settings_bytes, 16 << 20},
      {"client_metrics_settings_bytes", usage.client_metrics_settings_bytes, 4 << 20},
      {"group_settings_bytes", usage.group_settings_bytes, 16 << 20},
      {"quotas_credentials_and_tokens", std::ssize(image.others), kMaxSecurityRecords},
      {"replicas", usage.replicas, std::min(brokers * kMaxReplicasPerBroker, kMaxClusterReplicas)},
      {"topic_settings_bytes", usage.topic_settings_bytes, 64 << 20},
      {"topics", std::ssize(image.topics.by_id), kMaxClusterTopics},
      {"user_registry_bytes", usage.user_registry_bytes, 32 << 20},
      {"users", std::ssize(users), kafka::kMaxUserRecords},
  };
}

Status MetadataLimits::Admit(const MetadataImage& before, const MetadataImage& after,
                             const RecordList& records, std::string_view client, RecordList* counts) {
  const std::vector<MetadataAmount> old_amounts = MeasureMetadata(before);
  const std::vector<MetadataAmount> amounts = MeasureMetadata(after);
  const metadata::ConfigMap& stored =
      before.configs.Find(metadata::ConfigResourceType::kBroker, metadata::kUserRegistryBroker);
  for (size_t i = 0; i < amounts.size(); ++i) {
    const MetadataAmount& amount = amounts[i];
    if (amount.used <= std::max(amount.limit, old_amounts[i].used)) continue;
    const int64_t held = std::max(static_cast<int64_t>(added_[amount.kind].used_by(client)),
                                  StoredCount(stored, CountKey(amount.kind, client)));
    const int64_t added = held + amount.used - old_amounts[i].used;
    // The reserve extends beyond the quarter that a client can fill with important records.
    if (!client.empty() && added <= (amount.limit + amount.limit / 8 * 3 - amount.used) / 32) continue;
    const Excess needed = amount.used <= amount.limit + amount.limit / 4 ? Excess::kQuarter : Excess::kAny;
    const auto may_exceed = [&](const VersionedRecord& record) {
      return ExcessOf(before, after, record.record) >= needed;
    };
    if (std::ranges::all_of(records, may_exceed)) continue;
    return InvalidArgumentError(
        "The request would raise the cluster's total of {} to {}, but the limit is {}. Delete "
        "the entries that are no longer needed.",
        amount.kind, amount.used, amount.limit);
  }
  for (size_t i = 0; i < amounts.size(); ++i) {
    const int64_t growth = amounts[i].used - old_amounts[i].used;
    UpdateStoredCounts(stored, amounts[i], growth, client, counts);
    if (client.empty()) continue;
    const std::string_view kind = amounts[i].kind;
    if (added_[kind].clients() >= kMaxCountedClients) added_.erase(kind);
    ClientBudget& added = added_[kind];
    if (growth >= 0) {
      added.Charge(client, static_cast<size_t>(growth));
    } else if (const size_t held = added.used_by(client); held > 0) {
      added.Release(client, std::min(held, static_cast<size_t>(-growth)));
    }
  }
  return OkStatus();
}

}  // namespace dohle::controller
