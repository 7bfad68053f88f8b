#include "lib/http/connection_table.h"

#include <functional>
#include <iterator>
#include <utility>

namespace dohle::http {

ConnectionTable::Slot::Slot(ConnectionTable& table, env::Connection& connection)
    : table_(table), connection_(std::make_shared<env::Connection*>(&connection)) {
  const std::lock_guard<std::mutex> lock(table_.mutex_);
  id_ = ++table_.last_id_;
  Entry& entry = table_.entries_[id_];
  entry.executor = &connection.executor();
  entry.connection = connection_;
  if (std::ssize(table_.entries_) > table_.limits_.connections) table_.Evict(table_.entries_.begin());
}

ConnectionTable::Slot::~Slot() {
  *connection_ = nullptr;
  const std::lock_guard<std::mutex> lock(table_.mutex_);
  table_.entries_.erase(id_);
}

ConnectionTable::Ticket ConnectionTable::Slot::RequestPage(const HttpRoute* route) {
  Ticket ticket{std::make_shared<env::OneShot<bool>>(), false};
  const std::lock_guard<std::mutex> lock(table_.mutex_);
  const auto entry = table_.entries_.find(id_);
  if (entry == table_.entries_.end()) {
    ticket.ready->Set(true);
    return ticket;
  }
  entry->second.awaited_route = route;
  entry->second.assigned = false;
  entry->second.ready = ticket.ready;
  ticket.must_render = table_.rendering_.insert(route).second;
  return ticket;
}

ConnectionTable::Page ConnectionTable::Slot::page() const {
  const std::lock_guard<std::mutex> lock(table_.mutex_);
  const auto entry = table_.entries_.find(id_);
  return entry == table_.entries_.end() ? nullptr : entry->second.page;
}

void ConnectionTable::Slot::ReleasePage() {
  const std::lock_guard<std::mutex> lock(table_.mutex_);
  const auto entry = table_.entries_.find(id_);
  if (entry != table_.entries_.end()) entry->second.page = nullptr;
}

bool ConnectionTable::BeginRendering(const HttpRoute* route) {
  const std::lock_guard<std::mutex> lock(mutex_);
  bool any = false;
  for (auto& [id, entry] : entries_) {
    if (entry.awaited_route == route) any = entry.assigned = true;
  }
  if (!any) rendering_.erase(route);
  return any;
}

void ConnectionTable::Deliver(const HttpRoute* route, HttpResponse response) {
  const Page page = std::make_shared<const HttpResponse>(std::move(response));
  const std::lock_guard<std::mutex> lock(mutex_);
  ++last_page_number_;
  for (auto& [id, entry] : entries_) {
    if (entry.awaited_route != route || !entry.assigned) continue;
    entry.awaited_route = nullptr;
    entry.page = page;
    entry.page_number = last_page_number_;
    entry.ready->Set(true);
  }
  EvictReadersOfOldPages();
}

ConnectionTable::Entries::iterator ConnectionTable::Evict(Entries::iterator entry) {
  if (entry->second.ready != nullptr) entry->second.ready->Set(true);
  entry->second.executor->Post([connection = entry->second.connection] {
    if (*connection != nullptr) (*connection)->Close();
  });
  return entries_.erase(entry);
}

void ConnectionTable::EvictReadersOfOldPages() {
  constexpr size_t kAlwaysKeptPages = 2;
  std::map<uint64_t, size_t, std::greater<>> bytes_by_page;
  for (const auto& [id, entry] : entries_) {
    if (entry.page != nullptr) bytes_by_page[entry.page_number] = entry.page->body.capacity();
  }
  size_t pages = 0;
  size_t total_bytes = 0;
  uint64_t oldest_kept = 0;
  for (const auto& [number, bytes] : bytes_by_page) {
    total_bytes += bytes;
    if (++pages > kAlwaysKeptPages && total_bytes > limits_.unsent_page_bytes) break;
    oldest_kept = number;
  }
  for (auto entry = entries_.begin(); entry != entries_.end();) {
    const bool too_old = entry->second.page != nullptr && entry->second.page_number < oldest_kept;
    entry = too_old ? Evict(entry) : std::next(entry);
  }
}

}  // namespace dohle::http
