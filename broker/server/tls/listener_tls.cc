#include "broker/server/tls/listener_tls.h"

#include <utility>

#include "lib/base/log.h"

namespace dohle::server {
namespace {

StatusOr<std::shared_ptr<const Credentials>> LoadFirstCredentials(env::FileSystem& file_system,
                                                                  const TlsUse& use,
                                                                  const EffectiveValues& values) {
  DOHLE_ASSIGN_OR_RETURN(SslConfig config, ReadSslConfig(values, use.listener, use.protocol));
  return MakeCredentials(ReadCredentialSource(file_system, std::move(config)), use);
}

// These mistakes do not prevent the start, because a reload can repair them.
void WarnAboutFirstCredentials(const Credentials& credentials, const TlsUse& use, int64_t now_ms) {
  const SslConfig& config = credentials.source.config;
  for (const std::string& warning : config.warnings)
    log::Warning("tls", "Listener {}: {}", use.listener, warning);
  if (use.accepts && config.client_auth != "none" && !config.trust_store.configured()) {
    log::Warning("tls",
                 "Listener {} accepts client certificates from every public authority, because it has no "
                 "trust store. Set ssl.truststore.location.",
                 use.listener);
  }
  if (const Status usable = CheckUsable(credentials, use, now_ms); !usable.ok())
    log::Warning("tls", "{}", Message(usable));
}

}  // namespace

StatusOr<std::unique_ptr<ListenerTls>> ListenerTls::Open(env::Env& env, metrics::Registry& registry,
                                                         TlsUse use, const EffectiveValues& values) {
  StatusOr<std::shared_ptr<const Credentials>> first = LoadFirstCredentials(env.file_system, use, values);
  if (!first.ok()) {
    return InvalidArgumentError("Cannot set up TLS for listener {}: {}.", use.listener,
                                Message(first.status()));
  }
  WarnAboutFirstCredentials(**first, use, env.clock.WallTimeMs());
  return std::unique_ptr<ListenerTls>(new ListenerTls(env, registry, std::move(use), std::move(*first)));
}

ListenerTls::ListenerTls(env::Env& env, metrics::Registry& registry, TlsUse use,
                         std::shared_ptr<const Credentials> first)
    : env_(env),
      use_(std::move(use)),
      metrics_(registry, use_.listener, [this] { return rejecting_ ? 1 : 0; }) {
  current_.Set(first);
  const auto add_expiry = [&](const std::string& store, int64_t Credentials::* expiry_ms) {
    if ((*first).*expiry_ms == 0) return;
    expiry_gauges_.push_back(TlsMetrics::AddExpiry(registry, use_.listener, store, [this, expiry_ms] {
      return static_cast<double>((*Current()).*expiry_ms) / 1000;
    }));
  };
  add_expiry("keystore", &Credentials::key_store_expiry_ms);
  add_expiry("truststore", &Credentials::trust_store_expiry_ms);
  LogCurrent();
}

StatusOr<CredentialSource> ListenerTls::Read(const EffectiveValues& values) const {
  DOHLE_ASSIGN_OR_RETURN(SslConfig config, ReadSslConfig(values, use_.listener, use_.protocol));
  return ReadCredentialSource(env_.file_system, std::move(config));
}

StatusOr<std::shared_ptr<const Credentials>> ListenerTls::Prepare(const CredentialSource& source,
                                                                  State state) const {
  const std::shared_ptr<const Credentials> current = Current();
  if (source == current->source) return current;
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<const Credentials> next, MakeCredentials(source, use_));
  if (state == State::kInUse)
    DOHLE_RETURN_IF_ERROR(CheckReplacement(*current, *next, use_, env_.clock.WallTimeMs()));
  return next;
}

Status ListenerTls::Check(const EffectiveValues& values) const {
  DOHLE_ASSIGN_OR_RETURN(const CredentialSource source, Read(values));
  return Prepare(source, State::kInUse).status();
}

Status ListenerTls::Replace(const CredentialSource& source, State state) {
  DOHLE_ASSIGN_OR_RETURN(std::shared_ptr<const Credentials> next, Prepare(source, state));
  if (next == Current()) return OkStatus();
  current_.Set(std::move(next));
  metrics_.accepted.Increment();
  LogCurrent();
  return OkStatus();
}

// A damaged key store must not delay the removal of an authority, or a stricter ssl.client.auth. A new
// authority may also arrive together with its first certificate, which becomes acceptable once the authority
// is trusted.
void ListenerTls::ReplaceAcceptableParts(const CredentialSource& source, State state) {
  CredentialSource mixed = source;
  mixed.config.key_store = Current()->source.config.key_store;
  mixed.key_store = Current()->source.key_store;
  if (mixed != source && Replace(mixed, state).ok()) return;
  mixed = Current()->source;
  mixed.config.trust_store = source.config.trust_store;
  mixed.trust_store = source.trust_store;
  if (mixed != source) Replace(mixed, state).IgnoreError();
  mixed = Current()->source;
  mixed.config.key_store = source.config.key_store;
  mixed.key_store = source.key_store;
  if (mixed != source) Replace(mixed, state).IgnoreError();
}

void ListenerTls::Reload(const EffectiveValues& values, State state) {
  const StatusOr<CredentialSource> source = Read(values);
  if (!source.ok()) return Report(source.status());
  const std::shared_ptr<const Credentials> before = Current();
  Status outcome = Replace(*source, state);
  if (!outcome.ok()) {
    ReplaceAcceptableParts(*source, state);
    if (Current() != before) outcome = Replace(*source, state);
  }
  Report(outcome);
}

void ListenerTls::Report(const Status& outcome) {
  if (!outcome.ok() && outcome != rejection_) {
    metrics_.rejected.Increment();
    log::Error("tls",
               "Rejected the new TLS configuration of listener {}: {}. The previous one stays in use until "
               "this is corrected.",
               use_.listener, Message(outcome));
  }
  rejection_ = outcome;
  rejecting_ = !outcome.ok();
}

void ListenerTls::LogCurrent() const {
  const std::shared_ptr<const Credentials> current = Current();
  if (!current->certificate) {
    log::Info("tls", "Loaded the TLS configuration of listener {}, which has no certificate.", use_.listener);
    return;
  }
  log::Info("tls", "Loaded the TLS configuration of listener {}. The certificate of {} expires at {}.",
            use_.listener, current->certificate->subject,
            FormatCertificateTime(current->certificate->not_after_ms));
}

}  // namespace dohle::server
