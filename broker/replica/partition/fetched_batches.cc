#include "broker/replica/partition/fetched_batches.h"

#include <optional>

#include "broker/storage/segment/batch_header.h"
#include "lib/base/check.h"

namespace dohle::replica {
namespace {

using storage::BatchHeader;

// Returns the header at the start of `bytes`. The rest of its batch may be cut off.
std::optional<BatchHeader> HeaderOf(std::span<const char> bytes) {
  if (bytes.size() < storage::kBatchHeaderBytes) return std::nullopt;
  const BatchHeader header = storage::DecodeBatchHeader(bytes.data());
  return header.plausible() ? std::optional(header) : std::nullopt;
}

size_t SizeOf(const BatchHeader& header) { return static_cast<size_t>(header.size()); }

// Returns true if `batch` may be appended after `previous`. `next` is the header that follows, if there is
// one.
bool MayFollow(const BatchHeader& previous, const BatchHeader& batch, const std::optional<BatchHeader>& next,
               const FollowerLogState& log) {
  if (batch.base_offset < previous.next_offset()) return false;
  if (batch.leader_epoch < previous.leader_epoch || batch.leader_epoch > log.leader_epoch) return false;
  // A value that is too high can only be recognised by the batch that follows.
  if (batch.base_offset > previous.next_offset() &&
      (!log.gaps_expected || !next || next->base_offset < batch.next_offset())) {
    return false;
  }
  if (batch.leader_epoch == previous.leader_epoch) return true;
  // The first batch of a new leader is accepted without a successor, so that a failover is not delayed.
  return next ? next->leader_epoch >= batch.leader_epoch : batch.leader_epoch == log.leader_epoch;
}

}  // namespace

StatusOr<std::span<const char>> SelectBatchesToAppend(std::span<const char> batches,
                                                      const FollowerLogState& log) {
  // The same response is appended again if the flush after the first attempt was refused.
  bool skipped = false;
  std::optional<BatchHeader> batch = HeaderOf(batches);
  while (batch && SizeOf(*batch) <= batches.size() && batch->last_offset() < log.log_end_offset) {
    batches = batches.subspan(SizeOf(*batch));
    batch = HeaderOf(batches);
    skipped = true;
  }
  if (!batch || SizeOf(*batch) > batches.size()) return batches;

  size_t selected = SizeOf(*batch);
  std::optional<BatchHeader> next = HeaderOf(batches.subspan(selected));
  const bool starts_with_gap = batch->base_offset > log.log_end_offset;
  const bool overlapped = next && next->base_offset < batch->next_offset();
  if (batch->leader_epoch > log.leader_epoch || (starts_with_gap && overlapped)) {
    return DataLossError("the batch for offset {} has the implausible base offset {} or leader epoch {}",
                         log.log_end_offset.value(), batch->base_offset.value(), batch->leader_epoch.value());
  }
  // The leader has not checked a gap behind skipped batches, so the follower fetches again.
  if (starts_with_gap && skipped) return batches.first(0);

  FollowerLogState state = log;
  state.gaps_expected = log.gaps_expected || starts_with_gap;
  while (next && SizeOf(*next) <= batches.size() - selected) {
    const std::optional<BatchHeader> after_next = HeaderOf(batches.subspan(selected + SizeOf(*next)));
    if (!MayFollow(*batch, *next, after_next, state)) break;
    selected += SizeOf(*next);
    batch = next;
    next = after_next;
  }
  DOHLE_CHECK(selected <= batches.size() && batch->leader_epoch <= log.leader_epoch);
  return batches.first(selected);
}

}  // namespace dohle::replica
