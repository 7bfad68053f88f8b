#include "lib/link/broker_messages.h"

#include <vector>

#include "lib/kafka/codec.h"
#include "lib/kafka/messages/dohle_link_report.h"
#include "lib/kafka/messages/dohle_mirror.h"
#include "lib/kafka/setting_text.h"

namespace dohle::link {
namespace {

// Assign() copies a member of a struct of messages.h to its generated counterpart, or the other way round. A generated
// struct borrows the strings. Both sides have the same names for their members, so one overload serves both directions.
template <typename From, typename To>
void Assign(const From& from, To& to);

template <typename From, typename To>
void Assign(const std::vector<From>& from, std::vector<To>& to) {
  to.resize(from.size());
  for (size_t i = 0; i < from.size(); ++i) Assign(from[i], to[i]);
}

template <typename From, typename To>
void Assign(const std::optional<From>& from, std::optional<To>& to) {
  to.reset();
  if (from) Assign(*from, to.emplace());
}

template <typename From, typename To, typename Struct>
concept EitherIs = std::is_same_v<From, Struct> || std::is_same_v<To, Struct>;

#define DOHLE_ASSIGN_MEMBER(member) Assign(from.member, to.member)

template <typename From, typename To>
void Assign(const From& from, To& to) {
  if constexpr (EitherIs<From, To, Problem>) {
    DOHLE_ASSIGN_MEMBER(reason);
    DOHLE_ASSIGN_MEMBER(topic);
    DOHLE_ASSIGN_MEMBER(partition);
    DOHLE_ASSIGN_MEMBER(message);
  } else if constexpr (EitherIs<From, To, Mirror>) {
    DOHLE_ASSIGN_MEMBER(cluster_id);
    DOHLE_ASSIGN_MEMBER(topic_id);
    DOHLE_ASSIGN_MEMBER(phase);
    DOHLE_ASSIGN_MEMBER(step);
    DOHLE_ASSIGN_MEMBER(complete_ms);
    DOHLE_ASSIGN_MEMBER(missed_offsets);
    DOHLE_ASSIGN_MEMBER(stopped);
    DOHLE_ASSIGN_MEMBER(grown_ms);
    DOHLE_ASSIGN_MEMBER(grown_from);
    DOHLE_ASSIGN_MEMBER(imported_groups);
  } else if constexpr (EitherIs<From, To, LedPartition>) {
    to = {from.partition, from.leader_epoch};
  } else if constexpr (EitherIs<From, To, Skip>) {
    to = {from.partition, from.first_offset, from.end_offset};
  } else if constexpr (EitherIs<From, To, CopyReport>) {
    DOHLE_ASSIGN_MEMBER(topic_id);
    DOHLE_ASSIGN_MEMBER(step);
    DOHLE_ASSIGN_MEMBER(partitions);
    DOHLE_ASSIGN_MEMBER(end_offsets);
    DOHLE_ASSIGN_MEMBER(lag_records);
    DOHLE_ASSIGN_MEMBER(current);
    DOHLE_ASSIGN_MEMBER(behind_ms);
    DOHLE_ASSIGN_MEMBER(quiet_ms);
    DOHLE_ASSIGN_MEMBER(open_transactions);
    DOHLE_ASSIGN_MEMBER(ended);
    DOHLE_ASSIGN_MEMBER(skips);
    DOHLE_ASSIGN_MEMBER(problems);
  } else if constexpr (EitherIs<From, To, TopicImport>) {
    DOHLE_ASSIGN_MEMBER(topic_id);
    DOHLE_ASSIGN_MEMBER(step);
    DOHLE_ASSIGN_MEMBER(blocker);
    DOHLE_ASSIGN_MEMBER(imported_groups);
  } else if constexpr (EitherIs<From, To, GroupStatus>) {
    DOHLE_ASSIGN_MEMBER(name);
    DOHLE_ASSIGN_MEMBER(state);
    DOHLE_ASSIGN_MEMBER(active_on_source);
  } else if constexpr (EitherIs<From, To, ImportReport>) {
    DOHLE_ASSIGN_MEMBER(shards);
    DOHLE_ASSIGN_MEMBER(topics);
    DOHLE_ASSIGN_MEMBER(groups);
    DOHLE_ASSIGN_MEMBER(group_count);
    DOHLE_ASSIGN_MEMBER(problems);
  } else if constexpr (EitherIs<From, To, BrokerReport>) {
    DOHLE_ASSIGN_MEMBER(broker);
    DOHLE_ASSIGN_MEMBER(topics);
    DOHLE_ASSIGN_MEMBER(offsets);
  } else {
    to = static_cast<To>(from);
  }
}

#undef DOHLE_ASSIGN_MEMBER

template <typename Generated, typename Message>
std::string EncodeAs(const Message& message) {
  Generated generated;
  Assign(message, generated);
  return kafka::EncodeVersionPrefixed(generated, 0);
}

template <typename Generated, typename Message>
std::optional<Message> ParseAs(std::string_view bytes) {
  Generated generated;
  std::optional<Message> message;
  if (kafka::DecodeVersionPrefixed(bytes, &generated).ok()) Assign(generated, message.emplace());
  return message;
}

}  // namespace

std::string EncodeMirror(const Mirror& mirror) {
  return mirror.cluster_id + " " + kafka::ToSettingText(EncodeAs<kafka::DohleMirror>(mirror));
}

std::optional<Mirror> ParseMirror(std::string_view text) {
  return ParseAs<kafka::DohleMirror, Mirror>(kafka::FromSettingText(text.substr(text.rfind(' ') + 1)));
}

std::string EncodeReport(const BrokerReport& report) { return EncodeAs<kafka::DohleLinkReport>(report); }

std::optional<BrokerReport> ParseReport(std::string_view bytes) {
  return ParseAs<kafka::DohleLinkReport, BrokerReport>(bytes);
}

}  // namespace dohle::link
