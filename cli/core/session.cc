#include "cli/core/session.h"

#include <algorithm>

#include "lib/base/backoff.h"
#include "lib/base/count_text.h"
#include "lib/base/error_cause.h"
#include "lib/env/sleep.h"
#include "lib/kafka/health/observer.h"

namespace dohle::cli {
namespace {

constexpr Backoff kSessionBackoff = Backoff::FromMs(10, 500);
constexpr absl::Duration kSlowObservation = absl::Seconds(5);

env::Task<void> SleepTask(absl::Duration duration) { co_await env::Sleep(duration); }

// Each frozen node and a lost quorum cost a timeout, so the user learns why the command is silent. The thread that
// owns the terminal is blocked for as long as this task runs.
env::Task<kafka::health::Observation> WithNoteIfSlow(Session* session,
                                                     env::Task<kafka::health::Observation> observe) {
  env::Executor& executor = *env::Executor::Current();
  const auto timer = executor.RunAfter(kSlowObservation, [session] {
    session->Note(
        "The cluster is slow to respond. Finding out which nodes are affected can take up to a minute.");
  });
  kafka::health::Observation observed = co_await std::move(observe);
  executor.Cancel(timer);
  co_return observed;
}

env::Task<void> FunctionTask(std::function<void()> function) {
  function();
  co_return;
}

// Returns the lines of `text` that fit on the screen. If it scrolled, the summary at the top would vanish.
std::string FitToScreen(std::string_view text, Terminal::Size size) {
  std::string out;
  int free_rows = size.rows - 2;
  while (!text.empty()) {
    const size_t length = std::min(text.find('\n'), text.size() - 1);
    free_rows -= std::max(1, (static_cast<int>(length) + size.columns - 1) / size.columns);
    if (free_rows < 0)
      return out + fmt::format("({})\n", CountText(std::count(text.begin(), text.end(), '\n'), "more line"));
    out += text.substr(0, length + 1);
    text.remove_prefix(length + 1);
  }
  return out;
}

}  // namespace

bool IsTransient(const Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

Session::Session(env::Env& env, Terminal& terminal, Target& target, SessionOptions options)
    : env_(env), terminal_(terminal), target_(target), options_(std::move(options)) {}

Session::~Session() {
  if (client_ == nullptr) return;
  // The calls that Close() ends run between these two tasks.
  OnExecutor([this] { client_->Close(); });
  OnExecutor([this] { client_.reset(); });
}

StatusOr<Access> Session::Open() {
  if (!access_ || IsTransient(access_->status())) access_ = target_.Open();
  return *access_;
}

StatusOr<kafka::client::ClusterClient*> Session::Connect() {
  if (client_ == nullptr) first_contact_ = MakeFirstContact();
  DOHLE_RETURN_IF_ERROR(first_contact_);
  return client_.get();
}

Status Session::MakeFirstContact() {
  // A Cluster that is starting has no addresses until its first Pod runs.
  if (options_.await_broker) DOHLE_RETURN_IF_ERROR(Retry([this] { return Open().status(); }));
  DOHLE_ASSIGN_OR_RETURN(const Access access, Open());
  kafka::client::ClusterClientOptions options;
  options.connection.client_id = "dohle";
  options.connection.connect_timeout = std::min(options.connection.connect_timeout, options_.timeout);
  options.connection.request_timeout = options_.timeout;
  options.controllers = access.controllers;
  options.max_backoff = kSessionBackoff.max;
  client_ = std::make_shared<kafka::client::ClusterClient>(*access.transport, *env_.executors[0],
                                                           access.bootstrap, options);
  const std::function<Status()> attempt = [this]() -> Status {
    DOHLE_ASSIGN_OR_RETURN(const kafka::client::ClusterView view, Wait(client_->RefreshView()));
    if (!view.brokers.empty() || !options_.await_broker) return OkStatus();
    return absl::UnavailableError("no broker has finished starting");
  };
  const Status status = options_.await_broker ? Retry(attempt) : attempt();
  if (status.ok()) return status;
  std::string_view reason = Message(status);
  if (reason.ends_with('.')) reason.remove_suffix(1);
  // A malformed response comes from a port that speaks another protocol, which is no usage error.
  return MakeStatus(
      absl::IsInvalidArgument(status) ? StatusCode::kUnavailable : status.code(), ErrorCause::kNamesAction,
      "Cannot reach the cluster: {}.\nRun `{} doctor` to find the cause.", reason, options_.program);
}

StatusOr<kafka::health::Observation> Session::Observe(std::vector<std::string> topics) {
  DOHLE_RETURN_IF_ERROR(Connect().status());
  // Each frozen node and a lost quorum cost this time, so the default timeout would be too long.
  const absl::Duration patience =
      options_.await_broker ? options_.timeout : std::min(options_.timeout, absl::Seconds(5));
  kafka::health::Observation observed =
      Wait(WithNoteIfSlow(this, kafka::health::ObserveCluster(client_, patience, std::move(topics))));
  if (observed.status.ok()) return observed;
  return MakeStatus(observed.status.code(), ErrorCause::kNamesAction,
                    "Cannot read the cluster's metadata: {}", Message(observed.status));
}

kafka::health::Deployment Session::deployment() {
  using Mode = kafka::health::Deployment::Mode;
  const StatusOr<ClusterApi> api = target_.Api();
  if (!api.ok()) return {.program = options_.program};
  return {.mode = api->local_directory.empty() ? Mode::kKubernetes : Mode::kLocal,
          .program = options_.program,
          .cluster = api->cluster};
}

void Session::ForgetCoordinator(const kafka::client::Route& route) {
  if (route.kind != kafka::client::Route::Kind::kCoordinator) return;
  OnExecutor([&] { client_->ForgetCoordinator(route.group); });
}

void Session::OnExecutor(const std::function<void()>& function) { Wait(FunctionTask(function)); }

void Session::Sleep(absl::Duration duration) { Wait(SleepTask(duration)); }

Status Session::Retry(const std::function<Status()>& attempt) {
  const env::MonotonicTime deadline = env_.clock.Now() + options_.timeout;
  for (int failures = 0;; ++failures) {
    const Status status = attempt();
    const absl::Duration delay = kSessionBackoff.Delay(failures);
    if (!IsTransient(status) || !first_contact_.ok() || env_.clock.Now() + delay >= deadline) return status;
    Sleep(delay);
  }
}

Status Session::WriteResult(std::string_view text) {
  // The exit code of a command such as `cluster health` must not depend on whether the output was read.
  const Status status = terminal_.Write(text);
  return absl::IsCancelled(status) ? OkStatus() : status;
}

Status Session::Print(const Table& table) {
  if (options_.format || captured_ != nullptr) return Print(Report{.fields = {}, .tables = {{"", table}}});
  return WriteResult(Render(table, options_.json));
}

Status Session::Print(const Report& report) {
  if (captured_ != nullptr) {
    *captured_ = report;
    return OkStatus();
  }
  return WriteResult(options_.format ? options_.format(report) : Render(report, options_.json));
}

Status Session::Done(std::string_view sentence, const Report& report) {
  return options_.json || options_.format || captured_ != nullptr ? Print(report)
                                                                  : WriteResult(PrintableLines(sentence));
}

Status Session::Redraw(const Report& report) {
  const std::string text = Render(report, options_.json);
  if (options_.json) return terminal_.Write(text);
  constexpr char kClearScreen[] = "\x1b[H\x1b[J";
  const std::optional<Terminal::Size> size = terminal_.OutputSize();
  return terminal_.Write(size ? kClearScreen + FitToScreen(text, *size) : text + '\n');
}

Status Session::Capture(const CommandSpec& command, const Invocation& invocation, Report& report) {
  DOHLE_CHECK(captured_ == nullptr);
  captured_ = &report;
  const Status status = command.run(invocation, *this);
  captured_ = nullptr;
  return status;
}

void Session::Note(std::string_view sentence) { terminal_.WriteError(PrintableLines(sentence)); }

Status Session::Confirm(const Table& effect, std::string_view question) {
  if (!effect.rows.empty()) terminal_.WriteError(Render(effect, false));
  if (options_.yes) return OkStatus();
  Note(fmt::format("This command changes {}.", target_.Describe()));
  return terminal_.Confirm(Printable(question));
}

}  // namespace dohle::cli
