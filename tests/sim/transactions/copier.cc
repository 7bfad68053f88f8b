#include "tests/sim/transactions/copier.h"

#include <algorithm>

#include "tests/sim/consumer.h"
#include "tests/sim/transactions/writer.h"

namespace dohle::sim {

Copier::Copier(const ClientContext& context, const TransactionalOptions& options)
    : context_(context),
      client_(context.env, context.brokers, options.transactional_id + "-member"),
      member_(client_, kCopierGroup, PartitionsOf({kInputTopic})),
      producer_(context, options),
      reader_(context, options.transactional_id + "-reader") {}

env::Task<void> Copier::Run() {
  ++context_.control.running;
  while (!context_.control.stopping) {
    const bool joined = co_await member_.Join();
    if (joined) {
      bool knows_positions = co_await FetchPositions();
      if (knows_positions) knows_positions = co_await CopyUntilRebalance();
      // A deposed coordinator may still return old offsets. The copier therefore asks for offsets only at
      // the coordinator that has just stored a new generation, and leaving the group forces one.
      if (!knows_positions) co_await member_.Leave();
    }
    client_.Forget(RequestTarget::CoordinatorOf(kCopierGroup));
    co_await Pause(context_.control, context_.Below(absl::Milliseconds(400)));
  }
  --context_.control.running;
}

env::Task<bool> Copier::FetchPositions() {
  const std::pair owner(member_.member_id(), member_.generation());
  if (owner == positions_owner_) co_return true;
  positions_.clear();
  for (const TopicPartition& partition : member_.assignment()) {
    while (!positions_.contains(partition)) {
      const StatusOr<int64_t> offset = co_await FetchCommitted(&client_, member_.group(), partition, true);
      if (offset.ok()) {
        context_.history.stable_offsets.push_back(
            {{partition, *offset, member_.generation()}, client_.now()});
        positions_[partition] = std::max<int64_t>(0, *offset);
        continue;
      }
      if (!absl::IsFailedPrecondition(offset.status()) || context_.control.stopping) co_return false;
      co_await env::Sleep(absl::Milliseconds(200));
      const bool alive = co_await member_.KeepAlive();
      if (!alive) co_return false;
    }
  }
  positions_owner_ = owner;
  co_return true;
}

env::Task<bool> Copier::CopyUntilRebalance() {
  while (!context_.control.stopping) {
    for (const TopicPartition& partition : member_.assignment()) {
      const bool knows_position = co_await CopyOnce(partition);
      if (!knows_position) co_return false;
    }
    co_await Pause(context_.control, context_.Below(absl::Milliseconds(600)));
    const bool alive = co_await member_.KeepAlive();
    if (!alive) break;
  }
  co_return true;
}

env::Task<bool> Copier::CopyOnce(TopicPartition partition) {
  FetchOptions options;
  options.partition = partition;
  options.offset = positions_[partition];
  options.max_bytes = 2000;
  options.wait_ms = 200;
  const StatusOr<CommittedRead> read = co_await reader_.Read(options, -1);
  if (!read.ok()) co_return true;
  if (read->records.empty()) {
    positions_[partition] = read->to;
    co_return true;
  }
  const bool begun = co_await producer_.Begin();
  if (!begun) co_return true;
  std::vector<int64_t> sources;
  for (const LogEntry& record : read->records) sources.push_back(record.offset);
  const TopicPartition output = context_.Pick(PartitionsOf({kOutputTopic}));
  bool sent = co_await producer_.Send(output, sources);
  // A stall before the offset is sent makes a zombie, and a stall after it leaves the offset pending.
  co_await MaybeStall(context_);
  const GroupPosition position{partition, read->to, member_.generation()};
  if (sent) sent = co_await producer_.SendOffset(member_.member_id(), position);
  const bool leaves = context_.OneIn(10);
  if (leaves) co_await member_.Leave();
  if (leaves) co_await env::Sleep(context_.Below(absl::Seconds(3)));
  co_await MaybeStall(context_);
  if (!sent || context_.OneIn(8)) {
    (void)co_await producer_.Abort();
    co_return !leaves;
  }
  const bool committed = co_await producer_.Commit();
  if (committed) positions_[partition] = read->to;
  co_return committed && !leaves;
}

}  // namespace dohle::sim
