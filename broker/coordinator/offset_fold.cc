#include "broker/coordinator/offset_fold.h"

#include "broker/coordinator/state/group_records.h"

namespace dohle::coordinator {

Status OffsetFold::Replay(Offset offset, ProducerId producer, std::string_view key,
                          std::optional<std::string_view> value) {
  if (!IsOffsetRecord(key)) return OkStatus();
  DOHLE_ASSIGN_OR_RETURN(DecodedOffset record, DecodeOffsetRecord(offset, key, value));
  if (!wanted_(record.key)) return OkStatus();
  if (!record.value) {
    committed_.erase(record.key);
    pending_.Forget(record.key);
  } else if (producer == kNoProducerId) {
    committed_[record.key] = *std::move(record.value);
  } else {
    pending_.Put(producer, record.key, *std::move(record.value));
  }
  return OkStatus();
}

void OffsetFold::EndTransaction(ProducerId producer, bool commit) {
  const PendingOffsets::Offsets ended = pending_.Take(producer);
  if (!commit) return;
  for (const auto& [key, offset] : ended) {
    // The later record wins, because compaction keeps only that one.
    CommittedOffset& stored = committed_.try_emplace(key, offset).first->second;
    if (stored.record_offset < offset.record_offset) stored = offset;
  }
}

}  // namespace dohle::coordinator
