#include "operator/reconcile/decide/certificates/authority.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "lib/base/check.h"

namespace dohle::reconcile {
namespace {

// The values of the Secret's key ".source", which records where an authority came from. The value "lost"
// means that the private key is known to be missing, which distinguishes that case from a damaged Secret.
constexpr std::string_view kSourceOperator = "operator", kSourceNamed = "named", kSourceLost = "lost";

void EncodeSigner(const std::string& prefix, const pki::Identity& signer, bool named, SecretFiles* files) {
  // DecodeSigner() would reject an empty chain, which would look like a damaged Secret.
  DOHLE_CHECK(!signer.chain.empty());
  (*files)[prefix + ".crt"] = pki::ToPem(signer.chain);
  if (!signer.key_pem.empty()) (*files)[prefix + ".key"] = signer.key_pem;
  (*files)[prefix + ".source"] = signer.key_pem.empty() ? kSourceLost
                                 : named                ? kSourceNamed
                                                        : kSourceOperator;
}

StatusOr<pki::Identity> DecodeSigner(const SecretFiles& files, const std::string& prefix, bool has_key) {
  const std::string_view chain = FileOf(files, prefix + ".crt");
  StatusOr<std::vector<pki::Certificate>> certificates = pki::ParseCertificates(chain);
  if (!certificates.ok()) return InvalidArgumentError("{}.crt: {}", prefix, Message(certificates.status()));
  if (!has_key) return pki::Identity{"", *std::move(certificates)};
  StatusOr<pki::Identity> signer = pki::ParseIdentity(chain, FileOf(files, prefix + ".key"));
  if (signer.ok()) return signer;
  return InvalidArgumentError("{}.key: {}", prefix, Message(signer.status()));
}

std::string PreviousPrefix(const std::string& name, size_t index) {
  return fmt::format("{}.previous-{}", name, index);
}

StatusOr<Authority> DecodeAuthority(const SecretFiles& files, const std::string& name) {
  Authority authority;
  const std::string_view source = FileOf(files, name + ".source");
  DOHLE_ASSIGN_OR_RETURN(authority.current, DecodeSigner(files, name, source != kSourceLost));
  authority.current_named = source == kSourceNamed;
  if (files.contains(name + ".next.crt") || files.contains(name + ".next.key")) {
    DOHLE_ASSIGN_OR_RETURN(authority.next, DecodeSigner(files, name + ".next", true));
    authority.next_named = FileOf(files, name + ".next.source") == kSourceNamed;
  }
  for (size_t i = 0; files.contains(PreviousPrefix(name, i) + ".crt"); ++i) {
    DOHLE_ASSIGN_OR_RETURN(authority.previous.emplace_back(),
                           DecodeSigner(files, PreviousPrefix(name, i), false));
  }
  // If the timestamp is damaged, reset it. That only restarts the grace period for clients.
  if (!absl::SimpleAtoi(std::string(FileOf(files, name + ".distributed-ms")), &authority.distributed_ms) ||
      authority.distributed_ms < 0 || authority.distributed_ms > INT64_MAX / 2) {
    authority.distributed_ms = 0;
  }
  authority.request = FileOf(files, name + ".request");
  return authority;
}

}  // namespace

std::vector<const pki::Identity*> Authority::Trusted() const {
  std::vector<const pki::Identity*> trusted = {&current};
  if (next) trusted.push_back(&*next);
  for (const pki::Identity& predecessor : previous) trusted.push_back(&predecessor);
  return trusted;
}

std::vector<pki::Certificate> Authority::TrustStore() const {
  std::vector<pki::Certificate> store;
  for (const pki::Identity* trusted : Trusted()) AddCertificates({&trusted->certificate(), 1}, &store);
  // AuthorityFromTrustStore() relies on this order to find the signer after the Secret was lost.
  DOHLE_CHECK(store.front() == current.certificate());
  return store;
}

SecretFiles EncodeAuthorities(const Authorities& authorities) {
  SecretFiles files;
  for (const size_t which : {kClusterCa, kClientsCa}) {
    const Authority& authority = authorities[which];
    const std::string name(kAuthorityNames[which]);
    EncodeSigner(name, authority.current, authority.current_named, &files);
    if (authority.next) EncodeSigner(name + ".next", *authority.next, authority.next_named, &files);
    for (size_t i = 0; i < authority.previous.size(); ++i)
      files[PreviousPrefix(name, i) + ".crt"] = pki::ToPem(authority.previous[i].chain);
    if (authority.distributed_ms != 0)
      files[name + ".distributed-ms"] = std::to_string(authority.distributed_ms);
    if (!authority.request.empty()) files[name + ".request"] = authority.request;
  }
  return files;
}

StatusOr<Authorities> DecodeAuthorities(const SecretFiles& files) {
  Authorities authorities;
  for (const size_t which : {kClusterCa, kClientsCa}) {
    DOHLE_ASSIGN_OR_RETURN(authorities[which], DecodeAuthority(files, std::string(kAuthorityNames[which])));
  }
  return authorities;
}

Authority AuthorityFromTrustStore(const std::vector<pki::Certificate>& trust_store) {
  DOHLE_CHECK(!trust_store.empty());
  Authority authority;
  authority.current.chain = {trust_store.front()};
  for (size_t i = 1; i < trust_store.size(); ++i) authority.previous.push_back({"", {trust_store[i]}});
  return authority;
}

void AddCertificates(std::span<const pki::Certificate> certificates, std::vector<pki::Certificate>* list) {
  for (const pki::Certificate& certificate : certificates) {
    if (std::ranges::count(*list, certificate) == 0) list->push_back(certificate);
  }
}

}  // namespace dohle::reconcile
