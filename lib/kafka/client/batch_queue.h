// BatchQueue sends items to several nodes, and combines the items that have to wait into one request.
//
// Up to kMaxRequestsPerNode requests are in flight to each node. If a connection attempt or a request fails, all
// items that wait for that node fail too, so that their callers can look up the responsible node again.
//
// Push() may be called on any thread. Everything else runs on the queue's executor.
#pragma once

#include <algorithm>
#include <array>
#include <deque>
#include <functional>
#include <map>
#include <string>

#include "lib/base/ids.h"
#include "lib/env/limited_log.h"
#include "lib/env/running_tasks.h"
#include "lib/kafka/client/node_client.h"

namespace dohle::kafka::client {

inline constexpr size_t kMaxRequestsPerNode = 4;

struct BatchQueueOptions {
  NodeClientOptions client;
  size_t connections_per_node = 1;  // The range is from 1 to kMaxRequestsPerNode.
  std::string subject;              // It names the items in the log.
};

// `Item` must have a method `void Fail() const`, which notifies its caller that the item has not been sent.
template <typename Item>
class BatchQueue {
 public:
  // Removes at least one item from the front of `waiting` before it suspends, sends those items with `client`,
  // and completes them whatever the result is. Returns the error of the call.
  using SendBatch = env::Task<Status> (*)(NodeClient& client, std::deque<Item>& waiting);

  // `transport` and `executor` must outlive this object.
  BatchQueue(env::Transport& transport, env::Executor& executor, BatchQueueOptions options, SendBatch send)
      : transport_(transport), executor_(executor), options_(std::move(options)), send_(send) {}

  // Queues `item` for `node`, whose current address is `endpoint`.
  void Push(NodeId node, std::optional<env::Endpoint> endpoint, Item item) {
    env::Spawn(executor_, EnqueueAndSend(node, std::move(endpoint), std::move(item)));
  }

  // Fails the waiting items and the requests of each node for which `selected` returns true.
  void DisconnectIf(const std::function<bool(NodeId)>& selected) {
    for (auto& [node, peer] : peers_) {
      if (!selected(node)) continue;
      FailWaiting(peer);
      for (NodeClient& client : peer.clients) client.Disconnect();
    }
  }

  // Fails all current and later items, and waits until no request uses this object.
  env::Task<void> Stop() {
    stopped_ = true;
    DisconnectIf([](NodeId) { return true; });
    co_await senders_.WaitUntilIdle();
  }

 private:
  struct Peer {
    std::deque<NodeClient> clients;
    std::deque<Item> waiting;
    std::array<bool, kMaxRequestsPerNode> busy{};  // Sender i uses client i modulo the number of clients.
  };

  static void FailWaiting(Peer& peer) {
    for (const Item& item : std::exchange(peer.waiting, {})) item.Fail();
  }

  // Queues `item`. Unless all senders are busy, it then becomes a sender until the queue is empty.
  env::Task<void> EnqueueAndSend(NodeId node, std::optional<env::Endpoint> endpoint, Item item) {
    if (stopped_) co_return item.Fail();
    const env::RunningTasks::Hold hold = senders_.Take();
    Peer& peer = peers_[node];
    while (peer.clients.size() < options_.connections_per_node)
      peer.clients.emplace_back(transport_, executor_, options_.client);
    for (NodeClient& client : peer.clients) client.SetEndpoint(endpoint);
    peer.waiting.push_back(std::move(item));

    const auto sender = static_cast<size_t>(std::ranges::find(peer.busy, false) - peer.busy.begin());
    if (sender == peer.busy.size()) co_return;
    peer.busy[sender] = true;
    NodeClient& client = peer.clients[sender % peer.clients.size()];
    while (!peer.waiting.empty()) {
      // Connecting first leaves the items to senders that are already connected.
      Status status = co_await client.Connect();
      if (status.ok() && !peer.waiting.empty()) status = co_await send_(client, peer.waiting);
      if (status.ok() || stopped_) continue;
      log::LimitedWarning("server", "Cannot send {} to broker {}: {}. They will be sent again.",
                          options_.subject, node.value(), Message(status));
      FailWaiting(peer);
    }
    peer.busy[sender] = false;
  }

  env::Transport& transport_;
  env::Executor& executor_;
  const BatchQueueOptions options_;
  const SendBatch send_;
  std::map<NodeId, Peer> peers_;
  env::RunningTasks senders_;
  bool stopped_ = false;
};

}  // namespace dohle::kafka::client
