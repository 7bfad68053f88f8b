// AclsImage holds the ACLs of a metadata image (KIP-801), with an index that finds the ACLs for one client
// and one resource without a scan. Copies are cheap and independent, as for PersistentMap.
//
// All pointers that the methods return or pass stay valid as long as this object exists and is not modified.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/metadata/persistent_map.h"
#include "lib/kafka/acl.h"

namespace dohle::metadata {

class AclsImage {
 public:
  using AclPtr = std::shared_ptr<const kafka::Acl>;
  using Visitor = absl::FunctionRef<void(const kafka::Acl&)>;

  // Adds an ACL, and replaces any ACL that has the same id.
  void Add(const Uuid& id, kafka::Acl acl);
  // Removes an ACL. Does nothing if the id is unknown.
  void Remove(const Uuid& id);

  const PersistentMap<Uuid, AclPtr>& by_id() const { return by_id_; }
  size_t size() const { return by_id_.size(); }
  // Returns whether an equal ACL exists under any id.
  bool Contains(const kafka::Acl& acl) const;

  // Visits the ACLs that apply to `resource` and name `principal` or the wildcard principal. The most
  // specific pattern comes first. Returns whether any principal has an ACL that applies to `resource`.
  bool VisitMatching(std::string_view principal, kafka::AclResource resource, Visitor visit) const;
  // Visits all ACLs that name exactly `principal`.
  void VisitPrincipal(std::string_view principal, Visitor visit) const;

 private:
  // The key of a pattern consists of the resource type, the pattern type and the name.
  using ByPattern = PersistentMap<std::string, std::vector<AclPtr>>;
  using LengthCounts = std::map<size_t, size_t, std::greater<>>;

  void CountPrefix(const kafka::Acl& acl, bool added);

  PersistentMap<Uuid, AclPtr> by_id_;
  PersistentMap<std::string, ByPattern> by_principal_;
  PersistentMap<std::string, size_t> pattern_counts_;  // The number of ACLs that have each pattern.
  // The number of prefixed ACLs for each length of the prefix. A lookup tries only these lengths. Copies of
  // the image share the map, which is replaced when it changes. It is null if it has never had an entry.
  std::shared_ptr<const LengthCounts> prefix_lengths_;
};

}  // namespace dohle::metadata
