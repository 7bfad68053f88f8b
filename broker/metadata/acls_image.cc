#include "broker/metadata/acls_image.h"

#include <algorithm>
#include <utility>

namespace dohle::metadata {
namespace {

constexpr size_t kPatternKeyHeaderBytes = 2;

// Like Apache Kafka, the index treats every other pattern type in a record as a prefix.
bool IsLiteralAcl(const kafka::Acl& acl) { return acl.pattern_type == kafka::AclPatternType::kLiteral; }

std::string PatternKey(kafka::AclResourceType type, bool literal, std::string_view name) {
  std::string key{static_cast<char>(type), literal ? 'L' : 'P'};
  key += name;
  return key;
}

std::string PatternKey(const kafka::Acl& acl) {
  return PatternKey(acl.resource_type, IsLiteralAcl(acl), acl.resource_name);
}

template <typename Value>
Value& FindOrInsert(PersistentMap<std::string, Value>& map, const std::string& key) {
  if (!map.Contains(key)) map.Set(key, Value());
  return *map.FindMutable(key);
}

}  // namespace

void AclsImage::CountPrefix(const kafka::Acl& acl, bool added) {
  if (IsLiteralAcl(acl)) return;
  LengthCounts counts = prefix_lengths_ == nullptr ? LengthCounts() : *prefix_lengths_;
  const size_t length = acl.resource_name.size();
  if (added) {
    ++counts[length];
  } else if (--counts.at(length) == 0) {
    counts.erase(length);
  }
  prefix_lengths_ = std::make_shared<const LengthCounts>(std::move(counts));
}

void AclsImage::Add(const Uuid& id, kafka::Acl acl) {
  Remove(id);
  const AclPtr added = std::make_shared<const kafka::Acl>(std::move(acl));
  const std::string key = PatternKey(*added);
  by_id_.Set(id, added);
  FindOrInsert(FindOrInsert(by_principal_, added->principal), key).push_back(added);
  ++FindOrInsert(pattern_counts_, key);
  CountPrefix(*added, /*added=*/true);
}

void AclsImage::Remove(const Uuid& id) {
  const AclPtr* found = by_id_.Find(id);
  if (found == nullptr) return;
  const AclPtr removed = *found;
  const std::string key = PatternKey(*removed);
  by_id_.Erase(id);
  ByPattern& patterns = *by_principal_.FindMutable(removed->principal);
  std::vector<AclPtr>& acls = *patterns.FindMutable(key);
  const size_t erased = std::erase(acls, removed);
  DOHLE_CHECK(erased == 1);
  if (acls.empty()) patterns.Erase(key);
  if (patterns.empty()) by_principal_.Erase(removed->principal);
  if (--*pattern_counts_.FindMutable(key) == 0) pattern_counts_.Erase(key);
  CountPrefix(*removed, /*added=*/false);
}

bool AclsImage::Contains(const kafka::Acl& acl) const {
  const ByPattern* patterns = by_principal_.Find(acl.principal);
  const std::vector<AclPtr>* acls = patterns == nullptr ? nullptr : patterns->Find(PatternKey(acl));
  return acls != nullptr && std::ranges::any_of(*acls, [&](const AclPtr& other) { return *other == acl; });
}

bool AclsImage::VisitMatching(std::string_view principal, kafka::AclResource resource, Visitor visit) const {
  const ByPattern* const owners[] = {by_principal_.Find(kafka::kAclWildcardPrincipal),
                                     by_principal_.Find(principal)};
  bool has_acls = false;
  const auto visit_pattern = [&](std::string_view key) {
    if (!pattern_counts_.Contains(key)) return;
    has_acls = true;
    for (const ByPattern* patterns : owners) {
      const std::vector<AclPtr>* acls = patterns == nullptr ? nullptr : patterns->Find(key);
      if (acls == nullptr) continue;
      for (const AclPtr& acl : *acls) visit(*acl);
    }
  };
  visit_pattern(PatternKey(resource.type, /*literal=*/true, resource.name));
  if (prefix_lengths_ != nullptr) {
    const std::string key = PatternKey(resource.type, /*literal=*/false, resource.name);
    for (const auto& [length, count] : *prefix_lengths_) {
      if (length > resource.name.size()) continue;
      visit_pattern(std::string_view(key).substr(0, kPatternKeyHeaderBytes + length));
    }
  }
  visit_pattern(PatternKey(resource.type, /*literal=*/true, kafka::kAclWildcard));
  return has_acls;
}

void AclsImage::VisitPrincipal(std::string_view principal, Visitor visit) const {
  const ByPattern* patterns = by_principal_.Find(principal);
  if (patterns == nullptr) return;
  for (const auto& [key, acls] : *patterns) {
    for (const AclPtr& acl : acls) visit(*acl);
  }
}

}  // namespace dohle::metadata
