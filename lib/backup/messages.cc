#include "lib/backup/messages.h"

#include <utility>

#include "absl/time/time.h"
#include "lib/base/json_members.h"

namespace dohle::backup {

DOHLE_JSON_MEMBERS(Bucket, url, region, encryption_keys_dir)
DOHLE_JSON_TUPLE(Omission, partition, first_offset, end_offset, open_transactions, first_open_offset)
DOHLE_JSON_MEMBERS(TopicRestore, point, time_ms, requested_time_ms, source_topic, source_topic_id,
                   offsets_topic_id, share_state_topic_id, group_offsets, with_cluster, adopts_chunks,
                   stale_partitions, stale_offsets_partitions, lowered_replication_factor, first_leader_epoch,
                   allow_partial, omissions, omissions_overflow, older_metadata_ms, inherited_settings,
                   bucket, archive_id, replacement_id, from_mirror)
DOHLE_JSON_MEMBERS(ClusterRestore, phase, point, time_ms, archive_id, same_archive, secrets_omitted, partial,
                   first_producer_id, notes, waiting_for, error)
DOHLE_JSON_MEMBERS(Request, operation, point, time_ms, allow_partial, topic, target_topic, group_offsets,
                   attachment_keys, verification_id, read_data, bucket, replacement_id)
DOHLE_JSON_MEMBERS(StalePartitions, topic, partitions, cause, advice)
DOHLE_JSON_MEMBERS(RestoreProgress, topic, origin, complete, partitions, complete_partitions, bytes,
                   total_bytes, error)
DOHLE_JSON_MEMBERS(BackupStatus, enabled, url, owner, first_time_ms, last_time_ms, last_point_time_ms, stale,
                   secrets_omitted, error, problem, cluster_restore, restores)
DOHLE_JSON_MEMBERS(Period, first_point, last_point, first_time_ms, last_time_ms, complete)
DOHLE_JSON_MEMBERS(PlannedTopic, name, id, partitions, replication_factor, bytes, settings)
DOHLE_JSON_MEMBERS(Plan, point, time_ms, owner, metadata_version, secrets_omitted, topics, stale, attachments)
DOHLE_JSON_MEMBERS(Verification, point, time_ms, done, objects, total_objects, bytes, total_bytes, error)
DOHLE_JSON_MEMBERS(Response, error_code, error, error_cause, pending, status, periods, plan, verification,
                   restore)
DOHLE_JSON_MEMBERS(PartitionReport, topic_id, offsets, partition, leader_epoch, done, bytes, total_bytes,
                   error, omission, offsets_damaged)
DOHLE_JSON_MEMBERS(BrokerReport, partitions, broker, retention)

// FromJson() calls this function for each omission that it has read.
bool IsValid(const Omission& omission) {
  return omission.first_offset >= 0 && omission.first_offset < omission.end_offset;
}

template <typename Message>
std::string Encode(const Message& message) {
  return json_members::Encode(message);
}

template <typename Message>
std::optional<Message> Parse(std::string_view text) {
  return json_members::Parse<Message>(text);
}

template std::string Encode(const TopicRestore&);
template std::string Encode(const ClusterRestore&);
template std::string Encode(const Request&);
template std::string Encode(const Response&);
template std::string Encode(const BrokerReport&);
template std::optional<TopicRestore> Parse(std::string_view);
template std::optional<ClusterRestore> Parse(std::string_view);
template std::optional<Request> Parse(std::string_view);
template std::optional<Response> Parse(std::string_view);
template std::optional<BrokerReport> Parse(std::string_view);

std::string DescribeOlderMetadata(int64_t time_ms) {
  return fmt::format(
      "The metadata of the point is unreadable, so that of {} was used. Repeat all later changes of "
      "settings, permissions and credentials. Newer topics have unlimited retention, and newer partitions "
      "without records may be missing.",
      FormatTime(time_ms));
}

std::string DescribeOmission(std::string_view topic, const Omission& omission) {
  std::string text = fmt::format(
      "The offsets {} to {} of {}-{} were left out, because their objects are unreadable. Any transaction "
      "that overlaps them may be incomplete.",
      omission.first_offset, omission.end_offset - 1, topic, omission.partition);
  if (omission.open_transactions > 0) {
    text += fmt::format(" The {} transaction(s) that were open there, from offset {} on, were aborted.",
                        omission.open_transactions, omission.first_open_offset);
  }
  if (omission.open_transactions > omission.end_offset - omission.first_offset)
    text += " That can include the next transaction of their producers.";
  return text;
}

std::vector<std::string> DescribeDamage(std::string_view topic, const TopicRestore& origin) {
  std::vector<std::string> sentences;
  if (origin.older_metadata_ms >= 0) sentences.push_back(DescribeOlderMetadata(origin.older_metadata_ms));
  for (const Omission& omission : origin.omissions) sentences.push_back(DescribeOmission(topic, omission));
  if (origin.omissions_overflow) {
    sentences.push_back(fmt::format(
        "Further offsets of {} were left out, and further transactions may be incomplete. The logs of the "
        "brokers name the offsets.",
        topic));
  }
  return sentences;
}

Response ErrorResponse(const Status& error) {
  Response response;
  response.error_code = static_cast<int32_t>(error.code());
  response.error = Message(error);
  response.error_cause = CauseOf(error);
  return response;
}

StatusOr<Response> ParseResponse(std::string_view text) {
  std::optional<Response> response = Parse<Response>(text);
  if (!response) return MakeStatus(StatusCode::kInternal, "The response about the backup is malformed.");
  if (response->error_code != 0)
    return WithCause(Status(static_cast<StatusCode>(response->error_code), response->error),
                     response->error_cause);
  return *std::move(response);
}

StatusOr<int64_t> ParseTime(std::string_view text) {
  absl::Time time;
  if (absl::ParseTime(absl::RFC3339_full, std::string(text), &time, nullptr) && time >= absl::UnixEpoch() &&
      absl::ToUnixMillis(time) < INT64_MAX)
    return absl::ToUnixMillis(time);
  return InvalidArgumentError("'{}' is not a time with a time zone, such as 2027-01-05T09:30:00Z.", text);
}

std::string FormatTime(int64_t time_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(time_ms), absl::UTCTimeZone());
}

}  // namespace dohle::backup
