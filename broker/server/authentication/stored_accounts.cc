#include "broker/server/authentication/stored_accounts.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/controller/delegation_tokens.h"
#include "broker/metadata/raw_records.h"
#include "broker/metadata/record_identity.h"
#include "lib/sasl/scram_messages.h"

namespace dohle::server {
namespace {

constexpr size_t kMaxCachedTokenCredentials = 4096;

std::string UserIdentity(kafka::ScramMechanism mechanism, std::string_view name) {
  return metadata::ScramIdentity(name, static_cast<int8_t>(mechanism));
}

sasl::ScramCredential CredentialOf(const kafka::UserScramCredentialRecord& record) {
  return {std::string(record.salt.view()),
          record.iterations,
          {std::string(record.stored_key.view()), std::string(record.server_key.view())}};
}

int64_t ExpiryOf(const kafka::DelegationTokenRecord& token) {
  return std::min(token.expiration_timestamp, token.max_timestamp);
}

}  // namespace

class StoredAccounts::UserSession final : public sasl::SessionCredential {
 public:
  // `unconfirmed_key` is the stored key with which the client logs in. The first check that has the complete
  // metadata compares it with the current key. It is empty for the node's own login.
  UserSession(const StoredAccounts& accounts, std::string identity, std::string unconfirmed_key)
      : accounts_(accounts), identity_(std::move(identity)), unconfirmed_key_(std::move(unconfirmed_key)) {}

  bool IsRevoked() const override {
    if (!accounts_.is_complete()) return false;
    const metadata::ImagePtr image = accounts_.cache_->Current();
    if (unconfirmed_key_.empty()) return !image->others.Contains(identity_);
    const auto user = metadata::FindStoredRecord<kafka::UserScramCredentialRecord>(*image, identity_);
    if (!user || user->stored_key.view() != unconfirmed_key_) return true;
    unconfirmed_key_.clear();
    return false;
  }

 private:
  const StoredAccounts& accounts_;
  const std::string identity_;
  mutable std::string unconfirmed_key_;
};

class StoredAccounts::TokenSession final : public sasl::SessionCredential {
 public:
  TokenSession(const StoredAccounts& accounts, std::string identity)
      : accounts_(accounts), identity_(std::move(identity)) {}

  bool IsRevoked() const override {
    const metadata::ImagePtr image = accounts_.cache_->Current();
    const auto token = metadata::FindStoredRecord<kafka::DelegationTokenRecord>(*image, identity_);
    return !token || ExpiryOf(*token) < accounts_.clock_.WallTimeMs();
  }

 private:
  const StoredAccounts& accounts_;
  const std::string identity_;
};

void StoredAccounts::RememberUsersOnDisk(const metadata::MetadataImage& image) {
  has_metadata_on_disk_ = image.features.metadata_version() > 0;
  for (const auto& user : metadata::StoredRecords<kafka::UserScramCredentialRecord>(image))
    startup_credentials_[metadata::ScramIdentity(user.name, user.mechanism)] = CredentialOf(user);
}

void StoredAccounts::Attach(const metadata::MetadataCache& cache, std::string_view cluster_id,
                            const std::vector<std::string>& bootstrap_records,
                            const std::optional<sasl::ScramLogin>& own_login) {
  cache_ = &cache;
  // The prefix keeps this key different from the HMAC of every token.
  decoy_key_ = kafka::ScramHmac(kafka::ScramMechanism::kSha256, token_secret_key_,
                                fmt::format("salts of unknown users:{}", cluster_id));
  for (const std::string& bytes : bootstrap_records) {
    // The bootstrap records never change, so they may hold passwords that were revoked long ago.
    if (has_metadata_on_disk_) break;
    if (const auto user = metadata::DecodeRecordAs<kafka::UserScramCredentialRecord>(bytes))
      startup_credentials_[metadata::ScramIdentity(user->name, user->mechanism)] = CredentialOf(*user);
  }
  if (own_login && !own_login->is_token) {
    own_credentials_[UserIdentity(own_login->mechanism, own_login->user)] =
        sasl::MakeScramCredential(own_login->mechanism, own_login->password, sasl::NewScramRandomText());
  }
}

bool StoredAccounts::is_complete() const {
  // In a new cluster, a node can catch up before the active controller has written the bootstrap records.
  return caught_up_ && cache_->Current()->features.metadata_version() > 0;
}

env::Task<std::optional<sasl::ScramAccount>> StoredAccounts::Find(kafka::ScramMechanism mechanism,
                                                                  std::string name, bool is_token) {
  if (is_token) co_return co_await FindToken(mechanism, std::move(name));
  co_return FindUser(mechanism, name);
}

std::optional<sasl::ScramAccount> StoredAccounts::FindUser(kafka::ScramMechanism mechanism,
                                                           const std::string& name) const {
  const bool complete = is_complete();
  const metadata::ImagePtr image = cache_->Current();
  std::string identity = UserIdentity(mechanism, name);
  const bool is_own = !complete && own_credentials_.contains(identity);
  sasl::ScramAccount account;
  if (is_own) {
    account.credential = own_credentials_.at(identity);
  } else if (const auto user =
                 metadata::FindStoredRecord<kafka::UserScramCredentialRecord>(*image, identity)) {
    account.credential = CredentialOf(*user);
  } else if (image->features.metadata_version() == 0 && startup_credentials_.contains(identity)) {
    account.credential = startup_credentials_.at(identity);
  } else {
    return std::nullopt;
  }
  account.identity.principal.name = name;
  account.identity.credential = std::make_unique<UserSession>(
      *this, std::move(identity), is_own ? "" : account.credential.keys.stored_key);
  return account;
}

env::Task<std::optional<sasl::ScramAccount>> StoredAccounts::FindToken(kafka::ScramMechanism mechanism,
                                                                       std::string token_id) {
  if (token_secret_key_.empty() || !is_complete()) co_return std::nullopt;
  const metadata::ImagePtr image = cache_->Current();
  std::string identity = metadata::TokenIdentity(token_id);
  const auto token = metadata::FindStoredRecord<kafka::DelegationTokenRecord>(*image, identity);
  if (!token || ExpiryOf(*token) < clock_.WallTimeMs()) co_return std::nullopt;
  sasl::ScramAccount account;
  const auto derive = [&] { account.credential = TokenCredential(mechanism, token_id); };
  co_await token_worker_.Run(token_id, derive);
  account.identity.principal = controller::ParseTokenPrincipal(token->owner);
  account.identity.principal.token_authenticated = true;
  account.identity.expiry_time_ms = ExpiryOf(*token);
  account.identity.credential = std::make_unique<TokenSession>(*this, std::move(identity));
  co_return std::move(account);
}

sasl::ScramCredential StoredAccounts::TokenCredential(kafka::ScramMechanism mechanism,
                                                      const std::string& token_id) {
  if (token_credentials_.size() >= kMaxCachedTokenCredentials) token_credentials_.clear();
  const auto [cached, is_new] = token_credentials_.try_emplace(UserIdentity(mechanism, token_id));
  if (is_new) {
    // The salt is the same on all brokers, so that a client needs to salt the password only once.
    const std::string salt =
        sasl::ScramRandomText(kafka::ScramHmac(mechanism, decoy_key_, "token:" + token_id));
    const std::string password = sasl::EncodeBase64(kafka::DelegationTokenHmac(token_secret_key_, token_id));
    cached->second = sasl::MakeScramCredential(mechanism, password, salt);
  }
  return cached->second;
}

}  // namespace dohle::server
