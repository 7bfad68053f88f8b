#include "tests/bench/load/bare.h"

#include <fmt/core.h>
#include <sys/epoll.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <memory>
#include <unordered_map>

#include "tests/bench/load/client.h"
#include "tests/bench/load/listener.h"
#include "tests/bench/load/wire.h"

namespace dohle::bench {
namespace {

constexpr size_t kBufferBytes = size_t{2} << 20;
// At this size a file is truncated, which imitates retention.
constexpr int64_t kFileBytes = int64_t{512} << 20;
// Kafka's default for socket.send.buffer.bytes. In measurements, a sendfile of 1 MiB cost half as much as
// with the kernel's auto-tuned buffer, because the receiver reads the data while it is still in the
// processor's cache.
constexpr int kSendBufferBytes = 102'400;
// The brokers serve 1 GB from eight partitions. The connections of the bare loop also read separate regions of that
// size, because connections that read the same bytes would find them in the processor's cache.
constexpr size_t kFetchRegions = 8;
constexpr size_t kFetchRegionBytes = 125'000'000;

struct Client {
  std::unique_ptr<char[]> in = std::make_unique_for_overwrite<char[]>(kBufferBytes);
  size_t received = 0;
  int file = -1;
  int64_t file_end = 0;
  std::string header;  // The unsent part of a Fetch response's header.
  off_t slice_at = 0;  // The file position of the unsent records.
  size_t slice_left = 0;
  bool answering = false;  // Whether a Fetch response is in progress.
};

class Server {
 public:
  Server(std::string directory, const std::string& batch) : directory_(std::move(directory)), batch_(batch) {}

  [[noreturn]] void Run() {
    signal(SIGPIPE, SIG_IGN);  // sendfile() has no equivalent of MSG_NOSIGNAL.
    listener_ = Listen(0);
    Watch(epoll_, listener_, EPOLLIN);
    while (true) {
      epoll_event events[256];
      const int n = epoll_wait(epoll_, events, 256, -1);
      for (int e = 0; e < n; ++e) {
        const int fd = events[e].data.fd;
        if (fd == listener_) {
          Accept();
        } else if (!Serve(fd, connections_[fd])) {
          // Otherwise the kernel would write the file to the disk during the measurement of the next server.
          unlink(PathOf(fd).c_str());
          close(connections_[fd].file);
          close(fd);
          connections_.erase(fd);
        }
      }
    }
  }

 private:
  std::string PathOf(int fd) const { return fmt::format("{}/{}.log", directory_, fd); }

  size_t region_bytes() const { return kFetchRegionBytes / batch_.size() * batch_.size(); }

  void CreateFetchFile() {
    fetch_file_ = CreateFile(directory_ + "/fetch");
    for (size_t at = 0; at < kFetchRegions * region_bytes(); at += batch_.size()) {
      if (pwrite(fetch_file_, batch_.data(), batch_.size(), static_cast<off_t>(at)) < 0) Die("pwrite");
    }
  }

  void Accept() {
    const int fd = AcceptConnection(listener_);
    if (fd < 0) return;
    setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &kSendBufferBytes, sizeof(kSendBufferBytes));
    connections_[fd].file = CreateFile(PathOf(fd));
    Watch(epoll_, fd, EPOLLIN | EPOLLOUT | EPOLLET);
  }

  // Serves requests until the socket would block. Returns false if the connection has ended.
  bool Serve(int fd, Client& c) {
    while (true) {
      if (!SendRest(fd, c)) return errno == EAGAIN;
      if (TakeFrame(fd, c)) continue;
      const ssize_t n = recv(fd, c.in.get() + c.received, kBufferBytes - c.received, 0);
      if (n == 0) return false;
      if (n < 0) return errno == EAGAIN;
      c.received += static_cast<size_t>(n);
    }
  }

  // Handles the next buffered request. Returns false if no complete request has arrived.
  bool TakeFrame(int fd, Client& c) {
    if (c.received < 4) return false;
    const size_t size = 4 + static_cast<size_t>(Reader({c.in.get(), 4}).I32());
    if (size > kBufferBytes) Die("a request beyond the buffer");
    if (c.received < size) return false;
    Answer(fd, c, {c.in.get() + 4, size - 4});
    c.received -= size;
    if (c.received > 0) std::memmove(c.in.get(), c.in.get() + size, c.received);
    return true;
  }

  void Answer(int fd, Client& c, std::string_view request) {
    Reader r(request);
    const int16_t api = r.I16();
    r.I16();
    const int32_t correlation = r.I32();
    r.Bytes(static_cast<size_t>(r.I16()));
    r.SkipTags();
    if (api == 0) {
      AnswerProduce(fd, c, r, correlation);
    } else if (api == 1) {
      AnswerFetch(c, r, correlation);
    } else {
      Die("the bare loop serves Produce and Fetch only");
    }
  }

  void AnswerProduce(int fd, Client& c, Reader& r, int32_t correlation) {
    r.CompactString();
    const int16_t acks = r.I16();
    r.I32();
    r.UVarint();
    const std::string_view topic = r.CompactString();
    r.UVarint();
    const int32_t partition = r.I32();
    const std::string_view batch = r.Bytes(r.UVarint() - 1);
    if (!HasValidCrc(batch)) Die("a produced batch has a wrong CRC");
    if (c.file_end + static_cast<int64_t>(batch.size()) > kFileBytes) {
      if (ftruncate(c.file, 0) != 0) Die("ftruncate");
      c.file_end = 0;
    }
    if (pwrite(c.file, batch.data(), batch.size(), c.file_end) < 0) Die("pwrite");
    c.file_end += static_cast<int64_t>(batch.size());
    if (acks == 0) return;
    Writer w;
    w.I32(0);
    w.I32(correlation);
    w.NoTags();
    w.UVarint(2);
    w.CompactString(topic);
    w.UVarint(2);
    w.I32(partition);
    w.I16(0);
    w.I64(0);
    w.I64(-1);
    w.I64(0);
    w.UVarint(1);
    w.UVarint(0);
    w.NoTags();
    w.NoTags();
    w.I32(0);
    w.NoTags();
    std::string answer = w.Take();
    PutI32(answer, 0, static_cast<int32_t>(answer.size() - 4));
    if (send(fd, answer.data(), answer.size(), MSG_NOSIGNAL) < 0 && errno != EPIPE && errno != ECONNRESET)
      Die("send");
  }

  void AnswerFetch(Client& c, Reader& r, int32_t correlation) {
    r.Bytes(12);
    const auto max_bytes = static_cast<size_t>(r.I32());
    r.Bytes(9);
    r.UVarint();
    const std::string_view topic = r.CompactString();
    r.UVarint();
    const size_t region_start = static_cast<uint32_t>(r.I32()) % kFetchRegions * region_bytes();
    const size_t slice_bytes = std::max<size_t>(1, max_bytes / batch_.size()) * batch_.size();
    if (fetch_file_ < 0) CreateFetchFile();
    Writer w;
    w.I32(0);
    w.I32(correlation);
    w.NoTags();
    w.I32(0);
    w.I16(0);
    w.I32(0);
    w.UVarint(2);
    w.CompactString(topic);
    w.UVarint(2);
    w.I32(0);
    w.I16(0);
    w.I64(1 << 30);
    w.I64(1 << 30);
    w.I64(0);
    w.UVarint(0);
    w.I32(-1);
    w.UVarint(slice_bytes + 1);
    c.header = w.Take();
    PutI32(c.header, 0, static_cast<int32_t>(c.header.size() - 4 + slice_bytes + kTail.size()));
    const auto next = static_cast<size_t>(c.slice_at);
    if (next < region_start || next + slice_bytes > region_start + region_bytes())
      c.slice_at = static_cast<off_t>(region_start);
    c.slice_left = slice_bytes;
    c.answering = true;
  }

  // Sends the rest of a Fetch response. Returns false, with errno set, if the socket did not accept all of
  // it.
  bool SendRest(int fd, Client& c) {
    if (!c.answering) return true;
    while (!c.header.empty()) {
      const ssize_t n = send(fd, c.header.data(), c.header.size(), MSG_NOSIGNAL | MSG_MORE);
      if (n < 0) return false;
      c.header.erase(0, static_cast<size_t>(n));
    }
    while (c.slice_left > 0) {
      const ssize_t n = sendfile(fd, fetch_file_, &c.slice_at, c.slice_left);
      if (n <= 0) return false;
      c.slice_left -= static_cast<size_t>(n);
    }
    if (send(fd, kTail.data(), kTail.size(), MSG_NOSIGNAL) < 0) return false;
    c.answering = false;
    return true;
  }

  // The three empty sets of tagged fields that end the partition, the topic and the response.
  static constexpr std::string_view kTail{"\0\0\0", 3};

  const std::string directory_;
  const std::string batch_;
  std::unordered_map<int, Client> connections_;
  const int epoll_ = epoll_create1(EPOLL_CLOEXEC);
  int listener_ = -1;
  int fetch_file_ = -1;
};

}  // namespace

void ServeBare(const std::string& directory, const std::string& batch) { Server(directory, batch).Run(); }

}  // namespace dohle::bench
