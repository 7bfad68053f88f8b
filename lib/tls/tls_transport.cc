#include "lib/tls/tls_transport.h"

#include "lib/base/error_cause.h"
#include "lib/env/deadline.h"
#include "lib/env/limited_log.h"
#include "lib/tls/tls_connection.h"

namespace dohle::tls {

env::Task<StatusOr<std::unique_ptr<env::Connection>>> TlsTransport::Connect(env::Executor& executor,
                                                                            env::Endpoint endpoint,
                                                                            absl::Duration timeout) {
  const env::MonotonicTime end = executor.clock().Now() + timeout;
  // The transport may be destroyed while the task waits, so its members are read first.
  PoolRunner runner(pool_);
  std::shared_ptr<const Context> context = context_();
  StatusOr<std::unique_ptr<env::Connection>> stream = co_await inner_.Connect(executor, endpoint, timeout);
  if (!stream.ok()) co_return stream.status();
  auto connection = std::make_unique<TlsConnection>(std::move(*stream), std::move(context), endpoint.host);
  const env::Deadline deadline(*connection, end - executor.clock().Now());
  const Status status = co_await connection->Handshake(runner);
  if (status.ok()) co_return std::unique_ptr<env::Connection>(std::move(connection));
  if (deadline.passed()) {
    co_return MakeStatus(StatusCode::kDeadlineExceeded, ErrorCause::kSlowHandshake,
                         "the TLS handshake with {} timed out", env::ToString(endpoint));
  }
  // Most callers retry silently, but only an administrator can repair a certificate.
  log::LimitedWarning("tls", "The TLS handshake with {} failed: {}.", env::ToString(endpoint),
                      Message(status));
  co_return MakeStatus(StatusCode::kUnavailable, CauseOf(status), "the TLS handshake with {} failed: {}",
                       env::ToString(endpoint), Message(status));
}

}  // namespace dohle::tls
