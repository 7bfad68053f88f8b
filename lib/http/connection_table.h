// Tracks the connections of an HttpServer and the expensive pages that they wait for or send. The table
// enforces HttpLimits::connections and HttpLimits::unsent_page_bytes by closing connections.
//
// If there are too many connections, the oldest one is closed first, whatever it is doing. A client can make
// its connections look busy, but it cannot make them younger than a health probe that has just connected. If
// the pages take too much memory, the connections that hold the oldest pages are closed.
//
// An evicted connection leaves the table immediately, and is closed later on its own executor.
//
// The table is thread-safe. A Slot belongs to the executor of its connection.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>

#include "lib/env/one_shot.h"
#include "lib/env/transport.h"
#include "lib/http/http_server.h"

namespace dohle::http {

class ConnectionTable {
 public:
  using Page = std::shared_ptr<const HttpResponse>;

  struct Ticket {
    // This is set to true when the page is ready, and also when the connection has been evicted.
    // Slot::page() distinguishes the two cases.
    std::shared_ptr<env::OneShot<bool>> ready;
    // Each route has at most one task that renders its pages. This is true if the route has none, and the
    // caller must then start it. While BeginRendering() returns true, the task renders a page and passes it
    // to Deliver(). If this is false, the running task serves the request, and the caller only waits for
    // `ready`.
    bool must_render = false;
  };

  // Keeps a connection in the table. The table and the connection must outlive the slot.
  class Slot {
   public:
    // Evicts the oldest connection if the table is full.
    Slot(ConnectionTable& table, env::Connection& connection);
    Slot(const Slot&) = delete;
    Slot& operator=(const Slot&) = delete;
    ~Slot();

    // Asks for the next page that is rendered for `route`. A slot can wait for only one page at a time. Call
    // ReleasePage() for the previous page first.
    Ticket RequestPage(const HttpRoute* route);
    // Returns the delivered page, or null if the connection has been evicted. Call it only after
    // Ticket::ready has been set, because it also returns null before the delivery and after ReleasePage().
    Page page() const;
    // Reports that the page has been sent. Until then, the page counts towards HttpLimits::unsent_page_bytes,
    // and the connection may be evicted for holding it.
    void ReleasePage();

   private:
    ConnectionTable& table_;
    // The destructor clears the pointer, so that a pending eviction does not touch a destroyed connection.
    const std::shared_ptr<env::Connection*> connection_;
    uint64_t id_ = 0;
  };

  explicit ConnectionTable(const HttpLimits& limits) : limits_(limits) {}

  // Assigns the requests that wait for `route` to the page that the caller renders next. Returns false if
  // there are none, and the rendering task must then end.
  bool BeginRendering(const HttpRoute* route);
  // Passes `response` to the requests that BeginRendering() has assigned to it. Then evicts the connections
  // that hold the oldest pages, if the pages exceed HttpLimits::unsent_page_bytes.
  void Deliver(const HttpRoute* route, HttpResponse response);

 private:
  struct Entry {
    env::Executor* executor = nullptr;
    std::shared_ptr<env::Connection*> connection;
    const HttpRoute* awaited_route = nullptr;
    bool assigned = false;  // The page that is being rendered is new enough for this request.
    std::shared_ptr<env::OneShot<bool>> ready;
    Page page;
    uint64_t page_number = 0;
  };
  using Entries = std::map<uint64_t, Entry>;

  // These functions require the mutex. Evict() returns the next entry.
  Entries::iterator Evict(Entries::iterator entry);
  void EvictReadersOfOldPages();

  const HttpLimits limits_;
  std::mutex mutex_;
  Entries entries_;  // The oldest connection comes first.
  std::set<const HttpRoute*> rendering_;
  uint64_t last_id_ = 0;
  uint64_t last_page_number_ = 0;
};

}  // namespace dohle::http
