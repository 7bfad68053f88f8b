#include "lib/kerberos/replay_cache.h"

namespace dohle::kerberos {
namespace {

constexpr uint8_t kOctetString = 0x04;
constexpr uint8_t kSequence = 0x30;
constexpr uint8_t kGssToken = 0x60;
constexpr uint8_t kApReq = 0x6E;
constexpr uint8_t kField = 0xA0;  // The number of the field is added.
// The object identifier of Kerberos 5, followed by the token id of KRB_AP_REQ.
constexpr std::string_view kApReqPrefix("\x06\x09\x2A\x86\x48\x86\xF7\x12\x01\x02\x02\x01\x00", 13);

// Removes a DER element from the start of `rest` and returns its content, if the element has that tag.
std::optional<std::string_view> TakeElement(std::string_view& rest, uint8_t tag) {
  if (rest.size() < 2 || static_cast<uint8_t>(rest[0]) != tag) return std::nullopt;
  size_t length = static_cast<uint8_t>(rest[1]);
  size_t start = 2;
  if (length >= 0x80) {
    const size_t digits = length - 0x80;
    if (digits == 0 || digits > 4 || rest.size() < start + digits) return std::nullopt;
    for (length = 0; start < 2 + digits; ++start) length = length << 8 | static_cast<uint8_t>(rest[start]);
  }
  if (length > rest.size() - start) return std::nullopt;
  const std::string_view content = rest.substr(start, length);
  rest.remove_prefix(start + length);
  return content;
}

// Replaces `rest` by the content of its only element. Anything after that element is refused, because MIT
// Kerberos might read it instead.
bool EnterElement(std::string_view& rest, uint8_t tag) {
  const std::optional<std::string_view> content = TakeElement(rest, tag);
  if (!content || !rest.empty()) return false;
  rest = *content;
  return true;
}

}  // namespace

std::optional<AuthenticatorTag> TagOfToken(std::string_view token) {
  if (!EnterElement(token, kGssToken) || !token.starts_with(kApReqPrefix)) return std::nullopt;
  token.remove_prefix(kApReqPrefix.size());
  if (!EnterElement(token, kApReq) || !EnterElement(token, kSequence)) return std::nullopt;
  // The version, the message type, the options and the ticket precede the authenticator.
  for (uint8_t field = kField; field < kField + 4; ++field) {
    if (!TakeElement(token, field)) return std::nullopt;
  }
  if (!EnterElement(token, kField + 4) || !EnterElement(token, kSequence)) return std::nullopt;
  // The encryption type and an optional key version precede the cipher text.
  if (!TakeElement(token, kField)) return std::nullopt;
  (void)TakeElement(token, kField + 1);
  AuthenticatorTag tag{};
  if (!EnterElement(token, kField + 2) || !EnterElement(token, kOctetString) || token.size() < tag.size())
    return std::nullopt;
  token.copy(tag.data(), tag.size(), token.size() - tag.size());
  return tag;
}

ReplayCache::Verdict ReplayCache::Add(const std::string& client, const AuthenticatorTag& tag, int64_t now_ms,
                                      int64_t keep_ms) {
  for (; !entries_.empty() && entries_.front().expiry_time_ms < now_ms; entries_.pop_front()) {
    const Entry& oldest = entries_.front();
    oldest.client->second.erase(oldest.tag);
    if (oldest.client->second.empty()) tags_.erase(oldest.client);
  }
  const TagsByClient::iterator known = tags_.try_emplace(client).first;
  if (known->second.contains(tag)) return Verdict::kReplay;
  if (known->second.size() >= max_tags_per_client_) return Verdict::kTooMany;
  entries_.push_back({now_ms + keep_ms, known, known->second.insert(tag).first});
  return Verdict::kNew;
}

}  // namespace dohle::kerberos
