#include "operator/resources/quorum.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string_view>

#include "absl/strings/ascii.h"
#include "lib/base/parse_number.h"
#include "lib/base/text_list.h"
#include "lib/base/uuid.h"
#include "operator/api/cluster.h"
#include "operator/resources/names.h"

namespace dohle::resources {
namespace {

constexpr int32_t kEndOfControllers = api::kFirstControllerId + api::kMaxControllers;

// Returns the bytes of a UUID in RFC 4122 format. Any other text is hashed to 16 bytes.
std::array<uint8_t, 16> BytesOf(std::string_view uid) {
  std::array<uint8_t, 16> bytes{};
  std::string digits(uid);
  std::erase(digits, '-');
  if (digits.size() == 2 * bytes.size() && std::ranges::all_of(digits, absl::ascii_isxdigit)) {
    for (size_t i = 0; i < bytes.size(); ++i) bytes[i] = *ParseNumber<uint8_t>(digits.substr(2 * i, 2), 16);
    return bytes;
  }
  for (size_t i = 0; i < uid.size(); ++i) {
    uint8_t& byte = bytes[i % bytes.size()];
    byte = static_cast<uint8_t>(byte * 31 + static_cast<uint8_t>(uid[i]));
  }
  return bytes;
}

Uuid IdFrom(std::array<uint8_t, 16> bytes, Uuid fallback) {
  // An id is refused if it is reserved, or if it starts with a dash and would look like an option.
  if (!Uuid::FromRandom(bytes)) bytes[0] ^= 0x80;
  return Uuid::FromRandom(bytes).value_or(fallback);
}

// Hashes `text` with the seed `start`. A directory id consists of two such hashes with different seeds,
// because it must differ between any two nodes and clusters.
uint64_t Hash(std::string_view text, uint64_t start) {
  uint64_t hash = start;
  for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return hash ^ hash >> 29;
}

}  // namespace

bool Quorum::IsInitialVoter(int32_t id) const {
  return std::find(initial_voters.begin(), initial_voters.end(), id) != initial_voters.end();
}

int32_t DefaultVoterCount(int32_t brokers) {
  constexpr int32_t kForThree = 3;  // Three voters tolerate one failure.
  constexpr int32_t kForFive = 7;   // Five voters tolerate one failure during a restart.
  return brokers >= kForFive ? 5 : brokers >= kForThree ? 3 : 1;
}

Quorum NewQuorum(const std::string& cluster_uid, int32_t voters, int32_t first) {
  Quorum quorum;
  quorum.cluster_id = ToString(IdFrom(BytesOf(cluster_uid), Uuid(1, 1000)));
  for (int32_t id = first; id < first + voters; ++id) quorum.initial_voters.push_back(id);
  quorum.dedicated = quorum.dedicated_recorded = first >= api::kFirstControllerId;
  return quorum;
}

std::string InitialVoterDirectoryId(const std::string& cluster_id, int32_t id) {
  const std::string text = fmt::format("{}/{}", cluster_id, id);
  std::array<uint8_t, 16> bytes{};
  const std::array<uint64_t, 2> halves = {Hash(text, 0xcbf29ce484222325), Hash(text, 0x9ae16a3b2f90404f)};
  for (size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<uint8_t>(halves[i / 8] >> (8 * (i % 8)));
  return ToString(IdFrom(bytes, Uuid(1, static_cast<uint64_t>(id) + 1000)));
}

std::vector<int32_t> ParseIds(std::string_view text) {
  std::vector<int32_t> ids;
  for (const std::string_view part : NonEmptyParts(text)) {
    const int32_t id = ParseNumber<int32_t>(Trimmed(part)).value_or(-1);
    const bool controller = id >= api::kFirstControllerId && id < kEndOfControllers;
    if ((id >= 0 && id < api::kMaxBrokers) || controller) ids.push_back(id);
  }
  return ids;
}

std::string IdsText(const std::vector<int32_t>& ids) { return fmt::format("{}", fmt::join(ids, ",")); }

std::optional<Quorum> ReadQuorum(const k8s::ObjectMeta& claim) {
  Quorum quorum;
  quorum.cluster_id = claim.Annotation(kClusterIdAnnotation);
  if (!Uuid::Parse(quorum.cluster_id)) return std::nullopt;
  quorum.initial_voters = ParseIds(claim.Annotation(kInitialVotersAnnotation));
  if (quorum.initial_voters.empty()) return std::nullopt;
  quorum.formed = claim.Annotation(kFormedAnnotation) == "true";
  const std::string_view dedicated = claim.Annotation(kDedicatedAnnotation);
  quorum.dedicated = dedicated == "true";
  quorum.dedicated_recorded = !dedicated.empty();
  return quorum;
}

k8s::Json QuorumAnnotations(const Quorum& quorum) {
  k8s::Json annotations = {{std::string(kClusterIdAnnotation), quorum.cluster_id}};
  annotations[std::string(kInitialVotersAnnotation)] = IdsText(quorum.initial_voters);
  if (quorum.formed) annotations[std::string(kFormedAnnotation)] = "true";
  if (quorum.dedicated || quorum.dedicated_recorded)
    annotations[std::string(kDedicatedAnnotation)] = quorum.dedicated ? "true" : "false";
  return annotations;
}

}  // namespace dohle::resources
