#include "broker/replica/repair/peer_survey.h"

#include "lib/kafka/record_batch.h"

namespace dohle::replica {
namespace {

// Cuts `batches` off before the first batch whose leader epoch is not `epoch`. An uncommitted batch from a
// peer is known to equal the leader's batch only if both have the same epoch at that offset.
void KeepBatchesOf(LeaderEpoch epoch, std::string& batches) {
  kafka::BatchCursor cursor(batches);
  size_t size = 0;
  while (const auto batch = cursor.Next()) {
    if (batch->partition_leader_epoch() != epoch) return batches.resize(size);
    size += batch->size();
  }
}

}  // namespace

env::Task<StatusOr<std::string>> PeerSurvey::Read(NodeId peer, Offset offset) {
  StatusOr<std::string> committed = co_await reader_.Read(peer, partition_, offset, kNoLeaderEpoch);
  if (!absl::IsNotFound(committed.status())) co_return committed;
  // An empty response can mean that the peer's log ends at `offset`, or that its records there are
  // uncommitted. A fetch of the next offset distinguishes the two, because it is out of range only in the
  // first case.
  const StatusOr<std::string> next = co_await reader_.Read(peer, partition_, offset + 1, kNoLeaderEpoch);
  if (absl::IsOutOfRange(next.status()) || absl::IsUnavailable(next.status())) co_return next.status();
  const LeaderEpoch epoch = epochs_.EpochFor(offset);
  StatusOr<std::string> uncommitted = co_await reader_.Read(peer, partition_, offset, epoch);
  if (uncommitted.ok()) KeepBatchesOf(epoch, *uncommitted);
  if (uncommitted.ok() ? !uncommitted->empty() : absl::IsDataLoss(uncommitted.status()))
    co_return uncommitted;
  co_return committed;
}

env::Task<StatusOr<Offset>> PeerSurvey::FindFirstCopy(std::vector<NodeId> peers, Offset from, Offset end,
                                                      std::function<bool()> stopped) {
  while (from < end) {
    if (stopped()) co_return MakeStatus(StatusCode::kCancelled, "the broker is stopping");
    Offset next = end;
    for (const NodeId peer : peers) {
      StatusOr<std::string> batches = co_await Read(peer, from);
      if (absl::IsDataLoss(batches.status())) {
        // The peer's copy is damaged too. A read with a leader epoch skips a lost segment, and so finds the
        // peer's next batch without a request for each lost offset.
        LeaderEpoch epoch = epochs_.EpochFor(from);
        // If the leader has lost its first segment, it may not know the epoch of `from`. It then uses its
        // oldest known epoch.
        if (epoch == kNoLeaderEpoch && !epochs_.entries().empty()) epoch = epochs_.entries().front().epoch;
        StatusOr<std::string> behind = co_await reader_.Read(peer, partition_, from, epoch);
        // In this case, the peer has lost all records up to its log end.
        if (epoch != kNoLeaderEpoch && absl::IsNotFound(behind.status())) continue;
        if (behind.ok()) batches = std::move(behind);
      }
      if (absl::IsOutOfRange(batches.status())) continue;
      if (!batches.ok() && !absl::IsDataLoss(batches.status()))
        co_return UnavailableError("{}", Message(batches.status()));
      const std::optional<kafka::RecordBatchView> first =
          batches.ok() ? kafka::BatchCursor(*batches).Next() : std::nullopt;
      // If the peer has returned no intact batch, its damage may end at any later offset, so the search
      // continues with the next one.
      const Offset copy = first && first->CrcMatches() ? first->base_offset() : from + 1;
      if (copy <= from) co_return from;
      next = std::min(next, copy);
    }
    from = next;
  }
  co_return end;
}

}  // namespace dohle::replica
