#include "broker/coordinator/transaction/transaction_table.h"

#include <utility>

namespace dohle::coordinator {
namespace {

// Uncommitted versions are not counted, because the size of the write queue limits them.
size_t EntryBytes(std::string_view id, const TransactionState* state) {
  // This covers the nodes of both containers and the overhead of their allocations.
  constexpr size_t kOverheadBytes = 192;
  return sizeof(TransactionTable::Entry) + kOverheadBytes + id.size() +
         (state == nullptr ? 0 : state->HeapBytes());
}

}  // namespace

TransactionTable::~TransactionTable() {
  for (const auto& [id, entry] : entries_) {
    if (entry.charged_bytes > 0) budget_->Release(entry.address, entry.charged_bytes);
  }
}

const TransactionState* TransactionTable::Latest(std::string_view id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : found->second.state.Latest();
}

int TransactionTable::UncommittedWrites(std::string_view id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? 0 : found->second.uncommitted_writes;
}

bool TransactionTable::TryReserve(std::string_view id, const TransactionState& next,
                                  std::string_view address) {
  constexpr size_t kLargeGrowthBytes = 16 * 1024;
  const size_t needed = EntryBytes(id, &next);
  auto found = entries_.find(id);
  const bool is_new = found == entries_.end();
  const size_t charged = is_new ? 0 : found->second.charged_bytes;
  if (needed <= charged) return true;
  BudgetPriority priority = is_new ? BudgetPriority::kNewGroup : BudgetPriority::kExistingGroup;
  if (needed - charged > kLargeGrowthBytes) priority = BudgetPriority::kLargeRequest;
  if (!is_new) address = found->second.address;
  if (!budget_->TryCharge(address, needed - charged, priority)) {
    budget_->CountRefusal();
    return false;
  }
  if (is_new) {
    found = entries_.try_emplace(std::string(id)).first;
    found->second.address = address;
  }
  found->second.charged_bytes = needed;
  return true;
}

std::string_view TransactionTable::AddressOf(std::string_view id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? std::string_view() : std::string_view(found->second.address);
}

void TransactionTable::SetAddress(std::string_view id, std::string_view address) {
  const auto found = entries_.find(id);
  if (found == entries_.end() || found->second.address == address) return;
  Entry& entry = found->second;
  budget_->Charge(address, entry.charged_bytes);
  budget_->Release(entry.address, entry.charged_bytes);
  entry.address = address;
}

void TransactionTable::Set(std::string_view id, std::optional<TransactionState> state,
                           WritePosition position) {
  auto found = entries_.find(id);
  if (found == entries_.end()) found = entries_.try_emplace(std::string(id)).first;
  found->second.state.Set(std::move(state), position);
  if (position != kLoaded) ++found->second.uncommitted_writes;
  Settle(found);
}

void TransactionTable::Commit(std::string_view id, WritePosition position) {
  const auto found = entries_.find(id);
  DOHLE_CHECK(found != entries_.end() && found->second.uncommitted_writes > 0);
  found->second.state.Commit(position);
  --found->second.uncommitted_writes;
  Settle(found);
}

void TransactionTable::Revert(std::string_view id, WritePosition last_kept) {
  const auto found = entries_.find(id);
  DOHLE_CHECK(found != entries_.end() && found->second.uncommitted_writes > 0);
  found->second.state.Revert(last_kept, [](const TransactionState&) {});
  --found->second.uncommitted_writes;
  Settle(found);
}

void TransactionTable::Settle(Entries::iterator entry) {
  auto& [id, value] = *entry;
  const TransactionState* latest = value.state.Latest();
  if (latest != nullptr && latest->is_open()) {
    open_ids_.insert(id);
  } else {
    open_ids_.erase(id);
  }
  const bool unused = latest == nullptr && value.uncommitted_writes == 0;
  const size_t needed = unused ? 0 : EntryBytes(id, latest);
  if (needed > value.charged_bytes) budget_->Charge(value.address, needed - value.charged_bytes);
  if (needed < value.charged_bytes) budget_->Release(value.address, value.charged_bytes - needed);
  value.charged_bytes = needed;
  if (unused) entries_.erase(entry);
}

}  // namespace dohle::coordinator
