#include "broker/replica/repair/peer_survey.h"

#include "lib/kafka/record_batch.h"

namespace dohle::replica {
namespace {

// Removes the first batch of another epoch and all later ones. Only an uncommitted batch with the leader's
// epoch for its offset is known to be the leader's batch.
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
  // A fetch at the log end succeeds, so only the next offset shows that the log ends here.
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
        // This read skips a lost segment, which saves a request for each of its offsets.
        LeaderEpoch epoch = epochs_.EpochFor(from);
        // The epochs of the first segment may have been lost with it.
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
      // The damage of the peer may end at any later offset.
      const Offset copy = first && first->CrcMatches() ? first->base_offset() : from + 1;
      if (copy <= from) co_return from;
      next = std::min(next, copy);
    }
    from = next;
  }
  co_return end;
}

}  // namespace dohle::replica
