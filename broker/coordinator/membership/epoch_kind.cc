#include "broker/coordinator/membership/epoch_kind.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "broker/coordinator/assignors/metadata_hash.h"
#include "fmt/format.h"

namespace dohle::coordinator {
namespace {

// After a target was computed, the next one waits one millisecond for this much work. A storm of joins thus
// shares few computations, and a small group never waits.
constexpr size_t kTargetWorkPerMs = 100;

class EmptyTopicSnapshot final : public TopicSnapshot {
 public:
  std::optional<Topic> Find(std::string_view) const override { return std::nullopt; }
  std::optional<std::string> NameOf(const Uuid&) const override { return std::nullopt; }
  int64_t offset() const override { return 0; }
  std::vector<std::string_view> Names() const override { return {}; }
  int64_t TopicHash(std::string_view) const override { return 0; }
};

// Returns whether the cache of `group` holds exactly those of its subscribed topics that are in `snapshot`.
bool CacheMatches(const EpochGroup& group, const TopicSnapshot& snapshot) {
  auto cached = group.cache.topics.begin();
  for (const auto& [name, count] : group.subscribed_topics()) {
    const std::optional<TopicLookup::Topic> topic = snapshot.Find(name);
    if (!topic) continue;
    if (cached == group.cache.topics.end() || cached->first != name || cached->second.id != topic->id ||
        cached->second.partition_count != topic->partition_count) {
      return false;
    }
    ++cached;
  }
  return cached == group.cache.topics.end();
}

}  // namespace

MemberError MemberMemoryError(ErrorCode error) {
  return {error, error == ErrorCode::kGroupMaxSizeReached
                     ? "The members of the group have reached their memory limit. Use fewer members or "
                       "smaller subscriptions."
                     : "The coordinator has no memory left for this member. Delete unused groups."};
}

MemberError NoSuchGroupError(GroupType wanted, std::string_view group_id, const Group* found) {
  return {ErrorCode::kGroupIdNotFound,
          found == nullptr ? fmt::format("Group {:.256} not found.", group_id)
                           : fmt::format("Group {:.256} is not a {} group.", group_id, ToString(wanted))};
}

MemberError NoSuchGroupError(GroupType wanted, std::string_view group_id, const Group* found,
                             int32_t member_epoch) {
  if (found != nullptr || member_epoch < 0) return NoSuchGroupError(wanted, group_id, found);
  std::string message = fmt::format("{} group {:.256} not found.", ToString(wanted), group_id);
  message[0] = absl::ascii_toupper(static_cast<unsigned char>(message[0]));
  return {ErrorCode::kGroupIdNotFound, std::move(message)};
}

MemberError NoSuchMemberError(std::string_view group_id, std::string_view member_id) {
  return {ErrorCode::kUnknownMemberId,
          fmt::format("Member {:.256} is not a member of group {:.256}.", member_id, group_id)};
}

bool IsBlankText(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return static_cast<unsigned char>(c) <= ' '; });
}

EpochKind::EpochKind(ShardCore& core, const ConsumerMetadata* metadata, GroupType type,
                     std::initializer_list<int16_t> record_types)
    : core_(core), metadata_(metadata), type_(type) {
  core.AddKind(type, this, record_types);
}

EpochKind::MetadataPin::MetadataPin(EpochKind& kind) : kind_(kind) {
  DOHLE_CHECK(!kind.pinned_version_);
  kind.pinned_version_ = kind.metadata_version();
}

EpochKind::MetadataPin::~MetadataPin() {
  kind_.pinned_version_.reset();
  kind_.pinned_topics_ = nullptr;
}

std::shared_ptr<const TopicSnapshot> EpochKind::Topics() const {
  if (metadata_ == nullptr) return std::make_shared<EmptyTopicSnapshot>();
  if (!pinned_version_) return metadata_->Topics();
  if (pinned_topics_ == nullptr) pinned_topics_ = metadata_->Topics();
  return pinned_topics_;
}

const GroupSettings& EpochKind::SettingsOf(EpochGroup& group) const {
  GroupCache& cache = group.cache;
  if (const uint64_t version = metadata_version();
      metadata_ != nullptr && cache.settings_version != version) {
    cache.settings = metadata_->SettingsOf(type_, group.id());
    cache.settings_version = version;
  }
  return cache.settings;
}

int64_t EpochKind::RefreshTopics(EpochGroup& group) const {
  GroupCache& cache = group.cache;
  // The version is read first, so that a change in between is noticed by the next call.
  const uint64_t version = metadata_version();
  if (cache.topics_version == version) return *cache.topics_hash;
  cache.topics_version = version;
  const std::shared_ptr<const TopicSnapshot> snapshot = Topics();
  // The hash also covers racks. The assignors ignore them, so a moved replica alone causes no rebalance.
  if (cache.topics_hash && CacheMatches(group, *snapshot)) return *cache.topics_hash;
  cache.topic_names.clear();
  cache.topics.clear();
  std::vector<NamedTopicHash> hashes;
  for (const auto& [name, count] : group.subscribed_topics()) {
    const std::optional<TopicLookup::Topic> topic = snapshot->Find(name);
    if (!topic) continue;
    cache.topic_names.emplace(topic->id, cache.topics.emplace_hint(cache.topics.end(), name, *topic)->first);
    hashes.push_back({name, snapshot->TopicHash(name)});
  }
  cache.topics_hash = HashGroupTopics(std::move(hashes));
  return *cache.topics_hash;
}

std::optional<MemberError> EpochKind::CreateGroup(const Call& call, std::string_view group_id,
                                                  size_t member_bytes, std::vector<Record>* records) {
  std::vector<Record> tombstones;
  if (const Group* replaced = core_.FindGroup(group_id)) tombstones = core_.TombstonesOf(*replaced);
  const ErrorCode error =
      core_.TryCreateGroup(type_, group_id, {.address = call.client_host, .member_bytes = member_bytes});
  if (error != ErrorCode::kNone) return MemberMemoryError(error);
  *records = std::move(tombstones);
  return std::nullopt;
}

void EpochKind::RespondToHeartbeat(const Call& call, const EpochGroup& group, Response response,
                                   bool has_assignment) {
  // Such a response does not depend on the writes of other groups or on offset commits.
  if (!has_assignment && !group.HasUncommittedChanges() && core_.FindCommittedGroup(group.id()) == &group)
    return core_.Respond(call.id, std::move(response));
  core_.RespondWhenCommitted(call.id, std::move(response));
}

bool EpochKind::IsTargetDue(EpochGroup& group) const {
  if (core_.now.monotonic < group.cache.next_target_at) return false;
  const int32_t interval_ms = SettingsOf(group).assignment_interval_ms.value_or(0);
  const int64_t computed_ms = group.assignment_timestamp_ms();
  if (computed_ms <= 0 || computed_ms > core_.now.wall_ms || core_.now.wall_ms - computed_ms >= interval_ms)
    return true;
  group.cache.next_target_at = core_.After(computed_ms + interval_ms - core_.now.wall_ms);
  return false;
}

void EpochKind::PauseAfterTarget(EpochGroup& group, size_t work) const {
  group.cache.next_target_at =
      core_.After(static_cast<int64_t>(std::min(work / kTargetWorkPerMs, kMaxTargetPauseMs)));
}

void EpochKind::TrackRebalance(EpochGroup& group) {
  std::optional<env::MonotonicTime>& since = group.cache.rebalancing_since;
  if (!since) return;
  const GroupState state = group.state();
  if (state == GroupState::kStable && core_.on_rebalance)
    core_.on_rebalance(type_, core_.now.monotonic - *since);
  if (state == GroupState::kStable || state == GroupState::kEmpty) since.reset();
}

}  // namespace dohle::coordinator
