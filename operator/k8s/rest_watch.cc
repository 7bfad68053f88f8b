#include "operator/k8s/rest_watch.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "operator/k8s/object.h"

namespace dohle::k8s {
namespace {

// Reading from the server pauses when this many bytes wait to be consumed.
constexpr size_t kReadAheadBytes = 1 << 20;
// A line contains one object and the event that wraps it.
constexpr size_t kMaxLineBytes = kMaxObjectBytes + 1024;

std::optional<WatchEvent::Type> TypeOf(std::string_view text) {
  if (text == "ADDED") return WatchEvent::Type::kAdded;
  if (text == "MODIFIED") return WatchEvent::Type::kModified;
  if (text == "DELETED") return WatchEvent::Type::kDeleted;
  if (text == "BOOKMARK") return WatchEvent::Type::kBookmark;
  return std::nullopt;
}

Status InvalidStreamError(std::string_view reason) {
  return UnavailableError("the watch received {}", reason);
}

}  // namespace

WatchStream::WatchStream() : opened_(std::make_shared<env::OneShot<Status>>()), lines_(kMaxLineBytes) {}

void WatchStream::End(Status reason) {
  const bool now = reason.code() == StatusCode::kCancelled;
  if (!end_.ok() && !now) return;
  end_ = std::move(reason);
  exchange_.reset();
  taken_ = nullptr;
  opened_->Set(end_);
  Wake();
}

void WatchStream::OnHead(const HttpResponseHead& head) {
  head_ = head;
  if (head.code == 200) opened_->Set(OkStatus());
  ResumeReading();
  Wake();
}

void WatchStream::OnBytes(std::string bytes, absl::AnyInvocable<void()> taken) {
  std::string filtered;
  filter_.Feed(bytes, filtered);
  lines_.Append(filtered);
  taken_ = std::move(taken);
  if (lines_.too_long()) return End(InvalidStreamError("a line that exceeds the size limit for an object"));
  ResumeReading();
  Wake();
}

void WatchStream::OnEnd(Status status) {
  if (!status.ok()) return End(std::move(status));
  if (!head_ || head_->code == 200) {
    return End(UnavailableError("the server ended the watch"));
  }
  std::string body;
  while (const std::optional<std::string> line = lines_.TakeLine()) body += *line;
  body += lines_.TakeRest();
  const StatusOr<Json> json = ParseJson(body);
  Status refusal = StatusFromResponse(head_->code, json.ok() ? *json : Json());
  if (refusal.ok()) refusal = InvalidStreamError(fmt::format("HTTP code {}", head_->code));
  if (head_->retry_after && !RetryAfter(refusal)) {
    refusal = WithRetryAfter(std::move(refusal), *head_->retry_after);
  }
  End(std::move(refusal));
}

void WatchStream::ResumeReading() {
  // Keep reading if there is no complete line, because the consumer could not make progress otherwise.
  if (!taken_ || (lines_.buffered() > kReadAheadBytes && lines_.HasLine())) return;
  std::exchange(taken_, nullptr)();
}

void WatchStream::Wake() {
  if (!waiter_ || (end_.ok() && !lines_.HasLine())) return;
  std::exchange(waiter_, nullptr)->Set(true);
}

StatusOr<WatchEvent> WatchStream::Decode(const std::string& line) {
  StatusOr<Json> parsed = ParseJson(line);
  if (!parsed.ok()) return InvalidStreamError(fmt::format("invalid JSON: {}", Message(parsed.status())));
  const Json* object = Find(*parsed, "object");
  if (object == nullptr || !object->is_object()) return InvalidStreamError("an event without an object");
  const std::string type = FindString(*parsed, "type");
  if (type == "ERROR") {
    const Status status = StatusFromResponse(0, *object);
    if (status.code() == StatusCode::kOutOfRange) return status;
    return UnavailableError("the server ended the watch with an error: {}", Message(status));
  }
  const std::optional<WatchEvent::Type> known = TypeOf(type);
  if (!known)
    return InvalidStreamError(fmt::format("an event of the unknown type \"{}\"", type.substr(0, 100)));
  return WatchEvent{*known, std::make_shared<const Json>(std::move((*parsed)["object"]))};
}

env::Task<StatusOr<WatchEvent>> WatchStream::Next(std::shared_ptr<WatchStream> stream,
                                                  absl::Duration timeout) {
  while (stream->end_.code() != StatusCode::kCancelled) {
    if (const std::optional<std::string> line = stream->lines_.TakeLine()) {
      stream->ResumeReading();
      StatusOr<WatchEvent> event = stream->Decode(*line);
      if (!event.ok()) {
        stream->lines_.Clear();
        stream->End(event.status());
      }
      co_return event;
    }
    if (!stream->end_.ok()) break;
    auto waiter = std::make_shared<env::OneShot<bool>>();
    stream->waiter_ = waiter;
    const std::optional<bool> woken = co_await waiter->WaitFor(timeout);
    if (!woken) {
      co_return MakeStatus(StatusCode::kDeadlineExceeded, "the watch received no event for {}",
                           absl::FormatDuration(timeout));
    }
  }
  co_return stream->end_;
}

}  // namespace dohle::k8s
