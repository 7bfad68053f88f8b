#include "broker/server/tls/credentials.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "lib/tls/session.h"

namespace dohle::server {
namespace {

constexpr uint64_t kMaxStoreBytes = uint64_t{16} << 20;

StatusOr<std::string> ReadStore(env::FileSystem& file_system, const StoreConfig& store) {
  if (store.location.empty()) return store.pem;
  return file_system.ReadFileToString(store.location, kMaxStoreBytes);
}

// A key store may also be a directory with the files of a Kubernetes Secret of type kubernetes.io/tls.
StatusOr<std::string> ReadKeyStore(env::FileSystem& file_system, const StoreConfig& store) {
  const std::string chain_path = store.location + "/tls.crt";
  if (store.location.empty() || !file_system.Exists(chain_path)) return ReadStore(file_system, store);
  // The kubelet may replace both files between the two reads, so the first one is read again.
  StatusOr<std::string> chain = file_system.ReadFileToString(chain_path, kMaxStoreBytes);
  StatusOr<std::string> key;
  for (int attempt = 0; attempt < 3 && chain.ok(); ++attempt) {
    key = file_system.ReadFileToString(store.location + "/tls.key", kMaxStoreBytes);
    const StatusOr<std::string> before =
        std::exchange(chain, file_system.ReadFileToString(chain_path, kMaxStoreBytes));
    if (before == chain) break;
  }
  DOHLE_RETURN_IF_ERROR(chain.status());
  DOHLE_RETURN_IF_ERROR(key.status());
  return *key + "\n" + *chain;
}

std::vector<std::string> FingerprintsOf(const std::vector<std::string>& certificates) {
  std::vector<std::string> fingerprints;
  for (const std::string& der : certificates) fingerprints.push_back(tls::Fingerprint(der));
  return fingerprints;
}

Status StoreError(std::string_view kind, const StoreConfig& store, const Status& cause) {
  return InvalidArgumentError("the {} {} cannot be loaded: {}", kind,
                              store.location.empty() ? "in the configuration" : store.location,
                              Message(cause));
}

StatusOr<int64_t> EarliestExpiryMs(const std::vector<std::string>& certificates) {
  int64_t earliest_ms = INT64_MAX;
  for (const std::string& der : certificates) {
    DOHLE_ASSIGN_OR_RETURN(const tls::CertificateInfo info, tls::DescribeCertificate(der));
    earliest_ms = std::min(earliest_ms, info.not_after_ms);
  }
  return earliest_ms;
}

Status LoadKeyStore(const CredentialSource& source, tls::ContextOptions& options, Credentials& credentials) {
  DOHLE_RETURN_IF_ERROR(source.key_store.status());
  const StoreConfig& store = source.config.key_store;
  const tls::StorePasswords passwords{store.password, store.key_password};
  DOHLE_ASSIGN_OR_RETURN(options.identity, tls::ParseKeyStore(*source.key_store, passwords));
  DOHLE_ASSIGN_OR_RETURN(credentials.certificate, tls::DescribeCertificate(options.identity->chain.front()));
  DOHLE_ASSIGN_OR_RETURN(credentials.key_store_expiry_ms, EarliestExpiryMs(options.identity->chain));
  credentials.key_store_fingerprints = FingerprintsOf(options.identity->chain);
  return OkStatus();
}

Status LoadTrustStore(const CredentialSource& source, tls::ContextOptions& options,
                      Credentials& credentials) {
  DOHLE_RETURN_IF_ERROR(source.trust_store.status());
  DOHLE_ASSIGN_OR_RETURN(options.trusted,
                         tls::ParseTrustStore(*source.trust_store, source.config.trust_store.password));
  DOHLE_ASSIGN_OR_RETURN(credentials.trust_store_expiry_ms, EarliestExpiryMs(options.trusted));
  credentials.trust_store_fingerprints = FingerprintsOf(options.trusted);
  return OkStatus();
}

tls::ContextOptions ToContextOptions(const SslConfig& config, const TlsUse& use) {
  tls::ContextOptions options;
  if (config.client_auth == "requested") options.client_auth = tls::ClientAuth::kRequested;
  if (config.client_auth == "required") options.client_auth = tls::ClientAuth::kRequired;
  options.trust_system =
      !config.trust_store.configured() && (use.connects || options.client_auth != tls::ClientAuth::kNone);
  options.verify_host_name = config.verify_host_name;
  options.tls12 = config.tls12;
  options.tls13 = config.tls13;
  options.cipher_suites = config.cipher_suites;
  options.kernel_offload = use.kernel_offload;
  return options;
}

Status CheckNames(const tls::CertificateInfo& current, const tls::CertificateInfo& next,
                  const SslConfig& config) {
  if (current.subject != next.subject && !config.allow_dn_changes) {
    return InvalidArgumentError(
        "the subject would change from {} to {}, which requires ssl.allow.dn.changes=true", current.subject,
        next.subject);
  }
  for (const std::string& name : current.alternative_names) {
    if (config.allow_san_changes || std::ranges::count(next.alternative_names, name) > 0) continue;
    return InvalidArgumentError(
        "the new certificate lacks the alternative name {}, which requires ssl.allow.san.changes=true", name);
  }
  return OkStatus();
}

// The other nodes are assumed to have the same authorities, and to be updated a little earlier or later.
Status CheckBetweenNodes(const tls::Context& current, const tls::Context& next, const SslConfig& config,
                         int64_t now_ms) {
  if (!tls::Session::TryHandshake(current, current, now_ms).ok()) return OkStatus();
  Status status = tls::Session::TryHandshake(next, next, now_ms);
  if (status.ok() && config.allow_authority_changes) return status;
  if (status.ok()) status = tls::Session::TryHandshake(current, next, now_ms);
  if (status.ok()) status = tls::Session::TryHandshake(next, current, now_ms);
  if (status.ok()) return status;
  return InvalidArgumentError(
      "the nodes could no longer connect to each other ({}); all nodes must trust an authority "
      "for as long as any node uses it",
      Message(status));
}

}  // namespace

CredentialSource ReadCredentialSource(env::FileSystem& file_system, SslConfig config) {
  CredentialSource source{std::move(config), std::string(), std::string()};
  source.key_store = ReadKeyStore(file_system, source.config.key_store);
  source.trust_store = ReadStore(file_system, source.config.trust_store);
  return source;
}

StatusOr<std::shared_ptr<const Credentials>> MakeCredentials(CredentialSource source, const TlsUse& use) {
  auto credentials = std::make_shared<Credentials>();
  const SslConfig& config = source.config;
  tls::ContextOptions options = ToContextOptions(config, use);
  if (config.key_store.configured()) {
    const Status loaded = LoadKeyStore(source, options, *credentials);
    if (!loaded.ok()) return StoreError("key store", config.key_store, loaded);
  } else if (use.accepts) {
    return InvalidArgumentError("it has no certificate; set ssl.keystore.location or ssl.keystore.key");
  }
  if (config.trust_store.configured()) {
    const Status loaded = LoadTrustStore(source, options, *credentials);
    if (!loaded.ok()) return StoreError("trust store", config.trust_store, loaded);
  }
  DOHLE_ASSIGN_OR_RETURN(credentials->context, tls::Context::Create(options));
  StatusOr<tls::PrincipalMapper> mapper = tls::PrincipalMapper::Parse(config.principal_mapping_rules);
  if (!mapper.ok()) {
    return InvalidArgumentError("in ssl.principal.mapping.rules, {}", Message(mapper.status()));
  }
  credentials->principal_mapper = std::move(*mapper);
  credentials->source = std::move(source);
  return std::shared_ptr<const Credentials>(std::move(credentials));
}

Status CheckValidityPeriod(const Credentials& credentials, int64_t now_ms) {
  if (!credentials.certificate) return OkStatus();
  const tls::CertificateInfo& certificate = *credentials.certificate;
  if (now_ms >= certificate.not_before_ms && now_ms <= certificate.not_after_ms) return OkStatus();
  return InvalidArgumentError("the certificate of {} is only valid from {} to {}{}", certificate.subject,
                              FormatCertificateTime(certificate.not_before_ms),
                              FormatCertificateTime(certificate.not_after_ms),
                              now_ms > certificate.not_after_ms ? ", so it has expired" : "");
}

Status CheckUsable(const Credentials& credentials, const TlsUse& use, int64_t now_ms) {
  Status usable = CheckValidityPeriod(credentials, now_ms);
  if (usable.ok() && use.accepts && use.connects)
    usable = tls::Session::TryHandshake(*credentials.context, *credentials.context, now_ms);
  if (usable.ok()) return usable;
  return InvalidArgumentError(
      "Connections on listener {} will probably fail: {}. Check its key store and trust store.", use.listener,
      Message(usable));
}

Status CheckReplacement(const Credentials& current, const Credentials& next, const TlsUse& use,
                        int64_t now_ms) {
  const SslConfig& before = current.source.config;
  const SslConfig& after = next.source.config;
  if (before.key_store.configured() != after.key_store.configured() ||
      before.trust_store.configured() != after.trust_store.configured()) {
    return InvalidArgumentError("a store cannot be added to or removed from a running listener");
  }
  if (next.certificate && next.source.key_store != current.source.key_store) {
    DOHLE_RETURN_IF_ERROR(CheckValidityPeriod(next, now_ms));
    DOHLE_RETURN_IF_ERROR(CheckNames(*current.certificate, *next.certificate, after));
  }
  return use.connects ? CheckBetweenNodes(*current.context, *next.context, after, now_ms) : OkStatus();
}

std::string ListCertificates(const Credentials& credentials, const TlsUse& use) {
  std::string lines;
  const auto add = [&](std::string_view kind, const StoreConfig& store,
                       const std::vector<std::string>& fingerprints) {
    if (fingerprints.empty()) return;
    const std::string name = store.location.substr(store.location.rfind('/') + 1);
    lines += fmt::format("{} {} {} {}\n", use.listener, kind, fmt::join(fingerprints, ","),
                         name.empty() ? "-" : name);
  };
  add("keystore", credentials.source.config.key_store, credentials.key_store_fingerprints);
  add("truststore", credentials.source.config.trust_store, credentials.trust_store_fingerprints);
  return lines;
}

std::string FormatCertificateTime(int64_t time_ms) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%S UTC", absl::FromUnixMillis(time_ms), absl::UTCTimeZone());
}

}  // namespace dohle::server
