#include "broker/replica/tiered/local_copies.h"

#include <algorithm>

#include "broker/storage/local_retention.h"
#include "broker/storage/tiered/tier_state.h"

namespace dohle::replica {

StatusOr<bool> DropLocalCopiesInLane(LocalLog& local, Offset at_least, int64_t now_ms) {
  storage::Log& log = local.log();
  const auto confirm = [&](Offset wanted) {
    const std::shared_ptr<storage::UploadListener>& listener = log.tier().listener;
    if (listener == nullptr || wanted <= log.local_start_offset()) return wanted;
    const Offset confirmed = listener->ConfirmDrop(wanted);
    DOHLE_CHECK(confirmed <= wanted);
    return confirmed;
  };
  const auto drop_below = [&](Offset offset) {
    if (offset <= log.local_start_offset()) return OkStatus();
    Status dropped = log.DropSegmentsBelow(offset);
    local.MarkChanged();
    local.OnRetention();
    return dropped;
  };
  const Offset droppable = storage::DroppableEnd(log, local.LastStableOffset());
  Offset end = std::clamp(at_least, log.local_start_offset(), droppable);
  const bool damaged = local.damage().FirstDamagedOffset(log.local_start_offset()) < droppable;
  while (local.damage().FirstDamagedOffset(end) < droppable)
    end = log.segments().at(log.segments().IndexOf(local.damage().FirstDamagedOffset(end)) + 1).base_offset();
  // The damaged segments are dropped before local retention is planned, because the plan cannot read their
  // timestamps.
  const Offset confirmed = confirm(end);
  DOHLE_RETURN_IF_ERROR(drop_below(confirmed));
  if (damaged && confirmed < end) return false;
  DOHLE_ASSIGN_OR_RETURN(const storage::LocalRetentionPlan plan,
                         storage::PlanLocalRetention(log, local.LastStableOffset(), now_ms));
  DOHLE_RETURN_IF_ERROR(drop_below(confirm(plan.drop_below)));
  return plan.roll;
}

env::Task<Status> DropLocalCopies(Partition& partition, Offset at_least, int64_t now_ms) {
  LocalLog& local = partition.local_log();
  env::LaneGuard in_lane = co_await local.EnterLane();
  if (!local.usable()) co_return local.UnusableError();
  storage::Log& log = local.log();
  if (storage::DroppableEnd(log, local.LastStableOffset()) == log.local_start_offset()) co_return OkStatus();
  Status dropped = co_await OnIoThread(
      local.pool(), [&] { return DropLocalCopiesInLane(local, at_least, now_ms).status(); });
  local.RequestVerificationAfter(dropped);
  if (env::IsDeviceFailure(dropped)) local.ReportFailure("local retention", dropped);
  const std::vector<std::string> files = log.TakeDeletedFiles();
  env::FileSystem& file_system = log.file_system();
  in_lane.Leave();
  auto remove = [&] {
    for (const std::string& path : files) dropped.Update(file_system.Remove(path));
  };
  if (!files.empty()) co_await OnIoThread(local.pool(), remove);
  co_return dropped;
}

}  // namespace dohle::replica
