#include "broker/server/authentication/user_revocation.h"

#include <utility>

namespace dohle::server {
namespace {

bool IsRevokedIn(const metadata::MetadataImage& image, const kafka::Principal& principal,
                 kafka::UserSession& session) {
  const metadata::ConfigMap& registry =
      image.configs.Find(metadata::ConfigResourceType::kUserRegistry, kafka::kUserRegistryResourceName);
  const auto found = registry.find(session.RecordKey(principal.name));
  if (found == registry.end()) return session.IsRevoked(std::nullopt);
  return session.IsRevoked(found->second);
}

}  // namespace

RevocationCheckFactory CheckUserRegistry(const metadata::MetadataCache& metadata) {
  return [&metadata](std::optional<kafka::ClientCertificate> certificate) -> RevocationCheck {
    const bool has_certificate = certificate.has_value();
    return [&metadata, has_certificate,
            session = kafka::UserSession(std::move(certificate))](const kafka::Principal& principal) mutable {
      if (!has_certificate && principal == kafka::Principal()) return false;
      return IsRevokedIn(*metadata.Current(), principal, session);
    };
  };
}

}  // namespace dohle::server
