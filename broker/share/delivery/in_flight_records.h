// The states of the records between the start offset and the end offset of a share partition (KIP-932). Consecutive
// offsets with the same state form a run, so the cost of an operation does not depend on the number of records.
#pragma once

#include <cstdint>
#include <optional>

#include "absl/container/btree_map.h"
#include "absl/functional/function_ref.h"
#include "broker/share/persister/share_persister.h"

namespace dohle::share {

// Identifies a member of the group on this broker.
using MemberHandle = uint64_t;
inline constexpr MemberHandle kNoMember = 0;

// The numbers are those of the protocol.
enum class AcknowledgeType : int8_t { kGap = 0, kAccept = 1, kRelease = 2, kReject = 3, kRenew = 4 };

inline bool IsFinished(DeliveryState state) {
  return state == DeliveryState::kAcknowledged || state == DeliveryState::kArchived;
}

struct RecordRun {
  // Tells whether the share coordinator has the latest change of the run.
  enum class Write : uint8_t { kDone, kQueued, kSent };
  // Tells why a run needs dead letters. The share coordinator does not store the cause.
  enum class Cause : uint8_t { kUnknown, kRejected, kDeliveryLimit };

  int64_t size() const { return last.value() - first.value() + 1; }
  bool is_held_by(MemberHandle holder) const { return state == DeliveryState::kAcquired && member == holder; }
  // Returns the state that the run has once its acknowledgement, if any, is stored.
  DeliveryState future_state() const { return acknowledgement ? acknowledged_state : state; }

  Offset first;
  Offset last;
  // The range that was first delivered as a whole. It is delivered as a whole again, until it fails too often.
  Offset batch_first = kNoOffset;
  int64_t batch_records = 0;
  // The holder of an acquired run, and the monotonic time at which its lock ends.
  MemberHandle member = kNoMember;
  int64_t lock_end_ms = 0;
  int16_t delivery_count = 0;
  DeliveryState state = DeliveryState::kAvailable;
  // An acknowledgement that waits for its write. Until then, the run stays acquired, and its lock cannot expire.
  std::optional<AcknowledgeType> acknowledgement;
  DeliveryState acknowledged_state = DeliveryState::kAvailable;
  Write write = Write::kDone;
  Cause cause = Cause::kUnknown;
  // False once the delivery count may have been stored. A lower count would lose against it in the coordinator.
  bool may_undo = false;
};

// The runs cover all offsets in [start(), end()). Ranges in arguments are inclusive, and their parts outside of
// these offsets are ignored. The class is not thread-safe.
class InFlightRecords {
 public:
  explicit InFlightRecords(Offset start) : start_(start), end_(start) {}

  Offset start() const { return start_; }
  Offset end() const { return end_; }
  size_t run_count() const { return runs_.size(); }
  // These methods return the number of offsets in the respective state.
  int64_t available() const { return available_; }
  int64_t acquired() const { return acquired_; }

  // Raises the end offset to at least `end`. The new offsets are available, and were never delivered.
  void ExtendTo(Offset end);
  // Raises the start offset to at least `start`, whatever the states of the offsets below it are.
  void DropBelow(Offset start);
  // Moves the start offset past the finished runs at the front.
  void DropFinished();

  // Calls `visit` for the whole runs that overlap the range, in ascending order, until it returns false.
  void Visit(Offset first, Offset last, absl::FunctionRef<bool(const RecordRun&)> visit) const;
  // Splits the runs at the ends of the range, and calls `change` for those within it, in ascending order.
  // `change` must not modify the offsets of a run.
  void Change(Offset first, Offset last, absl::FunctionRef<void(RecordRun&)> change);
  void ChangeAll(absl::FunctionRef<void(RecordRun&)> change) { Change(start_, end_ - 1, change); }

 private:
  // Makes `offset` the first offset of a run.
  void SplitAt(Offset offset);
  void Count(const RecordRun& run, int64_t sign);

  Offset start_;
  Offset end_;
  absl::btree_map<Offset, RecordRun> runs_;  // The key is the last offset of the run.
  int64_t available_ = 0;
  int64_t acquired_ = 0;
};

}  // namespace dohle::share
