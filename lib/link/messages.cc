#include "lib/link/messages.h"

#include <span>

#include "lib/base/json_members.h"

namespace dohle::link {
namespace {

template <typename Enum>
std::string_view NameIn(std::span<const std::string_view> names, Enum value) {
  const auto index = static_cast<size_t>(value);
  return index < names.size() ? names[index] : "Unknown";
}

}  // namespace

DOHLE_JSON_MEMBERS(Problem, reason, topic, partition, message)
DOHLE_JSON_MEMBERS(Promotion, cluster_id, topic_id, time_ms, failover, end_offsets, missed_offsets)
DOHLE_JSON_MEMBERS(GroupStatus, name, state, active_on_source)
DOHLE_JSON_MEMBERS(Request, operation, topics)
DOHLE_JSON_MEMBERS(TopicStatus, name, phase, partitions, lag_records, lag_ms, last_known_lag_records,
                   complete_ms, open_transactions, missed_offsets, blockers, warnings, promotion)
DOHLE_JSON_MEMBERS(LinkStatus, bootstrap_servers, source_cluster_id, source_listed, topics, groups,
                   group_count, problems, topics_pattern, exclude_pattern)

std::string_view Name(Reason reason) {
  static constexpr std::string_view kNames[] = {
      "NotConfigured",    "InvalidSettings", "SourceUnreachable", "LoginRefused",
      "OtherCluster",     "NotAuthorized",   "NameExists",        "CannotCreate",
      "TopicDeleted",     "TopicRecreated",  "TopicTruncated",    "CorruptBatch",
      "MissedTombstones", "CannotWrite",     "OffsetsNotCopied",  "SourceWritten"};
  static_assert(std::size(kNames) == static_cast<size_t>(Reason::kSourceWritten) + 1);
  return NameIn(kNames, reason);
}

std::string_view Name(Phase phase) {
  static constexpr std::string_view kNames[] = {"Copying",     "Promoting", "Finishing",
                                                "FailingOver", "Promoted",  "NotCopied"};
  return NameIn(kNames, phase);
}

std::string_view Name(GroupStatus::State state) {
  static constexpr std::string_view kNames[] = {"Copied", "Behind", "Moved", "Uncommitted", "Excluded"};
  return NameIn(kNames, state);
}

template <typename Message>
std::string Encode(const Message& message) {
  return json_members::Encode(message);
}

template <typename Message>
std::optional<Message> Parse(std::string_view text) {
  return json_members::Parse<Message>(text);
}

template std::string Encode(const Promotion&);
template std::string Encode(const Request&);
template std::string Encode(const LinkStatus&);
template std::optional<Promotion> Parse(std::string_view);
template std::optional<Request> Parse(std::string_view);
template std::optional<LinkStatus> Parse(std::string_view);

}  // namespace dohle::link
