#include "lib/kafka/lag/lag_meter.h"

#include <algorithm>
#include <list>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "lib/env/executor.h"
#include "lib/env/one_shot.h"
#include "lib/env/time_slice.h"
#include "lib/kafka/record.h"

namespace dohle::kafka::lag {
namespace {

// The budget for reading records from one leader.
constexpr double kReadBytesPerSecond = 1 << 20;
constexpr double kMaxBudgetBytes = 16 << 20;
constexpr int kMaxFetchesPerMeasurement = 256;
// All leaders are read at once, so they share kFetchBytesOfAllLeaders. One Fetch stays within the other two limits.
constexpr int64_t kFetchBytesOfAllLeaders = 16 << 20;
constexpr int64_t kSmallestFetchLimit = 128 << 10;
constexpr int64_t kMaxFetchBytes = 4 << 20;
constexpr size_t kMaxHistoriesPerRequest = 1000;

// The size of a batch is unknown before it is read. A read therefore starts small, and grows if it returns no
// whole batch.
constexpr int32_t kFirstReadBytes = 4 << 10;
constexpr int32_t kReadGrowthFactor = 8;
constexpr int32_t kMaxReadBytes = 2 << 20;

// The operator has little memory. For a larger batch, the timestamp in its header is used.
constexpr size_t kMaxDecompressedBytes = size_t{4} << 20;

struct PendingRead {
  RecordSearch search;
  int32_t max_bytes = kFirstReadBytes;
};
using PendingReads = std::list<PendingRead>;

// Continues `search` in `fetched`. Returns false if it holds no complete batch that advances the search.
bool ContinueSearch(const FetchedBatches& fetched, RecordSearch* search) {
  const int64_t began_at = search->next_offset;
  std::vector<std::pair<int64_t, int64_t>> later_aborts = fetched.aborted;
  std::ranges::sort(later_aborts, std::greater());
  std::set<int64_t> aborting;  // The producers whose current transaction is aborted.
  BatchCursor cursor(fetched.bytes);
  while (const std::optional<RecordBatchView> batch = cursor.Next()) {
    for (; !later_aborts.empty() && later_aborts.back().first <= batch->last_offset().value();
         later_aborts.pop_back())
      aborting.insert(later_aborts.back().second);
    if (batch->is_control()) aborting.erase(batch->producer_id().value());
    if (batch->next_offset().value() <= search->next_offset) continue;
    const bool aborted = batch->is_transactional() && aborting.contains(batch->producer_id().value());
    if (!batch->is_control() && !aborted) {
      search->is_append_time = batch->timestamp_type() == TimestampType::kLogAppendTime;
      StatusOr<RecordReader> reader = RecordReader::Open(*batch, kMaxDecompressedBytes);
      RecordOutline record;
      while (reader.ok() && reader->Skim(&record)) {
        if (record.offset.value() < search->next_offset) continue;
        search->timestamp_ms = record.timestamp_ms;
        search->record_offset = record.offset.value();
        return true;
      }
      // The header still gives an approximate time for a batch that cannot be decoded.
      if (!reader.ok() || !reader->status().ok()) {
        search->timestamp_ms = batch->max_timestamp();
        return true;
      }
    }
    search->next_offset = batch->next_offset().value();
  }
  return search->next_offset > began_at;
}

// Removes the reads for the next Fetch request from `pending`. A request can name a partition only once, and
// has one isolation level.
PendingReads TakeNextFetch(PendingReads* pending, int64_t max_bytes) {
  PendingReads taken;
  std::set<std::pair<std::string_view, PartitionIndex>> partitions;
  int64_t bytes = 0;
  for (auto it = pending->begin(); it != pending->end() && bytes < max_bytes;) {
    const auto read = it++;
    if (!taken.empty() && read->search.read_committed != taken.front().search.read_committed) continue;
    if (!partitions.emplace(read->search.partition.topic, read->search.partition.partition).second) continue;
    bytes += read->max_bytes;
    taken.splice(taken.end(), *pending, read);
  }
  return taken;
}

}  // namespace

struct LagMeter::State {
  struct Leader {
    bool busy = false;
    double budget_bytes = kMaxBudgetBytes;
    std::optional<env::MonotonicTime> refilled_at;
  };

  explicit State(const env::Clock& clock_to_use) : clock(clock_to_use) {}

  const env::Clock& clock;
  LagTracker tracker;
  std::map<NodeId, Leader> leaders;
};

// The reads that one call of Measure() has started.
struct LagMeter::Round {
  std::shared_ptr<State> state;
  std::shared_ptr<LogReader> reader;
  size_t running = 0;
  int64_t fetch_bytes = 0;  // A Fetch that requests this many bytes gets no further partition.
  std::shared_ptr<env::OneShot<bool>> finished = std::make_shared<env::OneShot<bool>>();
};

LagMeter::LagMeter(const env::Clock& clock) : state_(std::make_shared<State>(clock)) {}

env::Task<std::shared_ptr<const LagSnapshot>> LagMeter::Measure(std::shared_ptr<LogReader> reader,
                                                                std::vector<TopicLeaders> topics,
                                                                std::vector<ConsumerGroup> groups,
                                                                absl::Duration timeout) {
  const auto round = std::make_shared<Round>();
  round->state = state_;
  round->reader = std::move(reader);
  state_->tracker.Begin(std::move(topics), std::move(groups));
  std::map<NodeId, std::vector<TopicPartition>> by_leader = state_->tracker.PartitionsByLeader();
  const int64_t leader_count = std::max<int64_t>(std::ssize(by_leader), 1);
  round->fetch_bytes =
      std::clamp(kFetchBytesOfAllLeaders / leader_count, kSmallestFetchLimit, kMaxFetchBytes);
  // A leader that still owes a response to an earlier measurement gets no further request.
  std::erase_if(by_leader, [this](const auto& entry) { return state_->leaders[entry.first].busy; });
  round->running = by_leader.size();
  for (auto& [leader, partitions] : by_leader) {
    state_->leaders[leader].busy = true;
    env::Spawn(*env::Executor::Current(), ReadLeader(round, leader, std::move(partitions)));
  }
  if (round->running > 0) co_await round->finished->WaitFor(timeout);
  co_return state_->tracker.Finish(state_->clock.WallTimeMs());
}

env::Task<void> LagMeter::ReadLeader(std::shared_ptr<Round> round, NodeId leader,
                                     std::vector<TopicPartition> partitions) {
  State& state = *round->state;
  const std::vector<std::optional<LogBounds>> bounds = co_await round->reader->ReadBounds(leader, partitions);
  for (size_t i = 0; i < partitions.size(); ++i) {
    if (bounds[i]) state.tracker.SetBounds(partitions[i], *bounds[i], state.clock.WallTimeMs());
  }
  for (size_t next = 0; next < partitions.size();) {
    std::vector<TopicPartition> wanted;
    for (; next < partitions.size() && wanted.size() < kMaxHistoriesPerRequest; ++next) {
      if (state.tracker.NeedsHistory(partitions[next])) wanted.push_back(partitions[next]);
    }
    if (wanted.empty()) break;
    const int64_t sent_ms = state.clock.WallTimeMs();
    const std::vector<std::optional<std::string>> histories =
        co_await round->reader->ReadHistories(leader, wanted);
    for (size_t i = 0; i < wanted.size(); ++i) {
      if (histories[i])
        state.tracker.SetHistory(
            wanted[i], PartitionHistory::ParseResponse(*histories[i], sent_ms, state.clock.WallTimeMs()));
    }
  }
  std::vector<RecordSearch> searches = state.tracker.PendingSearches(partitions, state.clock.WallTimeMs());
  co_await Search(round.get(), leader, std::move(searches));
  state.leaders[leader].busy = false;
  if (--round->running == 0) round->finished->Set(true);
}

env::Task<void> LagMeter::Search(Round* round, NodeId leader, std::vector<RecordSearch> searches) {
  State& state = *round->state;
  State::Leader& budget = state.leaders[leader];
  const env::MonotonicTime now = state.clock.Now();
  const double idle_seconds = absl::ToDoubleSeconds(now - budget.refilled_at.value_or(now));
  budget.budget_bytes = std::min(budget.budget_bytes + idle_seconds * kReadBytesPerSecond, kMaxBudgetBytes);
  budget.refilled_at = now;

  PendingReads pending;
  for (RecordSearch& search : searches) pending.push_back({std::move(search)});
  for (int i = 0; i < kMaxFetchesPerMeasurement && !pending.empty() && budget.budget_bytes > 0; ++i) {
    PendingReads reads = TakeNextFetch(&pending, round->fetch_bytes);
    std::vector<BatchRequest> requests;
    for (const PendingRead& read : reads) {
      requests.push_back({read.search.partition, read.search.next_offset, read.max_bytes});
    }
    const std::vector<std::optional<FetchedBatches>> responses =
        co_await round->reader->ReadBatches(leader, std::move(requests), reads.front().search.read_committed);
    PendingReads unfinished;
    bool first = true;
    env::TimeSlice slice;
    for (const std::optional<FetchedBatches>& fetched : responses) {
      // Even a small batch can take milliseconds to decompress.
      if (slice.IsOver()) co_await slice.Pause();
      PendingRead read = std::move(reads.front());
      reads.pop_front();
      if (!fetched) continue;
      if (fetched->not_local) {
        read.search.timestamp_ms = kNoTimestamp;  // The lag then follows from the arrival times alone.
        state.tracker.SetResult(read.search, state.clock.WallTimeMs());
        continue;
      }
      budget.budget_bytes -= static_cast<double>(fetched->bytes.size());
      const bool advanced = ContinueSearch(*fetched, &read.search);
      // The first partition is not limited in size. If it returns nothing, compaction has emptied its tail.
      if (std::exchange(first, false) && fetched->bytes.empty()) {
        read.search.next_offset = read.search.end;
        read.search.guessed = true;
      }
      if (read.search.finished()) {
        state.tracker.SetResult(read.search, state.clock.WallTimeMs());
      } else {
        if (!advanced) read.max_bytes = std::min(read.max_bytes * kReadGrowthFactor, kMaxReadBytes);
        unfinished.push_back(std::move(read));
      }
    }
    pending.splice(pending.begin(), unfinished);
  }
}

}  // namespace dohle::kafka::lag
