// Implements a watch over HTTP. The body of the response is a stream with one JSON event on each line. The
// classes are not thread-safe and must be used on the executor's thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "lib/env/one_shot.h"
#include "operator/k8s/client.h"
#include "operator/k8s/line_buffer.h"
#include "operator/k8s/object_filter.h"
#include "operator/k8s/rest_client_http.h"

namespace dohle::k8s {

// The state of one watch. It is shared by the RestWatch and the coroutine that waits in Next(). The client
// holds a weak reference, so that it can end the stream if the client is destroyed first.
class WatchStream : public HttpObserver {
 public:
  WatchStream();

  // Takes ownership of the request whose response this stream observes.
  void Begin(std::unique_ptr<HttpExchange> exchange) { exchange_ = std::move(exchange); }
  // Returns a result that is set when the server has accepted the watch, or when the request has failed.
  const std::shared_ptr<env::OneShot<Status>>& opened() const { return opened_; }
  // Ends the stream. Next() returns `reason` after it has returned the buffered events. If `reason` is
  // kCancelled, the buffered events are skipped.
  void End(Status reason);

  // Implements Watch::Next(). It is static, so that the coroutine keeps the stream alive.
  static env::Task<StatusOr<WatchEvent>> Next(std::shared_ptr<WatchStream> stream, absl::Duration timeout);

  void OnHead(const HttpResponseHead& head) override;
  void OnBytes(std::string bytes, absl::AnyInvocable<void()> taken) override;
  void OnEnd(Status status) override;

 private:
  void ResumeReading();
  void Wake();
  StatusOr<WatchEvent> Decode(const std::string& line);

  std::unique_ptr<HttpExchange> exchange_;
  const std::shared_ptr<env::OneShot<Status>> opened_;
  std::optional<HttpResponseHead> head_;
  ObjectFilter filter_{ObjectFilter::Layout::kWatch};
  LineBuffer lines_;  // The buffered events, or the body of an error response.
  // Lets the HTTP client read the next piece of the body.
  absl::AnyInvocable<void()> taken_;
  Status end_;  // OK while the stream is open.
  std::shared_ptr<env::OneShot<bool>> waiter_;
};

// A Watch that ends its stream when it is closed or destroyed.
class RestWatch : public Watch {
 public:
  explicit RestWatch(std::shared_ptr<WatchStream> stream) : stream_(std::move(stream)) {}
  ~RestWatch() override { Close(); }
  env::Task<StatusOr<WatchEvent>> Next(absl::Duration timeout) override {
    return WatchStream::Next(stream_, timeout);
  }
  void Close() override { stream_->End(MakeStatus(StatusCode::kCancelled, "the watch was closed")); }

 private:
  const std::shared_ptr<WatchStream> stream_;
};

}  // namespace dohle::k8s
