#include "lib/kafka/client/security_admin.h"

#include <algorithm>
#include <utility>

#include "lib/kafka/client/admin_requests.h"
#include "lib/kafka/client/cluster_admin.h"
#include "lib/kafka/client/config_requests.h"
#include "lib/kafka/client/kafka_status.h"
#include "lib/kafka/messages/alter_client_quotas_request.h"
#include "lib/kafka/messages/alter_client_quotas_response.h"
#include "lib/kafka/messages/alter_user_scram_credentials_request.h"
#include "lib/kafka/messages/alter_user_scram_credentials_response.h"
#include "lib/kafka/messages/create_acls_request.h"
#include "lib/kafka/messages/create_acls_response.h"
#include "lib/kafka/messages/delete_acls_request.h"
#include "lib/kafka/messages/delete_acls_response.h"
#include "lib/kafka/messages/describe_acls_request.h"
#include "lib/kafka/messages/describe_acls_response.h"
#include "lib/kafka/messages/describe_client_quotas_request.h"
#include "lib/kafka/messages/describe_client_quotas_response.h"
#include "lib/kafka/messages/describe_user_scram_credentials_request.h"
#include "lib/kafka/messages/describe_user_scram_credentials_response.h"

namespace dohle::kafka::client {
namespace {

constexpr std::string_view kUserEntityType = "user";

Status MissingSecurityResult() { return absl::UnavailableError("the response lacks the result of a change"); }

// Each of the following structs describes one API for AlterInSlices(). Add() appends an item to a request,
// which borrows from the item. StatusOf() finds the result of the request's item number `index`.

struct AclCreationApi {
  using Request = CreateAclsRequest;
  using Response = CreateAclsResponse;

  static void Add(const Acl& acl, Request& request) {
    request.creations.push_back({static_cast<int8_t>(acl.resource_type), acl.resource_name,
                                 static_cast<int8_t>(acl.pattern_type), acl.principal, acl.host,
                                 static_cast<int8_t>(acl.operation), static_cast<int8_t>(acl.permission)});
  }
  static Status StatusOf(const Response& response, const Acl&, size_t index) {
    return index < response.results.size() ? StatusOfEntry(response.results[index]) : MissingSecurityResult();
  }
};

bool NamesRange(const Acl& acl) { return acl.host.find('/') != std::string::npos; }

// Before release 4.4, Apache Kafka stores an ACL for a range, but never applies it. A denial would then
// seem to be in effect although it protects nothing.
env::Task<Status> CheckRangesApply(ClusterClient* client) {
  constexpr int16_t kFirstLevelWithRanges = 32;  // 4.4-IV1
  ClusterAdmin admin(*client);
  DOHLE_CO_ASSIGN_OR_RETURN(const std::vector<FeatureDescription> features,
                            co_await admin.DescribeFeatures());
  for (const FeatureDescription& feature : features) {
    if (feature.name == "metadata.version" && feature.finalized >= kFirstLevelWithRanges)
      co_return OkStatus();
  }
  co_return StatusFromKafka(
      ToCode(ErrorCode::kUnsupportedVersion),
      "An ACL for a range of addresses needs metadata.version 4.4-IV1 or higher. Upgrade the brokers and "
      "their feature levels first, or name single addresses.");
}

struct AclDeletionApi {
  using Request = DeleteAclsRequest;
  using Response = DeleteAclsResponse;

  static void Add(const Acl& acl, Request& request) {
    request.filters.push_back({static_cast<int8_t>(acl.resource_type), Text(acl.resource_name),
                               static_cast<int8_t>(acl.pattern_type), Text(acl.principal), Text(acl.host),
                               static_cast<int8_t>(acl.operation), static_cast<int8_t>(acl.permission)});
  }
  static Status StatusOf(const Response& response, const Acl&, size_t index) {
    if (index >= response.filter_results.size()) return MissingSecurityResult();
    Status status = StatusOfEntry(response.filter_results[index]);
    for (const auto& match : response.filter_results[index].matching_acls)
      status.Update(StatusOfEntry(match));
    return status;
  }
};

template <typename Parts>
QuotaOwner OwnerOfEntity(const Parts& entity) {
  QuotaOwner owner;
  for (const auto& part : entity)
    owner[std::string(part.entity_type)] = std::optional<std::string>(part.entity_name);
  return owner;
}

struct QuotaApi {
  using Request = AlterClientQuotasRequest;
  using Response = AlterClientQuotasResponse;

  static void Add(const QuotaOwnerChange& change, Request& request) {
    auto& entry = request.entries.emplace_back();
    for (const auto& [type, name] : change.owner) entry.entity.push_back({type, name});
    for (const auto& [key, value] : change.values) entry.ops.push_back({key, value.value_or(0), !value});
  }
  static Status StatusOf(const Response& response, const QuotaOwnerChange& change, size_t index) {
    // The results are usually in the order of the request.
    for (size_t i = 0; i < response.entries.size(); ++i) {
      const auto& entry = response.entries[(index + i) % response.entries.size()];
      if (OwnerOfEntity(entry.entity) == change.owner) return StatusOfEntry(entry);
    }
    return MissingSecurityResult();
  }
};

struct ScramApi {
  using Request = AlterUserScramCredentialsRequest;
  using Response = AlterUserScramCredentialsResponse;

  static void Add(const ScramChange& change, Request& request) {
    const auto mechanism = static_cast<int8_t>(change.mechanism);
    if (change.iterations == 0) return request.deletions.push_back({change.user, mechanism});
    request.upsertions.push_back(
        {change.user, mechanism, change.iterations, change.salt, change.salted_password});
  }
  static Status StatusOf(const Response& response, const ScramChange& change, size_t) {
    for (const auto& result : response.results) {
      if (result.user.view() != change.user) continue;
      const Status status = StatusOfEntry(result);
      return change.iterations == 0 && KafkaError(status) == ErrorCode::kResourceNotFound ? OkStatus()
                                                                                          : status;
    }
    return MissingSecurityResult();
  }
};

template <typename Api, typename Item>
env::Task<std::vector<Status>> AlterInSlices(ClusterClient* client, std::vector<Item> items) {
  std::vector<Status> statuses;
  statuses.reserve(items.size());
  for (const Slice slice : SplitByCount(items.size())) {
    typename Api::Request request;
    for (size_t i = slice.begin; i < slice.end; ++i) Api::Add(items[i], request);
    auto response = co_await client->Call<typename Api::Response>(Route::Controller(), std::move(request));
    for (size_t i = slice.begin; i < slice.end; ++i) {
      statuses.push_back(response.ok() ? Api::StatusOf(response->message, items[i], i - slice.begin)
                                       : response.status());
    }
  }
  co_return statuses;
}

}  // namespace

env::Task<StatusOr<std::vector<Acl>>> SecurityAdmin::DescribeAcls() {
  DescribeAclsRequest request;
  request.resource_type_filter = static_cast<int8_t>(AclResourceType::kAny);
  request.pattern_type_filter = static_cast<int8_t>(AclPatternType::kAny);
  request.operation = static_cast<int8_t>(AclOperation::kAny);
  request.permission_type = static_cast<int8_t>(AclPermission::kAny);
  request.resource_name_filter.reset();
  request.principal_filter.reset();
  request.host_filter.reset();
  auto response = co_await client_.Call<DescribeAclsResponse>(source_, std::move(request));
  if (!response.ok()) co_return response.status();
  DOHLE_CO_RETURN_IF_ERROR(StatusOfEntry(response->message));
  std::vector<Acl> acls;
  for (const auto& resource : response->message.resources) {
    for (const auto& acl : resource.acls) {
      acls.push_back({static_cast<AclResourceType>(resource.resource_type),
                      std::string(resource.resource_name.view()),
                      static_cast<AclPatternType>(resource.pattern_type), std::string(acl.principal.view()),
                      std::string(acl.host.view()), static_cast<AclOperation>(acl.operation),
                      static_cast<AclPermission>(acl.permission_type)});
    }
  }
  co_return acls;
}

env::Task<std::vector<Status>> SecurityAdmin::CreateAcls(std::vector<Acl> acls) {
  Status ranges;
  if (std::ranges::any_of(acls, NamesRange)) ranges = co_await CheckRangesApply(&client_);
  std::vector<Status> results(acls.size(), ranges);
  std::vector<size_t> indexes;
  std::vector<Acl> sent;
  for (size_t i = 0; i < acls.size(); ++i) {
    if (!ranges.ok() && NamesRange(acls[i])) continue;
    indexes.push_back(i);
    sent.push_back(std::move(acls[i]));
  }
  auto creation = AlterInSlices<AclCreationApi>(&client_, std::move(sent));
  const std::vector<Status> created = co_await std::move(creation);
  for (size_t i = 0; i < indexes.size(); ++i) results[indexes[i]] = created[i];
  co_return results;
}

env::Task<std::vector<Status>> SecurityAdmin::DeleteAcls(std::vector<Acl> acls) {
  return AlterInSlices<AclDeletionApi>(&client_, std::move(acls));
}

env::Task<StatusOr<QuotasByOwner>> SecurityAdmin::DescribeQuotas() {
  DescribeClientQuotasRequest request;
  auto response = co_await client_.Call<DescribeClientQuotasResponse>(source_, std::move(request));
  if (!response.ok()) co_return response.status();
  DOHLE_CO_RETURN_IF_ERROR(StatusOfEntry(response->message));
  QuotasByOwner quotas;
  if (!response->message.entries) co_return quotas;
  for (const auto& entry : *response->message.entries) {
    for (const auto& value : entry.values)
      quotas[OwnerOfEntity(entry.entity)][std::string(value.key)] = value.value;
  }
  co_return quotas;
}

env::Task<std::vector<Status>> SecurityAdmin::AlterQuotas(std::vector<QuotaOwnerChange> changes) {
  return AlterInSlices<QuotaApi>(&client_, std::move(changes));
}

env::Task<StatusOr<std::map<std::string, UserQuotas>>> SecurityAdmin::DescribeUserQuotas() {
  DOHLE_CO_ASSIGN_OR_RETURN(const QuotasByOwner all, co_await DescribeQuotas());
  std::map<std::string, UserQuotas> quotas;
  for (const auto& [owner, values] : all) {
    if (owner.size() == 1 && owner.begin()->first == kUserEntityType && owner.begin()->second)
      quotas[*owner.begin()->second] = values;
  }
  co_return quotas;
}

env::Task<std::vector<Status>> SecurityAdmin::AlterUserQuotas(std::vector<UserQuotaChange> changes) {
  std::vector<QuotaOwnerChange> converted(changes.size());
  for (size_t i = 0; i < changes.size(); ++i) {
    converted[i].owner.emplace(kUserEntityType, std::move(changes[i].user));
    converted[i].values = std::move(changes[i].values);
  }
  return AlterQuotas(std::move(converted));
}

env::Task<StatusOr<std::map<std::string, ScramIterations>>> SecurityAdmin::DescribeScramUsers() {
  // An empty list selects all users. So does null, but Apache Kafka then fails to send a refusal.
  DescribeUserScramCredentialsRequest request;
  auto response = co_await client_.Call<DescribeUserScramCredentialsResponse>(source_, std::move(request));
  if (!response.ok()) co_return response.status();
  DOHLE_CO_RETURN_IF_ERROR(StatusOfEntry(response->message));
  std::map<std::string, ScramIterations> users;
  for (const auto& result : response->message.results) {
    for (const auto& info : result.credential_infos)
      users[std::string(result.user.view())][static_cast<ScramMechanism>(info.mechanism)] = info.iterations;
  }
  co_return users;
}

env::Task<std::vector<Status>> SecurityAdmin::AlterScramUsers(std::vector<ScramChange> changes) {
  return AlterInSlices<ScramApi>(&client_, std::move(changes));
}

env::Task<StatusOr<std::map<std::string, UserRecord>>> SecurityAdmin::DescribeUserRecords() {
  const auto values = co_await DescribeRegistry(std::string(kUserRegistryResourceName), {});
  if (KafkaError(values.status()) == ErrorCode::kInvalidRequest)
    co_return absl::UnimplementedError("the brokers are too old to support Users");
  if (!values.ok()) co_return values.status();
  std::map<std::string, UserRecord> records;
  for (const auto& [user, text] : *values) {
    if (std::optional<UserRecord> record = ParseUserRecord(text)) records.emplace(user, *std::move(record));
  }
  co_return records;
}

env::Task<std::vector<Status>> SecurityAdmin::AlterUserRecords(std::vector<UserRecordChange> changes) {
  std::vector<Status> statuses;
  for (const Slice slice : SplitByCount(changes.size())) {
    ConfigAlteration registry{kUserRegistryResourceType, std::string(kUserRegistryResourceName)};
    for (size_t i = slice.begin; i < slice.end; ++i) {
      const std::optional<UserRecord>& record = changes[i].record;
      registry.changes.emplace_back(changes[i].user,
                                    record ? std::optional(FormatUserRecord(*record)) : std::nullopt);
    }
    const Status altered = co_await AlterOneResource(client_, Route::Controller(), std::move(registry));
    statuses.resize(slice.end, altered);
  }
  co_return statuses;
}

env::Task<StatusOr<std::map<std::string, std::string>>> SecurityAdmin::DescribeRegistry(
    std::string resource, std::vector<std::string> keys) {
  ConfigQuery query{source_, kUserRegistryResourceType, {resource}, std::move(keys)};
  std::map<std::string, std::string> values;
  ConfigVisitor visit = [&](size_t, const DescribedConfigs& described) {
    for (const auto& config : described.configs) values.emplace(config.name.view(), View(config.value));
  };
  const std::vector<Status> statuses =
      co_await DescribeResourceConfigs(client_, std::move(query), std::move(visit));
  DOHLE_CO_RETURN_IF_ERROR(statuses.front());
  co_return values;
}

env::Task<StatusOr<Attachments>> SecurityAdmin::DescribeAttachments() {
  return DescribeRegistry(std::string(kAttachmentsResourceName), {});
}

env::Task<Status> SecurityAdmin::AlterAttachments(std::vector<AttachmentChange> changes) {
  ConfigAlteration attachments{kUserRegistryResourceType, std::string(kAttachmentsResourceName)};
  for (AttachmentChange& change : changes)
    attachments.changes.emplace_back(std::move(change.key), std::move(change.value));
  return AlterOneResource(client_, Route::Controller(), std::move(attachments));
}

}  // namespace dohle::kafka::client
