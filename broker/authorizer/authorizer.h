// The authorizer decides what a client may do. It makes the same decisions as Apache Kafka's
// StandardAuthorizer (KIP-801): a super user may do everything, and the ACLs decide for all other clients (see
// acl_rules.h).
//
// A node has one Authorizer, which follows the ACLs in the metadata. Each connection has a ClientAuthorizer,
// which makes the decisions and caches them. Request handlers use neither class directly. They call the
// functions in broker/server/api/access.h.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "broker/authorizer/acl_rules.h"
#include "broker/authorizer/audit_log.h"
#include "broker/metadata/publisher.h"
#include "lib/base/log_limits.h"
#include "lib/base/metrics.h"
#include "lib/base/string_map.h"
#include "lib/env/env.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/messages/api_keys.h"
#include "lib/kafka/principal.h"

namespace dohle::authorizer {

// The estimated memory that the cached decisions of one connection may take.
inline constexpr size_t kMaxDecisionCacheBytes = 16 << 10;

struct AuthorizerOptions {
  std::set<std::string> super_users;  // Principals such as "User:admin".
  bool allow_if_no_acl = false;       // The value of allow.everyone.if.no.acl.found.
  AuditLog::Sink audit_sink;
  metrics::Counter allowed_operations;
  metrics::Counter denied_operations;
  metrics::Counter dropped_audit_lines;
};

// This class is thread-safe.
class Authorizer : public metadata::MetadataPublisher {
 public:
  // `env` must outlive this object.
  Authorizer(AuthorizerOptions options, env::Env& env);

  std::string_view name() const override { return "authorizer"; }
  env::Task<void> Publish(const metadata::MetadataUpdate& update) override;
  // Replaces the ACLs, which invalidates all cached decisions.
  void SetAcls(metadata::AclsImage acls);
  // Declares that the node has caught up with the metadata log. Until then its ACLs may be incomplete or out of
  // date, and only super users may do anything. Safe to call more than once.
  void MarkLoaded();

  bool loaded() const { return loaded_.load(); }
  std::shared_ptr<const metadata::AclsImage> acls() const { return acls_.Current(); }
  // Returns a positive number that changes whenever a decision may have changed.
  uint64_t generation() const { return generation_.load(std::memory_order_acquire); }
  const AuthorizerOptions& options() const { return options_; }
  const env::Clock& clock() const { return clock_; }
  AuditLog& audit_log() { return audit_log_; }

 private:
  const AuthorizerOptions options_;
  const env::Clock& clock_;
  AuditLog audit_log_;
  metadata::Published<metadata::AclsImage> acls_;
  std::atomic<bool> loaded_{false};
  std::atomic<uint64_t> generation_{1};
};

enum class Verdict : uint8_t {
  kAllowed,
  kDenied,
  kNotLoaded,  // The client is not a super user, and the ACLs are not loaded yet.
};

// Selects the results of a check that are worth a line in the audit log. The others need the level kTrace.
enum class Audit : uint8_t {
  kAlways,
  // A denial is no error, because it only filters a response, or because another permission is checked next.
  kIfAllowed,
  kNever,
};

// This class is not thread-safe.
class ClientAuthorizer {
 public:
  // `authorizer` must outlive all calls. `host` is the client's IP address in any notation.
  ClientAuthorizer(Authorizer& authorizer, const kafka::Principal& principal, std::string_view host);

  // Decides one operation, counts the result, and writes it to the audit log if `audit` and the audit level
  // select it. The result kNotLoaded is neither counted nor logged. `api` is used only for that log.
  Verdict Authorize(kafka::AclOperation operation, kafka::AclResource resource, kafka::ApiKey api,
                    Audit audit);
  // Returns all operations that the client may perform on `resource`, without counting or logging them.
  Operations Allowed(kafka::AclResource resource);
  // Returns whether the client may write to at least one topic (KIP-679).
  bool MayWriteSomeTopic(kafka::ApiKey api);

  size_t cached_bytes() const { return cached_bytes_; }

 private:
  static constexpr size_t kResourceTypes = static_cast<size_t>(kafka::AclResourceType::kUser) + 1;

  void ClearCache();
  // Like Allowed(), without the shortcuts for super users and for the most recent resource.
  Operations LookUp(kafka::AclResource resource);
  Operations DecideAndCache(kafka::AclResource resource);
  void WriteAuditLine(AuditLevel level, AuditEvent event);

  Authorizer& authorizer_;
  const Identity identity_;
  const bool super_user_;
  log::RateLimit denial_lines_{kMaxDenialLinesPerConnectionAndMinute};
  // The cache and `loaded_` are valid for this generation of the authorizer.
  uint64_t generation_ = 0;
  bool loaded_ = false;
  std::array<StringMap<Operations>, kResourceTypes> cache_;  // Indexed by resource type and by name.
  size_t cached_bytes_ = 0;
  // The most recent resource and its decision. Most connections use one resource again and again, and comparing
  // its name is cheaper than hashing it. The type is kAny if there is no such resource.
  kafka::AclResourceType recent_type_ = kafka::AclResourceType::kAny;
  std::string recent_name_;
  Operations recent_operations_ = 0;
};

}  // namespace dohle::authorizer
