#include "broker/raft/divergence.h"

#include <algorithm>

#include "lib/base/check.h"

namespace dohle::raft {

FetchPosition CheckFetchPosition(const LogView& log, Offset offset, LeaderEpoch epoch) {
  DOHLE_CHECK(offset >= Offset(0) && epoch >= LeaderEpoch(0));
  const std::optional<OffsetAndEpoch> snapshot = log.LatestSnapshot();
  // A replica with an empty log gets the latest snapshot instead of the whole log. The bootstrap snapshot
  // (offset 0, epoch 0) does not count, because it contains no replicated records.
  if (offset == Offset(0) && snapshot.has_value() && *snapshot != OffsetAndEpoch()) return {{}, snapshot};
  const Offset start = log.StartOffset();
  if (start == Offset(0) && offset == Offset(0)) return {};
  // This check is also needed if the log starts before the earliest snapshot, as it does after a restart. The
  // log no longer knows the epochs that ended before that snapshot, so a diverged replica would pass as a
  // prefix.
  if (const auto earliest = log.EarliestSnapshot(); earliest.has_value() && *earliest != OffsetAndEpoch()) {
    const LeaderEpoch known = earliest->epoch;
    if (offset < start || (offset == start && epoch != known) || epoch < known) return {{}, snapshot};
  }
  const OffsetAndEpoch end = log.EndOffsetForEpoch(epoch);
  if (end.epoch != epoch || end.offset < offset) return {end, {}};
  return {};
}

Offset TruncationOffset(const LogView& log, const OffsetAndEpoch& diverging) {
  if (diverging.epoch == LeaderEpoch(0)) return std::min(diverging.offset, log.End().offset);
  const OffsetAndEpoch local = log.EndOffsetForEpoch(diverging.epoch);
  return local.epoch == diverging.epoch ? std::min(local.offset, diverging.offset) : local.offset;
}

}  // namespace dohle::raft
