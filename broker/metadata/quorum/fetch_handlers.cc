// Handles the fetches of the metadata log and of its snapshots (KIP-595, KIP-630). See quorum_api.h.
#include <algorithm>
#include <utility>

#include "broker/metadata/quorum/batch_checks.h"
#include "broker/metadata/quorum/quorum_member.h"
#include "broker/metadata/quorum_api.h"
#include "lib/base/check.h"
#include "lib/env/blocking_pool.h"
#include "lib/env/limited_log.h"

namespace dohle::metadata {
namespace {

using raft::RaftError;

constexpr int32_t kMaxFetchBytes = 8 << 20;
// Members of the quorum ask for less than a second. A waiting request costs time whenever the log changes.
constexpr int32_t kMaxFetchWaitMs = 10'000;
// The uncommitted records, and this many before them, are assumed to be in the page cache. A single new batch can
// have more records, and its commit must not wait for an I/O thread once for every node that fetches it.
constexpr int64_t kCachedTailRecords = 1000;

struct FetchAttempt {
  raft::FetchResponse response;
  Offset log_start_offset{0};
  std::string records;
  WaitingFetches::Signal wait;  // Set if there is nothing to return yet and the fetch should wait.
};

env::Task<FetchAttempt> TryFetch(QuorumMember& member, const kafka::FetchRequest& request,
                                 const raft::FetchRequest& fetch, bool may_wait) {
  FetchAttempt attempt;
  raft::FetchResponse& response = attempt.response;
  const auto& partition = request.topics[0].partitions[0];
  const env::LaneGuard in_lane = co_await member.lane().Enter();
  if (member.ended()) {
    response.error = RaftError::kBrokerNotAvailable;
    co_return attempt;
  }
  raft::ResponseWithEffects<raft::FetchResponse> result = member.raft().Fetch(fetch, member.NowMs());
  response = std::move(result.response);
  const Status performed = co_await member.Perform(std::move(result.effects));
  if (!performed.ok()) response.error = RaftError::kUnknownServerError;
  MetadataStore& store = member.log().store();
  attempt.log_start_offset = store.StartOffset();
  if (response.error != RaftError::kNone || response.diverging || response.snapshot) co_return attempt;
  DOHLE_CHECK(member.raft().is_leader());

  // A fetcher that is not a replica sees only committed records, like any consumer.
  Offset end = store.end_offset();
  if (fetch.replica.id == kNoNode) end = std::min(end, response.high_watermark);
  if (fetch.fetch_offset >= end) {
    const Offset known(partition.high_watermark);
    if (may_wait && !member.waiting_fetches().MustReport(response.high_watermark, known)) {
      attempt.wait = member.waiting_fetches().Add(fetch.fetch_offset, known);
    }
    co_return attempt;
  }
  const int32_t max_bytes =
      std::clamp(std::min(request.max_bytes, partition.partition_max_bytes), 1, kMaxFetchBytes);
  const auto read = [&] {
    return store.ReadBytes(fetch.fetch_offset, end, static_cast<uint64_t>(max_bytes));
  };
  StatusOr<std::string> records;
  if (member.raft().high_watermark() - fetch.fetch_offset <= kCachedTailRecords) {
    records = read();
  } else {
    records = co_await env::RunBlocking<StatusOr<std::string>>(*member.options().blocking_pool, read);
  }
  const Status intact = records.ok() ? CheckChecksums(*records) : records.status();
  if (intact.ok()) {
    attempt.records = *std::move(records);
    co_return attempt;
  }
  log::LimitedError(
      kLogModule,
      "Cannot read the metadata log at offset {}: {}. If the log is damaged and the other voters are "
      "healthy, restart this node to repair it.",
      fetch.fetch_offset.value(), Message(intact));
  response.error = RaftError::kUnknownServerError;
  // A follower that needs damaged records can only get them from another leader.
  if (records.ok() && member.raft().voters().voters.size() > 1) {
    (void)co_await member.Step(raft::StepDown{});
  }
  co_return attempt;
}

// Reads up to `max_bytes` at `position`, and sets `*size` to the size of the file. Returns kOutOfRange if the
// position is outside the file.
StatusOr<std::string> ReadChunk(env::FileSystem& file_system, const std::string& path, int64_t position,
                                int32_t max_bytes, uint64_t* size) {
  DOHLE_ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                         file_system.Open(path, env::OpenMode::kReadOnly));
  DOHLE_ASSIGN_OR_RETURN(*size, file->Size());
  const auto start = static_cast<uint64_t>(position);
  if (position < 0 || start >= *size)
    return MakeStatus(StatusCode::kOutOfRange, "{} has {} bytes", path, *size);
  std::string bytes(std::min<uint64_t>(*size - start, std::clamp(max_bytes, 1, kMaxFetchBytes)), '\0');
  DOHLE_ASSIGN_OR_RETURN(const size_t n, file->ReadAt(start, bytes.data(), bytes.size()));
  bytes.resize(n);
  return bytes;
}

}  // namespace

env::Task<kafka::FetchResponse> HandleFetch(QuorumMember& member, const kafka::FetchRequest& request,
                                            int16_t version) {
  const env::RunningTasks::Hold hold = member.tasks().Take();
  raft::FetchRequest fetch;
  const RaftError invalid = ParseRequest(request, member.names(), &fetch);
  if (invalid != RaftError::kNone) co_return ErrorResponse<kafka::FetchResponse>(invalid);
  const env::Clock& clock = *member.options().clock;
  const env::MonotonicTime deadline =
      clock.Now() + absl::Milliseconds(std::min(request.max_wait_ms, kMaxFetchWaitMs));
  FetchAttempt attempt;
  for (;;) {
    const absl::Duration left = deadline - clock.Now();
    attempt = co_await TryFetch(member, request, fetch, left > absl::ZeroDuration());
    if (attempt.wait == nullptr) break;
    const std::optional<bool> woken = co_await attempt.wait->WaitFor(left);
    if (!woken) break;
  }
  co_return ToWire(attempt.response, attempt.log_start_offset, std::move(attempt.records), version,
                   member.names());
}

env::Task<kafka::FetchSnapshotResponse> HandleFetchSnapshot(QuorumMember& member,
                                                            const kafka::FetchSnapshotRequest& request,
                                                            int16_t version) {
  using Response = kafka::FetchSnapshotResponse;
  const env::RunningTasks::Hold hold = member.tasks().Take();
  raft::FetchSnapshotRequest fetch;
  const RaftError invalid = ParseRequest(request, member.names(), &fetch);
  if (invalid != RaftError::kNone) co_return ErrorResponse<Response>(invalid);
  const auto& wanted = request.topics[0].partitions[0];
  raft::FetchResponse result{RaftError::kUnknownTopicOrPartition};
  std::string path;
  if (request.topics[0].name.view() == kMetadataTopic && wanted.partition == 0) {
    const env::LaneGuard in_lane = co_await member.lane().Enter();
    if (member.ended()) co_return ErrorResponse<Response>(RaftError::kBrokerNotAvailable);
    result = member.raft().ValidateFetchSnapshot(fetch, member.NowMs());
    // The initial snapshot that `storage format` writes is local to each member and is never served.
    const bool exists =
        member.log().store().HasSnapshot(fetch.snapshot) && fetch.snapshot != raft::OffsetAndEpoch();
    if (result.error == RaftError::kNone && !exists) result.error = RaftError::kSnapshotNotFound;
    path = member.log().store().SnapshotPath(fetch.snapshot);
  }
  if (result.error != RaftError::kNone) co_return SnapshotToWire(result, version, member.names());

  uint64_t size = 0;
  absl::AnyInvocable<StatusOr<std::string>()> read = [&] {
    return ReadChunk(*member.options().file_system, path, wanted.position, request.max_bytes, &size);
  };
  // Many nodes can download at once, and the log's writes and syncs must not queue behind them.
  env::BlockingPool& pool = member.options().blocking_pool->Dedicated("snapshot reads", 2);
  StatusOr<std::string> chunk = co_await env::RunBlocking<StatusOr<std::string>>(pool, std::move(read));
  if (!chunk.ok()) {
    result.error =
        absl::IsOutOfRange(chunk.status()) ? RaftError::kPositionOutOfRange : RaftError::kSnapshotNotFound;
    co_return SnapshotToWire(result, version, member.names());
  }
  Response response = SnapshotToWire(result, version, member.names());
  auto& partition = response.topics[0].partitions[0];
  partition.snapshot_id.end_offset = fetch.snapshot.offset.value();
  partition.snapshot_id.epoch = fetch.snapshot.epoch.value();
  partition.size = static_cast<int64_t>(size);
  partition.position = wanted.position;
  partition.unaligned_records = kafka::Records(*std::move(chunk));
  co_return response;
}

}  // namespace dohle::metadata
