#include "broker/server/share_fetch/fetched_batches.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "broker/storage/segment/batch_scanner.h"

namespace dohle::server {

env::FileSlice FetchedBatches::SliceOf(Offset first, Offset last) const {
  const auto index_of = [this](Offset offset) {
    const auto found = std::ranges::lower_bound(batches, offset, {}, &share::LogBatch::last);
    DOHLE_CHECK(found != batches.end());
    return static_cast<size_t>(found - batches.begin());
  };
  const size_t first_index = index_of(first);
  const uint64_t begin = first_index == 0 ? 0 : ends[first_index - 1];
  return {records.file, records.position + begin, ends[index_of(last)] - begin};
}

StatusOr<FetchedBatches> ListBatches(env::FileSlice records, std::vector<storage::AbortedTransaction> aborted,
                                     Offset until) {
  FetchedBatches result{std::move(records)};
  const env::FileSlice& slice = result.records;
  if (slice.length == 0) return result;
  std::ranges::sort(aborted, std::greater(), &storage::AbortedTransaction::first_offset);
  std::set<ProducerId> aborting;
  storage::BatchScanner scanner(*slice.file, slice.position, slice.position + slice.length);
  while (result.batches.empty() || result.batches.back().last < until) {
    const StatusOr<bool> found = scanner.Next();
    if (!found.ok() && result.batches.empty()) return found.status();
    // The last batch of a read is usually cut off.
    if (!found.value_or(false)) break;
    const storage::BatchHeader& header = scanner.header();
    if (!result.batches.empty() && header.base_offset <= result.batches.back().last) break;
    for (; !aborted.empty() && aborted.back().first_offset <= header.last_offset(); aborted.pop_back())
      aborting.insert(aborted.back().producer_id);
    // The first marker of a producer after the start of an aborted transaction is the end of that transaction.
    if (header.control()) aborting.erase(header.producer_id);
    result.batches.push_back({header.base_offset, header.last_offset(),
                              header.transactional() && aborting.contains(header.producer_id)});
    result.ends.push_back(scanner.position() - slice.position + static_cast<uint64_t>(header.size()));
  }
  return result;
}

}  // namespace dohle::server
