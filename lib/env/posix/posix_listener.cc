#include "lib/env/posix/posix_listener.h"

#include <sys/socket.h>

#include <atomic>
#include <cerrno>
#include <mutex>
#include <utility>

#include "lib/base/log.h"
#include "lib/env/posix/errno_status.h"
#include "lib/env/posix/posix_connection.h"
#include "lib/env/posix/socket.h"

namespace dohle::env {
namespace {

constexpr int kAcceptsPerTurn = 64;
// The listener's owner can only limit connections that it has received. Accepting pauses while this many are
// waiting to be delivered, so that a flood cannot exhaust the file descriptors while an event loop is busy.
constexpr int kMaxUndelivered = 32;
const absl::Duration kBacklogPause = absl::Milliseconds(1);
const absl::Duration kPause = absl::Milliseconds(100);
const absl::Duration kBetweenWarnings = absl::Seconds(30);

// Counts an accepted socket in its loop's `connections` until the PosixConnection takes over that count.
class Place {
 public:
  explicit Place(EventLoop* loop) : loop_(loop) {
    loop_->connections.fetch_add(1, std::memory_order_relaxed);
  }
  Place(Place&& other) noexcept : loop_(std::exchange(other.loop_, nullptr)) {}
  ~Place() {
    if (loop_ != nullptr) loop_->connections.fetch_sub(1, std::memory_order_relaxed);
  }
  EventLoop* loop() { return loop_; }
  EventLoop& TakeOver() { return *std::exchange(loop_, nullptr); }

 private:
  EventLoop* loop_;
};

}  // namespace

class PosixListener::Acceptor final : public std::enable_shared_from_this<Acceptor>,
                                      private EventLoop::Handler {
 public:
  Acceptor(UniqueFd fd, Endpoint local, std::vector<EventLoop*> loops, AcceptHandler handler)
      : fd_(std::move(fd)),
        local_(std::move(local)),
        loops_(std::move(loops)),
        handler_(std::move(handler)) {}

  EventLoop& home() { return *loops_.front(); }

  void Start() {
    if (stopped()) return;
    watched_ = home().Watch(fd_.get(), this);
    AcceptSome();
  }

  void Stop() {
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      if (std::exchange(stopped_, true)) return;
      // Release the port immediately. The descriptor stays open until its loop has unregistered it.
      ::shutdown(fd_.get(), SHUT_RDWR);
    }
    home().Post([self = shared_from_this()] { self->LetGo(); });
  }

 private:
  bool stopped() {
    const std::lock_guard<std::mutex> lock(mutex_);
    return stopped_;
  }

  void LetGo() {
    if (std::exchange(watched_, false)) home().Unwatch(fd_.get(), this);
    fd_.Reset();
  }

  void OnEvents(uint32_t /*epoll_events*/) override {
    if (!paused_) AcceptSome();
  }

  void AcceptSome() {
    for (int i = 0; i < kAcceptsPerTurn; ++i) {
      if (undelivered_.load() >= kMaxUndelivered) return Pause(kBacklogPause);
      SocketAddress peer;
      peer.length = sizeof(peer.storage);
      UniqueFd fd;
      {
        const std::lock_guard<std::mutex> lock(mutex_);
        if (stopped_) return;
        fd = UniqueFd(::accept4(fd_.get(), peer.get(), &peer.length, SOCK_NONBLOCK | SOCK_CLOEXEC));
      }
      if (fd.valid()) {
        Deal(std::move(fd), ToEndpoint(peer));
      } else if (!GoOnAfter(errno)) {
        return;
      }
    }
    home().Post([self = shared_from_this()] { self->AcceptSome(); });
  }

  // Handles an error of accept4, and returns whether the caller should continue accepting.
  bool GoOnAfter(int error) {
    if (error == EAGAIN) return false;
    if (error != EMFILE && error != ENFILE && error != ENOBUFS && error != ENOMEM) return true;
    const MonotonicTime now = home().clock().Now();
    if (warned_ == MonotonicTime() || now - warned_ >= kBetweenWarnings) {
      warned_ = now;
      log::Warning("env", "New clients must wait: {}. Retrying every {} ms.",
                   Message(ErrnoStatus(error, "accept connections on", ToString(local_))),
                   absl::ToInt64Milliseconds(kPause));
    }
    Pause(kPause);
    return false;
  }

  void Pause(absl::Duration duration) {
    if (std::exchange(paused_, true)) return;
    home().RunAfter(duration, [self = shared_from_this()] {
      self->paused_ = false;
      self->AcceptSome();
    });
  }

  void Deal(UniqueFd fd, Endpoint peer) {
    SetNoDelay(fd.get());
    SetKeepAlive(fd.get());
    Place place(LeastLoaded());
    EventLoop& loop = *place.loop();
    ++undelivered_;
    loop.Post([self = shared_from_this(), fd = std::move(fd), peer = std::move(peer),
               place = std::move(place)]() mutable {
      --self->undelivered_;
      if (self->stopped()) return;
      auto connection = std::make_unique<PosixConnection>(place.TakeOver(), std::move(fd), std::move(peer));
      if (!connection->closed()) self->handler_(std::move(connection));
    });
  }

  // Returns the loop with the fewest connections. Ties are broken round-robin to spread bursts of
  // connections.
  EventLoop* LeastLoaded() {
    const size_t first = next_++ % loops_.size();
    EventLoop* best = loops_[first];
    int fewest = best->connections.load(std::memory_order_relaxed);
    for (size_t i = 1; i < loops_.size(); ++i) {
      EventLoop* loop = loops_[(first + i) % loops_.size()];
      const int connections = loop->connections.load(std::memory_order_relaxed);
      if (connections >= fewest) continue;
      best = loop;
      fewest = connections;
    }
    return best;
  }

  UniqueFd fd_;
  const Endpoint local_;
  const std::vector<EventLoop*> loops_;
  const AcceptHandler handler_;
  std::atomic<int> undelivered_{0};

  // The mutex is held during accept4, so that no connection is accepted after Stop() has returned.
  std::mutex mutex_;
  bool stopped_ = false;

  // Only the accepting loop accesses these fields.
  bool watched_ = false;
  bool paused_ = false;
  size_t next_ = 0;
  MonotonicTime warned_;
};

PosixListener::PosixListener(UniqueFd fd, Endpoint local, std::vector<EventLoop*> loops,
                             AcceptHandler handler)
    : local_(std::move(local)),
      acceptor_(std::make_shared<Acceptor>(std::move(fd), local_, std::move(loops), std::move(handler))) {
  acceptor_->home().Post([acceptor = acceptor_] { acceptor->Start(); });
}

PosixListener::~PosixListener() { Stop(); }

void PosixListener::Stop() { acceptor_->Stop(); }

}  // namespace dohle::env
