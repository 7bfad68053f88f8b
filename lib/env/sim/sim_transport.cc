#include "lib/env/sim/sim_transport.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/error_cause.h"
#include "lib/env/one_shot.h"
#include "lib/env/sim/sim_link.h"

namespace dohle::env {

struct SimTransport::NodeIncarnation {
  SimNetwork& network;
  const std::string host;
  bool alive = true;
  // A connection end that this node holds, and that Kill() must end.
  struct Held {
    std::shared_ptr<SimLink> link;
    int side;
  };
  std::vector<Held> held;

  std::string HostOf(const std::string& name) const {
    const bool here = name.empty() || name == "0.0.0.0" || name == "localhost" || name == "127.0.0.1";
    return here ? host : name;
  }
  void Hold(const std::shared_ptr<SimLink>& link, int side) { held.push_back({link, side}); }
  void LetGo(const SimLink* link, int side) {
    std::erase_if(held, [&](const Held& h) { return h.link.get() == link && h.side == side; });
  }
};

namespace {

using NodeIncarnation = SimTransport::NodeIncarnation;
using ConnectResult = StatusOr<std::shared_ptr<SimLink>>;
constexpr size_t kCopyBytes = size_t{64} << 10;

class SimConnection final : public Connection, private SimEnd {
 public:
  SimConnection(std::shared_ptr<NodeIncarnation> incarnation, std::shared_ptr<SimLink> link, int side,
                Executor& executor)
      : incarnation_(std::move(incarnation)),
        link_(std::move(link)),
        side_(side),
        executor_(executor),
        peer_(link_->endpoint(1 - side)) {
    link_->Attach(side_, this);
  }
  ~SimConnection() override {
    DOHLE_CHECK((!reader_ && !writer_) || !incarnation_->alive);
    Close();
  }

  IoResult TryRead(char* buffer, size_t n) override {
    if (closed()) return {IoResult::Kind::kFailed, 0};
    return link_->Read(side_, buffer, n);
  }
  IoResult TryWrite(std::span<const std::string_view> parts) override {
    if (closed()) return {IoResult::Kind::kFailed, 0};
    return link_->Write(side_, parts);
  }
  IoResult TrySend(const FileSlice& slice, uint64_t done) override {
    if (closed()) return {IoResult::Kind::kFailed, 0};
    if (done >= slice.length) return {IoResult::Kind::kDone, 0};
    if (!link_->Writable(side_)) return {IoResult::Kind::kWouldBlock, 0};
    std::string buffer(std::min<uint64_t>(slice.length - done, kCopyBytes), '\0');
    const StatusOr<size_t> got = slice.file->ReadAt(slice.position + done, buffer.data(), buffer.size());
    if (!got.ok() || *got == 0) return {IoResult::Kind::kFailed, 0};
    const std::string_view part(buffer.data(), *got);
    return TryWrite({&part, 1});
  }
  void WhenReadable(std::coroutine_handle<> waiter) override {
    DOHLE_CHECK(!reader_);
    reader_ = waiter;
    OnChange();
  }
  void WhenWritable(std::coroutine_handle<> waiter) override {
    DOHLE_CHECK(!writer_);
    writer_ = waiter;
    OnChange();
  }
  void Close() override {
    if (std::exchange(closed_, true) || !incarnation_->alive) return;
    incarnation_->LetGo(link_.get(), side_);
    link_->Detach(side_);
    OnChange();
  }
  bool closed() const override { return closed_ || !incarnation_->alive; }
  const Endpoint& peer() const override { return peer_; }
  Executor& executor() override { return executor_; }
  SimLink& sim_link() { return *link_; }

 private:
  void OnChange() override {
    if (reader_ && (closed() || link_->Readable(side_))) executor_.Resume(std::exchange(reader_, nullptr));
    if (writer_ && (closed() || link_->Writable(side_))) executor_.Resume(std::exchange(writer_, nullptr));
  }

  const std::shared_ptr<NodeIncarnation> incarnation_;
  const std::shared_ptr<SimLink> link_;
  const int side_;
  Executor& executor_;
  const Endpoint peer_;
  bool closed_ = false;
  std::coroutine_handle<> reader_;
  std::coroutine_handle<> writer_;
};

class SimListener : public Listener {
 public:
  SimListener(std::shared_ptr<NodeIncarnation> incarnation, Endpoint bound, std::string asked_host,
              std::shared_ptr<SimPort> port)
      : incarnation_(std::move(incarnation)),
        bound_(std::move(bound)),
        asked_host_(std::move(asked_host)),
        port_(std::move(port)) {}
  ~SimListener() override { Stop(); }
  Endpoint local() const override { return {asked_host_, bound_.port}; }
  void Stop() override {
    if (port_->accept == nullptr) return;
    port_->accept = nullptr;
    if (incarnation_->alive) incarnation_->network.Unbind(bound_);
  }

 private:
  const std::shared_ptr<NodeIncarnation> incarnation_;
  const Endpoint bound_;
  const std::string asked_host_;
  const std::shared_ptr<SimPort> port_;
};

// A connection attempt. The link is registered with the client as soon as the response arrives, so that a
// crash ends the link even if the connecting coroutine has not been resumed yet.
struct Attempt {
  std::shared_ptr<NodeIncarnation> client;
  std::shared_ptr<SimLink> link;
  std::shared_ptr<OneShot<ConnectResult>> connect_result;

  void Complete(bool accepted) const {
    if (!accepted) {
      connect_result->Set(Refused(link->endpoint(1)));
    } else if (!client->alive) {
      link->Vanish(0);
    } else {
      client->Hold(link, 0);
      if (connect_result->Set(link)) return;
      client->LetGo(link.get(), 0);
      link->Abort(0);  // The connection attempt has already timed out.
    }
  }
};

void ArriveAtServer(SimNetwork& network, const Attempt& attempt) {
  const Endpoint& server = attempt.link->endpoint(1);
  if (!network.IsUp(server.host)) return;  // A host that is down does not respond.
  const std::shared_ptr<SimPort> port = network.FindPort(server);
  const bool accepted = port != nullptr && port->accept != nullptr;
  if (accepted) port->accept(attempt.link);
  network.Transmit(server.host, attempt.link->endpoint(0).host,
                   [attempt, accepted] { attempt.Complete(accepted); });
}

}  // namespace

SimLink& SimLinkOf(Connection& connection) { return static_cast<SimConnection&>(connection).sim_link(); }

SimTransport::SimTransport(SimNetwork& network, std::string host)
    : incarnation_(std::make_shared<NodeIncarnation>(NodeIncarnation{network, std::move(host), true, {}})) {}

SimTransport::~SimTransport() { Kill(CrashKind::kPower); }

void SimTransport::Kill(CrashKind crash_kind) {
  if (!std::exchange(incarnation_->alive, false)) return;
  for (const NodeIncarnation::Held& held : std::exchange(incarnation_->held, {})) {
    if (crash_kind == CrashKind::kProcess) {
      held.link->Abort(held.side);
    } else {
      held.link->Vanish(held.side);
    }
  }
}

StatusOr<std::unique_ptr<Listener>> SimTransport::Listen(const Endpoint& endpoint,
                                                         std::span<Executor* const> executors,
                                                         AcceptHandler handler) {
  DOHLE_CHECK(!executors.empty());
  if (!incarnation_->alive) return MakeStatus(StatusCode::kFailedPrecondition, "the simulated node is down");
  Endpoint bound{incarnation_->HostOf(endpoint.host), endpoint.port};
  if (bound.host != incarnation_->host)
    return MakeStatus(StatusCode::kInvalidArgument, "{} is not this host", endpoint.host);
  auto port = std::make_shared<SimPort>();
  port->accept = [incarnation = incarnation_,
                  list = std::vector<Executor*>(executors.begin(), executors.end()),
                  shared = std::make_shared<AcceptHandler>(std::move(handler)),
                  next = size_t{0}](std::shared_ptr<SimLink> link) mutable {
    incarnation->Hold(link, 1);
    Executor* executor = list[next++ % list.size()];
    executor->Post([incarnation, link, shared, executor] {
      (*shared)(std::make_unique<SimConnection>(incarnation, link, 1, *executor));
    });
  };
  if (!incarnation_->network.Bind(bound, port)) {
    return MakeStatus(StatusCode::kFailedPrecondition, "{} is in use", ToString(bound));
  }
  return std::make_unique<SimListener>(incarnation_, bound, endpoint.host, std::move(port));
}

Task<StatusOr<std::unique_ptr<Connection>>> SimTransport::Connect(Executor& executor, Endpoint endpoint,
                                                                  absl::Duration timeout) {
  DOHLE_CHECK(Executor::Current() == &executor);
  const std::shared_ptr<NodeIncarnation> incarnation = incarnation_;
  SimNetwork& network = incarnation->network;
  const Endpoint server{incarnation->HostOf(endpoint.host), endpoint.port};
  if (!network.IsHost(server.host))
    co_return MakeStatus(StatusCode::kUnavailable, ErrorCause::kUnresolvedName, "cannot resolve {}",
                         endpoint.host);
  const Endpoint client{incarnation->host, network.EphemeralPort(incarnation->host)};
  auto link = std::make_shared<SimLink>(network, client, server);
  link->set_number(network.AddLink(link));
  auto connect_result = std::make_shared<OneShot<ConnectResult>>();
  const Attempt attempt{incarnation, link, connect_result};
  network.Transmit(client.host, server.host, [&network, attempt] { ArriveAtServer(network, attempt); });
  const std::optional<ConnectResult> response = co_await connect_result->WaitFor(timeout);
  if (!response) {
    co_return MakeStatus(StatusCode::kDeadlineExceeded, "timed out connecting to {}", ToString(endpoint));
  }
  if (!response->ok()) co_return response->status();
  co_return std::unique_ptr<Connection>(std::make_unique<SimConnection>(incarnation, link, 0, executor));
}

}  // namespace dohle::env
