#include "broker/archive/journal/journal_format.h"

#include <algorithm>
#include <utility>

#include "broker/archive/catalog/log_change.h"
#include "broker/archive/journal/field_codec.h"
#include "lib/base/check.h"
#include "lib/base/crc32c.h"
#include "lib/kafka/endian.h"

namespace dohle::archive {
namespace {

constexpr int64_t kJournalVersion = 1;
constexpr int64_t kRecordVersion = 0;
constexpr size_t kChecksumBytes = sizeof(uint32_t);
// Decoded sequences and times must not exceed this value, so that arithmetic on them cannot overflow.
constexpr int64_t kMaxSequence = INT64_MAX / 2;

enum class RecordType : int64_t {
  kLogChange = 1,
  kRemovedTopic = 2,
  kStrayTopic = 3,
  kWholeLog = 4,
  kBackupChange = 5,
  kWholeBackup = 6,
  kLostBackup = 7,
  kPoint = 8,  // It is the first record of its commit.
  kTopicLife = 9,
  kSpan = 10,
  kWindowStart = 11,
  kReset = 12,
  kUnusableObject = 13,
  kIntactObject = 14,
  kSpanDamage = 15,
};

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

bool IsPlausible(int64_t number) { return number >= 0 && number <= kMaxSequence; }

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
  if (!opened.records.ok() || !IsPlausible(opened.header.sequence) || !IsPlausible(opened.header.age_ms))
    return DataLossError("The object has a malformed header.");
  return opened;
}

template <typename T>
T DecodeValue(FieldDecoder& decode) {
  T value{};
  decode(value);
  return value;
}

Status CheckPoint(const RestorePoint& point) {
  for (const StalePartition& stale : point.stale) {
    if (stale.cause < StaleCause::kOffline || stale.cause > StaleCause::kObjectUnusable)
      return NewerFormatError();
  }
  return IsPlausible(point.time_ms) ? OkStatus() : DataLossError("The restore point has a malformed time.");
}

// Applies the records of one object.
class RecordReplayer {
 public:
  // The records modify the last span of the window, which other JournalStates share, so the constructor
  // replaces that span with a copy. If the window is empty, the records modify a dummy span, which is
  // discarded.
  explicit RecordReplayer(JournalState& state, OwnBackups* own = nullptr)
      : state_(state), catalog_(state.catalog), window_(state.window), own_(own) {
    if (window_.spans.empty()) return;
    *span_ = *window_.spans.back();
    window_.spans.back() = span_;
  }

  Status ReplayNext(FieldDecoder& decode) {
    const auto type = DecodeValue<RecordType>(decode);
    if (DecodeValue<int64_t>(decode) != kRecordVersion) return NewerFormatError();
    PartitionId partition;
    switch (type) {
      case RecordType::kLogChange:
        return Apply(DecodeValue<LogChange>(decode));
      case RecordType::kRemovedTopic:
        decode(partition.topic_id);
        catalog_.topics.Erase(partition.topic_id);
        catalog_.backups.Erase(partition.topic_id);
        return OkStatus();
      case RecordType::kStrayTopic:
        decode(partition.topic_id);
        state_.stray_topics.insert(partition.topic_id);
        catalog_.backups.Erase(partition.topic_id);
        return OkStatus();
      case RecordType::kWholeLog:
        decode(partition);
        return SetLog(catalog_, partition, DecodeValue<ArchivedLog>(decode));
      case RecordType::kBackupChange:
        return Apply(DecodeValue<BackupChange>(decode));
      case RecordType::kWholeBackup:
        decode(partition);
        return SetBackup(catalog_, partition, DecodeValue<BackupLog>(decode));
      case RecordType::kLostBackup:
        decode(partition);
        if (auto* partitions = catalog_.backups.FindMutable(partition.topic_id))
          partitions->Erase(partition.index);
        return OkStatus();
      case RecordType::kPoint:
        return Apply(DecodeValue<RestorePoint>(decode));
      case RecordType::kTopicLife:
        return Apply(DecodeValue<TopicLife>(decode));
      case RecordType::kSpan:
        return Apply(DecodeValue<WindowSpan>(decode));
      case RecordType::kWindowStart:
        return MoveStart(DecodeValue<int64_t>(decode));
      case RecordType::kReset:
        window_.resets.push_back(DecodeValue<CatalogReset>(decode));
        catalog_ = {.sequence = state_.last.sequence, .unusable = catalog_.unusable};
        state_.stray_topics.clear();
        has_reset_ = true;
        return OkStatus();
      case RecordType::kUnusableObject:
        return Apply(DecodeValue<UnusableObject>(decode));
      case RecordType::kIntactObject:
        findings_.intact.push_back(DecodeValue<PackId>(decode));
        return OkStatus();
      case RecordType::kSpanDamage:
        return Apply(DecodeValue<SpanDamage>(decode));
    }
    return NewerFormatError();
  }

  // Must be called after the last record. Updates the list of unusable objects, and the ranges of restore
  // points that are affected by damage.
  void Finish(bool is_checkpoint) {
    const std::shared_ptr<const UnusableObjects> before = catalog_.unusable;
    ApplyFindings(catalog_, findings_);
    if (!is_checkpoint) RetireUnusableObjects(catalog_, state_.stray_topics, window_.start(), has_reset_);
    if (catalog_.unusable != before) window_.broken = BrokenRuns(catalog_.unusable.get());
    window_.UpdateDamage(span_damage_);
  }

 private:
  void NoteUpload(int64_t sequence) { span_->oldest_upload = std::min(span_->oldest_upload, sequence); }

  Status Apply(const LogChange& change) {
    if (change.append) NoteUpload(change.append->sequence);
    return ApplyChange(catalog_, change);
  }

  Status Apply(const BackupChange& change) {
    for (const Extent& extent : change.extents) {
      if (extent.range.bytes > 0) NoteUpload(extent.range.pack.sequence);
    }
    return ApplyBackupChange(catalog_, change, own_);
  }

  Status Apply(RestorePoint point) {
    DOHLE_RETURN_IF_ERROR(CheckPoint(point));
    if (catalog_.point == nullptr || catalog_.point->metadata != point.metadata)
      NoteUpload(point.metadata.pack.sequence);
    span_->points.push_back({state_.last.sequence, point.time_ms, static_cast<int32_t>(point.stale.size())});
    span_->points.shrink_to_fit();
    span_->expiry_age_ms = std::max(span_->expiry_age_ms, state_.last.expiry_age_ms);
    catalog_.point = std::make_shared<const RestorePoint>(std::move(point));
    return OkStatus();
  }

  Status Apply(UnusableObject entry) {
    if (!IsWellFormed(entry.object))
      return DataLossError("The description of an unusable object is malformed.");
    findings_.unusable.push_back(std::move(entry));
    return OkStatus();
  }

  Status Apply(const SpanDamage& damage) {
    if (!IsPlausible(damage.base) || damage.unreadable_commit <= damage.base)
      return DataLossError("The description of the journal's damage is malformed.");
    span_damage_.push_back(damage);
    return OkStatus();
  }

  Status Apply(const TopicLife& life) {
    if (life.end == kEndlessSequence) {
      window_.topics.Set(life.id, life);
    } else {
      window_.topics.Erase(life.id);
      span_->deleted_topics.push_back(life);
    }
    return OkStatus();
  }

  Status Apply(WindowSpan span) {
    bool valid = IsPlausible(span.base) && IsPlausible(span.begin_age_ms);
    for (const PointSummary& point : span.points)
      valid &= IsPlausible(point.sequence) && IsPlausible(point.time_ms);
    window_.spans.push_back(std::make_shared<const WindowSpan>(std::move(span)));
    return valid ? OkStatus() : DataLossError("The list of restore points is malformed.");
  }

  Status MoveStart(int64_t start) {
    std::erase_if(window_.spans, [&](const auto& span) { return span->base < start; });
    if (window_.spans.empty()) {
      window_.topics = {};
      catalog_.backups = {};
      catalog_.point = nullptr;
    }
    return window_.start() == start ? OkStatus() : DataLossError("The window does not start at a base.");
  }

  JournalState& state_;
  Catalog& catalog_;
  Window& window_;
  OwnBackups* const own_;
  const std::shared_ptr<WindowSpan> span_ = std::make_shared<WindowSpan>();
  Findings findings_;
  std::vector<SpanDamage> span_damage_;
  bool has_reset_ = false;
};

void EncodeEach(FieldEncoder& encode, RecordType type, const auto& values) {
  for (const auto& value : values) encode(type, kRecordVersion, value);
}

void EncodeLogs(FieldEncoder& encode, RecordType type, const auto& topics) {
  for (const auto& [id, partitions] : topics) {
    for (const auto& [index, log] : partitions) encode(type, kRecordVersion, PartitionId{id, index}, *log);
  }
}

}  // namespace

std::string EncodeCommit(const JournalCommit& commit) {
  FieldEncoder encode;
  encode(kJournalVersion, /*is_checkpoint*/ false, commit.header);
  if (commit.point) encode(RecordType::kPoint, kRecordVersion, *commit.point);
  if (commit.reset) encode(RecordType::kReset, kRecordVersion, *commit.reset);
  EncodeLogs(encode, RecordType::kWholeLog, commit.reset_catalog.topics);
  EncodeLogs(encode, RecordType::kWholeBackup, commit.reset_catalog.backups);
  EncodeEach(encode, RecordType::kLogChange, commit.changes);
  EncodeEach(encode, RecordType::kBackupChange, commit.backups);
  EncodeEach(encode, RecordType::kLostBackup, commit.lost_backups);
  EncodeEach(encode, RecordType::kRemovedTopic, commit.removed_topics);
  EncodeEach(encode, RecordType::kStrayTopic, commit.stray_topics);
  EncodeEach(encode, RecordType::kTopicLife, commit.topic_lives);
  EncodeEach(encode, RecordType::kUnusableObject, commit.findings.unusable);
  EncodeEach(encode, RecordType::kIntactObject, commit.findings.intact);
  EncodeEach(encode, RecordType::kSpanDamage, commit.span_damage);
  if (commit.is_base)
    encode(RecordType::kSpan, kRecordVersion, WindowSpan{commit.header.sequence, commit.header.age_ms});
  if (commit.window_start) encode(RecordType::kWindowStart, kRecordVersion, *commit.window_start);
  return WithChecksum(encode.Finish());
}

StatusOr<std::string> EncodeCheckpoint(const JournalState& state) {
  FieldEncoder encode;
  encode(kJournalVersion, /*is_checkpoint*/ true, state.last);
  // The records that remove logs come first.
  EncodeEach(encode, RecordType::kReset, state.window.resets);
  EncodeEach(encode, RecordType::kStrayTopic, state.stray_topics);
  EncodeLogs(encode, RecordType::kWholeLog, state.catalog.topics);
  EncodeLogs(encode, RecordType::kWholeBackup, state.catalog.backups);
  if (state.catalog.point != nullptr) encode(RecordType::kPoint, kRecordVersion, *state.catalog.point);
  for (const auto& [id, life] : state.window.topics) encode(RecordType::kTopicLife, kRecordVersion, life);
  for (const auto& span : state.window.spans) encode(RecordType::kSpan, kRecordVersion, *span);
  EncodeEach(encode, RecordType::kSpanDamage, state.window.damage);
  if (state.catalog.unusable != nullptr) {
    for (const auto& [id, entry] : *state.catalog.unusable)
      encode(RecordType::kUnusableObject, kRecordVersion, entry);
  }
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

StatusOr<RestorePoint> DecodePoint(std::string_view object) {
  DOHLE_ASSIGN_OR_RETURN(OpenedObject opened, OpenObject(object));
  JournalState state;
  DOHLE_RETURN_IF_ERROR(RecordReplayer(state).ReplayNext(opened.records));
  if (!opened.records.ok() || state.catalog.point == nullptr)
    return DataLossError("The commit has no restore point.");
  return *state.catalog.point;
}

StatusOr<JournalState> Replay(JournalState state, std::string_view object, OwnBackups* own) {
  DOHLE_ASSIGN_OR_RETURN(OpenedObject opened, OpenObject(object));
  if (opened.is_checkpoint) {
    state = JournalState();
  } else if (opened.header.sequence != state.last.sequence + 1 ||
             opened.header.previous_id != state.last.id) {
    return DataLossError("The commit does not continue the previous one.");
  }
  state.last = std::move(opened.header);
  state.catalog.sequence = state.last.sequence;
  RecordReplayer replayer(state, own);
  while (!opened.records.done()) {
    const Status replayed = replayer.ReplayNext(opened.records);
    if (!opened.records.ok()) return DataLossError("The object has a malformed record.");
    if (!replayed.ok())
      return absl::IsUnimplemented(replayed) ? replayed : DataLossError("{}", Message(replayed));
  }
  replayer.Finish(opened.is_checkpoint);
  DOHLE_CHECK(state.catalog.sequence == state.last.sequence);
  return state;
}

}  // namespace dohle::archive
