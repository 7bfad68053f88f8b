#include "broker/archive/journal/journal_format.h"

#include <utility>

#include "broker/archive/catalog/log_change.h"
#include "broker/archive/journal/field_codec.h"
#include "lib/base/crc32c.h"
#include "lib/kafka/endian.h"

namespace dohle::archive {
namespace {

constexpr int64_t kJournalVersion = 1;
constexpr int64_t kRecordVersion = 0;
constexpr size_t kChecksumBytes = sizeof(uint32_t);
constexpr int64_t kMaxSequence = INT64_MAX / 2;  // Arithmetic on a sequence cannot overflow.

enum class RecordType : int64_t { kLogChange = 1, kRemovedTopic = 2, kStrayTopic = 3, kWholeLog = 4 };

std::string WithChecksum(std::string bytes) {
  char checksum[kChecksumBytes];
  kafka::StoreBigEndian(checksum, Crc32c(bytes));
  bytes.append(checksum, kChecksumBytes);
  return bytes;
}

Status NewerFormatError() {
  return MakeStatus(StatusCode::kUnimplemented,
                    "A newer version of Dohle has written the journal. Upgrade this node.");
}

struct OpenedObject {
  FieldDecoder records;
  bool is_checkpoint = false;
  CommitHeader header;
};

StatusOr<OpenedObject> OpenObject(std::string_view object) {
  if (object.size() <= kChecksumBytes) return DataLossError("The object is truncated.");
  const std::string_view content = object.substr(0, object.size() - kChecksumBytes);
  if (Crc32c(content) != kafka::LoadBigEndian<uint32_t>(object.data() + content.size()))
    return DataLossError("The object does not match its checksum.");
  OpenedObject opened{FieldDecoder(content)};
  int64_t version = 0;
  opened.records(version, opened.is_checkpoint, opened.header);
  if (version != kJournalVersion) return NewerFormatError();
  if (!opened.records.ok() || opened.header.sequence < 0 || opened.header.sequence > kMaxSequence)
    return DataLossError("The object has a malformed header.");
  return opened;
}

Status ReplayRecord(FieldDecoder& decode, JournalState& state) {
  RecordType type{};
  int64_t version = 0;
  decode(type, version);
  if (version != kRecordVersion) return NewerFormatError();
  PartitionId partition;
  switch (type) {
    case RecordType::kLogChange: {
      LogChange change;
      decode(change);
      return ApplyChange(state.catalog, change);
    }
    case RecordType::kRemovedTopic:
      decode(partition.topic_id);
      state.catalog.topics.Erase(partition.topic_id);
      return OkStatus();
    case RecordType::kStrayTopic:
      decode(partition.topic_id);
      state.stray_topics.insert(partition.topic_id);
      return OkStatus();
    case RecordType::kWholeLog: {
      ArchivedLog log;
      decode(partition, log);
      return SetLog(state.catalog, partition, std::move(log));
    }
  }
  return NewerFormatError();
}

}  // namespace

std::string EncodeCommit(const JournalCommit& commit) {
  FieldEncoder encode;
  encode(kJournalVersion, /*is_checkpoint*/ false, commit.header);
  for (const LogChange& change : commit.changes) encode(RecordType::kLogChange, kRecordVersion, change);
  for (const TopicId& id : commit.removed_topics) encode(RecordType::kRemovedTopic, kRecordVersion, id);
  for (const TopicId& id : commit.stray_topics) encode(RecordType::kStrayTopic, kRecordVersion, id);
  return WithChecksum(encode.Finish());
}

StatusOr<std::string> EncodeCheckpoint(const JournalState& state) {
  FieldEncoder encode;
  encode(kJournalVersion, /*is_checkpoint*/ true, state.last);
  for (const auto& [id, partitions] : state.catalog.topics) {
    for (const auto& [index, log] : partitions)
      encode(RecordType::kWholeLog, kRecordVersion, PartitionId{id, index}, *log);
  }
  for (const TopicId& id : state.stray_topics) encode(RecordType::kStrayTopic, kRecordVersion, id);
  std::string bytes = encode.Finish();
  if (bytes.empty()) {
    return MakeStatus(
        StatusCode::kResourceExhausted,
        "The catalog exceeds 2 GiB. Use larger segments or a shorter retention for the tiered topics.");
  }
  return WithChecksum(std::move(bytes));
}

StatusOr<CommitHeader> DecodeCommitHeader(std::string_view object) {
  DOHLE_ASSIGN_OR_RETURN(const OpenedObject opened, OpenObject(object));
  return opened.header;
}

StatusOr<JournalState> Replay(JournalState state, std::string_view object) {
  DOHLE_ASSIGN_OR_RETURN(OpenedObject opened, OpenObject(object));
  if (opened.is_checkpoint) {
    state = JournalState();
  } else if (opened.header.sequence != state.last.sequence + 1 ||
             opened.header.previous_id != state.last.id) {
    return DataLossError("The commit does not continue the previous one.");
  }
  state.last = std::move(opened.header);
  state.catalog.sequence = state.last.sequence;
  while (!opened.records.done()) {
    const Status replayed = ReplayRecord(opened.records, state);
    if (!opened.records.ok()) return DataLossError("The object has a malformed record.");
    if (!replayed.ok())
      return absl::IsUnimplemented(replayed) ? replayed : DataLossError("{}", Message(replayed));
  }
  return state;
}

}  // namespace dohle::archive
