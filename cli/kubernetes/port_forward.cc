#include "cli/kubernetes/port_forward.h"

#include <charconv>

#include "absl/strings/ascii.h"
#include "lib/env/deadline.h"

namespace dohle::cli {
namespace {

constexpr size_t kMaxKubectlOutputBytes = 16 << 10;

// Passes all calls to a connection, and keeps kubectl running until that connection is closed.
class ForwardedConnection final : public env::Connection {
 public:
  ForwardedConnection(std::unique_ptr<env::Process> kubectl, std::unique_ptr<env::Connection> inner)
      : kubectl_(std::move(kubectl)), inner_(std::move(inner)) {}

  env::IoResult TryRead(char* buffer, size_t n) override { return inner_->TryRead(buffer, n); }
  env::IoResult TryWrite(std::span<const std::string_view> parts) override { return inner_->TryWrite(parts); }
  env::IoResult TrySend(const env::FileSlice& slice, uint64_t done) override {
    return inner_->TrySend(slice, done);
  }
  void WhenReadable(std::coroutine_handle<> waiter) override { inner_->WhenReadable(waiter); }
  void WhenWritable(std::coroutine_handle<> waiter) override { inner_->WhenWritable(waiter); }
  void Close() override {
    inner_->Close();
    kubectl_.reset();
  }
  bool closed() const override { return inner_->closed(); }
  const env::Endpoint& peer() const override { return inner_->peer(); }
  env::Executor& executor() override { return inner_->executor(); }

 private:
  std::unique_ptr<env::Process> kubectl_;
  const std::unique_ptr<env::Connection> inner_;
};

// Returns the first port of the line "Forwarding from 127.0.0.1:40000 -> 9091", or 0 until that line is complete.
uint16_t AnnouncedPort(std::string_view output) {
  constexpr std::string_view kPrefix = "Forwarding from 127.0.0.1:";
  const size_t start = output.find(kPrefix);
  uint16_t port = 0;
  if (output.find('\n', start) != std::string_view::npos)
    std::from_chars(output.data() + start + kPrefix.size(), output.data() + output.size(), port);
  return port;
}

Status KubectlFailure(const std::string& pod, std::string output, bool timed_out) {
  absl::StripAsciiWhitespace(&output);
  if (absl::AsciiStrToLower(output).find("forbidden") != std::string::npos) {
    return MakeStatus(
        StatusCode::kPermissionDenied,
        "you need the Kubernetes permissions to get pods and to create pods/portforward, which the role "
        "edit includes. kubectl reported: {}",
        output);
  }
  return MakeStatus(timed_out ? StatusCode::kDeadlineExceeded : StatusCode::kUnavailable,
                    "`kubectl port-forward` to the Pod {} {}{}{}", pod, timed_out ? "timed out" : "failed",
                    output.empty() ? "" : ": ", output);
}

env::Task<StatusOr<uint16_t>> ReadLocalPort(env::Connection& stream, std::string pod,
                                            absl::Duration timeout) {
  const env::Deadline deadline(stream, timeout);
  std::string output;
  while (output.size() < kMaxKubectlOutputBytes) {
    char buffer[512];
    const StatusOr<size_t> size = co_await env::ReadSome(stream, buffer, sizeof(buffer));
    if (!size.ok() || *size == 0) break;
    output.append(buffer, *size);
    if (const uint16_t port = AnnouncedPort(output); port != 0) co_return port;
  }
  co_return KubectlFailure(pod, std::move(output), deadline.passed());
}

StatusOr<std::unique_ptr<env::Process>> LaunchKubectl(env::ProcessLauncher& launcher, env::Executor& executor,
                                                      const PortForward& forward) {
  env::ProcessSpec spec{.argv = forward.kubectl, .inherit_environment = true, .capture_output = true};
  // kubectl chooses the local port itself, so that no other process can take that port first.
  spec.argv.insert(spec.argv.end(), {"port-forward", "--address=127.0.0.1", "pod/" + forward.pod,
                                     fmt::format(":{}", forward.port)});
  auto process = launcher.Launch(executor, spec);
  if (process.ok()) return process;
  return FailedPreconditionError("{}. Put kubectl on your PATH, or connect directly with --bootstrap-server",
                                 Message(process.status()));
}

}  // namespace

env::Task<StatusOr<std::unique_ptr<env::Connection>>> ConnectToPod(env::ProcessLauncher& launcher,
                                                                   env::Transport& tcp,
                                                                   env::Executor& executor,
                                                                   PortForward forward,
                                                                   absl::Duration timeout) {
  DOHLE_CO_ASSIGN_OR_RETURN(auto kubectl, LaunchKubectl(launcher, executor, forward));
  env::Endpoint local{"127.0.0.1"};
  DOHLE_CO_ASSIGN_OR_RETURN(local.port, co_await ReadLocalPort(*kubectl->output(), forward.pod, timeout));
  DOHLE_CO_ASSIGN_OR_RETURN(auto connection, co_await tcp.Connect(executor, local, timeout));
  co_return std::make_unique<ForwardedConnection>(std::move(kubectl), std::move(connection));
}

}  // namespace dohle::cli
