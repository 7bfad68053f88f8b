#include "lib/kafka/user_registry.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

namespace dohle::kafka {
namespace {

constexpr std::array<std::string_view, 4> kUserStateNames = {"active", "revoking", "revoked", "suspended"};
constexpr std::array<std::string_view, 4> kUserLoginNames = {"tls", "tls-external", "scram", "oauth"};
constexpr std::pair<std::string_view, std::string UserRecord::*> kUserResourceFields[] = {
    {"name", &UserRecord::name},
    {"uid", &UserRecord::user_uid},
    {"cluster", &UserRecord::cluster_uid},
    {"secret", &UserRecord::secret}};

// Returns the value of the field `name` in a formatted record, or an empty string.
std::string_view UserRecordField(std::string_view text, std::string_view name) {
  while (!text.empty()) {
    const std::string_view field = text.substr(0, text.find(' '));
    if (field.starts_with(name) && field.substr(name.size()).starts_with('='))
      return field.substr(name.size() + 1);
    text.remove_prefix(std::min(text.size(), field.size() + 1));
  }
  return {};
}

// An empty text leaves `number` unchanged.
bool ParseUserRecordNumber(std::string_view text, int64_t& number) {
  if (text.empty()) return true;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() && number >= 0;
}

}  // namespace

std::string FormatUserRecord(const UserRecord& record) {
  std::string text = fmt::format(
      "state={} login={} owner={} generation={}", kUserStateNames[static_cast<size_t>(record.state)],
      kUserLoginNames[static_cast<size_t>(record.login)], record.owner, record.generation);
  if (!record.password_version.empty()) text += fmt::format(" password-version={}", record.password_version);
  if (record.revoked_ms != 0) text += fmt::format(" revoked-ms={}", record.revoked_ms);
  if (record.certificates_after_ms != 0)
    text += fmt::format(" certificates-after-ms={}", record.certificates_after_ms);
  for (const auto& [name, field] : kUserResourceFields) {
    if (!(record.*field).empty()) text += fmt::format(" {}={}", name, record.*field);
  }
  return text;
}

std::optional<UserRecord> ParseUserRecord(std::string_view text) {
  const auto state = std::ranges::find(kUserStateNames, UserRecordField(text, "state"));
  const auto login = std::ranges::find(kUserLoginNames, UserRecordField(text, "login"));
  if (state == kUserStateNames.end() || login == kUserLoginNames.end()) return std::nullopt;
  UserRecord record;
  record.state = static_cast<UserRecord::State>(state - kUserStateNames.begin());
  record.login = static_cast<UserRecord::Login>(login - kUserLoginNames.begin());
  record.owner = UserRecordField(text, "owner");
  record.password_version = UserRecordField(text, "password-version");
  for (const auto& [name, field] : kUserResourceFields) record.*field = UserRecordField(text, name);
  const bool valid =
      !record.owner.empty() &&
      ParseUserRecordNumber(UserRecordField(text, "generation"), record.generation) &&
      ParseUserRecordNumber(UserRecordField(text, "revoked-ms"), record.revoked_ms) &&
      ParseUserRecordNumber(UserRecordField(text, "certificates-after-ms"), record.certificates_after_ms);
  if (!valid) return std::nullopt;
  return record;
}

UserSession::UserSession(std::optional<ClientCertificate> certificate)
    : certificate_(std::move(certificate)) {
  if (certificate_) credential_id_ = certificate_->credential_id;
}

std::string_view UserSession::RecordKey(std::string_view user_name) const {
  // A listener's mapping rules may give an issued certificate another name than the one that its User has.
  return certificate_ && certificate_->credential_id ? std::string_view(certificate_->subject) : user_name;
}

bool UserSession::IsRevoked(std::optional<std::string_view> stored) {
  // An issued certificate works only while its record exists, so no list of revoked certificates is needed.
  if (!stored) return credential_id_.has_value();
  const std::optional<UserRecord> record = ParseUserRecord(*stored);
  if (!record || record->state != UserRecord::State::kActive || !AcceptsCertificate(*record)) return true;
  if (!credential_id_) credential_id_ = record->CredentialId();
  return *credential_id_ != record->CredentialId();
}

bool UserSession::AcceptsCertificate(const UserRecord& record) const {
  if (!certificate_ || certificate_->credential_id) return true;
  return record.login != UserRecord::Login::kIssuedCertificate &&
         certificate_->not_before_ms >= record.certificates_after_ms;
}

}  // namespace dohle::kafka
