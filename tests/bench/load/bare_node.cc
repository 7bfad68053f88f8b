#include "tests/bench/load/bare_node.h"

#include <fmt/core.h>
#include <lz4frame.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <cerrno>
#include <map>
#include <vector>

#include "tests/bench/load/bare_leader.h"
#include "tests/bench/load/client.h"
#include "tests/bench/load/listener.h"

namespace dohle::bench {
namespace {

// The API key of a follower's fetch, which has no body.
constexpr int16_t kReplicateKey = 1000;
constexpr size_t kScratchBytes = size_t{2} << 20;
// A periodic timer ends the consumer's long polls, because a timeout in each epoll_wait() would cost more.
constexpr timespec kTick = {.tv_sec = 0, .tv_nsec = 100'000'000};

class BareNode {
 public:
  BareNode(const BareLayout& layout, const std::string& directory)
      : layout_(layout), leader_(layout, [this](Requester to, std::string_view body) { Respond(to, body); }) {
    for (int32_t partition = 0; partition < layout.partitions; ++partition)
      logs_.push_back({.file = CreateFile(fmt::format("{}/{}.log", directory, partition))});
    if (LZ4F_isError(LZ4F_createDecompressionContext(&lz4_, LZ4F_VERSION)) != 0) Die("cannot initialize LZ4");
  }

  [[noreturn]] void Run(size_t index) {
    const int listener = Listen(layout_.ports.at(index));
    Watch(epoll_, listener, EPOLLIN);
    const int timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
    const itimerspec period = {.it_interval = kTick, .it_value = kTick};
    timerfd_settime(timer, 0, &period, nullptr);
    Watch(epoll_, timer, EPOLLIN);
    for (size_t other = 0; other < layout_.ports.size(); ++other) {
      if (other != index) Follow(layout_.ports[other]);
    }
    while (true) {
      epoll_event events[64];
      const int n = epoll_wait(epoll_, events, 64, SendAll() ? -1 : 1);
      now_ns_ = MonotonicNs();
      for (int e = 0; e < n; ++e) {
        const int fd = events[e].data.fd;
        if (fd == timer) {
          if (read(timer, scratch_.data(), sizeof(uint64_t)) < 0) Die("cannot read the timer");
        } else if (fd != listener) {
          Receive(fd);
        } else if (const int accepted = AcceptConnection(listener); accepted >= 0) {
          Watch(epoll_, accepted, EPOLLIN);
        }
      }
      leader_.RespondToWaiting(now_ns_);
    }
  }

 private:
  struct Peer {
    bool is_leader = false;  // Whether this node has opened the connection to fetch from a leader.
    std::string in;
    std::string out;
  };
  struct Log {
    int file = -1;
    off_t size = 0;
  };

  void Follow(int port) {
    int fd = Connect(port);
    for (; fd < 0; fd = Connect(port)) poll(nullptr, 0, 10);
    Watch(epoll_, fd, EPOLLIN);
    peers_[fd].is_leader = true;
    FetchFrom(peers_[fd]);
  }

  static void FetchFrom(Peer& leader) {
    Writer w;
    w.I32(10);
    w.I16(kReplicateKey);
    w.I16(0);
    w.I32(0);
    w.String("");
    leader.out += w.Take();
  }

  void Respond(Requester to, std::string_view body) {
    const auto peer = peers_.find(to.connection);
    if (peer == peers_.end()) return;
    Writer w;
    w.I32(static_cast<int32_t>(body.size() + 4));
    w.I32(to.correlation);
    peer->second.out.append(w.Take()).append(body);
  }

  // Sends the output of each connection with one system call. Returns false if some output remains.
  bool SendAll() {
    bool complete = true;
    for (auto& [fd, peer] : peers_) {
      if (peer.out.empty()) continue;
      const ssize_t n = send(fd, peer.out.data(), peer.out.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
      if (n > 0) peer.out.erase(0, static_cast<size_t>(n));
      complete = complete && peer.out.empty();
    }
    return complete;
  }

  void Receive(int fd) {
    const ssize_t n = recv(fd, scratch_.data(), scratch_.size(), MSG_DONTWAIT);
    if (n < 0 && errno == EAGAIN) return;
    if (n <= 0) {
      close(fd);
      peers_.erase(fd);
      return;
    }
    Peer& peer = peers_[fd];
    peer.in.append(scratch_.data(), static_cast<size_t>(n));
    size_t handled = 0;
    for (Reader frames(peer.in);; handled = frames.position()) {
      const std::string_view frame = frames.SizedBytes();
      if (!frames.ok()) break;
      if (peer.is_leader) {
        Replicate(frame);
        FetchFrom(peer);
      } else {
        Serve(fd, frame);
      }
    }
    peer.in.erase(0, handled);
  }

  void Replicate(std::string_view frame) {
    Reader r(frame);
    r.I32();
    while (r.position() < frame.size()) {
      const int32_t partition = r.I32();
      const std::string_view batch = r.SizedBytes();
      if (!HasValidCrc(batch)) Die("a replicated batch has a wrong CRC");
      Store(partition, batch);
    }
  }

  void Serve(int fd, std::string_view frame) {
    Reader r(frame);
    const int16_t api_key = r.I16();
    r.I16();
    const Requester requester = {.connection = fd, .correlation = r.I32()};
    r.String();
    if (api_key == 0) return Produce(requester, r);
    if (api_key == 1) return leader_.OnConsumerFetch(requester, r, now_ns_);
    if (api_key == kReplicateKey) return leader_.OnFollowerFetch(requester);
    Writer w;
    WriteSessionResponse(layout_, api_key, r, w);
    Respond(requester, w.Take());
  }

  void Produce(Requester producer, Reader& r) {
    r.String();
    r.Bytes(10);  // Skip the acks, the timeout and the number of topics.
    r.String();
    if (r.I32() != 1) Die("the bare cluster accepts only one partition in a Produce request");
    const int32_t partition = r.I32();
    const std::string_view batch = r.SizedBytes();
    if (!HasValidCrc(batch) || CountRecords(RecordsOf(batch)) != Reader(batch.substr(kRecordCountAt)).I32())
      Die("a produced batch is corrupt");
    Store(partition, leader_.Append(producer, partition, batch));
  }

  // librdkafka sends a batch uncompressed if LZ4 does not make it smaller.
  std::string_view RecordsOf(std::string_view batch) {
    const std::string_view body = batch.substr(kBatchHeaderBytes);
    if ((Reader(batch.substr(kAttributesAt)).I16() & 7) == 0) return body;
    size_t in = body.size();
    size_t out = scratch_.size();
    if (LZ4F_decompress(lz4_, scratch_.data(), &out, body.data(), &in, nullptr) != 0)
      Die("a produced batch is not a complete LZ4 frame");
    return {scratch_.data(), out};
  }

  static int32_t CountRecords(std::string_view records) {
    int32_t count = 0;
    // The length of a record is a zigzag varint.
    for (Reader r(records); r.position() < records.size(); ++count) r.Bytes(r.UVarint() >> 1);
    return count;
  }

  void Store(int32_t partition, std::string_view batch) {
    Log& log = logs_.at(static_cast<size_t>(partition));
    if (pwrite(log.file, batch.data(), batch.size(), log.size) < 0) Die("cannot write to a partition's file");
    log.size += static_cast<off_t>(batch.size());
  }

  const BareLayout& layout_;
  BareLeader leader_;
  const int epoll_ = epoll_create1(EPOLL_CLOEXEC);
  std::map<int, Peer> peers_;
  std::vector<Log> logs_;
  std::vector<char> scratch_ = std::vector<char>(kScratchBytes);
  LZ4F_dctx* lz4_ = nullptr;
  int64_t now_ns_ = 0;
};

}  // namespace

void ServeBareNode(const BareLayout& layout, size_t index, const std::string& directory) {
  BareNode(layout, directory).Run(index);
}

}  // namespace dohle::bench
