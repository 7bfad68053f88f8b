// PendingWrites tracks the writes of a shard that are not committed yet, and holds the responses that depend
// on them. It collects the effects of the running operation. It performs no I/O and is not thread-safe.
//
// As in Kafka's CoordinatorRuntime, an operation changes the state immediately. `Changes` describes which
// state a write has changed, so that the owner can commit or revert that state when the result of the write
// is known.
#pragma once

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "broker/coordinator/runtime/effects.h"
#include "lib/kafka/error_code.h"

namespace dohle::coordinator {

using kafka::ErrorCode;

// A callback that receives the result of a write: kNone, or the error of the append.
using Continuation = absl::AnyInvocable<void(ErrorCode)>;

template <typename Response, typename Changes>
class PendingWrites {
 public:
  // `make_error` turns a held response into the error response for a failed write.
  explicit PendingWrites(void (*make_error)(Response&, ErrorCode)) : make_error_(make_error) {}

  WritePosition next_position() const { return last_position_ + 1; }
  WritePosition committed() const { return committed_; }
  // Returns the size of the records that the running operation has appended so far.
  size_t appended_bytes() const { return appended_bytes_; }

  // Sends `response` at the end of the running operation.
  void Respond(RequestId request, Response response) {
    effects_.replies.push_back({request, std::move(response)});
  }

  // Sends `response` when all writes so far are committed. If one of them fails, or if `deadline` passes
  // first, it sends an error instead.
  void RespondWhenCommitted(RequestId request, Response response, env::MonotonicTime deadline) {
    if (pending_.empty()) return Respond(request, std::move(response));
    // If the last write has timed out already, this request waits for the same write with a new deadline.
    if (expired_count_ == pending_.size())
      pending_.push_back({.position = pending_.back().position, .deadline = deadline});
    pending_.back().replies.push_back({request, std::move(response)});
  }

  // Starts a write of `records`, which must not be empty, at next_position(). `continuation` may be null.
  // Deadlines must not decrease from call to call.
  void Append(std::vector<Record> records, Changes changes, Continuation continuation,
              env::MonotonicTime deadline, std::shared_ptr<const TransactionalWrite> transaction = nullptr) {
    DOHLE_CHECK(!records.empty());
    pending_.push_back(
        {++last_position_, deadline, records.size(), std::move(changes), std::move(continuation)});
    for (const Record& record : records) appended_bytes_ += record.size();
    effects_.writes.push_back({last_position_, std::move(records), std::move(transaction)});
  }

  // Completes the pending writes up to `position`. `base_offset` is the log offset of the first record of the
  // oldest of them. For each write, it first calls `commit(changes, offset of the write's first record)`.
  template <typename Commit>
  void OnWritten(WritePosition position, int64_t base_offset, Commit&& commit) {
    DOHLE_CHECK(position > committed_ && position <= last_position_);
    // The writes leave the queue first, because a continuation may start another write.
    std::vector<PendingWrite> written;
    for (; !pending_.empty() && pending_.front().position <= position; pending_.pop_front()) {
      written.push_back(std::move(pending_.front()));
    }
    expired_count_ -= std::min(expired_count_, written.size());
    for (PendingWrite& write : written) {
      committed_ = write.position;
      commit(write.changes, base_offset);
      base_offset += static_cast<int64_t>(write.record_count);
      Complete(write, ErrorCode::kNone);
    }
    DOHLE_CHECK(committed_ == position);
  }

  // Fails the writes from `first` onwards with `error`. It first calls `revert(changes)` for all of them.
  template <typename Revert>
  void Fail(WritePosition first, ErrorCode error, Revert&& revert) {
    DOHLE_CHECK(first > committed_ && error != ErrorCode::kNone);
    const auto begin = std::ranges::lower_bound(pending_, first, {}, &PendingWrite::position);
    std::vector<PendingWrite> failed(std::make_move_iterator(begin), std::make_move_iterator(pending_.end()));
    pending_.erase(begin, pending_.end());
    expired_count_ = std::min(expired_count_, pending_.size());
    for (const PendingWrite& write : failed) revert(write.changes);
    for (PendingWrite& write : failed) Complete(write, error);
  }

  // Fails the requests and continuations whose deadline has passed with REQUEST_TIMED_OUT. The writes stay
  // pending, because they may still be committed.
  void Expire(env::MonotonicTime now) {
    while (expired_count_ < pending_.size() && pending_[expired_count_].deadline <= now) {
      Complete(pending_[expired_count_++], ErrorCode::kRequestTimedOut);
    }
  }

  // Returns the time at which Expire() must be called next.
  env::MonotonicTime NextDeadline() const {
    DOHLE_CHECK(expired_count_ <= pending_.size());
    return expired_count_ == pending_.size() ? env::MonotonicTime::Max() : pending_[expired_count_].deadline;
  }

  // Ends the running operation.
  BasicEffects<Response> TakeEffects() {
    appended_bytes_ = 0;
    return std::exchange(effects_, {});
  }

 private:
  struct PendingWrite {
    WritePosition position = 0;
    env::MonotonicTime deadline;
    size_t record_count = 0;
    Changes changes;
    Continuation continuation;
    std::vector<BasicReply<Response>> replies;
  };

  // Notifies the continuation and the requests that still wait for `write`.
  void Complete(PendingWrite& write, ErrorCode error) {
    if (Continuation continuation = std::exchange(write.continuation, nullptr)) continuation(error);
    for (BasicReply<Response>& reply : std::exchange(write.replies, {})) {
      if (error != ErrorCode::kNone) make_error_(reply.response, error);
      effects_.replies.push_back(std::move(reply));
    }
  }

  void (*const make_error_)(Response&, ErrorCode);
  std::deque<PendingWrite> pending_;  // Ordered by position, and therefore by deadline.
  size_t expired_count_ = 0;          // The number of expired writes at the front of `pending_`.
  WritePosition last_position_ = 0;
  WritePosition committed_ = 0;
  BasicEffects<Response> effects_;
  size_t appended_bytes_ = 0;
};

}  // namespace dohle::coordinator
