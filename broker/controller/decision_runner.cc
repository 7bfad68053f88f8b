#include "broker/controller/decision_runner.h"

#include "broker/controller/features.h"
#include "broker/controller/losses.h"
#include "broker/controller/request_limits.h"
#include "broker/controller/restart_permits.h"
#include "broker/metadata/delta.h"
#include "broker/metadata/format.h"
#include "broker/storage/registry/disk_reserve.h"
#include "lib/base/rule.h"
#include "lib/env/limited_log.h"
#include "lib/kafka/restore_properties.h"

namespace dohle::controller {
namespace {

// A batch needs at most these bytes in addition to the values of its records.
constexpr size_t kBatchOverheadBytes = 61;
constexpr size_t kRecordOverheadBytes = 16;
// A client request with at most this many records is committed together with the requests after it.
constexpr size_t kMaxPipelinedRecords = 100;
// A client's change of at most this size is written even if the disk is almost full.
constexpr size_t kSmallChangeBytes = 16 << 10;

// Returns the records with which the first leader initializes a cluster, in one metadata transaction if the
// version supports that. They stay in encoded form, because bootstrap.checkpoint may contain any record.
StatusOr<metadata::EncodedRecords> BootstrapRecords(const DecisionContext& context,
                                                    const std::vector<std::string>& stored) {
  constexpr int16_t kTransactions = 13;  // 3.6-IV1
  metadata::EncodedRecords records;
  int16_t metadata_version = metadata::kMinMetadataVersion;
  bool elr = false;
  for (const std::string& framed : stored) {
    DOHLE_ASSIGN_OR_RETURN(const kafka::MetadataRecord record, kafka::DecodeMetadataRecord(framed));
    const auto* feature = std::get_if<kafka::FeatureLevelRecord>(&record);
    if (feature == nullptr) continue;
    if (feature->name.view() == metadata::kMetadataVersion) metadata_version = feature->feature_level;
    if (feature->name.view() == metadata::kElrVersion && feature->feature_level > 0) elr = true;
  }
  const bool transaction = metadata_version >= kTransactions;
  if (transaction) {
    kafka::BeginTransactionRecord begin;
    begin.name = kafka::Text("Bootstrap records");
    records.push_back(kafka::EncodeMetadataRecord(std::move(begin), 0));
  }
  records.insert(records.end(), stored.begin(), stored.end());
  RecordList settings = elr ? ElrSafetyRecords(context) : RecordList();
  // Only a new log gets this mark, so an existing cluster is never restored, and a new one never looks ready.
  if (!context.config.dohle_restore_url.empty()) {
    settings.push_back(ConfigChange({metadata::ConfigResourceType::kBroker, ""}, kafka::kRestoreStateProperty,
                                    std::string(kafka::kInitialRestoreState)));
  }
  DOHLE_ASSIGN_OR_RETURN(metadata::EncodedRecords encoded, EncodeRecords(settings));
  std::move(encoded.begin(), encoded.end(), std::back_inserter(records));
  if (transaction) records.push_back(kafka::EncodeMetadataRecord(kafka::EndTransactionRecord(), 0));
  return records;
}

void NoteDeletions(const DecisionContext& context, const RecordList& records, BrokerSessions& sessions) {
  Offset offset = context.next_offset;
  for (const VersionedRecord& each : records) {
    const auto* removal = std::get_if<kafka::RemoveTopicRecord>(&each.record);
    const auto* topic = removal == nullptr ? nullptr : context.image.topics.Find(removal->topic_id);
    if (topic != nullptr) sessions.NoteDeletion(topic->name, offset);
    ++offset;
  }
}

Status NotLeading(LeaderEpoch epoch) {
  return UnavailableError("this node is not the leader of the metadata quorum in epoch {}", epoch.value());
}

}  // namespace

StatusOr<metadata::EncodedRecords> EncodeRecords(const RecordList& records) {
  metadata::EncodedRecords encoded;
  encoded.reserve(records.size());
  size_t bytes = kBatchOverheadBytes;
  for (const VersionedRecord& record : records) {
    if (!HasValidText(record)) return InvalidArgumentError("A name or a value is not valid UTF-8.");
    DOHLE_ASSIGN_OR_RETURN(std::string framed, kafka::TryEncodeMetadataRecord(record.record, record.version));
    encoded.push_back(std::move(framed));
    bytes += encoded.back().size() + kRecordOverheadBytes;
    if (bytes > kMaxBatchBytes) {
      return InvalidArgumentError("The request would write more than {} bytes of metadata. Split it.",
                                  kMaxBatchBytes);
    }
  }
  return encoded;
}

StatusOr<MetadataImage> CheckReplayable(const MetadataImage& image, const metadata::EncodedRecords& records) {
  metadata::MetadataDelta trial(std::make_shared<const MetadataImage>(image));
  trial.MarkFullImage();
  for (const std::string& record : records) {
    const Status replayed = trial.Replay(std::string_view(record));
    if (replayed.ok()) continue;
    log::LimitedError("controller", "Refused to write a metadata record that could not be loaded again: {}",
                      Message(replayed));
    return MakeStatus(StatusCode::kInternal, "The change cannot be stored in the metadata log.");
  }
  return trial.image();
}

DecisionContext DecisionRunner::ContextOf(const metadata::WriteContext& write) const {
  const int64_t now_ms = env_.clock.Now().nanoseconds() / 1'000'000;
  return {write.image,  config_,           validator_, env_.random,
          log_reports_, write.next_offset, now_ms,     env_.clock.WallTimeMs(),
          {},           reservations_};
}

std::vector<VoterState> DecisionRunner::Voters() const {
  const metadata::QuorumDescription quorum = log_.Describe();
  const int64_t caught_up_ms = env_.clock.WallTimeMs() - kVoterLagLimitMs;
  std::vector<VoterState> voters;
  for (const raft::ReplicaProgress& voter : quorum.voters) {
    const bool leads = voter.key.id == quorum.leader_id;
    voters.push_back({voter.key.id, leads || voter.last_caught_up_ms >= caught_up_ms});
  }
  return voters;
}

env::Task<Status> DecisionRunner::WriteBatch(Encode encode) {
  Status problem;
  metadata::Decide in_lane = [&encode, &problem](const metadata::WriteContext& write) {
    StatusOr<metadata::EncodedRecords> records = encode(write);
    problem = records.status();
    return records.ok() ? *std::move(records) : metadata::EncodedRecords();
  };
  const StatusOr<Offset> end = co_await log_.Write(std::move(in_lane));
  co_return end.ok() ? problem : end.status();
}

env::Task<Status> DecisionRunner::Activate(LeaderEpoch epoch, Decide first) {
  using Stored = StatusOr<std::vector<std::string>>;
  Stored stored{std::vector<std::string>()};
  if (log_.cache().Current()->features.metadata_version() == 0) {
    absl::AnyInvocable<Stored()> read = [this] {
      return metadata::ReadBootstrapRecords(env_.file_system, config_.log_dir);
    };
    stored = co_await env::RunBlocking<Stored>(env_.blocking_pool, std::move(read));
  }
  if (!stored.ok()) co_return stored.status();
  Encode bootstrap = [&](const metadata::WriteContext& write) -> StatusOr<metadata::EncodedRecords> {
    if (write.epoch != epoch) return NotLeading(epoch);
    if (write.image.features.metadata_version() > 0) return metadata::EncodedRecords();
    return BootstrapRecords(ContextOf(write), *stored);
  };
  const Status bootstrapped = co_await WriteBatch(std::move(bootstrap));
  if (!bootstrapped.ok()) co_return bootstrapped;
  Status problem;
  Encode activate = [&](const metadata::WriteContext& write) -> StatusOr<metadata::EncodedRecords> {
    if (write.epoch != epoch) return problem = NotLeading(epoch);
    const Changes changes = first(ContextOf(write));
    DOHLE_CHECK(!changes.more);
    active_epoch_ = epoch.value();
    StatusOr<metadata::EncodedRecords> records = EncodeRecords(changes.records);
    problem = records.status();
    return records;
  };
  // The decision's own error explains a failure better than the error of the log.
  const Status written = co_await WriteBatch(std::move(activate));
  problem.Update(written);
  if (!problem.ok()) active_epoch_ = kNotActive;
  co_return problem;
}

Status DecisionRunner::CheckDiskSpace(const MetadataImage& before, const MetadataImage& after,
                                      const metadata::EncodedRecords& records) const {
  size_t bytes = 0;
  for (const std::string& record : records) bytes += record.size();
  const auto does_not_grow = [](const MetadataAmount& old, const MetadataAmount& next) {
    return next.used <= old.used;
  };
  if (bytes <= kSmallChangeBytes ||
      std::ranges::equal(MeasureMetadata(before), MeasureMetadata(after), does_not_grow))
    return OkStatus();
  storage::DiskReserve reserve(env_.file_system, config_.log_dir);
  if (reserve.Claim(storage::SpaceUse::kCoordination, bytes).ok()) return OkStatus();
  return InvalidArgumentError(
      "The disk of the active controller is almost full, so a request may add only {} bytes of "
      "metadata. Free some space, or split the request.",
      kSmallChangeBytes);
}

env::Task<Status> DecisionRunner::WriteBatches(Decide decide, const std::string* client) {
  for (bool more = true; more;) {
    Encode encode = [&](const metadata::WriteContext& write) -> StatusOr<metadata::EncodedRecords> {
      if (write.epoch.value() != active_epoch_) {
        return Status(StatusCode::kUnavailable, "this node is not the active controller");
      }
      const DecisionContext context = ContextOf(write);
      const Changes changes = decide(context);
      // Without a record, the next decision would see the same image, and the loop would never end.
      DOHLE_CHECK(!changes.more || !changes.records.empty());
      more = changes.more;
      DOHLE_ASSIGN_OR_RETURN(metadata::EncodedRecords records, EncodeRecords(changes.records));
      if (records.empty()) return records;
      DOHLE_ASSIGN_OR_RETURN(const MetadataImage after, CheckReplayable(write.image, records));
      RecordList additions;
      if (client != nullptr) {
        DOHLE_RETURN_IF_ERROR(CheckDiskSpace(write.image, after, records));
        DOHLE_RETURN_IF_ERROR(limits_.Admit(write.image, after, changes.records, *client, &additions));
      }
      NoteDeletions(context, changes.records, sessions_);
      permits_.OnRecords(context, changes.records);
      // Many decisions can elect a leader. The same batch records what that loses, so no failure can separate them.
      if (DOHLE_RULE(record_election_losses))
        AppendLosses(context, LossesOfElections(context, changes.records), &additions);
      AppendDoubtsOfElections(context.image, changes.records, &additions);
      DOHLE_ASSIGN_OR_RETURN(metadata::EncodedRecords encoded, EncodeRecords(additions));
      std::ranges::move(encoded, std::back_inserter(records));
      return records;
    };
    const Status written = co_await WriteBatch(std::move(encode));
    if (!written.ok()) co_return written;
  }
  co_return OkStatus();
}

env::Task<Status> DecisionRunner::WriteForClient(size_t elements, const std::string& client, Decide decide) {
  if (elements > kMaxRequestElements) {
    co_return InvalidArgumentError(
        "The request is too large. It can have {} elements, and long values count as several. Split it.",
        kMaxRequestElements);
  }
  ClientRequestQueue::Ticket ticket(client_requests_);
  (void)co_await ticket.WaitForTurn();
  Decide in_turn = [&ticket, &decide](const DecisionContext& context) {
    Changes changes = decide(context);
    // The limits of a client's request keep it within one batch, so it is applied atomically.
    DOHLE_CHECK(!changes.more);
    // A heartbeat's response waits until all earlier records are published, so large changes must not pile
    // up.
    if (changes.records.size() <= kMaxPipelinedRecords) ticket.Release();
    return changes;
  };
  co_return co_await WriteBatches(std::move(in_turn), &client);
}

}  // namespace dohle::controller
