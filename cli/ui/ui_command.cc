#include "cli/ui/ui_command.h"

#include <fmt/format.h>

#include <functional>
#include <memory>
#include <utility>

#include "absl/strings/escaping.h"
#include "cli/core/session.h"
#include "cli/decode/registry_client.h"
#include "cli/ui/collector.h"
#include "cli/ui/routes.h"
#include "lib/env/posix/posix_process_launcher.h"
#include "lib/env/sleep.h"
#include "lib/kafka/scram.h"

namespace dohle::cli {
namespace {

constexpr size_t kPageTokenBytes = 16;
constexpr absl::Duration kAccessRetryPause = absl::Seconds(2);
constexpr absl::Duration kBrowserStartTime = absl::Seconds(60);

// Every user of the machine can read the arguments of a process. The browser therefore gets the name of a
// private file, which forwards it to the address with the token.
env::Task<void> OpenInBrowser(env::Env* env, std::string file, std::string address) {
  const std::string page = fmt::format(R"(<meta http-equiv="refresh" content="0;url={}">)", address);
  if (!env->file_system.WriteFileAtomically(file, page).ok()) co_return;
  env::PosixProcessLauncher launcher;
  const env::ProcessSpec spec{
      .argv = {"xdg-open", file}, .output_file = "/dev/null", .inherit_environment = true};
  const auto opener = launcher.Launch(*env->executors[0], spec);
  if (opener.ok()) co_await env::Sleep(kBrowserStartTime);
  static_cast<void>(env->file_system.Remove(file));
  if (opener.ok()) co_await (*opener)->Wait();
}

Status ServePage(const Invocation& invocation, Session& session) {
  DOHLE_ASSIGN_OR_RETURN(const int64_t port, invocation.Integer("--port", 0, 0, UINT16_MAX));
  const StatusOr<ClusterApi> api = session.Api();
  if (!api.ok() && !absl::IsUnimplemented(api.status())) return api.status();
  // The page is most useful while the brokers are down, so only a mistake of the user ends the command.
  StatusOr<Access> access = session.Open();
  if (!access.ok() && !IsTransient(access.status())) return access.status();
  DOHLE_ASSIGN_OR_RETURN(auto registry, decode::RegistryClient::Open(invocation, session));

  env::Env& env = session.env();
  ui::Collector collector(env, session.deployment(), api.ok() ? std::optional(*api) : std::nullopt,
                          std::move(registry));
  session.OnExecutor([&] { collector.SetAccess(access); });
  const std::string token = absl::BytesToHexString(kafka::SecureRandomBytes(kPageTokenBytes));
  const std::vector<http::HttpRoute> routes =
      ui::PageRoutes(token, {[&] { return collector.Snapshot(); },
                             [&](ui::RecordQuery query) { return collector.Records(std::move(query)); },
                             [&](std::string id) { return collector.Group(std::move(id)); }});
  // The program has a single executor, so the handlers run on that of the collector.
  DOHLE_CHECK(env.executors.size() == 1);
  auto server = http::HttpServer::Listen(env, {"127.0.0.1", static_cast<uint16_t>(port)}, routes);
  if (!server.ok() && port != 0) {
    session.Note(fmt::format("Using another port than {}: {}", port, Message(server.status())));
    server = http::HttpServer::Listen(env, {"127.0.0.1", 0}, routes);
  }
  DOHLE_RETURN_IF_ERROR(server.status());

  const env::Endpoint local = (*server)->local();
  const std::string address = fmt::format("http://{}/#{}", ToString(local), token);
  DOHLE_RETURN_IF_ERROR(session.Done(address, {{{"url", address}}}));
  Terminal& terminal = session.terminal();
  if (terminal.OutputIsTerminal()) {
    session.Note("Open this address, and keep it secret. Press Ctrl-C to stop the page.");
    // Only the user has access to this directory.
    const std::string directory = terminal.Variable("XDG_RUNTIME_DIR");
    const bool desktop =
        !terminal.Variable("DISPLAY").empty() || !terminal.Variable("WAYLAND_DISPLAY").empty();
    if (desktop && !directory.empty() && !invocation.Has("--no-browser")) {
      env::Spawn(*env.executors[0],
                 OpenInBrowser(&env, fmt::format("{}/dohle-ui-{}.html", directory, local.port), address));
    }
  }
  // Only a signal ends the command, so the collector outlives all of its tasks.
  for (;;) {
    session.Sleep(access.ok() ? absl::Hours(1) : kAccessRetryPause);
    if (access.ok()) continue;
    access = session.Open();
    session.OnExecutor([&] { collector.SetAccess(access); });
  }
}

}  // namespace

Subject UiCommands() {
  return {"ui",
          "Shows the cluster in a web browser.",
          {{"",
            "[CLUSTER]",
            "Serves a read-only web page with the health, the replicas, the lag and the newest records.",
            ServePage,
            {{"--port", "PORT", "Prefers this port of 127.0.0.1. The default is any free port."},
             {"--no-browser", "", "Only prints the address. By default, a desktop's browser also opens it."},
             decode::kRegistryFlag},
            "The page reads the cluster with your credentials. Its address contains a secret token, which is "
            "valid until you stop the command."}}};
}

}  // namespace dohle::cli
