#include "broker/share/persister/state_merge.h"

#include <algorithm>
#include <tuple>

namespace dohle::share {
namespace {

bool Yields(const StateBatch& a, const StateBatch& b) {
  return std::tie(a.delivery_count, a.state) < std::tie(b.delivery_count, b.state);
}

void AppendOrExtend(const StateBatch& batch, std::vector<StateBatch>* merged) {
  if (!merged->empty()) {
    StateBatch& last = merged->back();
    if (last.last_offset == batch.first_offset - 1 && last.state == batch.state &&
        last.delivery_count == batch.delivery_count) {
      last.last_offset = batch.last_offset;
      return;
    }
  }
  merged->push_back(batch);
}

}  // namespace

std::vector<StateBatch> MergeBatches(std::vector<StateBatch> batches, Offset start_offset) {
  Offset position = std::max(start_offset, Offset(0));
  std::erase_if(batches,
                [&](const StateBatch& b) { return b.last_offset < std::max(position, b.first_offset); });
  if (batches.size() < 2) {
    for (StateBatch& batch : batches) batch.first_offset = std::max(batch.first_offset, position);
    return batches;
  }
  std::ranges::sort(batches, {}, &StateBatch::first_offset);

  // `position` sweeps over the offsets. The batches that start at or before it form a heap in [begin, heap_end), whose
  // top takes precedence. The batches from `next` on start after `position`.
  std::vector<StateBatch> merged;
  merged.reserve(batches.size());
  const auto begin = batches.begin();
  auto heap_end = begin;
  for (auto next = begin; next != batches.end() || heap_end != begin;) {
    if (heap_end == begin) position = std::max(position, next->first_offset);
    while (next != batches.end() && next->first_offset <= position) {
      *heap_end++ = *next++;
      std::push_heap(begin, heap_end, Yields);
    }
    StateBatch part = *begin;
    part.first_offset = position;
    if (next != batches.end()) part.last_offset = std::min(part.last_offset, next->first_offset - 1);
    AppendOrExtend(part, &merged);
    while (heap_end != begin && begin->last_offset <= part.last_offset)
      std::pop_heap(begin, heap_end--, Yields);
    // A batch may end at the largest offset, which has no successor.
    if (heap_end != begin || next != batches.end()) position = part.last_offset + 1;
  }
  return merged;
}

void ApplyUpdate(const ShareState& update, ShareState* state) {
  if (update.start_offset != kNoOffset) state->start_offset = update.start_offset;
  if (update.leader_epoch != kNoLeaderEpoch) state->leader_epoch = update.leader_epoch;
  state->delivery_complete_count = update.delivery_complete_count;
  state->log_epoch = update.log_epoch;
  state->batches.insert(state->batches.end(), update.batches.begin(), update.batches.end());
  state->batches = MergeBatches(std::move(state->batches), state->start_offset);
}

std::optional<ShareState> CutState(const ShareState& state, Offset end) {
  const bool has_later_batch = !state.batches.empty() && state.batches.back().last_offset >= end;
  if (state.start_offset <= end && !has_later_batch) return std::nullopt;
  ShareState cut{state.state_epoch, state.leader_epoch, std::min(state.start_offset, end)};
  int64_t finished = 0;
  for (StateBatch batch : state.batches) {
    if (batch.first_offset >= end) break;
    batch.last_offset = std::min(batch.last_offset, end - 1);
    if (batch.state == DeliveryState::kAcknowledged || batch.state == DeliveryState::kArchived)
      finished += batch.last_offset.value() - batch.first_offset.value() + 1;
    cut.batches.push_back(batch);
  }
  cut.delivery_complete_count = static_cast<int32_t>(std::min<int64_t>(finished, INT32_MAX));
  return cut;
}

}  // namespace dohle::share
