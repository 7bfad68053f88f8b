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
  // A corrupt base offset or leader epoch that is too high shows only in comparison with the next batch. A
  // gap is therefore accepted only if gaps are expected and the next batch does not overlap this one.
  if (batch.base_offset > previous.next_offset() &&
      (!log.gaps_expected || !next || next->base_offset < batch.next_offset())) {
    return false;
  }
  if (batch.leader_epoch == previous.leader_epoch) return true;
  // A batch of the current leader epoch is accepted even if no batch follows to confirm that epoch. A further
  // fetch would delay a failover.
  return next ? next->leader_epoch >= batch.leader_epoch : batch.leader_epoch == log.leader_epoch;
}

}  // namespace

StatusOr<std::span<const char>> SelectBatchesToAppend(std::span<const char> batches,
                                                      const FollowerLogState& log) {
  // Batches that the log already has are skipped. The caller passes the same response again if the first
  // attempt has appended the batches but could not flush them.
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
  // The leader checks only the first batch of a response, so a gap after skipped batches is unchecked. The
  // empty result makes the follower fetch again, and the next response starts with this batch.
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
