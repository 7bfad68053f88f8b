#include "lib/sasl/sasl_transport.h"

#include "lib/base/error_cause.h"
#include "lib/env/deadline.h"
#include "lib/env/limited_log.h"
#include "lib/sasl/login.h"
#include "lib/sasl/reauthenticating_connection.h"

namespace dohle::sasl {
namespace {

env::Task<StatusOr<absl::Duration>> LogIn(env::Connection& connection, const LoginOptions& options,
                                          absl::Duration timeout) {
  const env::Deadline deadline(connection, timeout);
  Login login(connection, options);
  StatusOr<absl::Duration> lifetime = absl::InfiniteDuration();
  const Status begun = co_await login.Begin();
  if (begun.ok()) lifetime = co_await login.Finish();
  if (deadline.passed())
    co_return MakeStatus(StatusCode::kDeadlineExceeded, ErrorCause::kSlowHandshake,
                         "the server did not respond in time");
  if (!begun.ok()) co_return begun;
  co_return lifetime;
}

}  // namespace

env::Task<StatusOr<std::unique_ptr<env::Connection>>> SaslTransport::Connect(env::Executor& executor,
                                                                             env::Endpoint endpoint,
                                                                             absl::Duration timeout) {
  const env::MonotonicTime end = executor.clock().Now() + timeout;
  // The transport may be destroyed while the task waits, so its members are read first.
  LoginOptions options{&mechanism_, endpoint, client_id_, shared_};
  StatusOr<std::unique_ptr<env::Connection>> connection =
      co_await inner_.Connect(executor, endpoint, timeout);
  if (!connection.ok()) co_return connection;
  const StatusOr<absl::Duration> lifetime =
      co_await LogIn(**connection, options, end - executor.clock().Now());
  if (!lifetime.ok()) {
    const Status failed =
        WithMessage(lifetime.status(), fmt::format("Failed to log in to {} with {}: {}", ToString(endpoint),
                                                   options.mechanism->name(), Message(lifetime.status())));
    // Callers retry quietly, because they expect nodes to be down. A wrong password needs attention.
    if (absl::IsUnauthenticated(failed)) log::LimitedWarning("sasl", "{}", Message(failed));
    co_return failed;
  }
  if (*lifetime == absl::InfiniteDuration()) co_return connection;
  co_return KeepAuthenticated(*std::move(connection), std::move(options), *lifetime);
}

}  // namespace dohle::sasl
