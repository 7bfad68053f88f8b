// TransactionTable stores the transactional ids of one shard. It keeps the versions of each state whose records
// are not replicated yet, indexes the open transactions, and charges its memory to the broker's budget. The
// class is not thread-safe.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "broker/coordinator/runtime/versioned.h"
#include "broker/coordinator/state/group_budget.h"
#include "broker/coordinator/transaction/transaction_state.h"

namespace dohle::coordinator {

class TransactionTable {
 public:
  struct Entry {
    Versioned<TransactionState> state;
    int uncommitted_writes = 0;
    std::string address;  // The client that created the id. It is empty if no record of the id names one.
    size_t charged_bytes = 0;
  };
  // The containers are ordered, so that a long scan can continue from an id after a pause.
  using Entries = std::map<std::string, Entry, std::less<>>;

  explicit TransactionTable(std::shared_ptr<GroupBudget> budget) : budget_(std::move(budget)) {}
  TransactionTable(const TransactionTable&) = delete;
  TransactionTable& operator=(const TransactionTable&) = delete;
  ~TransactionTable();

  // Returns the newest state, which may be uncommitted, or null if the id is unknown.
  const TransactionState* Latest(std::string_view id) const;
  // Returns the number of writes for `id` that are neither committed nor reverted.
  int UncommittedWrites(std::string_view id) const;

  // Reserves the memory for `next`, and returns false if a limit refuses it. Set() must follow a success. The
  // memory of a new id, and all memory that it needs later, is charged to `address`.
  bool TryReserve(std::string_view id, const TransactionState& next, std::string_view address);
  // Returns the address to which `id` is charged, or an empty string.
  std::string_view AddressOf(std::string_view id) const;
  // Charges `id` to `address` from now on, regardless of the limits. Does nothing if the id is unknown.
  void SetAddress(std::string_view id, std::string_view address);
  // Stores the state that the write at `position` contains, regardless of the limits. nullopt removes the id.
  // Unless the position is kLoaded, either Commit() or Revert() must follow once for each call.
  void Set(std::string_view id, std::optional<TransactionState> state, WritePosition position);
  // Reports that the write at `position` is committed.
  void Commit(std::string_view id, WritePosition position);
  // Reports that one write of `id` has failed, together with all writes after the position `last_kept`.
  void Revert(std::string_view id, WritePosition last_kept);

  const Entries& entries() const { return entries_; }
  // Returns the ids whose newest state is ongoing or prepared. They borrow from the keys of entries().
  const std::set<std::string_view>& open_ids() const { return open_ids_; }

 private:
  // Updates the index and the budget after a change, and removes the entry if it is no longer needed.
  void Settle(Entries::iterator entry);

  const std::shared_ptr<GroupBudget> budget_;
  Entries entries_;
  std::set<std::string_view> open_ids_;
};

}  // namespace dohle::coordinator
