#include "broker/server/share_fetch/checked_state.h"

#include <optional>
#include <utility>
#include <vector>

#include "broker/share/persister/state_merge.h"
#include "lib/env/limited_log.h"

namespace dohle::server {
namespace {

// A write can neither lower the start offset nor remove a batch, so the state is initialised again. If a later step
// fails, finished records are delivered again, but none is skipped.
env::Task<share::PersisterResult> ReplaceShareState(share::SharePersister& persister,
                                                    const share::SharePartitionKey& key,
                                                    share::ShareState state, LeaderEpoch leader_epoch) {
  // The state epoch stays the same, so that a concurrent change by an administrator takes precedence.
  std::vector<share::SharePersister::Initialization> request;
  request.push_back({key, state.state_epoch, state.start_offset});
  const std::vector<share::PersisterResult> initialized = co_await persister.Initialize(std::move(request));
  if (initialized.front().error != kafka::ErrorCode::kNone) co_return initialized.front();
  share::PersisterResult result = co_await persister.Read(key, leader_epoch);
  if (result.error != kafka::ErrorCode::kNone || result.state.state_epoch != state.state_epoch ||
      state.batches.empty()) {
    co_return result;
  }
  state.leader_epoch = state.log_epoch = leader_epoch;
  result = co_await persister.Write(key, state);
  result.state = std::move(state);
  co_return result;
}

}  // namespace

env::Task<share::PersisterResult> ReadCheckedState(share::SharePersister& persister,
                                                   const share::SharePartitionKey& key,
                                                   replica::Partition& partition, LeaderEpoch leader_epoch) {
  share::PersisterResult stored = co_await persister.Read(key, leader_epoch);
  if (stored.error != kafka::ErrorCode::kNone) co_return stored;
  Offset end = kNoOffset;
  const auto find_end = [&](storage::Log& log, Offset) {
    end = log.EndOffsetForEpoch(stored.state.log_epoch).end_offset;
    if (end < Offset(0)) end = log.log_end_offset();
    return OkStatus();
  };
  const Status found = co_await partition.WithLog(find_end);
  if (!found.ok()) co_return share::PersisterResult{kafka::ErrorCode::kFencedLeaderEpoch};
  std::optional<share::ShareState> cut = share::CutState(stored.state, end);
  if (!cut) co_return stored;
  log::LimitedWarning(
      "server",
      "The progress of share group {:.256} in {} refers to records from offset {} on that the log does "
      "not have. The group now receives all records from that offset on.",
      key.group_id, ToString(partition.name()), end.value());
  co_return co_await ReplaceShareState(persister, key, *std::move(cut), leader_epoch);
}

}  // namespace dohle::server
