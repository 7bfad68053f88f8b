// Computes the committed offsets that the records of one partition of __consumer_offsets amount to, by the same rules
// as a coordinator that loads the partition. It ignores the members of the groups. The class is not thread-safe.
#pragma once

#include "broker/coordinator/runtime/shard_loader.h"
#include "broker/coordinator/state/pending_offsets.h"

namespace dohle::coordinator {

class OffsetFold : public ReplayTarget {
 public:
  // Only the offsets for which `wanted` returns true take memory.
  explicit OffsetFold(std::function<bool(const OffsetKey&)> wanted) : wanted_(std::move(wanted)) {}

  Status Replay(Offset offset, ProducerId producer, std::string_view key,
                std::optional<std::string_view> value) override;
  void EndTransaction(ProducerId producer, bool commit) override;

  // Returns the result, without the offsets of open transactions.
  PendingOffsets::Offsets Take() { return std::move(committed_); }

 private:
  const std::function<bool(const OffsetKey&)> wanted_;
  PendingOffsets pending_;
  PendingOffsets::Offsets committed_;
};

}  // namespace dohle::coordinator
