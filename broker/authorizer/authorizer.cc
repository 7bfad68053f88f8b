#include "broker/authorizer/authorizer.h"

#include <utility>

#include "lib/env/address_bytes.h"

namespace dohle::authorizer {
namespace {

constexpr size_t kMaxCachedNameBytes = 255;

}  // namespace

Authorizer::Authorizer(AuthorizerOptions options, env::Env& env)
    : options_(std::move(options)),
      clock_(env.clock),
      audit_log_(env.blocking_pool, env.clock, options_.audit_sink, options_.dropped_audit_lines) {}

env::Task<void> Authorizer::Publish(const metadata::MetadataUpdate& update) {
  if (update.changes.everything || update.changes.acls) SetAcls(update.after->acls);
  co_return;
}

// The generation changes last, so a client that sees the new generation also sees the new state.
void Authorizer::SetAcls(metadata::AclsImage acls) {
  acls_.Set(std::make_shared<const metadata::AclsImage>(std::move(acls)));
  ++generation_;
}

void Authorizer::MarkLoaded() {
  if (!loaded_.exchange(true)) ++generation_;
}

ClientAuthorizer::ClientAuthorizer(Authorizer& authorizer, const kafka::Principal& principal,
                                   std::string_view host)
    : authorizer_(authorizer),
      identity_{principal.ToString(),
                env::HostOfAddressBytes(env::WithoutIpv4Mapping(env::AddressBytes(host)))},
      super_user_(authorizer.options().super_users.contains(identity_.principal)) {}

void ClientAuthorizer::ClearCache() {
  for (StringMap<Operations>& decisions : cache_) StringMap<Operations>().swap(decisions);
  cached_bytes_ = 0;
}

Operations ClientAuthorizer::DecideAndCache(kafka::AclResource resource) {
  // This covers a slot of the hash table, its share of the empty slots and the allocator's header.
  constexpr size_t kEntryBytes = 96;
  if (!loaded_) return 0;
  const Operations allowed =
      AllowedOperations(*authorizer_.acls(), authorizer_.options().allow_if_no_acl, identity_, resource);
  if (resource.name.size() > kMaxCachedNameBytes) return allowed;
  const size_t bytes = kEntryBytes + resource.name.size();
  if (cached_bytes_ + bytes > kMaxDecisionCacheBytes) ClearCache();
  cached_bytes_ += bytes;
  cache_[static_cast<size_t>(resource.type)].emplace(std::string(resource.name), allowed);
  return allowed;
}

Operations ClientAuthorizer::LookUp(kafka::AclResource resource) {
  if (const uint64_t generation = authorizer_.generation(); generation != generation_) {
    generation_ = generation;
    loaded_ = authorizer_.loaded();
    ClearCache();
  }
  const StringMap<Operations>& decisions = cache_[static_cast<size_t>(resource.type)];
  const auto found = decisions.find(resource.name);
  const Operations allowed = found != decisions.end() ? found->second : DecideAndCache(resource);
  const bool remembered = resource.name.size() <= kMaxCachedNameBytes;
  recent_type_ = remembered ? resource.type : kafka::AclResourceType::kAny;
  if (remembered) recent_name_ = resource.name;
  recent_operations_ = allowed;
  return allowed;
}

Operations ClientAuthorizer::Allowed(kafka::AclResource resource) {
  if (super_user_) return kAllOperations;
  const bool recent = authorizer_.generation() == generation_ && resource.type == recent_type_ &&
                      resource.name == recent_name_;
  return recent ? recent_operations_ : LookUp(resource);
}

Verdict ClientAuthorizer::Authorize(kafka::AclOperation operation, kafka::AclResource resource,
                                    kafka::ApiKey api, Audit audit) {
  const bool allowed = (Allowed(resource) & OperationBit(operation)) != 0;
  AuditLevel level = AuditLevel::kTrace;
  if (allowed) {
    authorizer_.options().allowed_operations.Increment();
    if (audit != Audit::kNever) level = AuditLevel::kDebug;
  } else if (loaded_) {
    authorizer_.options().denied_operations.Increment();
    if (audit == Audit::kAlways) level = AuditLevel::kInfo;
  } else {
    return Verdict::kNotLoaded;
  }
  if (level <= g_audit_level.load(std::memory_order_relaxed).value_or(AuditLevel::kInfo))
    WriteAuditLine(level, {identity_, operation, resource, kafka::ApiName(api), allowed, super_user_});
  return allowed ? Verdict::kAllowed : Verdict::kDenied;
}

void ClientAuthorizer::WriteAuditLine(AuditLevel level, AuditEvent event) {
  if (level == AuditLevel::kInfo) {
    const env::MonotonicTime now = authorizer_.clock().Now();
    if (!denial_lines_.Admit(now.since_origin())) return authorizer_.audit_log().CountDropped();
  }
  authorizer_.audit_log().Write(level, identity_, [&] {
    // The cache does not store the deciding ACL, because few decisions are logged.
    const std::shared_ptr<const metadata::AclsImage> acls = authorizer_.acls();
    if (!super_user_) event.acl = DecidingAcl(*acls, identity_, event.operation, event.resource);
    return FormatAuditLine(event);
  });
}

bool ClientAuthorizer::MayWriteSomeTopic(kafka::ApiKey api) {
  // Apache Kafka checks this name first, which covers super users and allow.everyone.if.no.acl.found.
  const auto any_topic = kafka::AclResource::Topic("hardcode");
  const Verdict verdict = Authorize(kafka::AclOperation::kWrite, any_topic, api, Audit::kIfAllowed);
  if (verdict != Verdict::kDenied) return verdict == Verdict::kAllowed;
  return HasAclToWriteSomeTopic(*authorizer_.acls(), identity_);
}

}  // namespace dohle::authorizer
