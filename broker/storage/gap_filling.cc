#include "broker/storage/gap_filling.h"

#include <algorithm>

#include "lib/base/check.h"
#include "lib/kafka/record_batch_builder.h"
#include "lib/kafka/writer.h"

namespace dohle::storage {

std::string EmptyBatch(Offset base_offset, Offset end_offset, const std::vector<EpochStart>& epochs) {
  DOHLE_CHECK(base_offset < end_offset);
  kafka::BatchOptions options{.base_offset = base_offset};
  for (const EpochStart& start : epochs) {
    if (start.start_offset > base_offset) {
      end_offset = std::min(end_offset, start.start_offset);
      break;
    }
    options.partition_leader_epoch = start.epoch;
  }
  kafka::RecordBatchBuilder builder(options);
  builder.ExtendTo(base_offset +
                   (std::min<int64_t>(end_offset.value() - base_offset.value(), INT32_MAX) - 1));
  return kafka::BytesOrDie(builder.Build());
}

std::string_view TakeFilledAppend(std::string_view& batches, const std::vector<EpochStart>& epochs,
                                  Offset until, size_t max_bytes, LogTail& tail, std::string& buffer) {
  DOHLE_CHECK(!batches.empty() || tail.end < until);
  const Offset base = tail.end;
  std::string_view taken = batches.substr(0, 0);
  buffer.clear();
  do {
    const kafka::RecordBatchView batch(batches);
    const Offset gap_end = batches.empty() ? until : batch.base_offset();
    std::string filler;
    if (tail.end < gap_end) {
      filler = EmptyBatch(tail.end, gap_end, epochs);
      LeaderEpoch epoch = std::max(kafka::RecordBatchView(filler).partition_leader_epoch(), tail.epoch);
      if (!batches.empty() && (epoch == kNoLeaderEpoch || epoch > batch.partition_leader_epoch()))
        epoch = batch.partition_leader_epoch();
      kafka::SetPartitionLeaderEpoch(filler.data(), epoch);
    }
    const kafka::RecordBatchView next = filler.empty() ? batch : kafka::RecordBatchView(filler);
    // An append goes into one segment, whose relative offsets have 32 bits.
    if (!taken.empty() && (taken.size() + next.size() > max_bytes || next.next_offset() - base > INT32_MAX))
      break;
    if (filler.empty() && buffer.empty()) {
      taken = {taken.data(), taken.size() + next.size()};
    } else {
      if (buffer.empty()) buffer = taken;
      taken = buffer.append(next.bytes());
    }
    tail = {next.next_offset(), next.partition_leader_epoch()};
    if (filler.empty()) batches.remove_prefix(next.size());
  } while (!batches.empty());
  DOHLE_CHECK(!taken.empty());
  return taken;
}

}  // namespace dohle::storage
